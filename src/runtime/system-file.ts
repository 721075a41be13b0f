import { readFileSync } from "node:fs";

/** Reads a file of the system; null if there is none. */
export type ReadSystemFile = (path: string) => string | null;

export function readSystemFile(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null; // another system, or another version of cgroups
  }
}

import { readFileSync } from "node:fs";
import { systemErrorCode } from "../errors.ts";

/** The errors of another system, of another version of cgroups, and of a sandbox that hides the file. */
const ABSENT_CODES: readonly unknown[] = ["ENOENT", "ENOTDIR", "EACCES", "EPERM"];

/** Reads a file of the system; null if there is none. */
export type ReadSystemFile = (path: string) => string | null;

/** Also returns null if the read fails. */
export function readSystemFile(path: string): string | null {
  try {
    return readSystemFileOrThrow(path);
  } catch {
    return null;
  }
}

/** Throws if a file may exist but cannot be read now, such as without a free descriptor. */
export function readSystemFileOrThrow(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (ABSENT_CODES.includes(systemErrorCode(error))) return null;
    throw error;
  }
}

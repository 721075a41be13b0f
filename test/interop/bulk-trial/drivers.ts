import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import { buildGoProgram } from "../go-kit.ts";
import type { Language } from "../watch-trial/programs.ts";

const here = (file: string) => join(import.meta.dir, file);

export const BULK_DRIVERS: Readonly<Record<Language, () => Promise<readonly string[]>>> = {
  Node: async () => ["node", here("driver.mjs")],
  Python: async () => [await installPythonClient(), here("driver.py")],
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

/** Sender and handler. Each language has each role once. */
export const PAIRS: [Language, Language][] = [
  ["Go", "Python"],
  ["Python", "Node"],
  ["Node", "Go"],
];

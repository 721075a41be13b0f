import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import type { PrepareDriver } from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);
const python = (style: string) => async () => [
  await installPythonClient(),
  here("driver.py"),
  style,
];

export const ACTIVITY_DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": python("threads"),
  "Python with asyncio": python("asyncio"),
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

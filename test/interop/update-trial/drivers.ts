import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import type { PrepareDriver } from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";
import type { Language } from "../watch-trial/programs.ts";

const here = (file: string) => join(import.meta.dir, file);

export const UPDATING_DRIVERS: Readonly<Record<Language, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  Python: async () => [await installPythonClient(), here("driver.py")],
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import type { PrepareDriver } from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);

/** The main state prefix of the drivers. */
export const PREFIX = "games/";
/** The drivers' state prefixes whose alarms time out after BRIEF_TIMEOUT_MS. */
export const BRIEF_PREFIXES = ["games-a/", "games-b/"] as const;
export const BRIEF_TIMEOUT_MS = 2_000;
/** The beginning of all these prefixes. */
export const ALL_PREFIXES = "games";
export const NODE_STATE_DRIVER = ["node", here("driver.mjs")] as const;

/** With `-B` Python writes no bytecode of orders.py into the repository. */
const python = (file: string) => async () => [await installPythonClient(), "-B", here(file)];

export const STATE_DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => NODE_STATE_DRIVER,
  "Python with threads": python("driver_threads.py"),
  "Python with asyncio": python("driver_asyncio.py"),
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

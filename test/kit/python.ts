import { join } from "node:path";
import { VIRTUAL_ENVIRONMENT } from "../../scripts/python-environment.ts";

const root = join(import.meta.dir, "../..");

/** Python with the client's sources, but without its dependencies. That is enough for `verify_callback`. */
export const PYTHON = ["env", `PYTHONPATH=${join(root, "clients/python/src")}`, "python3"] as const;

/** Runs a tool of clients/python in that folder. The first call installs the tools. */
export const PYTHON_TOOL = [process.execPath, join(root, "scripts/python.ts")] as const;

/** Returns the path of a Python that has the client and its dependencies. */
export async function installPythonClient(): Promise<string> {
  await Bun.$`${PYTHON_TOOL}`;
  return join(VIRTUAL_ENVIRONMENT, "bin/python");
}

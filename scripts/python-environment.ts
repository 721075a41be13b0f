// Where the Python client's tools live. TEST_PYTHON names another interpreter than the `python3` of the PATH.
import { join } from "node:path";

const { TEST_PYTHON } = process.env;

export const PYTHON_INTERPRETER = TEST_PYTHON || "python3";

/** Each interpreter has its own virtual environment. */
export const VIRTUAL_ENVIRONMENT = TEST_PYTHON
  ? join(import.meta.dir, "../.tmp/python", Bun.hash(TEST_PYTHON).toString(36))
  : join(import.meta.dir, "../clients/python/.venv");

export function isFreeThreaded(): boolean {
  return Bun.spawnSync([PYTHON_INTERPRETER, "-VV"]).stdout.includes("free-threading");
}

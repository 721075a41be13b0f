import { join } from "node:path";
import { installPythonClient } from "../kit/python.ts";
import { testTable } from "./table.ts";

const RUNNER = join(import.meta.dir, "runners/runner.py");

for (const mode of ["threads", "asyncio"])
  testTable(`Python with ${mode}`, async () => [await installPythonClient(), RUNNER, mode]);

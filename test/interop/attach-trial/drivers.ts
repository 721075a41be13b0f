import { cp } from "node:fs/promises";
import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import {
  type CodeChange,
  changedCode,
  changedGoProgram,
  changedNodeProgram,
  type PrepareDriver,
} from "../client-trial/drivers.ts";
import { buildGoProgram } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);
const PYTHON_CLIENT = here("../../../clients/python/src");

export const ATTACHED_DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": async () => [await installPythonClient(), here("driver_threads.py")],
  "Python with asyncio": async () => [await installPythonClient(), here("driver_asyncio.py")],
  Go: async () => [await buildGoProgram(here("driver.go"))],
};

async function writeChanged(from: string, to: string, change: CodeChange): Promise<void> {
  await Bun.write(to, changedCode(await Bun.file(from).text(), [change]));
}

/** Drivers whose clients count the time of a grant from the response. Python's two drivers share that code. */
export const COUNTING_FROM_RESPONSE: Readonly<Record<string, PrepareDriver>> = {
  Node: changedNodeProgram(here("driver.mjs"), [
    [/grants\.apply\(sequence, sentAt,/, "grants.apply(sequence, clock.now(),"],
  ]),
  async Python(folder) {
    const file = join(folder, "hedgerow/_attach/attachment.py");
    await cp(PYTHON_CLIENT, folder, { recursive: true });
    await writeChanged(file, file, [
      /grants\.apply\(request\.sequence, sent_at,/,
      "grants.apply(request.sequence, now(),",
    ]);
    return ["env", `PYTHONPATH=${folder}`, await installPythonClient(), here("driver_threads.py")];
  },
  Go: changedGoProgram(here("driver.go"), "attachmentrenewer.go", [
    /grants\.apply\(done\.sequence, done\.sentAt,/,
    "grants.apply(done.sequence, time.Now(),",
  ]),
};

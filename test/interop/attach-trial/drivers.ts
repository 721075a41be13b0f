import { cp } from "node:fs/promises";
import { join } from "node:path";
import { installPythonClient } from "../../kit/python.ts";
import {
  type CodeChange,
  changedCode,
  changedNodeProgram,
  type PrepareDriver,
} from "../client-trial/drivers.ts";
import { buildWithGoClient, GO_CLIENT } from "../go-kit.ts";

const here = (file: string) => join(import.meta.dir, file);
const PYTHON_CLIENT = here("../../../clients/python/src");

async function buildGoDriver(folder: string, client?: string): Promise<string[]> {
  return [await buildWithGoClient(await Bun.file(here("driver.go")).text(), folder, client)];
}

export const ATTACHED_DRIVERS: Readonly<Record<string, PrepareDriver>> = {
  Node: async () => ["node", here("driver.mjs")],
  "Python with threads": async () => [await installPythonClient(), here("driver_threads.py")],
  "Python with asyncio": async () => [await installPythonClient(), here("driver_asyncio.py")],
  Go: (folder) => buildGoDriver(folder),
};

/** Copies a client into the folder, and changes one of its files. Returns the copy's path. */
async function changedCopy(client: string, folder: string, file: string, change: CodeChange) {
  const copy = join(folder, "client");
  await cp(client, copy, { recursive: true });
  const code = await Bun.file(join(copy, file)).text();
  await Bun.write(join(copy, file), changedCode(code, [change]));
  return copy;
}

/** Drivers whose clients count the time of a grant from the response. Python's two drivers share that code. */
export const COUNTING_FROM_RESPONSE: Readonly<Record<string, PrepareDriver>> = {
  Node: changedNodeProgram(here("driver.mjs"), [
    [/grants\.apply\(sequence, sentAt,/, "grants.apply(sequence, clock.now(),"],
  ]),
  async Python(folder) {
    const sources = await changedCopy(PYTHON_CLIENT, folder, "hedgerow/_attach/attachment.py", [
      /grants\.apply\(request\.sequence, sent_at,/,
      "grants.apply(request.sequence, now(),",
    ]);
    return ["env", `PYTHONPATH=${sources}`, await installPythonClient(), here("driver_threads.py")];
  },
  async Go(folder) {
    const client = await changedCopy(GO_CLIENT, folder, "attachment.go", [
      /grants\.apply\(done\.sequence, done\.sentAt,/,
      "grants.apply(done.sequence, time.Now(),",
    ]);
    return buildGoDriver(folder, client);
  },
};

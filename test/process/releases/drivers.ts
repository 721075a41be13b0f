// The drivers of the clients' trials, as programs of today or of a release.
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import type { PrepareDriver } from "../../interop/client-trial/drivers.ts";
import { buildGoProgram } from "../../interop/go-kit.ts";
import { installPythonClient } from "../../kit/python.ts";
import type { Release } from "../../kit/released.ts";

export type DriverCommand = readonly [name: string, command: readonly string[]];

/** Builds each driver in a subfolder of `folder`. */
export async function buildDrivers(
  drivers: Readonly<Record<string, PrepareDriver>>,
  folder: string,
): Promise<DriverCommand[]> {
  const commands: DriverCommand[] = [];
  for (const [name, prepare] of Object.entries(drivers))
    commands.push([name, await prepare(await mkdtemp(join(folder, "driver-")))]);
  return commands;
}

/** Builds the release's own drivers of a trial with the release's clients, in subfolders of `folder`. */
export async function releasedDrivers(
  release: Release,
  trial: "client-trial" | "attach-trial" | "state-trial" | "ledger-trial",
  folder: string,
): Promise<DriverCommand[]> {
  const root = join(folder, release.name);
  await release.extract(root, `test/interop/${trial}`, "clients");
  const source = (file: string) => join(root, "test/interop", trial, file);
  const sources = `PYTHONPATH=${join(root, "clients/python/src")}`;
  const python = ["env", sources, await installPythonClient()];
  const pythonWith = (style: string) =>
    trial === "ledger-trial"
      ? [...python, source("driver.py"), style]
      : [...python, source(`driver_${style}.py`)];
  const goClient = { name: release.name, folder: join(root, "clients/go") };
  return buildDrivers(
    {
      // Node resolves "hedgerow/client" by the nearest package.json, which is the release's.
      Node: async () => ["node", source("driver.mjs")],
      "Python with threads": async () => pythonWith("threads"),
      "Python with asyncio": async () => pythonWith("asyncio"),
      Go: async () => [await buildGoProgram(source("driver.go"), goClient)],
    },
    folder,
  );
}

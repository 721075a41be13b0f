import { afterAll, beforeAll } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PrepareDriver } from "./drivers.ts";

/** Without prebuild.ts, the first build compiles Go's standard library. */
const BUILD_MS = 600_000;

/** Prepares the drivers before the file's tests. Returns a function that gives a driver's command. */
export function preparedDrivers<Name extends string>(
  drivers: Readonly<Record<Name, PrepareDriver>>,
): (name: Name) => readonly string[] {
  const commands = new Map<string, readonly string[]>();
  let folder = "";
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "hedgerow-drivers-"));
    for (const [name, prepare] of Object.entries<PrepareDriver>(drivers))
      commands.set(name, await prepare(await mkdtemp(join(folder, "driver-"))));
  }, BUILD_MS);
  afterAll(() => rm(folder, { recursive: true, force: true }));
  return (name) => commands.get(name) ?? [];
}

import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { openSqlite } from "../../../src/store/sqlite/open.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { freePortRange } from "../../kit/ports.ts";
import { ANY_PORTS, startProcess } from "../../kit/cli/serve-kit.ts";

/** Milliseconds after which a command waits for a locked file. */
const START_MS = 1_500;
const AT_ONCE_MS = 1_000;

/** A store that does not respond, and the environment of a command that uses this store. */
interface SilentStore {
  readonly url: string;
  readonly env: Readonly<Record<string, string>>;
  /** Resolves once a command waits for the store. */
  readonly awaited: Promise<void>;
}

/** An address that accepts connections and never responds. */
function silentSpanner(): SilentStore {
  const { promise, resolve } = Promise.withResolvers<void>();
  const socket = { data: () => resolve() };
  const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  atEnd(() => listener.stop(true));
  return {
    url: "spanner:projects/p/instances/inst/databases/data",
    env: { SPANNER_EMULATOR_HOST: `127.0.0.1:${listener.port}` },
    awaited: promise,
  };
}

/** A file that another process has locked. */
async function lockedSqlite(folder: string): Promise<SilentStore> {
  const path = join(folder, "locked.db");
  const tables = { lockTable: "locktable", logTable: "logtable" };
  await (await openSqlite({ path, ...tables, runtime: systemRuntime() })).close();
  const database = new Database(path);
  atEnd(() => database.close());
  database.run("BEGIN IMMEDIATE");
  return { url: `sqlite:${path}`, env: {}, awaited: Bun.sleep(START_MS) };
}

const port = freePortRange(2);
const dev = ["dev", "--nodes", "1", "--peer-port", `${port}`, "--http-port", `${port + 1}`];
const COMMANDS = [["serve", ...ANY_PORTS], dev, ["doctor", ...ANY_PORTS]];

for (const [kind, open, commands] of [
  ["a silent Spanner", silentSpanner, [...COMMANDS, ["ca", "rotate"], ["schema", "apply"]]],
  ["a locked SQLite file", lockedSqlite, COMMANDS],
] as const) {
  test.each(commands)(
    `SIGTERM while %s waits for ${kind} ends it at once with 0`,
    async (...argv) => {
      const folder = await testFolder();
      const store = await open(folder);
      const command = startProcess([...argv, "--store", store.url], folder, store.env);
      await store.awaited;
      const sentAt = performance.now();
      command.child.kill("SIGTERM");
      expect([await command.ended(), command.stderr]).toEqual([
        0,
        expect.not.stringContaining(": "),
      ]);
      expect(performance.now() - sentAt).toBeLessThan(AT_ONCE_MS);
    },
  );
}

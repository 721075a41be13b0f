import { SQL } from "bun";
import { systemRuntime } from "../../src/runtime/system.ts";
import type { Store } from "../../src/store/ports.ts";
import { openPostgres } from "../../src/store/postgres/open.ts";
import { type PostgresServer, sharedPostgres } from "../kit/postgres/server.ts";
import type { World } from "./world.ts";

let worlds = 0;
/** Worlds that no test uses now, by URL. */
const unused = new Map<string, World[]>();

/** Creates tables in the shared server, which the stores reach at `url`. Time passes in real time. */
export async function postgresWorld(url?: string): Promise<World> {
  const server = await sharedPostgres();
  const at = url ?? server.url;
  return unused.get(at)?.pop() ?? makeWorld(server, at, ++worlds);
}

function makeWorld(server: PostgresServer, url: string, number: number): World {
  const [lockTable, logTable] = [`locktable${number}`, `logtable${number}`];
  const runtime = systemRuntime();
  const client = new SQL(server.url, { max: 1, tls: false });
  const tables = [lockTable, `${lockTable}_last`, logTable, `${logTable}_keys`];
  /** Stores with a log: those of the current test, and those for the next ones. */
  let used: Store[] = [];
  let free: Store[] = [];
  const world: World = {
    connect: async ({ log }) => {
      if (!log) return openPostgres({ url, lockTable, logTable: "", runtime });
      const store = free.pop() ?? (await openPostgres({ url, lockTable, logTable, runtime }));
      used.push(store);
      return store;
    },
    passMs: (ms) => Bun.sleep(ms),
    deleteLockRow: async (name) => {
      await client.unsafe(`DELETE FROM ${lockTable} WHERE name = $1`, [name]);
    },
    reset: async () => {
      // Some tests close their stores.
      const open = await Promise.all(
        used.map((store) =>
          store.ping().then(
            () => true,
            () => false,
          ),
        ),
      );
      free = [...free, ...used.filter((_, i) => open[i])];
      used = [];
      // TRUNCATE would make each connection plan its statements again.
      await client.unsafe(tables.map((table) => `DELETE FROM ${table}`).join("; ")).simple();
      unused.set(url, [...(unused.get(url) ?? []), world]);
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all([client, ...used, ...free].map((each) => each.close()));
    },
  };
  return world;
}

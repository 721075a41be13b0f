import { systemRuntime } from "../../src/runtime/system.ts";
import { openSpanner } from "../../src/store/spanner/open.ts";
import { freshDatabase } from "../kit/spanner/database.ts";
import { Sql } from "../kit/spanner/sql.ts";
import type { World } from "./world.ts";

export interface SpannerWorld extends World {
  /** `projects/P/instances/I/databases/D` */
  readonly path: string;
  readonly emulatorHost: string;
  /** Runs SQL without the store. */
  readonly sql: Sql;
}

/** Creates a database in the shared emulator. Time passes in real time. */
export async function spannerWorld(): Promise<SpannerWorld> {
  const database = await freshDatabase();
  const { path, host: emulatorHost } = database;
  const sql = new Sql(emulatorHost, path);
  const runtime = systemRuntime();
  return {
    path,
    emulatorHost,
    sql,
    connect: ({ log }) =>
      openSpanner({
        path,
        lockTable: "locktable",
        logTable: log ? "logtable" : "",
        runtime,
        emulatorHost,
      }),
    passMs: (ms) => Bun.sleep(ms),
    deleteLockRow: async (name) => {
      await sql.execute("DELETE FROM locktable WHERE name = @name", { name });
    },
    [Symbol.asyncDispose]: async () => {
      await sql[Symbol.asyncDispose]();
      await database[Symbol.asyncDispose]();
    },
  };
}

// PostgreSQL's own load generator in C. Each caller has a connection, and each call is a transaction.
import { SQL } from "bun";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { selectVersions } from "../../src/store/postgres/keys/log.ts";
import { MICROS } from "../../src/store/postgres/sql.ts";
import { qualifyTables } from "../../src/store/postgres/schema/tables.ts";
import { releasedTables } from "../../test/kit/postgres/released-tables.ts";
import { findPostgres } from "../../test/kit/postgres/server.ts";
import type { Contender } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { VALUE } from "../harness/keys.ts";
import { startPostgres } from "../cases/postgres/server.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };
const LOG = "pgbench_log";

/** Writes a version of a key like Hedgerow's store on unmigrated tables, but without a lock. */
function put(number: string): string {
  return `WITH head AS (INSERT INTO logtable_keys AS k (hash, key, newest, newest_id)
      SELECT md5(n::text)::uuid, n::text, ${MICROS}, gen_random_uuid()::text FROM ${number} AS n
      ON CONFLICT (hash) DO UPDATE SET newest = greatest(k.newest + 1, excluded.newest), newest_id = excluded.newest_id
      RETURNING *)
    INSERT INTO logtable (hash, id, timestamp, key, value, leader)
      SELECT hash, newest_id, newest, key, '${VALUE}', '' FROM head`;
}

function get(number: string): string {
  return selectVersions(qualifyTables(TABLES, null), "DESC")
    .replace("$1", `md5((${number})::text)`)
    .replace("$2", "1");
}

export interface PgbenchOptions {
  readonly call: "put" | "get";
  readonly keys: number;
  readonly callers: number;
}

export function pgbench({ call, keys, callers }: PgbenchOptions): Contender {
  const key = "(SELECT :n::int)";
  const statement = call === "put" ? put(key) : get(key);
  const script = `\\set n random(1, ${keys})\n${statement.replaceAll("\n", " ")};\n`;
  return {
    name: "pgbench",
    role: "peer",
    async start() {
      const server = await startPostgres();
      const client = new SQL(server.url, { max: 1, tls: false });
      await client.unsafe(releasedTables(TABLES.lockTable, TABLES.logTable)).simple();
      await client.unsafe(put(`generate_series(1, ${keys})`)).simple();
      await client.close();
      const { folder, port } = server;
      const file = join(folder, "script.sql");
      await Bun.write(file, script);
      return {
        async measure(seconds) {
          const run = Bun.spawn(
            [join(findPostgres() ?? "", "pgbench"), "-n", "-M", "prepared", "-f", file]
              .concat(["-h", "127.0.0.1", "-p", `${port}`, "-U", "postgres"])
              .concat(["-c", `${callers}`, "-T", `${Math.ceil(seconds)}`])
              .concat(["-l", `--log-prefix=${LOG}`, "postgres"]),
            { cwd: folder, stdio: ["ignore", "pipe", "pipe"] },
          );
          const output = await new Response(run.stdout).text();
          const [, perSecond] = /^tps = ([\d.]+)/m.exec(output) ?? [];
          if (perSecond === undefined) throw new Error(await new Response(run.stderr).text());
          const latencies = takeLatencies(folder);
          const [p50Ms, p99Ms] = [latencies.quantile(0.5), latencies.quantile(0.99)];
          return { perSecond: Number(perSecond), p50Ms, p99Ms };
        },
        [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
      };
    },
  };
}

/** Reads and deletes the log of a run, which has one line per transaction. */
function takeLatencies(folder: string): Histogram {
  const latencies = new Histogram();
  for (const name of readdirSync(folder)) {
    if (!name.startsWith(LOG)) continue;
    const path = join(folder, name);
    for (const line of readFileSync(path, "utf8").trimEnd().split("\n")) {
      latencies.record(Number(line.split(" ")[2]) / 1e3);
    }
    rmSync(path);
  }
  return latencies;
}

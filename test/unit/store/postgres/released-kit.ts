import { SQL } from "bun";
import { expect } from "bun:test";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { LogStore, StoredEntry } from "../../../../src/store/ports.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import type { FullStore } from "../../../contract/world.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { hashOf, releasedTables, rowsUser } from "../../../kit/postgres/released-tables.ts";
import type { PostgresServer } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";

export const TABLES = { lockTable: "locktable", logTable: "logtable" };

let databases = 0;

/** A database whose tables a former release has created. `owner` owns them, and `user` may only change their rows. */
export class ReleasedDatabase {
  readonly name = `released${++databases}`;
  readonly owner = `${this.name}_owner`;
  readonly user = `${this.name}_user`;

  private constructor(readonly server: PostgresServer) {}

  /** The log table gets `rows` keys of one version. */
  static async create(server: PostgresServer, rows = 0): Promise<ReleasedDatabase> {
    const database = new ReleasedDatabase(server);
    const { name, owner, user } = database;
    await server.sql(`CREATE ROLE ${owner} LOGIN`);
    await server.sql(`CREATE DATABASE ${name} OWNER ${owner}`);
    await database.sql(`SET ROLE ${owner}; ${releasedTables("locktable", "logtable")}; RESET ROLE;
      ${rowsUser(user, "locktable", "logtable")};
      INSERT INTO logtable SELECT ${hashOf("'old/' || n")}, '1', n, 'old/' || n, 'v', 'old:1'
        FROM generate_series(1, ${rows}) AS n;
      INSERT INTO logtable_keys SELECT hash, key, timestamp, id FROM logtable`);
    return database;
  }

  url(user = "postgres", ...hosts: readonly { readonly host: string }[]): string {
    const servers = hosts.length > 0 ? hosts : [this.server];
    return `postgres://${user}@${servers.map(({ host }) => host)}/${this.name}`;
  }

  /** A connection that is closed after the test. */
  connect(user = "postgres"): SQL {
    const client = new SQL(this.url(user), { max: 1, tls: false });
    atEnd(() => client.close({ timeout: 0 }));
    return client;
  }

  async sql(text: string, user = "postgres"): Promise<Record<string, unknown>[]> {
    await using client = new SQL(this.url(user), { max: 1, tls: false });
    return await client.unsafe(text);
  }

  /** Runs `statement` in a transaction that lasts until the returned function is called. */
  async hold(statement: string): Promise<() => Promise<void>> {
    const client = this.connect();
    await client.unsafe(`BEGIN; ${statement}`).simple();
    return () => client.close({ timeout: 0 });
  }

  /** Waits for a backend of this database that matches a condition on `pg_stat_activity`. Returns its pid. */
  async backendThat(condition: string, withinMs?: number): Promise<number> {
    const text = `SELECT pid FROM pg_stat_activity WHERE datname = '${this.name}' AND pid <> pg_backend_pid() AND ${condition}`;
    const client = this.connect();
    return (await until(condition, async () => (await client.unsafe(text))[0], withinMs)).pid;
  }
}

/** Opens a store that is closed after the test. */
export async function openAt(
  url: string,
  { migrates = false, warnings = [] as string[] } = {},
): Promise<FullStore> {
  const warn = (line: string, fields?: object) =>
    warnings.push(`${line} ${JSON.stringify(fields)}`);
  const logger = { ...silentLogger, warn };
  const store = await openPostgres({ ...TABLES, url, runtime: systemRuntime(), logger, migrates });
  atEnd(() => store.close());
  return store as FullStore;
}

/** Opens a store as a node does, and migrates its tables. */
export async function openMigrated(url: string, warnings: string[] = []): Promise<FullStore> {
  const store = await openAt(url, { migrates: true, warnings });
  await store.migrate?.({});
  return store;
}

/** Repeats `step` in each of `count` loops until `stop`, which throws the first failure. */
export function runLoops(count: number, step: (loop: number, n: number) => Promise<unknown>) {
  let isOver = false;
  let steps = 0;
  const loops = Promise.all(
    Array.from({ length: count }, async (_, loop) => {
      for (let n = 0; !isOver; n++, steps++) await step(loop, n);
    }),
  );
  loops.catch(() => {}); // `stop` and `untilMore` throw it
  const stop = () => {
    isOver = true;
    return loops;
  };
  atEnd(() => stop().catch(() => {})); // the test has failed already
  return {
    stop,
    untilMore(more: number) {
      const goal = steps + more;
      return Promise.race([loops, until(`${more} more steps`, () => steps >= goal)]);
    },
  };
}

/** Follows the changes of a prefix like a watch. */
export class ChangeReader {
  readonly entries: StoredEntry[] = [];
  #position = 0;

  constructor(
    private readonly log: LogStore,
    private readonly prefix: string,
  ) {}

  /** Reads up to the table's end. */
  async read(): Promise<void> {
    for (let more = true; more;) {
      const page = await this.log.changes(this.prefix, this.#position, { count: 500, bytes: 1e6 });
      expect(page.position).toBeGreaterThanOrEqual(this.#position);
      this.entries.push(...page.entries);
      ({ position: this.#position, more } = page);
    }
  }

  /** The stored versions that this reader has not seen, as `KEY ID`. */
  async missed(database: ReleasedDatabase): Promise<string[]> {
    await this.read();
    const seen = new Set(this.entries.map(({ key, id }) => `${key} ${id}`));
    expect(seen.size).toBe(this.entries.length);
    const rows = await database.sql(
      `SELECT key, id FROM logtable WHERE starts_with(key, '${this.prefix}')`,
    );
    return rows.map(({ key, id }) => `${key} ${id}`).filter((name) => !seen.has(name));
  }
}

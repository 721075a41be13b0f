// The limit for put and get on PostgreSQL: Bun's client with Hedgerow's statements, and nothing else.
import { SQL } from "bun";
import { MAX_BATCH_ENTRIES } from "../../src/limits.ts";
import { orderedCommit } from "../../src/store/postgres/keys/commit-writer.ts";
import { selectVersions } from "../../src/store/postgres/keys/log.ts";
import { schemaScript } from "../../src/store/postgres/schema/ddl.ts";
import { keyHash, TIMELINE } from "../../src/store/postgres/sql.ts";
import { qualifyTables } from "../../src/store/postgres/schema/tables.ts";
import { fill, keysFor, VALUE } from "../harness/keys.ts";
import type { Call } from "../harness/load.ts";
import { playRole } from "../harness/roles.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };
const LOCK = "lock";
const TOKEN = 1;
/** Row, generation and lock time-out of the statement's guard. */
const GUARD = ["generation", 1, "250"];
const LEADER = "127.0.0.1:12345";

/** Runs one commit at a time. Puts that arrive during a commit share the next one. */
class GroupCommits {
  readonly #tables = qualifyTables(TABLES, null);
  #waiting: { readonly key: string; readonly done: () => void }[] = [];
  #flushing = false;

  constructor(private readonly sql: SQL) {}

  put(key: string): Promise<void> {
    return new Promise((done) => {
      this.#waiting.push({ key, done });
      if (this.#flushing) return;
      this.#flushing = true;
      setImmediate(() => void this.#flush());
    });
  }

  async #flush(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, MAX_BATCH_ENTRIES);
      const rows = batch.map(({ key }) => ({
        key,
        id: Bun.randomUUIDv7(),
        value: VALUE,
        leader: LEADER,
      }));
      const commit = { rows, expected: [], fences: [], validUntil: Infinity };
      const { text, values } = orderedCommit(this.#tables, commit, { name: LOCK, token: TOKEN });
      await this.sql.unsafe(text, [...values, ...GUARD]);
      for (const { done } of batch) done();
    }
    this.#flushing = false;
  }
}

if (import.meta.main) {
  await playRole({
    client: async (info): Promise<Call> => {
      const sql = new SQL(String(info.store), { max: 2, tls: false });
      await sql.unsafe(schemaScript(TABLES)).simple();
      await sql.unsafe(
        `INSERT INTO locktable VALUES ($1, $2, 1, ${TIMELINE}, 5000, $3) ON CONFLICT DO NOTHING`,
        [LOCK, TOKEN, LEADER],
      );
      await sql.unsafe(
        "INSERT INTO locktable_last VALUES ($1, $2) ON CONFLICT DO NOTHING",
        GUARD.slice(0, 2),
      );
      const key = keysFor(info);
      const log = new GroupCommits(sql);
      if (info.call === "put") return (n) => log.put(key(n));
      await fill(info, (each) => log.put(each));
      const newest = selectVersions(qualifyTables(TABLES, null), "DESC");
      return (n) => sql.unsafe(newest, [keyHash(key(n)), 1]);
    },
  });
}

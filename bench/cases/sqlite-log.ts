import { Database } from "bun:sqlite";
import { join } from "node:path";
import { systemRuntime } from "../../src/runtime/system.ts";
import type { LogStore } from "../../src/store/ports.ts";
import { openSqlite } from "../../src/store/sqlite/open.ts";
import type { Benchmark, Contender } from "../harness/harness.ts";
import { keyOf } from "../harness/keys.ts";
import { removeFolder, scratchFolder } from "../harness/processes.ts";

const MANY_KEYS = 1_000_000;
const VALUE = "v".repeat(100);
const LEADER = "127.0.0.1:8080";
const PAGE = { count: 1_000, bytes: 1 << 20 };
const runtime = systemRuntime();

/** Repeats a call of the store on a file that starts with `keys` keys. */
function calling(
  name: string,
  keys: number,
  call: (log: LogStore, n: number) => Promise<unknown>,
): Contender {
  return {
    name,
    role: "ours",
    async start() {
      const folder = await scratchFolder();
      const path = join(folder, "hedgerow.db");
      const store = await openSqlite({ path, lockTable: "locks", logTable: "log", runtime });
      fill(path, keys);
      let n = 0;
      return {
        async measure(seconds) {
          const [first, cpu, start] = [n, process.cpuUsage(), performance.now()];
          while (performance.now() < start + seconds * 1_000)
            await call(store.log as LogStore, n++);
          const { user, system } = process.cpuUsage(cpu);
          const calls = n - first;
          return { ms: (performance.now() - start) / calls, cpuMs: (user + system) / 1e3 / calls };
        },
        async [Symbol.asyncDispose]() {
          await store.close();
          await removeFolder(folder);
        },
      };
    },
  };
}

function fill(path: string, keys: number): void {
  using database = new Database(path);
  database.run(
    `WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT ?)
     INSERT INTO log SELECT i + 1, printf('key-%06d', i), '0', ?, ? FROM n`,
    [keys, VALUE, LEADER],
  );
}

function committing(name: string, keyAt: (n: number) => number): Contender {
  return calling(name, 10_000, (log, n) => {
    const rows = Array.from({ length: 64 }, (_, row) => ({
      key: keyOf(keyAt(64 * n + row)),
      id: runtime.random.id(),
      value: VALUE,
      leader: LEADER,
    }));
    return log.commit({ rows, expected: [], fences: [], validUntil: Infinity }, null);
  });
}

const randomBelow = (end: number) => Math.floor(Math.random() * end);

const metrics = [
  { key: "ms", title: "ms", digits: 2 },
  { key: "cpuMs", title: "CPU ms", digits: 2 },
];

export const benchmark: Benchmark = {
  summary: "SQLite: time of one commit, and of one read by prefix, without a node",
  cases: [
    {
      title: "a commit of 64 rows of 100 B, 10,000 keys",
      metrics,
      contenders: [
        committing("keys in turn", (n) => n % 10_000),
        committing("random keys", () => randomBelow(10_000)),
        committing("one hot key", () => 0),
      ],
      targets: [],
    },
    {
      title: "a page, 1 million keys",
      metrics,
      contenders: [
        calling("snapshot of a prefix of 100 keys", MANY_KEYS, (log) =>
          log.newest(keyOf(randomBelow(MANY_KEYS)).slice(0, -2), MANY_KEYS, null, PAGE),
        ),
        calling("changes, none matching", MANY_KEYS, (log) =>
          log.changes("other", randomBelow(MANY_KEYS), PAGE),
        ),
      ],
      targets: [],
    },
  ],
};

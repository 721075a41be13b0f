import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { systemRuntime } from "../../../src/runtime/system.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { openPostgres } from "../../../src/store/postgres/open.ts";
import { hashOf } from "../../../test/kit/postgres/released-tables.ts";
import type { PostgresServer } from "../../../test/kit/postgres/server.ts";
import type { Benchmark, Contender } from "../../harness/harness.ts";
import { keyOf, VALUE } from "../../harness/keys.ts";
import { startPostgres } from "./server.ts";

const MANY_KEYS = 1_000_000;
const LEADER = "127.0.0.1:8080";
const PAGE = { count: 1_000, bytes: 1 << 20 };
const TABLES = { lockTable: "locktable", logTable: "logtable" };
const runtime = systemRuntime();

type StoreCall = (log: LogStore, n: number) => Promise<unknown>;

/** Repeats calls of the store, each for an equal time, on tables that start with `keys` keys. */
function calling(
  name: string,
  keys: number,
  calls: Readonly<Record<string, StoreCall>>,
): Contender {
  return {
    name,
    role: "ours",
    async start() {
      await using stack = new AsyncDisposableStack();
      const server = stack.use(await startPostgres());
      const open = () => openPostgres({ ...TABLES, url: server.url, runtime });
      await (await open()).close();
      for (const statement of fillStatements(keys)) await server.sql(statement);
      const store = stack.adopt(await open(), (opened) => opened.close());
      const running = stack.move();
      let n = 0;
      return {
        async measure(seconds) {
          const sample: Record<string, number> = {};
          const eachMs = (seconds * 1_000) / Object.keys(calls).length;
          for (const [key, call] of Object.entries(calls)) {
            const [first, cpuBefore, start] = [n, cpuMsByProcess(server), performance.now()];
            while (performance.now() < start + eachMs) await call(store.log as LogStore, n++);
            sample[`${key}Ms`] = (performance.now() - start) / (n - first);
            const used = [...cpuMsByProcess(server)].map(
              ([pid, ms]) => ms - (cpuBefore.get(pid) ?? 0),
            );
            sample[`${key}CpuMs`] = used.reduce((sum, ms) => sum + ms, 0) / (n - first);
          }
          return sample;
        },
        [Symbol.asyncDispose]: () => running.disposeAsync(),
      };
    },
  };
}

function fillStatements(keys: number): string[] {
  return [
    `INSERT INTO logtable SELECT ${hashOf("key")}, '0', n + 1, key, '${VALUE}', '${LEADER}'
      FROM generate_series(0, ${keys - 1}) AS n, concat('key-', lpad(n::text, 6, '0')) AS key`,
    // The column `expected` keeps the trigger from new timestamps.
    "INSERT INTO logtable_keys SELECT hash, key, timestamp, id, 'limit=' FROM logtable",
    "ANALYZE",
    "CHECKPOINT",
  ];
}

/** CPU time of the server's processes, by their pids. */
function cpuMsByProcess({ folder }: PostgresServer): Map<string, number> {
  const [parent] = readFileSync(join(folder, "data/postmaster.pid"), "utf8").split("\n");
  const times = new Map<string, number>();
  for (const pid of readdirSync("/proc").filter(Number)) {
    try {
      if (!readFileSync(`/proc/${pid}/status`, "utf8").includes(`PPid:\t${parent}\n`)) continue;
      times.set(pid, Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1e6);
    } catch {} // the process has ended
  }
  return times;
}

function committing(name: string, keyAt: (n: number) => number): Contender {
  const commit: StoreCall = (log, n) => {
    const rows = Array.from({ length: 64 }, (_, row) => ({
      key: keyOf(keyAt(64 * n + row)),
      id: runtime.random.id(),
      value: VALUE,
      leader: LEADER,
    }));
    return log.commit({ rows, expected: [], fences: [], validUntil: Infinity }, null);
  };
  return calling(name, 10_000, { commit });
}

const randomBelow = (end: number) => Math.floor(Math.random() * end);
const inTurn = (n: number) => n % 10_000;

export const benchmark: Benchmark = {
  summary: "PostgreSQL: time of one commit, and of one read by prefix, without a node",
  cases: [
    {
      title: "a commit of 64 rows, 10,000 keys",
      metrics: [
        { key: "commitMs", title: "ms", digits: 2 },
        { key: "commitCpuMs", title: "server's CPU ms", digits: 2 },
      ],
      contenders: [committing("keys in turn", inTurn), committing("one hot key", () => 0)],
      targets: [],
    },
    {
      title: "a page, 1 million keys",
      metrics: [
        { key: "snapshotMs", title: "snapshot of a prefix of 100 keys, ms", digits: 2 },
        { key: "changesMs", title: "changes, none matching, ms", digits: 2 },
      ],
      contenders: [
        calling("one caller", MANY_KEYS, {
          snapshot: (log) =>
            log.newest(keyOf(randomBelow(MANY_KEYS)).slice(0, -2), MANY_KEYS, null, PAGE),
          changes: (log) => log.changes("other", randomBelow(MANY_KEYS), PAGE),
        }),
      ],
      targets: [],
    },
  ],
};

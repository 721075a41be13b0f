// Durable puts on SQLite. The baseline appends to a file behind the same RPC, with one fdatasync for each group. Two indexes
// take most of SQLite's time, since each row with a random key changes its own page: src/store/sqlite/SCHEMA.md. Smaller
// batches would overlap the nodes' work with the commit, but lose more time to their syncs.
import { startBareLog } from "../contenders/bare-log.ts";
import { startEtcd } from "../contenders/etcd.ts";
import { startNodes } from "../contenders/node.ts";
import { startRedis } from "../contenders/redis.ts";
import type { Benchmark, Contender } from "../harness/harness.ts";
import { pair, THROUGHPUT } from "../harness/pair.ts";
import { atLeastOf, atMost } from "../harness/targets.ts";
import { contenderPath } from "../harness/processes.ts";

const LIMIT = "bare log, same RPC";
const OURS = "ours, from a follower";
const ETCD = "etcd";
const OURS_HOT = "ours, one hot key";
const setting = { callers: 64, options: { keys: 10_000 } };

function ours(name: string, keys: number): Contender {
  const options = { keys, call: "put" };
  return pair({
    ...setting,
    name,
    role: "ours",
    client: contenderPath("node.ts"),
    options,
    server: () => startNodes(1),
  });
}

/** Two client processes, since a single one is slower than etcd. */
function etcd(name: string, keys: number): Contender {
  return pair({
    ...setting,
    name,
    role: "peer",
    client: contenderPath("etcd.ts"),
    options: { keys },
    clients: 2,
    server: startEtcd,
  });
}

export const benchmark: Benchmark = {
  summary: "durable put of 64 B from another process, 64 callers",
  cases: [
    {
      title: "10,000 keys",
      metrics: THROUGHPUT,
      contenders: [
        pair({
          ...setting,
          name: LIMIT,
          role: "limit",
          client: contenderPath("bare-log.ts"),
          server: startBareLog,
        }),
        ours(OURS, 10_000),
        ours(OURS_HOT, 1),
        etcd(ETCD, 10_000),
        etcd("etcd, one hot key", 1),
        pair({
          ...setting,
          name: "Redis, fsync always",
          role: "peer",
          client: contenderPath("redis.ts"),
          server: startRedis,
        }),
      ],
      targets: [
        atLeastOf(OURS, 0.4, LIMIT),
        atLeastOf(OURS, 1.5, ETCD),
        atLeastOf(OURS, 2, ETCD),
        atLeastOf(OURS_HOT, 0.9, OURS),
        atMost(OURS, 10, "p99Ms"),
      ],
    },
  ],
};

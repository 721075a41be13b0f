// A node can exceed the baseline: it reads up to 64 keys with one query, where the bare client sends one for each get.
import { startEtcd } from "../../contenders/etcd.ts";
import { startNodes } from "../../contenders/node.ts";
import { pgbench } from "../../contenders/pgbench.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { pair, THROUGHPUT } from "../../harness/pair.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { noServer, onPostgres } from "./server.ts";
import { contenderPath } from "../../harness/processes.ts";

const LIMIT = "bare client, same query";
const OURS = "ours, on a follower";
const setting = { callers: 64, options: { keys: 1_000, call: "get" } };

export const benchmark: Benchmark = {
  summary: "newest version of one of 1,000 keys in PostgreSQL, on a follower, 64 callers",
  cases: [
    {
      title: "64 callers",
      metrics: THROUGHPUT,
      contenders: [
        pair({
          ...setting,
          name: LIMIT,
          role: "limit",
          client: contenderPath("bare-postgres.ts"),
          server: () => onPostgres(noServer),
        }),
        pair({
          ...setting,
          name: OURS,
          role: "ours",
          client: contenderPath("node.ts"),
          server: () => onPostgres((store) => startNodes(1, undefined, store)),
        }),
        pair({
          ...setting,
          options: { ...setting.options, reads: true },
          name: "etcd",
          role: "peer",
          client: contenderPath("etcd.ts"),
          clients: 2,
          server: startEtcd,
        }),
        pgbench({ call: "get", keys: 1_000, callers: 64 }),
      ],
      targets: [atLeastOf(OURS, 0.9, LIMIT)],
    },
  ],
};

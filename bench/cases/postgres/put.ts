// The baseline sends the same statement without a node. All callers wait for one commit and start the next together, so the
// node's time for each put adds to the commit's.
import { startEtcd } from "../../contenders/etcd.ts";
import { startNodes } from "../../contenders/node.ts";
import { pgbench } from "../../contenders/pgbench.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { pair, THROUGHPUT } from "../../harness/pair.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { noServer, onPostgres } from "./server.ts";
import { contenderPath } from "../../harness/processes.ts";

const LIMIT = "bare client, same statement";
const OURS = "ours, on the leader";
const FOLLOWER = "ours, from a follower";
const HOT = "ours, from a follower, one hot key";
const setting = { callers: 64, options: { keys: 10_000, call: "put" } };

export const benchmark: Benchmark = {
  summary: "durable fenced put of 64 B into PostgreSQL, 64 callers",
  cases: [
    {
      title: "10,000 keys",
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
          server: () => onPostgres((store) => startNodes(0, undefined, store)),
        }),
        pair({
          ...setting,
          name: FOLLOWER,
          role: "ours",
          client: contenderPath("node.ts"),
          server: () => onPostgres((store) => startNodes(1, undefined, store)),
        }),
        pair({
          ...setting,
          name: HOT,
          role: "ours",
          client: contenderPath("node.ts"),
          options: { keys: 1, call: "put" },
          server: () => onPostgres((store) => startNodes(1, undefined, store)),
        }),
        pair({
          ...setting,
          name: "etcd",
          role: "peer",
          client: contenderPath("etcd.ts"),
          clients: 2,
          server: startEtcd,
        }),
        pgbench({ call: "put", keys: 10_000, callers: 64 }),
      ],
      targets: [
        atLeastOf(OURS, 0.9, LIMIT),
        atLeastOf(FOLLOWER, 1, "etcd"),
        atLeastOf(HOT, 0.9, FOLLOWER),
      ],
    },
  ],
};

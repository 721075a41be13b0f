// Measures the handover of a lock between two nodes of the library. On PostgreSQL it takes two statements, of which the second
// waits for the disk. etcd's lock is called through its gRPC gateway, on a lease that is kept alive. etcd notifies waiters in
// batches of up to 100 ms, which sets its p99 for a lock that is held briefly.
import { startEtcd } from "../contenders/etcd.ts";
import { startNodes } from "../contenders/node.ts";
import { contended, HAND_OVER, withBoard } from "../harness/hand-over.ts";
import type { Benchmark, Case, Target } from "../harness/harness.ts";
import { pair, type Server } from "../harness/pair.ts";
import { atMostTimes } from "../harness/targets.ts";
import { contenderPath } from "../harness/processes.ts";

export const OURS = "ours, on SQLite";
export const ETCD = "etcd's lock";

/** Hedgerow's nodes whose claims change hands. */
export interface Ours {
  readonly name: string;
  readonly start: () => Promise<Server>;
}

const ON_SQLITE: Ours = { name: OURS, start: () => startNodes(1) };

/** `client` is the file in `contenders` for Hedgerow's client processes. */
export function handOverCase(
  client: string,
  title: string,
  names: number,
  holdMs: number,
  targets: Target[],
  ours = ON_SQLITE,
): Case {
  const setting = contended(names, holdMs);
  return {
    title,
    metrics: HAND_OVER,
    contenders: [
      pair({
        ...setting,
        name: ours.name,
        role: "ours",
        client: contenderPath(client),
        server: async () => withBoard(await ours.start()),
      }),
      pair({
        ...setting,
        name: ETCD,
        role: "peer",
        client: contenderPath("etcd-lock.ts"),
        server: async () => withBoard(await startEtcd()),
      }),
    ],
    targets,
  };
}

export const benchmark: Benchmark = {
  summary: "hand-over of contended locks between two processes, from release to acquire",
  cases: [
    // etcd informs waiters of less than 100 ms late, so this hold time is its best case.
    handOverCase("node-lock.ts", "8 locks, held 150 ms", 8, 150, [
      atMostTimes(OURS, 1, ETCD, "p50Ms"),
      atMostTimes(OURS, 0.5, ETCD, "p50Ms"),
    ]),
    handOverCase("node-lock.ts", "1 lock, held 3 ms", 1, 3, []),
  ],
};

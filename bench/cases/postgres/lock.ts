import { startNodes } from "../../contenders/node.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { ETCD, handOverCase, type Ours } from "../lock.ts";
import { atMostTimes } from "../../harness/targets.ts";
import { onPostgres } from "./server.ts";

export const OURS: Ours = {
  name: "ours, on PostgreSQL",
  start: () => onPostgres((store) => startNodes(1, undefined, store)),
};

export const benchmark: Benchmark = {
  summary: "hand-over of contended locks between two processes, from release to acquire",
  cases: [
    handOverCase(
      "node-lock.ts",
      "8 locks, held 150 ms",
      8,
      150,
      [atMostTimes(OURS.name, 1, ETCD, "p50Ms")],
      OURS,
    ),
  ],
};

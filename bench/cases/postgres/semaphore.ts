import type { Benchmark } from "../../harness/harness.ts";
import { ETCD, handOverCase } from "../lock.ts";
import { atMostTimes } from "../../harness/targets.ts";
import { OURS } from "./lock.ts";

export const benchmark: Benchmark = {
  summary: "hand-over of contended permits between two processes, from release to acquire",
  cases: [
    handOverCase(
      "node-semaphore.ts",
      "8 semaphores of 1 permit, held 150 ms",
      8,
      150,
      [atMostTimes(OURS.name, 1, ETCD, "p50Ms")],
      OURS,
    ),
  ],
};

// Each cluster has 251 shards. Each node has a subscriber, and 150 watches of keys that no other node watches.
//
// `--case simulated` counts what whole nodes send and query in simulated time, so the machine has no effect. A work's counts
// are those of the whole cluster, without its idle costs. `--with "300 nodes"` adds that size.
//
// `--case real` runs the binary on PostgreSQL with `max_connections=100`, one cluster at a time. A follower's figures are the
// median of all followers. `--seconds` scales its phases.
//
// Each cluster runs once, whatever `--rounds` says. TEST_SCALE=0.3 shrinks the clusters.
import type { Benchmark } from "../../harness/harness.ts";
import { REAL_CASES } from "./real-nodes.ts";
import { SIMULATED_CASES } from "./simulated-nodes.ts";

export const benchmark: Benchmark = {
  summary: "costs by the number of nodes: counts of up to 100 simulated, CPU time of up to 30 real",
  cases: [...SIMULATED_CASES, ...REAL_CASES],
};

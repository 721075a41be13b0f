import type { Benchmark } from "../../harness/harness.ts";
import { BACKLOG_CASES } from "./backlog-cases.ts";
import { NEIGHBOR_CASES } from "./neighbor-cases.ts";
import { SPEED_CASES } from "./speed-cases.ts";

export const benchmark: Benchmark = {
  summary: "queued calls against direct calls and graphile-worker: three nodes with Node services",
  cases: [...SPEED_CASES, ...BACKLOG_CASES, ...NEIGHBOR_CASES],
};

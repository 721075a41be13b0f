import { failoverBenchmark } from "../failover/failover.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { startFreshStore } from "./fresh.ts";

export const benchmark: Benchmark = failoverBenchmark(startFreshStore, {});

import { failoverBenchmark, KILL_BOUNDS } from "../failover/failover.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { startPostgres } from "./server.ts";

export const benchmark: Benchmark = failoverBenchmark(
  async (stack) => ({ store: stack.use(await startPostgres()).url, emulator: "" }),
  { SIGKILL: KILL_BOUNDS, SIGSTOP: { putMs: 1_500, watchMs: 1_500 } },
);

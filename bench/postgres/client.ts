import { clientBenchmark } from "../client.ts";
import type { Benchmark } from "../harness.ts";
import { startPostgres } from "./server.ts";

export const benchmark: Benchmark = clientBenchmark("PostgreSQL", async (stack) => ({
  store: stack.use(await startPostgres()).url,
  emulator: "",
}));

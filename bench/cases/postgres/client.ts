import { clientBenchmark } from "../client/client.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { startPostgres } from "./server.ts";

export const benchmark: Benchmark = clientBenchmark("PostgreSQL", async (stack) => ({
  store: stack.use(await startPostgres()).url,
  emulator: "",
}));

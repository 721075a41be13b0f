import { prefixCase } from "../../contenders/prefix.ts";
import type { Benchmark } from "../../harness/harness.ts";
import { startPostgres } from "./server.ts";

export const benchmark: Benchmark = {
  summary: "list and mirror of a prefix on a follower, among 1 million keys",
  cases: [
    prefixCase(async (stack) => ({ store: stack.use(await startPostgres()).url, emulator: "" })),
  ],
};

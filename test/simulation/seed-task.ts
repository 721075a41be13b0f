import { runAttachSeed } from "./attach/run-seed.ts";
import { type RunOptions, type RunResult, runSeed } from "./world/run-seed.ts";

/** One run of `bun run sim`. */
export interface SeedTask {
  readonly seed: number;
  /** Whether attached processes lead and own keys. */
  readonly attach: boolean;
  readonly options: RunOptions;
}

/** The fields that the results of both simulations have. */
export type SeedResult = Pick<RunResult, keyof RunResult & keyof ReturnType<typeof runAttachSeed>>;

export function runSeedTask({ seed, attach, options }: SeedTask): SeedResult {
  return attach ? runAttachSeed(seed, options) : runSeed(seed, options);
}

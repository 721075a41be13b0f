import { runAttachSeed } from "./run-seed.ts";

/** A control fails if none of this many seeds finds its broken rule. */
const CONTROL_SEEDS = 30;

/** Runs the seed. Throws its violations, with the command that replays it. */
export function runCleanSeed(seed: number): ReturnType<typeof runAttachSeed> {
  const run = runAttachSeed(seed);
  if (run.violations.length === 0) return run;
  const replay = `bun run sim --seed ${seed} --seconds 30 --attach`;
  throw new Error([replay, ...run.violations.slice(0, 10)].join("\n"));
}

/** Runs seeds until one has a matching violation. Returns whether one has. */
export function isFound(violation: RegExp): boolean {
  const seeds = Array.from({ length: CONTROL_SEEDS }, (_, i) => i + 1);
  return seeds.some((seed) => runAttachSeed(seed).violations.some((each) => violation.test(each)));
}

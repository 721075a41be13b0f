import { test } from "bun:test";
import { relative } from "node:path";
import { LONG } from "../kit/long.ts";
import { seeds } from "../kit/seeds.ts";
import { FAILED_SEEDS } from "./failed-seeds.ts";

type Simulation = keyof typeof FAILED_SEEDS;

/** The flags for `bun run sim`, of the simulations that it can trace. */
const SIM_FLAGS: Partial<Record<Simulation, string>> = {
  attach: "--seconds 30 --attach",
  cluster: "--seconds 30",
  postgresAsynchronous: "--seconds 30 --postgres asynchronous",
  postgresSynchronous: "--seconds 30 --postgres synchronous",
};
const SHOWN_VIOLATIONS = 10;

export interface SeedCounts {
  /** Number of seeds in the short form. 0 if another test runs fixed seeds of this simulation. */
  readonly short: number;
  readonly long: number;
}

/** Declares a test for each seed that once failed, and for each of this run's seeds. `run` returns the violations. */
export function testSeeds(
  name: string,
  simulation: Simulation,
  { short, long }: SeedCounts,
  run: (seed: number) => readonly string[] | Promise<readonly string[]>,
): void {
  for (const seed of new Set([...FAILED_SEEDS[simulation], ...seeds(LONG ? long : short)])) {
    test(`${name} (seed ${seed})`, async () => {
      try {
        const violations = await run(seed);
        if (violations.length > 0)
          throw new Error(violations.slice(0, SHOWN_VIOLATIONS).join("\n"));
      } catch (cause) {
        const keep = `add ${seed} to FAILED_SEEDS.${simulation} in test/simulation/failed-seeds.ts`;
        throw new Error(`${cause}\nreplay: ${replayCommand(simulation, seed)}\n${keep}`, { cause });
      }
    });
  }
}

/** Returns the run of a fixed seed. Throws its violations, with the command that replays it. */
export function cleanRun<
  T extends { readonly seed: number; readonly violations: readonly string[] },
>(simulation: Simulation, run: T): T {
  if (run.violations.length === 0) return run;
  const replay = `replay: ${replayCommand(simulation, run.seed)}`;
  throw new Error([...run.violations.slice(0, SHOWN_VIOLATIONS), replay].join("\n"));
}

function replayCommand(simulation: Simulation, seed: number): string {
  const flags = SIM_FLAGS[simulation];
  if (flags !== undefined) return `bun run sim --seed ${seed} ${flags}`;
  // The first seed of a run follows TEST_SEED.
  const file = relative(process.cwd(), Bun.main);
  return `HEDGEROW_LONG=1 TEST_SEED=${seed - 1} bun test ${file} -t 'seed ${seed}\\)'`;
}

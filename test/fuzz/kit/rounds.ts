import { test as runnerTest } from "bun:test";
import { join, relative } from "node:path";
import * as fc from "fast-check";
import { LONG } from "../../kit/long.ts";
import { seeds } from "../../kit/seeds.ts";
import { FAILED_FUZZ_SEEDS } from "../../simulation/failed-seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import { Prng } from "../../simulation/world/prng.ts";

// A round depends only on its seed. A failed test prints the seed, and `FUZZ_SEED=17 bun test FILE` repeats that round.
// `FUZZ_RUNS=50` runs fifty times as many rounds.

/** The long form has this many new seeds for each fixed one. */
const LONG_FACTOR = 2;

const onlySeed = numberIn("FUZZ_SEED");
const factor = numberIn("FUZZ_RUNS") ?? (LONG ? LONG_FACTOR : 1);

/** Like the test runner's `test`, with a timeout that no load reaches. */
export function test(name: string, run: () => unknown): void {
  runnerTest(name, async () => void (await run()), STEPPED_TEST_TIMEOUT_MS);
}

/**
 * Runs `round` with one seed after the other, and returns the results. The seeds from 1 to `usual` run in every form,
 * since tests expect them to cover certain outcomes. Seeds that once failed, and this run's new seeds, follow.
 */
export async function rounds<T>(
  usual: number,
  round: (prng: Prng) => T | Promise<T>,
): Promise<T[]> {
  const file = relative(join(import.meta.dir, ".."), Bun.main);
  const fixed = Array.from({ length: usual }, (_, i) => i + 1);
  const all = [...fixed, ...(FAILED_FUZZ_SEEDS[file] ?? []), ...seeds(Math.ceil(usual * factor))];
  const results: T[] = [];
  for (const seed of onlySeed === null ? new Set(all) : [onlySeed]) {
    try {
      results.push(await round(new Prng(seed)));
    } catch (cause) {
      const what = cause instanceof Error ? cause.message : String(cause);
      const replay = `replay: FUZZ_SEED=${seed} bun test ./test/fuzz/${file}`;
      const keep = `add ${seed} to FAILED_FUZZ_SEEDS["${file}"] in test/simulation/failed-seeds.ts`;
      throw new Error(`${what}\n${replay}\n${keep}`, { cause });
    }
  }
  return results;
}

/** Checks a property of fast-check with `numRuns` values for each seed. */
export async function checkProperty<T>(property: fc.Property<T>, numRuns = 100): Promise<void> {
  await rounds(1, ({ seed }) => fc.assert(property, { seed, numRuns }));
}

function numberIn(variable: string): number | null {
  const text = process.env[variable];
  if (text === undefined || text === "") return null;
  const number = Number(text);
  if (!(number > 0)) throw new Error(`${variable}=${text}: give a number greater than 0`);
  return number;
}

// The seeds of all random tests. CI always has the same ones. The extended suite passes a new TEST_SEED, and prints it.
// Imports nothing of src.

/** The number that all seeds of this run are counted from: TEST_SEED, or 0. */
export const BASE_SEED = Number(process.env.TEST_SEED ?? 0);
if (!Number.isSafeInteger(BASE_SEED) || BASE_SEED < 0)
  throw new Error(`TEST_SEED=${process.env.TEST_SEED}: give a whole number that is not negative`);

/** The run's first `count` seeds: 1, 2, 3 and so on in CI. */
export function seeds(count: number): number[] {
  return Array.from({ length: count }, (_, i) => BASE_SEED + i + 1);
}

let state = BASE_SEED;

/** Like `Math.random`, but each test draws the same numbers for the same TEST_SEED (mulberry32). */
export function random(): number {
  state = (state + 0x6d2b79f5) | 0;
  let t = Math.imul(state ^ (state >>> 15), state | 1);
  t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
  return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
}

/** Restarts `random` from the test's own seed, which makes its numbers independent of the tests before it. */
export function restartRandom(): void {
  state = BASE_SEED;
}

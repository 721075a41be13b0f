import { expect } from "bun:test";

/** A control fails if none of this many seeds finds its broken rule. */
const MAX_RUNS = 100;
/** A seed's remainders choose its workloads. Seeds that differ by a multiple of this have the same ones. */
const WORKLOAD_PERIOD = 60;

/**
 * Checks a control: runs seeds until each expected violation is found. `knownSeeds` found them when the control was
 * last adjusted, and run first. A change of the code moves the histories, so the search goes on with similar seeds.
 */
export function expectFound(
  knownSeeds: readonly number[],
  violationsOf: (seed: number) => readonly string[],
  ...expected: readonly RegExp[]
): void {
  const findingSeeds: number[] = [];
  let missing = expected;
  let runs = 0;
  for (; missing.length > 0 && runs < MAX_RUNS; runs++) {
    const round = Math.floor(runs / knownSeeds.length);
    const seed = (knownSeeds[runs % knownSeeds.length] as number) + round * WORKLOAD_PERIOD;
    const violations = violationsOf(seed);
    const notFound = missing.filter((what) => !violations.some((each) => what.test(each)));
    if (notFound.length < missing.length) findingSeeds.push(seed);
    missing = notFound;
  }
  expect(missing, `violations that ${runs} seeds did not find`).toEqual([]);
  if (runs > knownSeeds.length)
    console.log(`a control needed ${runs} runs: change its seeds to ${findingSeeds.join(", ")}`);
}

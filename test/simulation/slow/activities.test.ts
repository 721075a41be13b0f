// Activities of many actors under random faults, on workers with the whole TypeScript client, and on nodes of the library.
// activity-controls.test.ts has the negative controls.
import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { ActivityIndex } from "../activities/checks/activity-index.ts";
import { runActivitySeed } from "../activities/run-seed.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** A seed for each mix of faults. */
const FIXED_SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9];
/** A short run has fewer calls, since its faults must still outlast a lock's lease. */
const SHORT = { faultsMs: 16_000, callPauseMs: 500 } as const;
const totals = { activities: 0, attempts: 0, faults: 0 };

testSeeds(
  "activities break no promise under faults, and leave nothing behind",
  "activities",
  { short: 0, long: 60 },
  (seed) => {
    const { violations, history, faults } = runActivitySeed(seed);
    totals.activities += new ActivityIndex(history).started.length;
    totals.attempts += history.attempts.length;
    totals.faults += faults.values().reduce((sum, count) => sum + count, 0);
    return violations;
  },
);

afterAll(() => {
  if (LONG)
    console.log(
      `${totals.activities} activities with ${totals.attempts} attempts, under ${totals.faults} faults`,
    );
});

test("equal seeds with activities give equal histories", () => {
  const hashOf = (seed: number) =>
    runActivitySeed(seed, { faultsMs: 2_000, callPauseMs: 300 }).traceHash;
  expect(hashOf(6)).toBe(hashOf(6));
});

test("a run of each mix of faults breaks no promise, and all kinds of starts and ends occur", () => {
  const runs = FIXED_SEEDS.map((seed) => cleanRun("activities", runActivitySeed(seed, SHORT)));
  const activities = runs.flatMap(({ history }) => new ActivityIndex(history).started);
  const attempts = activities.flatMap(({ attempts }) => attempts);
  const endings = activities.flatMap(({ endings }) => endings);
  const setOf = <T>(values: readonly T[]) => new Set(values);
  expect(activities.length).toBeGreaterThan(250);
  expect(setOf(activities.map(({ start }) => start.step.kind))).toEqual(
    setOf(["call", "alarm", "done", "failed"] as const),
  );
  expect(setOf(endings.map(({ ended }) => ended?.failure?.reason ?? "done"))).toEqual(
    setOf(["done", "canceled", "rejected", "exhausted"] as const),
  );
  expect(setOf(attempts.map(({ ending }) => ending)).size).toBe(6);
  expect(activities.some(({ start }) => start.step.life.end.at < Infinity)).toBe(true);
  expect(runs.some(({ fenced }) => fenced > 0)).toBe(true);
});

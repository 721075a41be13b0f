import { expect, setDefaultTimeout, test } from "bun:test";
import { testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { runSeed } from "../world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

testSeeds(
  "5 nodes with faults break no promise, and work again afterwards",
  "cluster",
  { short: 0, long: 200 },
  (seed) => runSeed(seed).violations,
);

test("Hedgerow nodes and contenders of the Go system take over from each other, despite markers", () => {
  const runs = Array.from({ length: 10 }, (_, i) => runSeed(4 * i + 4, { hasKeys: false }));
  expect(runs.flatMap(({ violations }) => violations)).toEqual([]);
  const sum = (of: (run: (typeof runs)[number]) => number) =>
    runs.reduce((total, run) => total + of(run), 0);
  expect(sum((run) => run.goTakeovers)).toBeGreaterThan(5);
  expect(sum((run) => run.takeovers)).toBeGreaterThan(20);
  expect(sum((run) => run.markersOvercome)).toBeGreaterThan(3);
  expect(runSeed(5).goTakeovers).toBe(0);
});

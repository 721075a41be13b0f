// Five nodes under random faults, which hit the leader more often than others. The checkers judge promises 3 to 5 after
// each event, 1, 2 and 26 at each commit, 9 at the end of each call, and the others at the end of the run. A run ends
// at a simulated time, and fails if a simulated second has over a million events, so the machine's load changes no
// result.
import { expect, setDefaultTimeout, test } from "bun:test";
import { cleanRun } from "./seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";
import { FAULT_KINDS } from "./world/faults.ts";
import { runSeed } from "./world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("equal seeds give equal histories, and different seeds different ones", () => {
  const first = runSeed(7);
  expect(runSeed(7).traceHash).toBe(first.traceHash);
  expect(runSeed(8).traceHash).not.toBe(first.traceHash);
});

test("ten runs break no promise, and cover changes of leader, acknowledged, rejected and watched puts, held locks, transfers, repetitions, expiries and readers by prefix", () => {
  const runs = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map((seed) => cleanRun("cluster", runSeed(seed)));
  expect(Math.min(...runs.map((run) => run.acknowledged))).toBeGreaterThan(50);
  expect(Math.min(...runs.map((run) => run.replaced))).toBeGreaterThan(10);
  expect(Math.min(...runs.map((run) => run.watched))).toBeGreaterThan(50);
  expect(Math.max(...runs.map((run) => run.watchedAmongMany))).toBeGreaterThan(50);
  expect(runs.reduce((sum, run) => sum + run.refused, 0)).toBeGreaterThan(20);
  expect(Math.min(...runs.map((run) => run.locksTaken))).toBeGreaterThan(20);
  expect(Math.min(...runs.map((run) => run.permitsTaken))).toBeGreaterThan(20);
  expect(Math.min(...runs.map((run) => run.gets))).toBeGreaterThan(10);
  expect(runs.reduce((sum, run) => sum + run.unknown, 0)).toBeGreaterThan(20);
  expect(runs.reduce((sum, run) => sum + run.takeovers, 0)).toBeGreaterThan(20);
  const seen = new Set(runs.flatMap((run) => [...run.faults.keys()]));
  expect(FAULT_KINDS.filter((kind) => !seen.has(kind))).toEqual([]);
  const keyCounts = Map.groupBy(
    runs.flatMap(({ keys }) => Object.entries(keys ?? {})),
    ([name]) => name,
  );
  expect(keyCounts.size).toBeGreaterThan(0);
  for (const [name, counts] of keyCounts)
    expect(
      counts.reduce((sum, [, count]) => sum + count, 0),
      name,
    ).toBeGreaterThan(4);
});

import { expect, test } from "bun:test";
import { runSeed } from "../world/run-seed.ts";

test("Hedgerow nodes and contenders of the Go system take over from each other, despite markers", () => {
  const runs = Array.from({ length: 20 }, (_, i) => runSeed(4 * i + 4, { hasKeys: false }));
  const sum = (of: (run: (typeof runs)[number]) => number) =>
    runs.reduce((total, run) => total + of(run), 0);
  expect(sum((run) => run.goTakeOvers)).toBeGreaterThan(5);
  expect(sum((run) => run.takeOvers)).toBeGreaterThan(20);
  expect(sum((run) => run.markersOvercome)).toBeGreaterThan(3);
  expect(runSeed(5).goTakeOvers).toBe(0);
}, 300_000);

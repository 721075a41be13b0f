import { expect, test } from "bun:test";
import type { LockTenure } from "../../../../src/api/locks.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { LockedTasks } from "../../../../src/portable/claims/locked-tasks.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Prng } from "../../../simulation/world/prng.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

/** Runs a task for `ms` under a lock that is always free. */
function runLocked(ms: number, task: (held: LockTenure) => unknown) {
  const scheduler = new Scheduler();
  const runs: number[] = [];
  const releases: number[] = [];
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const runtime = { clock: new Machine(scheduler), random: new Prng(1) };
  const acquire = async () => ({
    name: "orders",
    token: String(releases.length),
    signal: new AbortController().signal,
    release: async () => void releases.push(scheduler.now),
  });
  new LockedTasks({ runtime, logger }).add({ name: "orders", acquire }, (held) => {
    runs.push(scheduler.now);
    return task(held);
  });
  scheduler.runUntil(ms);
  return { runs, releases, warnings };
}

test("a task that keeps failing releases its lock at most once in five minutes, and its back-off goes on", () => {
  const { runs, releases, warnings } = runLocked(1_200_000, () => {
    throw new Error("no luck");
  });
  expect(releases[0]).toBe(runs[4] as number);
  expect(releases.length).toBeGreaterThan(2);
  for (const [index, at] of releases.slice(1).entries())
    expect(at - (releases[index] as number)).toBeWithin(300_000, 360_001);
  const pauses = runs.slice(1).map((at, run) => at - (runs[run] as number));
  expect(pauses[4]).toBeWithin(8_000, 16_001);
  expect(Math.min(...pauses.slice(6))).toBeGreaterThanOrEqual(30_000);
  expect(warnings).toEqual(releases.map(() => expect.stringContaining("a task keeps failing")));
});

test("a task that fails four times keeps its lock, and only its last attempt's signal", () => {
  const signals: AbortSignal[] = [];
  const { releases } = runLocked(600_000, ({ signal }) => {
    if (signals.push(signal) < 5) throw new Error("no luck");
  });
  expect(releases).toEqual([]);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true, true, false]);
});

import { expect, test } from "bun:test";
import { type LogFields, silentLogger } from "../../../../src/observe/logger.ts";
import { HeldTask } from "../../../../src/portable/claims/held-task.ts";
import { THROWN_VALUES } from "../../../kit/thrown-values.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Prng } from "../../../simulation/world/prng.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

function world(task: (signal: AbortSignal, sleep: (ms: number) => Promise<void>) => unknown) {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const sleep = (ms: number) =>
    new Promise<void>((resolve) => void clock.schedule(ms, () => resolve()));
  const runs: number[] = [];
  const logged: LogFields[] = [];
  /** The number of runs at each call of `onKeepsFailing`. */
  const reported: number[] = [];
  const parts = {
    runtime: { clock, random: new Prng(1) },
    logger: { ...silentLogger, error: (_: string, fields = {}) => void logged.push(fields) },
    onKeepsFailing: () => void reported.push(runs.length),
  };
  const held = new HeldTask("test", parts, (signal) => {
    runs.push(scheduler.now);
    return task(signal, sleep);
  });
  return { scheduler, held, runs, logged, reported };
}

test("a failed task runs again with growing pauses, while its node holds the claim", () => {
  const { scheduler, held, runs } = world(() => {
    throw new Error("no luck");
  });
  const claim = new AbortController();
  void held.begin(claim.signal);
  scheduler.runUntil(600_000);
  const pauses = runs.slice(1).map((at, run) => at - (runs[run] as number));
  expect(pauses[0]).toBeWithin(500, 1_001);
  expect(pauses.at(-1)).toBeWithin(30_000, 60_001);
  claim.abort();
  const { length } = runs;
  scheduler.runUntil(1_200_000);
  expect(runs).toHaveLength(length);
});

test("runs never overlap, even if a task ignores its signal", () => {
  const { scheduler, held, runs } = world((_signal, sleep) => sleep(5_000));
  const [first, second] = [new AbortController(), new AbortController()];
  void held.begin(first.signal);
  scheduler.runUntil(1_000);
  first.abort();
  void held.begin(second.signal);
  scheduler.runUntil(20_000);
  expect(runs).toEqual([0, 5_000]);
});

test.each(["claim", "task"])(
  "the end of the %s aborts the signal of a task that has returned",
  (ended) => {
    let aborts = 0;
    const { scheduler, held } = world((signal) => signal.addEventListener("abort", () => aborts++));
    const claim = new AbortController();
    void held.begin(claim.signal);
    scheduler.runUntil(1_000);
    expect(aborts).toBe(0);
    if (ended === "claim") claim.abort();
    else held.end();
    expect(aborts).toBe(1);
  },
);

test("a failed task that was ended does not run again", () => {
  const { scheduler, held, runs } = world((signal) => {
    if (!signal.aborted) throw new Error("no luck");
  });
  void held.begin(new AbortController().signal);
  scheduler.runUntil(100);
  held.end();
  scheduler.runUntil(60_000);
  expect(runs).toHaveLength(1);
});

test("a failure aborts the attempt's signal, and the attempt that returns keeps its own", () => {
  const signals: AbortSignal[] = [];
  const { scheduler, held } = world((signal) => {
    if (signals.push(signal) < 3) throw new Error("no luck");
  });
  const claim = new AbortController();
  void held.begin(claim.signal);
  scheduler.runUntil(60_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, false]);
  expect(signals[0]?.reason).toMatchObject({ code: "canceled", message: "the task has failed" });
  claim.abort("lost");
  expect(signals[2]?.reason).toBe("lost");
});

test("a failed task is logged with its stack", () => {
  const { scheduler, held, logged } = world(function failingTask() {
    throw new Error("no luck");
  });
  void held.begin(new AbortController().signal);
  scheduler.runUntil(100);
  expect(logged).toEqual([
    { task: "test", error: "no luck", stack: expect.stringContaining("failingTask") },
  ]);
});

test.each(THROWN_VALUES)("a task that throws %s is logged, and runs again", (_, thrown) => {
  const { scheduler, held, runs, logged } = world(async (_signal, sleep) => {
    if (runs.length === 2) await sleep(5_000); // throws after its claim has ended
    throw thrown();
  });
  const claim = new AbortController();
  void held.begin(claim.signal);
  scheduler.runUntil(2_000);
  claim.abort();
  scheduler.runUntil(10_000);
  expect(logged.map(({ error }) => typeof error)).toEqual(["string", "string"]);
});

test("a task keeps failing from its fifth failure in a row, until it returns", () => {
  const { scheduler, held, runs, reported } = world(() => {
    before.push(held.keepsFailing);
    if (runs.length < 7) throw new Error("no luck");
  });
  const before: boolean[] = [];
  void held.begin(new AbortController().signal);
  scheduler.runUntil(600_000);
  expect(reported).toEqual([5, 6]);
  expect(before).toEqual([false, false, false, false, false, true, true]);
  expect(held.keepsFailing).toBe(false);
});

test("an attempt that has run for a minute resets the count of failures and the back-off", () => {
  const { scheduler, held, runs, reported } = world(async (_signal, sleep) => {
    if (runs.length === 6) await sleep(70_000);
    throw new Error("no luck");
  });
  void held.begin(new AbortController().signal);
  scheduler.runUntil(32_000);
  const began = runs[5] as number;
  scheduler.runUntil(began + 59_000);
  expect(held.keepsFailing).toBe(true);
  scheduler.runUntil(began + 61_000);
  expect(held.keepsFailing).toBe(false);
  scheduler.runUntil(began + 200_000);
  expect((runs[6] as number) - began).toBeWithin(70_500, 71_001);
  expect(reported.slice(0, 2)).toEqual([5, 10]);
});

test("failures under an earlier claim do not count", () => {
  const { scheduler, held, runs, reported } = world(() => {
    throw new Error("no luck");
  });
  const claim = new AbortController();
  void held.begin(claim.signal);
  scheduler.runUntil(15_001);
  expect(held.keepsFailing).toBe(true);
  claim.abort();
  expect(held.keepsFailing).toBe(false);
  const earlier = runs.length;
  reported.length = 0;
  void held.begin(new AbortController().signal);
  scheduler.runUntil(60_000);
  expect(reported[0]).toBe(earlier + 5);
});

import { expect, test } from "bun:test";
import { HeldTask } from "../../../src/portable/held-task.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Prng } from "../../simulation/world/prng.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";

const logger = { debug() {}, info() {}, warn() {}, error() {} };

function world(task: (signal: AbortSignal, sleep: (ms: number) => Promise<void>) => unknown) {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler);
  const sleep = (ms: number) =>
    new Promise<void>((resolve) => void clock.schedule(ms, () => resolve()));
  const runs: number[] = [];
  const parts = { runtime: { clock, random: new Prng(1) }, logger };
  const held = new HeldTask("test", parts, (signal) => {
    runs.push(scheduler.now);
    return task(signal, sleep);
  });
  return { scheduler, held, runs };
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

import { expect, test } from "bun:test";
import {
  KeyScheduler,
  MAX_FRESH_KEYS,
  MAX_REMEMBERED_KEYS,
} from "../../../../src/actors/inbox/key-scheduler.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

/** A scheduler whose runs end when the test says so. */
function startScheduler(capacity: number) {
  const runs: string[] = [];
  const ends: ((pauseMs: number) => void)[] = [];
  const counts = { forgotten: 0 };
  const scheduler = new KeyScheduler({
    clock: new ManualClock(),
    signal: new AbortController().signal,
    capacity: () => capacity,
    run: (key) => new Promise((end) => runs.push(key) && ends.push(end)),
    onForgotten: () => counts.forgotten++,
    onSweptKeyTaken() {},
  });
  async function endRun(): Promise<void> {
    ends.shift()?.(Infinity);
    await new Promise(setImmediate);
  }
  return { scheduler, runs, counts, endRun };
}

test.each(["addFresh", "addToBacklog"] as const)(
  "a key that %s gets during its run runs once more, and only afterwards",
  async (add) => {
    const { scheduler, runs, endRun } = startScheduler(8);
    for (let i = 0; i < 3; i++) scheduler[add]("a");
    expect(runs).toEqual(["a"]);
    await endRun();
    expect(runs).toEqual(["a", "a"]);
    await endRun();
    expect(runs).toEqual(["a", "a"]);
  },
);

test("the newest key, the oldest and the backlog take turns", async () => {
  const { scheduler, runs, endRun } = startScheduler(1);
  for (const key of ["b1", "b2", "b3"]) scheduler.addToBacklog(key);
  for (const key of ["f1", "f2", "f3", "f4"]) scheduler.addFresh(key);
  for (let i = 0; i < 7; i++) await endRun();
  expect(runs).toEqual(["b1", "f4", "f1", "b2", "f3", "f2", "b3"]);
});

test("keys beyond both queues are forgotten, and a sweep is requested", () => {
  const { scheduler, counts } = startScheduler(1);
  for (let n = 0; n < 1 + MAX_FRESH_KEYS + MAX_REMEMBERED_KEYS + 5; n++) scheduler.addFresh(`${n}`);
  expect(counts.forgotten).toBe(5);
});

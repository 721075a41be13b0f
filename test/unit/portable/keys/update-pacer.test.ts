import { expect, test } from "bun:test";
import { UpdatePacer } from "../../../../src/portable/keys/update-pacer.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

/** Makes 1,000 updates of `workMs`, with `idleMs` between them. Returns the pauses that the pacer has asked for. */
function pausesOf({ workMs = 4, idleMs = 0, isContended = false }): number[] {
  const clock = new ManualClock();
  const pacer = new UpdatePacer(clock);
  const pauses: number[] = [];
  for (let i = 0; i < 1_000; i++) {
    const pauseMs = pacer.pauseMs("k");
    if (pauseMs > 0) pauses.push(pauseMs);
    clock.pass(pauseMs);
    const startedAt = clock.now();
    clock.pass(workMs);
    pacer.recordWrite("k", isContended ? "another's" : `${i}`, `${i + 1}`, startedAt);
    clock.pass(idleMs);
    expect(pacer.pauseMs("other")).toBe(0);
  }
  return pauses;
}

test("a key's only writer pauses once in each second of work", () => {
  expect(pausesOf({}).map((ms) => Math.floor(ms / 10))).toEqual([10, 10, 10]);
});

test("a writer of a contended key rests three times as long as it works", () => {
  const restMs = pausesOf({ isContended: true }).reduce((sum, ms) => sum + ms);
  expect(restMs / 4_000).toBeCloseTo(3, 1);
});

test("a writer that is idle between its updates never pauses", () => {
  expect(pausesOf({ idleMs: 1 })).toEqual([]);
  expect(pausesOf({ idleMs: 12, isContended: true })).toEqual([]);
});

test("after a write that took seconds, a pause is at most 200 ms", () => {
  expect(Math.max(...pausesOf({ workMs: 6_000, isContended: true }))).toBe(200);
});

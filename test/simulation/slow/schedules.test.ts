import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import type { ScheduleStory } from "../scenarios/schedule-story.ts";
import { wrongBeginnings, wrongEntries } from "../schedules/checkers.ts";
import { PausingOperator } from "../schedules/pausing-operator.ts";
import { ScheduleSeed, type SeedOptions } from "../schedules/run-seed.ts";

const SEEDS = Array.from({ length: LONG ? 100 : 3 }, (_, i) => i + 1);

function violationsOf(seed: number, options?: SeedOptions) {
  const simulation = new ScheduleSeed(seed, options);
  const schedules = simulation.run();
  expect(schedules.flatMap(({ calls }) => calls).length).toBeGreaterThan(10);
  return {
    beginnings: schedules.flatMap(wrongBeginnings),
    overlaps: simulation.overlaps,
    entries: schedules.flatMap(wrongEntries),
  };
}

/** Changes the values of all puts of running nodes. */
function rewriting(rewrite: (value: string) => string) {
  const patched = new WeakSet<object>();
  return ({ cluster }: ScheduleStory) => {
    for (const { log } of cluster.nodes.map(({ core }) => core)) {
      if (patched.has(log)) continue;
      patched.add(log);
      const put = log.put.bind(log);
      log.put = (key, value, options) => put(key, rewrite(value), options);
    }
  };
}

test.each(SEEDS)(
  "through random faults each due time begins once or is skipped, attempts do not overlap, and the history is true (seed %i)",
  (seed) => {
    expect(violationsOf(seed)).toEqual({ beginnings: [], overlaps: [], entries: [] });
  },
);

/** Attempts that ignored an operator's pauses, through all faults but jumps of clocks. */
function attemptsInPauses(seed: number, sabotage?: SeedOptions["sabotage"]): string[] {
  const operator = new PausingOperator("retried");
  const schedules = new ScheduleSeed(seed, {
    faults: ["kill", "stop", "pause", "outage", "lost replies"],
    sabotage(story) {
      sabotage?.(story);
      operator.act(story);
    },
  }).run();
  expect(operator.spans.length).toBeGreaterThan(1);
  return operator.wrongAttempts(schedules);
}

test.each(SEEDS)("through random faults a paused schedule begins no attempt (seed %i)", (seed) => {
  expect(attemptsInPauses(seed)).toEqual([]);
});

test("control: if the rows forget a pause, an attempt within it is found", () => {
  const sabotage = rewriting((value) => value.replace('"pause":', '"lost":'));
  expect(attemptsInPauses(1, sabotage)).not.toEqual([]);
});

test("control: if the rows forget an attempt, a time that begins twice is found", () => {
  const sabotage = rewriting((value) =>
    value.replace('"attempt":1,"done":false', '"attempt":0,"done":false'),
  );
  expect(violationsOf(1, { sabotage }).beginnings).toContainEqual(
    expect.stringContaining("was called before"),
  );
});

test("control: if the rows forget skipped times, a time that never began is found", () => {
  const sabotage = rewriting((value) => value.replace(/,\{[^{}]*"skipped"[^{}]*\}/g, ""));
  expect(violationsOf(1, { sabotage, faults: ["jump"] }).beginnings).toContainEqual(
    expect.stringContaining("began 0 times"),
  );
});

test("control: through long pauses attempts overlap without the deadlines of locks, and not with them", () => {
  const overlaps = (protections: boolean) =>
    violationsOf(1, { protections, faults: ["pause"], shortestFaultMs: 12_000 }).overlaps;
  expect(overlaps(false)).not.toEqual([]);
  expect(overlaps(true)).toEqual([]);
});

test("control: if failures are stored as ok, the untrue history is found", () => {
  const sabotage = rewriting((value) => value.replace('"outcome":"failed"', '"outcome":"ok"'));
  expect(violationsOf(1, { sabotage }).entries).toContainEqual(
    expect.stringContaining("threw, but the history has ok"),
  );
});

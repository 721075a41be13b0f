import { expect, test } from "bun:test";
import type { StepRunner } from "../../../src/api/step-runner.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { AlarmSlots } from "../../../src/states/alarm-slots.ts";

test("when hung prefixes hold all slots, each further prefix still gets one", () => {
  const slots = new AlarmSlots(systemRuntime().clock, {} as StepRunner);
  const takeAll = (prefix: string) =>
    Array.from({ length: 300 }, () => slots.tryTake(prefix)).filter((slot) => slot !== null);
  expect(["a/", "b/", "c/"].map((prefix) => takeAll(prefix).length)).toEqual([192, 28, 4]);
  expect(takeAll("d/")).toHaveLength(1);
  const healthy = takeAll("e/");
  expect(healthy).toHaveLength(1);
  healthy[0]?.[Symbol.dispose]();
  expect([takeAll("d/").length, takeAll("e/").length]).toEqual([0, 1]);
});

test.each([
  [2, 1],
  [4, 3],
  [8, 7],
  [32, 30],
  [256, 240],
])("of %d handlers, the hung alarms of any number of prefixes take %d", (handlers, taken) => {
  const runner = { maxConcurrentSteps: handlers } as StepRunner;
  const slots = new AlarmSlots(systemRuntime().clock, runner);
  const tries = Array.from({ length: 90_000 }, (_, i) => slots.tryTake(`${Math.floor(i / 300)}/`));
  expect(tries.filter((slot) => slot !== null)).toHaveLength(taken);
});

import { expect, test } from "bun:test";
import type { StepRunner } from "../../../src/api/step-runner.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { AlarmSlots } from "../../../src/states/alarm-slots.ts";

const SEVERAL = () => ["a/", "b/"];

test("when hung prefixes hold all slots, each further prefix still gets one", () => {
  const slots = new AlarmSlots(systemRuntime().clock, {} as StepRunner, SEVERAL);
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
  [1, 1],
  [2, 2],
  [4, 3],
  [8, 7],
  [32, 30],
  [256, 240],
])("of %d handlers, the hung alarms of any number of prefixes take %d", (handlers, taken) => {
  const runner = { maxConcurrentSteps: handlers } as StepRunner;
  const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
  const tries = Array.from({ length: 90_000 }, (_, i) => slots.tryTake(`${Math.floor(i / 300)}/`));
  expect(tries.filter((slot) => slot !== null)).toHaveLength(taken);
});

test("with any number of handlers above one, a hung prefix leaves a slot to another, and a handler to messages", () => {
  for (let handlers = 2; handlers <= 300; handlers++) {
    const runner = { maxConcurrentSteps: handlers } as StepRunner;
    const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
    let held = 0;
    while (slots.tryTake("a/") !== null) held++;
    expect([handlers, held > 0 && held < handlers, slots.hasFreeSlot("b/")]).toEqual([
      handlers,
      true,
      true,
    ]);
  }
});

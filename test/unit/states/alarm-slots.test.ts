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

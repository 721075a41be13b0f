import { expect, test } from "bun:test";
import type { StepRunner } from "../../../../src/api/step-runner.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import {
  AlarmSlots,
  queuedShareOf,
  type SlotTurn,
} from "../../../../src/actors/alarms/attempts/alarm-slots.ts";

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

test("a service with 20 hung prefixes leaves another service the slots of a whole worker", () => {
  const runner = {
    maxConcurrentSteps: 5_120,
    maxConcurrentAlarms: () => 2_304,
  } as unknown as StepRunner;
  const serviceOf = (prefix: string) => prefix.replace(/\d+/, "");
  const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL, serviceOf);
  const takeAll = (prefix: string) =>
    Array.from({ length: 2_304 }, () => slots.tryTake(prefix)).filter((slot) => slot !== null);
  for (let i = 0; i < 20; i++) takeAll(`greedy${i}/`);
  expect(takeAll("neighbor/").length).toBeGreaterThan(192);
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

test.each([
  [256, undefined, 144, 48],
  [12, undefined, 6, 3],
  [256, 2, 1, 1],
  [256, 1, 1, 0],
])(
  "of %d handlers and a prefix's limit of %p, retries take %d slots, and leave %d to first attempts",
  (handlers, limit, retries, firsts) => {
    const runner = {
      maxConcurrentSteps: handlers,
      maxConcurrentAlarms: (_) => limit,
    } as StepRunner;
    const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
    const takeAll = (isRetry: boolean) =>
      Array.from({ length: 300 }, () => slots.tryTake("a/", isRetry)).filter(Boolean).length;
    expect([takeAll(true), takeAll(false)]).toEqual([retries, firsts]);
  },
);

test("with a single slot, waiting first attempts and older retries take turns", async () => {
  const runner = { maxConcurrentAlarms: (_) => 1 } as StepRunner;
  const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
  const held = slots.tryTake("a/");
  const order: string[] = [];
  const waits = ["retry 1", "retry 2", "first 1", "first 2"].map(async (key) => {
    const owned = { key, signal: new AbortController().signal };
    const turn = { owned, waitingMessages: () => 0, waitingAlarmDepth: () => 0 } as SlotTurn;
    using _ = await slots.wait("a/", turn, key.startsWith("retry"));
    order.push(key);
  });
  held?.[Symbol.dispose]();
  await Promise.all(waits);
  expect(order).toEqual(["first 1", "retry 1", "first 2", "retry 2"]);
});

test.each([
  [5, 3, 2],
  [undefined, 3, 190],
])(
  "with a limit of %p and %d running alarms, %d queued calls of their prefix run",
  (limit, alarms, calls) => {
    const runner = {
      maxConcurrentAlarms: (prefix) => (prefix === "a/" ? limit : undefined),
    } as StepRunner;
    const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
    const take = (share: string, length: number) =>
      Array.from({ length }, () => slots.tryTake(share)).filter(Boolean).length;
    expect([take("a/", alarms), take(queuedShareOf("a/"), 300)]).toEqual([alarms, calls]);
    expect(take("a/", 1)).toBe(limit === undefined ? 1 : 0);
  },
);

test.each([
  [{}, [172, 17, 2]],
  [{ maxConcurrentSteps: 12 }, [7, 1, 1]],
  [{ maxConcurrentAlarms: () => 2 }, [1, 1, 0]],
  [{ maxThreads: () => 8 }, [6, 1, 1]],
])("with the limits %p, three names whose handlers hang get %p slots", (runner, taken) => {
  const slots = new AlarmSlots(systemRuntime().clock, runner as unknown as StepRunner, SEVERAL);
  const takeAll = (name: string) =>
    Array.from({ length: 300 }, () => slots.tryTake("a/", false, 0, name)).filter(Boolean).length;
  expect(["charge", "mail", "remind"].map(takeAll)).toEqual(taken);
});

test("the retries of one name leave slots to its first attempts, and to the retries of another", () => {
  const runner = { maxConcurrentAlarms: (_) => 8 } as StepRunner;
  const slots = new AlarmSlots(systemRuntime().clock, runner, SEVERAL);
  while (slots.tryTake("a/", true, 0, "charge") !== null);
  expect(slots.hasFreeSlot("a/", false, "charge")).toBe(true);
  expect(slots.hasFreeSlot("a/", true, "remind")).toBe(true);
});

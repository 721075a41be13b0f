// Controls: each check of the trial finds its violation.
import { expect, test } from "bun:test";
import type { Endpoint } from "../../process/faults/recorder.ts";
import {
  endedProcesses,
  lateSignals,
  lateWaits,
  lateWork,
  overlaps,
  putErrors,
  scheduleErrors,
  successions,
  topicErrors,
  watchErrors,
} from "./checks.ts";
import { failingCalls } from "./every-call.ts";

test("control: each check finds its violation", () => {
  const event = (event: "held" | "working" | "lost", token: string, at: number) => ({
    event,
    token,
    at,
  });
  const lateLoss = [event("held", "1", 0), event("held", "2", 10), event("lost", "1", 11)];
  expect(lateSignals(lateLoss, new Set())).toHaveLength(1);
  expect(lateSignals(lateLoss, new Set(["1"]))).toEqual([]);
  expect(lateWork([event("working", "1", 10)], successions(lateLoss), "")).toEqual([]);
  expect(lateWork([event("working", "1", 11)], successions(lateLoss), "")).toHaveLength(1);

  const worked = (name: string, from: number) =>
    ({ event: "worked", name, from, at: from + 10 }) as const;
  expect(overlaps([worked("a", 10), worked("b", 5), worked("a", 0)])).toEqual([]);
  expect(overlaps([worked("a", 9), worked("a", 0)])).toHaveLength(1);

  expect(watchErrors("", ["1", "3"], ["1", "2", "3"])).toHaveLength(1);
  expect(watchErrors("", ["1", "1"], ["1", "2"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1" }], ["1", "1"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1" }], [])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1", error: "unavailable" }], ["1"])).toHaveLength(1);
  expect(putErrors([{ event: "put", value: "1", error: "timeout" }], ["1"])).toEqual([]);

  const first = { event: "ran", time: 60_000, attempt: 1 } as const;
  const second = { ...first, attempt: 2 };
  const ok = { time: 60_000, attempt: 1, outcome: "ok", manual: false };
  expect(scheduleErrors([first, first], [])).not.toEqual([]);
  expect(scheduleErrors([first, second], [ok])).toHaveLength(1);
  expect(scheduleErrors([first, second], [{ ...ok, attempt: 2 }])).toEqual([]);
  expect(scheduleErrors([], [ok])).toHaveLength(1);
});

test.each([
  ["a 1, b 1, a 2, a 3", []],
  ["a 1, gap, a 1, a 2, b 1, a 3, a 5", []],
  ["a 1, b 1, a 3, gap", []],
  ["a 1, b 1, a 3", ["message a 2 is missing without a gap"]],
  ["a 1, gap, b 1, a 2", ["message a 3 is missing without a gap"]],
  ["a 1, b 1, a 3, a 2, gap", ["message a 2 came after a 3"]],
  ["a 1, a 1, b 1, a 2, a 3", ["message a 1 came after a 1"]],
  ["a 1, b 1, a 2, a 3, a 4", ["message a 4 came, but failed with unavailable"]],
  ["a 1, b 1, a 2, a 3, c 1", ["message c 1 was never published"]],
])("control: a subscriber with the elements %s has the violations %j", (elements, errors) => {
  const messages = [
    { publisher: "a", value: "a 1", outcome: "ok", earlierElements: 0 },
    { publisher: "b", value: "b 1", outcome: "ok", earlierElements: 0 },
    { publisher: "a", value: "a 2", outcome: "ok", earlierElements: 1 },
    { publisher: "a", value: "a 3", outcome: "ok", earlierElements: 2 },
    { publisher: "a", value: "a 4", outcome: "unavailable", earlierElements: 2 },
    { publisher: "a", value: "a 5", outcome: "timeout", earlierElements: 2 },
  ];
  expect(topicErrors(elements.split(", "), messages)).toEqual(errors);
});

test("control: a late end of a wait, and a process that has ended are found", () => {
  const wait = (lateMs: number) => ({ name: "a", end: "timeout", lateMs }) as const;
  expect(lateWaits([wait(-1_000), wait(350)], 100)).toEqual([]);
  expect(lateWaits([wait(351)], 100)).toEqual(["a has ended 351 ms after its timeout"]);
  const processes = [
    { name: "a", running: true },
    { name: "b", running: false },
  ];
  expect(endedProcesses(processes)).toEqual(["b has ended"]);
});

test("control: a kind of call that never succeeds again is found, and one that recovers is not", async () => {
  const failingPermits = (failures: number, code = "timeout"): Endpoint => ({
    running: true,
    call: async <T>(method: string) =>
      method === "Permit" && failures-- > 0
        ? { ok: false, code, message: "stuck" }
        : { ok: true, value: {} as T },
  });
  expect(await failingCalls(failingPermits(Infinity), 0)).toEqual([
    "a permit still fails with timeout: stuck",
  ]);
  expect(await failingCalls(failingPermits(1), Infinity)).toEqual([]);
  expect(await failingCalls(failingPermits(1, "internal"), Infinity)).toHaveLength(1);
});

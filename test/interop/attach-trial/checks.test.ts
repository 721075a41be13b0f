// Controls: each check of the trial finds its violation.
import { expect, test } from "bun:test";
import {
  counterErrors,
  defects,
  deliveryErrors,
  handlerOverlaps,
  holderErrors,
  missedBroadcasts,
  type SentMessage,
  type ServiceEvent,
  TASKS,
  untoldGaps,
  workLeftUndone,
} from "./checks.ts";

const logOf = (...events: ServiceEvent[]) => ({ name: "a", events });

function messageOf(id: string, outcome: string, more: Partial<SentMessage> = {}): SentMessage {
  return { method: "SendToOwner", sender: "a", sentAt: 10, id, outcome, ...more };
}

test("late work, a token with two holders, and a smaller token are found", () => {
  const holder = (token: string, ...times: number[]) =>
    logOf(...times.map((at) => ({ event: "working", name: "leader", token, at }) as const));
  expect(holderErrors([holder("1", 0, 10), holder("2", 10)])).toEqual([]);
  expect(holderErrors([holder("1", 0, 11), holder("2", 10)])).toHaveLength(1);
  expect(holderErrors([holder("1", 0), holder("1", 10)])).toHaveLength(1);
  expect(holderErrors([holder("2", 0), holder("1", 10)])).toHaveLength(1);
});

test("two handlers of one key are found", () => {
  const began = (key: string) => ({ event: "began", key }) as const;
  const inTurn = logOf(began("k"), began("other"), { event: "ended", key: "k" }, began("k"));
  expect(handlerOverlaps(inTurn)).toEqual([]);
  expect(handlerOverlaps(logOf(began("k"), began("k")))).toHaveLength(1);
});

test("lost, doubled and refused increments are found", () => {
  const first = messageOf("m1", "ok", { reply: "1" });
  expect(counterErrors([first, messageOf("m2", "timeout")], ["1 m1", "2 m2"])).toEqual([]);
  for (const history of [[], ["1 m1", "2 m1"], ["1 m1", "1 m2"], ["1 m2", "2 m1"]])
    expect(counterErrors([first], history), history.join()).not.toEqual([]);
  expect(deliveryErrors([messageOf("m1", "unavailable")], ["m1"])).toHaveLength(1);
  expect(defects([messageOf("m1", "internal"), messageOf("m2", "timeout")])).toHaveLength(1);
});

test("a missed broadcast is found, unless a later gap or the sender's error reports it", () => {
  const untold = (failed: string[], ...events: ServiceEvent[]) => {
    const log = logOf({ event: "attached", at: 0 }, ...events);
    return untoldGaps(log, missedBroadcasts(log, "node", [messageOf("m1", "ok", { failed })]));
  };
  expect(untold([])).toHaveLength(1);
  expect(untold(["other"], { event: "gap", at: 9 })).toHaveLength(1);
  expect(untold([], { event: "gap", at: 10 })).toEqual([]);
  expect(untold([], { event: "handled", id: "m1" })).toEqual([]);
  expect(untold(["node"])).toEqual([]);
});

test("a task that no healthy process keeps, and a key without a reply are found", () => {
  const work = (name: string, token: string, at: number) =>
    ({ event: "working", name, token, at }) as const;
  const steady = TASKS.flatMap((name) => [work(name, "1", 0), work(name, "1", 20)]);
  const replies = TASKS.map((key) =>
    messageOf(key, "ok", key === "leader" ? { method: "Send" } : { key }),
  );
  expect(workLeftUndone([logOf(...steady)], replies, 0, 20)).toEqual([]);

  const interrupted = steady.with(1, work("leader", "2", 20));
  expect(workLeftUndone([logOf(...interrupted)], replies, 0, 20)).toEqual([
    "leader: no healthy process has kept the task",
  ]);
  const failed = replies.with(1, messageOf("m1", "timeout", { key: "counter-0" }));
  expect(workLeftUndone([logOf(...steady)], failed, 0, 20)).toEqual([
    "counter-0: no message has got a reply",
  ]);
  expect(workLeftUndone([logOf(...steady)], replies, 11, 20)).toHaveLength(TASKS.length);
});

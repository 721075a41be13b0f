import { expect, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { ALARM_ID, type CalledMessage } from "../../../src/owners/callers.ts";
import { KeyQueues } from "../../../src/owners/key-queues.ts";
import type { KeyTurn } from "../../../src/owners/key-turn.ts";
import { OverloadGuard } from "../../../src/owners/overload-guard.ts";
import { WaiterQueue } from "../../../src/owners/waiter-queue.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test("10,000 alarms that wait for their keys keep no message from waiting for its own", async () => {
  const clock = new ManualClock();
  const queues = new KeyQueues(clock, () => "");
  const { signal } = new AbortController();
  /** Lets the message wait behind another one, and returns the function that ends that one. */
  const waitBehind = (message: CalledMessage): [Promise<KeyTurn>, () => void] => {
    const { release } = queues.tryTake({ ...message, id: "first" }) as KeyTurn;
    return [queues.wait(message, new Operation(clock, "wait", {}, 1_000), signal), release];
  };
  for (let i = 0; i < 10_000; i++) waitBehind({ key: `a/${i}`, id: ALARM_ID + i, callers: [] });
  const [turn, release] = waitBehind({ key: "b/1", id: "second", callers: [] });
  release();
  expect((await turn).waitingMessages()).toBe(0);
});

test("refusing a call of an actor visits none of its 1,000 waiters", async () => {
  const clock = new ManualClock();
  const queues = new KeyQueues(clock, () => "a/");
  const { signal } = new AbortController();
  const data = new Uint8Array();
  const message = { key: "a/1", id: "", attempt: 1, from: "", callers: [], data };
  const wait = (timeoutMs: number) => {
    const call = {
      data,
      callId: undefined,
      arrivedAt: 0,
      maxReplyBytes: 0,
      runsAlone: false,
      crash: null,
    };
    const operation = new Operation(clock, "wait", {}, timeoutMs);
    return queues.waitOrJoin(message, operation, signal, { call, message, trace: undefined });
  };
  let turn = queues.tryTake(message) as KeyTurn;
  const waits = Array.from({ length: 1_005 }, () => wait(60_000));
  for (const next of waits.slice(0, 5)) {
    clock.pass(10);
    turn.release();
    turn = (await next) as KeyTurn;
  }
  using scans = spyOn(WaiterQueue.prototype, "values");
  await expect(wait(1_000)).rejects.toThrow('1001 calls of "a/1" are ahead');
  expect(scans).not.toHaveBeenCalled();
});

function messageWithId(id: string) {
  const callId = { id, ttlMs: 60_000 };
  return { key: "a/1", id, attempt: 1, from: "", callers: [], data: new Uint8Array(), callId };
}

test("the retry of a waiting call is not judged at its arrival", () => {
  const clock = new ManualClock();
  const queues = new KeyQueues(clock, () => "a/");
  const { signal } = new AbortController();
  queues.tryTake(messageWithId("running"));
  using checks = spyOn(OverloadGuard.prototype, "checkArrival");
  const counts = ["one", "one", "two"].map((id) => {
    const message = messageWithId(id);
    const call = { ...message, arrivedAt: 0, maxReplyBytes: 0, runsAlone: false, crash: null };
    const operation = new Operation(clock, "wait", {}, 1_000);
    void queues.waitOrJoin(message, operation, signal, { call, message, trace: undefined });
    return checks.mock.calls.length;
  });
  expect(counts).toEqual([1, 1, 2]);
});

test("while a call's turn reads its key, its retry may get unavailable, but not overloaded", () => {
  const queues = new KeyQueues(new ManualClock(), () => "a/");
  queues.tryTake(messageWithId("one"))?.enterStage("read");
  const isUnderWay = (code: "overloaded" | "unavailable") =>
    queues.isUnderWay("a/1", "one", new HedgerowError(code, ""));
  expect([isUnderWay("overloaded"), isUnderWay("unavailable")]).toEqual([true, false]);
});

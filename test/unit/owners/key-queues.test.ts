import { expect, test } from "bun:test";
import { ALARM_ID, type CalledMessage } from "../../../src/owners/callers.ts";
import { KeyQueues } from "../../../src/owners/key-queues.ts";
import type { KeyTurn } from "../../../src/owners/key-turn.ts";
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

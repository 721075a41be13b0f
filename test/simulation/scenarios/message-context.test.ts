import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { MessageContext } from "../../../src/api/messages.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

/** A cluster whose handlers record the context of each message. */
function recording() {
  const sends: MessageContext[] = [];
  const broadcasts: MessageContext[] = [];
  const recordIn = (contexts: MessageContext[]) => (data: Uint8Array, context: MessageContext) => {
    contexts.push(context);
    return data;
  };
  story = new Story({
    configure: () => ({ onSend: recordIn(sends), onBroadcast: recordIn(broadcasts) }),
  });
  const [leader, caller] = story.leaderFirst();
  return { sends, broadcasts, leader, caller };
}

test("a handler gets the message's id, its sender, and the sender's remaining time", () => {
  const { sends, leader, caller } = recording();
  const senders = [caller, leader, caller];
  for (const { core } of senders) story.value(core.messaging.send("hello", { timeoutMs: 700 }));
  expect(sends.map(({ from }) => from)).toEqual(senders.map(({ address }) => address));
  expect(new Set(sends.map(({ id }) => id)).size).toBe(3);
  for (const { id, attempt, timeoutMs } of sends) {
    expect(id).not.toBe("");
    expect(attempt).toBe(1);
    expect(timeoutMs).toBeWithin(600, 701);
  }
});

test("all members get a broadcast with the same id", () => {
  const { broadcasts, caller } = recording();
  story.value(Array.fromAsync(caller.core.messaging.broadcast("hello")));
  expect(broadcasts.length).toBe(3);
  expect(new Set(broadcasts.map(({ id }) => id)).size).toBe(1);
  for (const { from } of broadcasts) expect(from).toBe(caller.address);
});

test("a message with a lost response is repeated with its id, as a later attempt", () => {
  const { sends, leader, caller } = recording();
  story.cluster.network.cut(leader.address, caller.address);
  const sent = caller.core.messaging.sendToLeader("hello", { timeoutMs: 20_000 });
  story.until("the leader has the message", 1_000, () => sends.length === 1);
  story.cluster.crash(leader);
  story.value(sent);
  expect(sends.length).toBe(2);
  expect(sends[1]?.id).toBe(sends[0]?.id as string);
  expect(sends[1]?.attempt).toBeGreaterThan(1);
});

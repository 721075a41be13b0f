import { expect, test } from "bun:test";
import type { Subscription } from "../../../src/api/topics.ts";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../src/limits.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { MAX_UNREAD_TOPIC_BYTES } from "../../../src/topics/buffered-subscription.ts";
import { expectCode } from "../../kit/errors.ts";
import { start, startPair } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const startAlone = () => start({ store: "none", network: memoryNetwork() });

/** Reads up to the message `last`, which closes the subscription. */
async function readUntil(messages: Subscription, last: string): Promise<string[]> {
  const texts: string[] = [];
  for await (const { gap, data } of messages) {
    texts.push(gap ? `gap of ${data.length} bytes` : textOf(data));
    if (texts.at(-1) === last) break;
  }
  return texts;
}

test("messages wait for the loop in the order of their calls, and leaving the loop unsubscribes", async () => {
  const node = await startAlone();
  const messages = await node.subscribe("room");
  const texts = Array.from({ length: 100 }, (_, i) => `${i}`);
  await Promise.all(texts.map((text) => node.publish("room", text)));
  expect(await node.metrics()).toContain("\nhedgerow_topic_subscriptions 1\n");
  expect(await readUntil(messages, "99")).toEqual(texts);
  await expectCode(readUntil(messages, "99"), "invalid_argument");
  const metrics = (await node.metrics()).split("\n");
  expect(metrics).toContain("hedgerow_topic_subscriptions 0");
  expect(metrics).toContain("hedgerow_topic_published_total 100");
  expect(metrics).toContain("hedgerow_topic_delivered_total 100");
});

test("no subscriber shares memory with the publisher, or with another subscriber", async () => {
  const node = await startAlone();
  const [first, second] = [await node.subscribe("room"), await node.subscribe("room")];
  const data = Buffer.from("hello");
  const published = node.publish("room", data);
  data.fill(0);
  await published;
  for await (const message of first) {
    expect(textOf(message.data)).toBe("hello");
    message.data.fill(0);
    break;
  }
  expect(await readUntil(second, "hello")).toEqual(["hello"]);
});

test("the largest message reaches another node, whatever maxMessage is", async () => {
  const [a, b] = await startPair({ maxMessage: "1KiB" }, { maxMessage: "1KiB" });
  const messages = await b.subscribe("room");
  await until("b follows a", () => b.core.topics.unreachableMembers === 0);
  const largest = "x".repeat(MAX_TOPIC_MESSAGE_BYTES);
  await a.publish("room", largest);
  await expectCode(a.publish("room", `${largest}x`), "too_large");
  await a.publish("room", "last");
  expect(await readUntil(messages, "last")).toContain(largest);
});

test("a gap replaces the unread messages above 4 MiB, and other subscribers lose nothing", async () => {
  const node = await startAlone();
  const slow = await node.subscribe("room");
  const fast = readUntil(await node.subscribe("room"), "last");
  const count = MAX_UNREAD_TOPIC_BYTES / MAX_TOPIC_MESSAGE_BYTES;
  const large = (i: number) => `${i}`.padEnd(MAX_TOPIC_MESSAGE_BYTES);
  for (let i = 1; i <= count; i++) await node.publish("room", large(i));
  await node.publish("room", "last");
  const texts = (await readUntil(slow, "last")).map((text) => text.trim());
  expect(texts).toEqual(["gap of 0 bytes", `${count}`, "last"]);
  expect(await fast).toHaveLength(count + 1);
  expect(await node.metrics()).toContain('hedgerow_topic_gaps_total{cause="slow_subscriber"} 1\n');
});

test("an endless loop of publish lets timers run", async () => {
  const node = await startAlone();
  let hasFired = false;
  setTimeout(() => {
    hasFired = true;
  }, 1);
  for (let i = 0; i < 1_000_000 && !hasFired; i++) await node.publish("room", "");
  expect(hasFired).toBe(true);
});

test("a signal ends the wait with canceled, and the loop without an error", async () => {
  const node = await startAlone();
  const [waiting, looping] = [new AbortController(), new AbortController()];
  const refused = node.subscribe("room", { signal: waiting.signal });
  waiting.abort();
  await expectCode(refused, "canceled");
  const late = await node.subscribe("room", { signal: looping.signal });
  const read = Array.fromAsync(await node.subscribe("room", { signal: looping.signal }));
  await expectCode(node.publish("room", "never", { signal: waiting.signal }), "canceled");
  looping.abort();
  expect(await read).toEqual([]);
  expect(await Array.fromAsync(late)).toEqual([]);
  expect(node.core.topics.stats).toMatchObject({ subscriptions: 0, published: 0 });
});

test("close drops the unread messages, and a stop fails the loop after them", async () => {
  const node = await startAlone();
  const [closed, open] = [await node.subscribe("room"), await node.subscribe("room")];
  await node.publish("room", "unread");
  const begun = closed[Symbol.asyncIterator]();
  await closed.close();
  await node.stop();
  expect((await begun.next()).done).toBe(true);
  const reader = open[Symbol.asyncIterator]();
  expect(textOf((await reader.next()).value.data)).toBe("unread");
  await expectCode(reader.next(), "stopped");
  await expectCode(node.publish("room", "late"), "stopped");
  await expectCode(node.subscribe("room"), "stopped");
});

const message = (bytes: number, topic = "room") => ({ topic, data: new Uint8Array(bytes) });
const largest = message(MAX_TOPIC_MESSAGE_BYTES);

test.each([
  ["topic is empty", { messages: [message(1), message(1, "")] }],
  ["topic is 1025 bytes", { messages: [message(1, "t".repeat(1_025))] }],
  ["store it, and publish its key", { messages: [message(MAX_TOPIC_MESSAGE_BYTES + 1)] }],
  ["the request has 1001 messages", { messages: Array(1_001).fill(message(0)) }],
  ["the request has 1048592 bytes", { messages: Array(4).fill(largest) }],
  ["publisher is 65 bytes", { publisher: "p".repeat(65), sequence: 1n }],
  ["sequence is 0", { publisher: "p" }],
  ["sequence is 9007199254740992", { publisher: "p", sequence: 2n ** 53n }],
  ["sequence has no effect without publisher", { sequence: 1n }],
])("a request is refused as a whole with: %s", async (problem, fields) => {
  const { topics } = (await startAlone()).core;
  const request = { messages: [message(1)], publisher: "", sequence: 0n, ...fields };
  expect(() => topics.publish(request)).toThrow(problem);
  expect(topics.hasPublished).toBe(false);
});

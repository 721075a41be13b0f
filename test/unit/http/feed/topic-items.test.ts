import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import type { WatchFeedResponse } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { stoppedReason } from "../../../../src/http/connect/handlers.ts";
import { MAX_UNSENT_TOPIC_BYTES } from "../../../../src/http/feed/topic-group.ts";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../../src/limits.ts";
import { toConnectError } from "../../../../src/rpc/errors.ts";
import { entry, FeedWorld, keyItem, lineOf, settle, topicItem } from "./feed-kit.ts";

const LARGE = new Uint8Array(MAX_TOPIC_MESSAGE_BYTES);
/** Large messages that fit into the limit, with the bytes that each counts beside its data. */
const FITTING = MAX_UNSENT_TOPIC_BYTES / LARGE.length - 1;

/** A feed whose items are confirmed, and whose client has stopped reading. */
async function subscribed(...topics: string[]) {
  const world = new FeedWorld();
  const feed = await world.open(topics.map((topic, i) => topicItem(i + 1, topic)));
  world.subscribers.confirm();
  for (let i = 0; i <= new Set(topics).size; i++) await feed.feed.responses.next();
  return { world, feed };
}

function dataOf({ event }: WatchFeedResponse): Uint8Array[] {
  return event.case === "topic" ? event.value.data : [];
}

test("items of one topic share a subscription and each response, and each gets its confirmation first", async () => {
  const world = new FeedWorld();
  const feed = await world.open([topicItem(1, "t"), topicItem(2, "t"), topicItem(3, "u")]);
  expect(await feed.lines()).toEqual(["1,2,3 opened"]);
  world.subscribers.confirm();
  world.publish("t", "a", "b");
  expect(await feed.lines()).toEqual(["1,2 topic", "3 topic", "1,2 topic a b"]);
  feed.change([topicItem(4, "t"), topicItem(5, "t")], [1]);
  feed.change([], [5]);
  world.publish("t", "c");
  expect(await feed.lines()).toEqual(["4 opened", "4 topic", "2,4 topic c"]);
  expect(world.stats.subscriptions).toBe(2);
  feed.change([], [2, 4]);
  expect(world.stats.subscriptions).toBe(1);
});

test("an item that is removed before its confirmation leaves no response", async () => {
  const { feed } = await subscribed("t");
  feed.change([topicItem(2, "t")]);
  feed.change([], [2]);
  expect(await feed.lines()).toEqual([]);
});

test("a change that replaces the last item of a topic subscribes again", async () => {
  const { world, feed } = await subscribed("t");
  world.publish("t", "old");
  feed.change([topicItem(2, "t")], [1]);
  world.subscribers.confirm();
  world.publish("t", "new");
  expect(await feed.lines()).toEqual(["2 opened", "2 topic", "2 topic new"]);
  expect(world.stats.subscriptions).toBe(1);
});

test("waiting messages share a response, and a gap keeps its position among them", async () => {
  const { world, feed } = await subscribed("t");
  world.publish("t", "a");
  world.publish("t", "b");
  for (let i = 0; i < 3; i++) world.subscribers.reportGap("slow_subscriber");
  world.publish("t", "c");
  world.subscribers.reportGap("slow_subscriber");
  expect(await feed.lines()).toEqual(["1 topic a b", "1 topic gap c", "1 topic gap"]);
});

test("messages up to the limit wait without a gap, in responses of at most 1 MiB", async () => {
  const { world, feed } = await subscribed("t");
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < FITTING; i++) world.publish("t", LARGE);
    const responses = await feed.read();
    expect(responses.flatMap(dataOf)).toHaveLength(FITTING);
    expect(Math.max(...responses.map((each) => dataOf(each).length))).toBeLessThanOrEqual(4);
  }
  expect(world.stats.gaps.slow_subscriber).toBe(0);
});

test("beyond the limit a topic's messages become a gap, even if no message follows, and other topics keep theirs", async () => {
  const { world, feed } = await subscribed("busy", "quiet");
  world.publish("quiet", "kept");
  for (let i = 0; i <= FITTING; i++) world.publish("busy", LARGE);
  expect(await feed.lines()).toEqual(["2 topic kept", "1 topic gap"]);
  expect(world.stats.gaps.slow_subscriber).toBe(1);
  world.publish("busy", "next");
  expect(await feed.lines()).toEqual(["1 topic next"]);
});

test("the messages of a removed item no longer count", async () => {
  const { world, feed } = await subscribed("a", "b");
  for (let i = 0; i < FITTING; i++) world.publish("a", LARGE);
  feed.change([], [1]);
  for (let i = 0; i < FITTING; i++) world.publish("b", LARGE);
  expect((await feed.read()).flatMap(dataOf)).toHaveLength(FITTING);
});

test("a small message that waits does not keep its large request in memory", async () => {
  const { world, feed } = await subscribed("t");
  world.publish("t", Buffer.alloc(1024 * 1024, "m").subarray(5, 8));
  const responses = await feed.read();
  expect(responses.map(lineOf)).toEqual(["1 topic mmm"]);
  expect(responses.flatMap(dataOf)[0]?.buffer.byteLength).toBe(3);
});

test.each([
  ["a stop sends", stoppedReason(), ["1 topic a b"]],
  ["a replaced token drops", toConnectError(new HedgerowError("unauthenticated", "no")), []],
])("%s the waiting messages, and ends the feed", async (_, reason, expected) => {
  const { world, feed } = await subscribed("t");
  feed.change([keyItem(2, "k")]);
  await feed.feed.responses.next();
  world.give("k", entry("k", "v"));
  world.publish("t", "a", "b");
  await settle();
  feed.end.abort(reason);
  world.publish("t", "late");
  expect(await feed.lines()).toEqual(expected);
  expect(feed.ended).toBe(reason);
  expect([world.stats.subscriptions, world.watches.size]).toEqual([0, 0]);
});

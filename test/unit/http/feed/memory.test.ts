import { expect, test } from "bun:test";
import { TIMED_HEARTBEAT_MS } from "../../../../src/http/feed/heartbeats.ts";
import {
  MAX_NODE_TOPIC_BYTES,
  MAX_UNSENT_TOPIC_BYTES,
} from "../../../../src/http/feed/topic-group.ts";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../../src/limits.ts";
import { entry, FeedWorld, idsFrom, keyItem, prefixItem, topicItem } from "./feed-kit.ts";

/** Gives a budget of 16 MiB. */
const SMALL_CONTAINER = { containerBytes: 128 * 2 ** 20, spillBytes: 0 } as const;

test("a paused mirror gets no heartbeat until its watch has a batch", async () => {
  const world = new FeedWorld(4_096, SMALL_CONTAINER);
  const { memory, clock } = world;
  const feed = await world.open([prefixItem(1, "p", { timed: true })]);
  await feed.read();
  const [watch] = world.watches;
  const entries = [entry("p1", "x".repeat(10_000))];
  memory.take("requests", memory.limit);
  const resumed = watch?.meter?.hold(entries);
  clock.pass(TIMED_HEARTBEAT_MS);
  expect(await feed.lines()).toEqual([]);
  memory.release("requests", memory.limit);
  await resumed;
  expect(watch?.meter?.hold(entries)).toBeNull();
  world.give("p", { entries, cursor: "c1", synced: true });
  expect(await feed.lines()).toEqual(["1 prefix p1 @c1"]);
  clock.pass(TIMED_HEARTBEAT_MS);
  expect(await feed.lines()).toEqual(["1 prefix @c1"]);
});

test("items that are joined, removed, failed or ended leave no bytes in the budget", async () => {
  const world = new FeedWorld();
  const feed = await world.open([
    keyItem(1, "k"),
    keyItem(2, "k", ""),
    keyItem(3, "throws"),
    prefixItem(4, "p"),
    topicItem(5, "t"),
    topicItem(6, "u"),
  ]);
  world.give("k", entry("k", "v"));
  expect(await feed.lines()).toContain("1,2 log v");
  feed.change([], [4, 5]);
  expect(world.memory.used.watches).toBeGreaterThan(0);
  feed.end.abort();
  expect(world.memory.used.watches).toBe(0);
});

test("under a memory limit, stalled subscribers get gaps before they fill the budget", async () => {
  const world = new FeedWorld(4_096, SMALL_CONTAINER);
  const stalled = await Promise.all(idsFrom(1, 20).map(() => world.open([topicItem(1, "t")])));
  world.subscribers.confirm();
  for (let i = 0; i < 100; i++) {
    world.publish("t", new Uint8Array(60_000));
    expect(world.allStreams.unsentBytes).toBeLessThan(world.memory.limit);
  }
  expect(world.stats.gaps.slow_subscriber).toBeGreaterThan(0);
  for (const { end } of stalled) end.abort();
  expect(world.memory.used.responses).toBe(0);
});

test("stalled streams share a limit of messages, and a client that reads gets no gap", async () => {
  const world = new FeedWorld();
  const count = (2 * MAX_NODE_TOPIC_BYTES) / MAX_UNSENT_TOPIC_BYTES;
  const stalled = await Promise.all(idsFrom(1, count).map(() => world.open([topicItem(1, "t")])));
  world.turn();
  const reading = await world.open([topicItem(1, "t")]);
  world.subscribers.confirm();
  await reading.read();
  const message = new Uint8Array(MAX_TOPIC_MESSAGE_BYTES).fill(0x61);
  for (let bytes = message.length; bytes < MAX_UNSENT_TOPIC_BYTES; bytes += message.length) {
    world.publish("t", message);
    expect(await reading.lines()).toEqual(["1 topic aaaaaaaa"]);
    expect(world.allStreams.unsentBytes).toBeLessThan(
      MAX_NODE_TOPIC_BYTES + 2 * count * message.length,
    );
  }
  expect(world.stats.gaps.slow_subscriber).toBeGreaterThan(0);
  for (const { end } of stalled) end.abort();
  expect(world.allStreams.unsentBytes).toBe(0);
});

test("when one feed has filled the share of watches, small feeds still get some, and leave memory for waits", async () => {
  const world = new FeedWorld(4_096, SMALL_CONTAINER);
  const isRefused = async (name: string, count: number) => {
    const feed = await world.open();
    for (const id of idsFrom(1, count)) feed.change([keyItem(id, `${name}/${id}`)]);
    return (await feed.lines()).some((line) => line.endsWith("failure overloaded"));
  };
  expect(await isRefused("large", 4_000)).toBe(true);
  expect(await isRefused("small", 100)).toBe(false);
  await isRefused("second", 100);
  expect(await isRefused("third", 100)).toBe(true);
  expect(world.memory.hasCapacity("streams")).toBe(true);
});

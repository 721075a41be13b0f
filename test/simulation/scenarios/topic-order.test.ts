// The order of one publisher whose requests go through different nodes.
import { expect, setDefaultTimeout, test } from "bun:test";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../src/limits.ts";
import {
  HOLD_MS,
  JOIN_HOLD_MS,
  MAX_HELD_BYTES,
  MAX_PUBLISHERS,
} from "../../../src/topics/publisher-order.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { GAP, publish, TopicStory } from "./topic-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Three nodes. The last has had a subscriber for a second. */
function following() {
  const story = new TopicStory();
  const [a, b, c] = story.nodes;
  const { seen } = story.subscribe(c);
  story.pass(1_000);
  return { story, a, b, c, seen };
}

test("an early request waits for its predecessor, and delays no other publisher", () => {
  const { story, a, b, c, seen } = following();
  publish(a, "1", { sequence: 1 });
  publish(b, "3", { sequence: 3 });
  publish(b, "4", { sequence: 4 });
  publish(c, "5", { sequence: 5 });
  story.pass(10);
  publish(b, "other", { publisher: "other", sequence: 1 });
  story.pass(HOLD_MS - 30);
  expect(seen).toEqual(["1", "other"]);
  publish(a, "2", { sequence: 2 });
  story.pass(1_000);
  expect(seen).toEqual(["1", "other", "2", "3", "4", "5"]);
});

test("after a member has joined, an early request waits up to 2 s for its predecessor", () => {
  const { story, a, b, seen } = following();
  publish(a, "1", { sequence: 1 });
  const added = story.started(story.cluster.add("10.0.1.1:8080"));
  publish(added, "2", { sequence: 2 });
  story.until("the new ring is followed", 1_000, () => seen.includes("2"));
  publish(b, "4", { sequence: 4 });
  publish(b, "6", { sequence: 6 });
  story.pass(JOIN_HOLD_MS / 2);
  publish(added, "3", { sequence: 3 });
  story.pass(JOIN_HOLD_MS / 2 + 10);
  expect(seen).toEqual(["1", "2", "3", "4", GAP, "6"]);
});

test("after 250 ms a gap replaces the predecessor, and a late predecessor is a gap of its own topic", () => {
  const { story, a, b, c, seen } = following();
  const hall = story.subscribe(c, "hall");
  publish(a, "1", { sequence: 1 });
  publish(b, "3", { sequence: 3 });
  story.pass(200);
  publish(c, "5", { sequence: 5 });
  story.pass(60);
  expect(seen).toEqual(["1", GAP, "3"]);
  publish(a, "2", { sequence: 2 });
  story.pass(10);
  publish(a, "4", { sequence: 4 });
  story.pass(1_000);
  expect(seen).toEqual(["1", GAP, "3", GAP, "4", "5"]);
  expect(hall.seen).toEqual([GAP]);
});

test("a request that a proxy repeats at another node is delivered once", () => {
  const { story, a, b, seen } = following();
  publish(a, "1", { sequence: 1 });
  publish(b, "1", { sequence: 1 });
  story.pass(10);
  expect(seen).toEqual(["1", GAP]);
});

test("a publisher from before the subscription has no gap, and no delay if it stays at its node", () => {
  const story = new TopicStory();
  const [a, b, c] = story.nodes;
  publish(a, "before", { sequence: 7 });
  publish(a, "before", { publisher: "moving", sequence: 7 });
  const { seen } = story.subscribe(c);
  publish(a, "stays", { sequence: 8 });
  publish(b, "moves", { publisher: "moving", sequence: 8 });
  story.pass(10);
  expect(seen).toEqual(["stays"]);
  story.pass(HOLD_MS);
  expect(seen).toEqual(["stays", "moves"]);
});

test("a request between the openings of two streams is no gap", () => {
  const story = new TopicStory();
  const [a, b, c] = story.nodes;
  story.cluster.pause(a);
  story.cluster.scheduler.after(20, () => publish(b, "1", { sequence: 1 }));
  story.cluster.scheduler.after(40, () => {
    publish(a, "2", { sequence: 2 });
    story.cluster.resume(a);
  });
  const { seen } = story.subscribe(c);
  publish(b, "3", { sequence: 3 });
  story.pass(1_000);
  expect(seen).toEqual(["3"]);
});

test("a request that is overtaken while the streams open is a gap, and no silent loss", () => {
  const story = new TopicStory();
  const [a, b, c] = story.nodes;
  const { network, scheduler } = story.cluster;
  // The stream of `b` begins after request 2, while request 1 is still on its way from `a`.
  story.cluster.pause(b);
  scheduler.after(20, () => {
    Object.assign(network.faults, { minDelayMs: 100, maxDelayMs: 100 });
    publish(a, "1", { sequence: 1 });
  });
  scheduler.after(21, () => {
    network.healAll();
    publish(b, "2", { sequence: 2 });
    story.cluster.resume(b);
  });
  const { seen } = story.subscribe(c);
  publish(b, "3", { sequence: 3 });
  story.pass(1_000);
  expect(seen).toEqual(["3", GAP]);
});

test("a receiver forgets the oldest of too many publishers, which then has no gap", () => {
  const { story, a, c, seen } = following();
  publish(a, "1", { sequence: 1 });
  story.pass(10);
  for (let i = 0; i < MAX_PUBLISHERS; i++)
    publish(c, "", { topic: "hall", publisher: `${i}`, sequence: 1 });
  publish(a, "3", { sequence: 3 });
  story.pass(1_000);
  expect(seen).toEqual(["1", "3"]);
});

test("above 8 MiB of held requests, the gap comes at once", () => {
  const { c, seen } = following();
  const count = MAX_HELD_BYTES / MAX_TOPIC_MESSAGE_BYTES;
  const publishLarge = (sequence: number) =>
    publish(c, "x".repeat(MAX_TOPIC_MESSAGE_BYTES), { sequence });
  publish(c, "1", { sequence: 1 });
  for (let i = 1; i < count; i++) publishLarge(i + 2);
  expect(seen).toEqual(["1"]);
  publishLarge(count + 2);
  expect([seen[1], seen.length]).toEqual([GAP, count + 2]);
});

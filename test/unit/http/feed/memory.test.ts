import { expect, test } from "bun:test";
import { usageError } from "../../../../src/errors.ts";
import { TIMED_HEARTBEAT_MS } from "../../../../src/http/api/watches.ts";
import {
  MAX_NODE_TOPIC_BYTES,
  MAX_UNSENT_TOPIC_BYTES,
} from "../../../../src/http/feed/topic-group.ts";
import {
  ELEMENTS_PER_TURN,
  MAX_COUNTED_BYTES,
  MAX_UNSENT_WATCH_BYTES,
  RESERVATION_MS,
} from "../../../../src/http/feed/watch-budget.ts";
import { VERSIONS_PER_PAGE } from "../../../../src/http/feed/watch-groups.ts";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../../src/limits.ts";
import {
  entry,
  FeedWorld,
  idsFrom,
  type Item,
  keyItem,
  lineOf,
  prefixItem,
  settle,
  type TestFeed,
  topicItem,
} from "./feed-kit.ts";

const LARGE = "x".repeat(MAX_COUNTED_BYTES / VERSIONS_PER_PAGE);
/** Keys with a large value that fill a feed. */
const FILLING = MAX_UNSENT_WATCH_BYTES / MAX_COUNTED_BYTES;

/** A feed whose client has stopped reading. `items` have ids above 100. */
async function stalledFeed(items: Item[]) {
  const world = new FeedWorld();
  const fillers = idsFrom(1, FILLING);
  const feed = await world.open([...fillers.map((id) => keyItem(id, `f${id}`, "")), ...items]);
  await feed.feed.responses.next();
  const give: FeedWorld["give"] = (name, element) => world.give(name, element);
  const fill = async (versions = 1) => {
    for (const timestamp of idsFrom(1, versions))
      for (const id of fillers) give(`f${id}`, entry(`f${id}`, LARGE, timestamp));
    await settle();
  };
  /** The name and position of each open watch of `items`. */
  const positions = () =>
    [...world.watches]
      .filter(({ name }) => name[0] !== "f")
      .map(({ name, from }) => `${name}@${from}`);
  return { world, feed, give, fill, positions };
}

/** The responses of the items with ids above 100. */
async function linesOf(feed: TestFeed): Promise<string[]> {
  return (await feed.read()).filter(({ ids }) => ids.some((id) => id > 100)).map(lineOf);
}

test("a full feed ends further watches, and resumes them after their last sent element", async () => {
  const { feed, give, fill, positions } = await stalledFeed([
    keyItem(101, "k"),
    prefixItem(102, "p"),
  ]);
  const batch = (cursor: string) => ({ entries: [entry("p1", "v")], cursor, synced: true });
  give("k", entry("k", "a", 1));
  give("p", batch("c1"));
  expect((await feed.read(2)).map(lineOf)).toEqual(["101 log a", "102 prefix p1 @c1"]);
  await fill();
  give("k", entry("k", "b", 2));
  give("p", batch("c2"));
  await settle();
  expect(positions()).toEqual([]);
  expect(await linesOf(feed)).toEqual([]);
  expect(positions()).toEqual(["k@1", "p@c1"]);
  give("k", entry("k", "b", 2));
  give("p", batch("c2"));
  expect(await linesOf(feed)).toEqual(["101 log b", "102 prefix p1 @c2"]);
});

test("paused watches resume a few at a time, also if the first get no element", async () => {
  const ids = idsFrom(101, FILLING);
  const { world, feed, give, fill, positions } = await stalledFeed(
    ids.map((id) => keyItem(id, `k${id}`, "")),
  );
  await fill();
  for (const id of ids) give(`k${id}`, entry(`k${id}`, LARGE));
  await settle();
  feed.change([], [101]);
  await feed.read();
  expect(positions()).toEqual(["k102@", "k103@", "k104@", "k105@"]);
  world.clock.pass(RESERVATION_MS);
  expect(positions()).toHaveLength(FILLING - 1);
});

test("busy watches that keep a feed full do not starve a paused one", async () => {
  const { feed, give, fill, positions } = await stalledFeed([keyItem(101, "k", "")]);
  await fill(2 * ELEMENTS_PER_TURN);
  give("k", entry("k", "a"));
  await settle();
  expect(positions()).toEqual([]);
  for (let i = 0; i < FILLING * (ELEMENTS_PER_TURN + 1); i++) {
    await feed.read(1);
    await settle();
  }
  expect(positions()).toEqual(["k@"]);
});

test("a paused mirror gets no heartbeat until its new watch has a batch", async () => {
  const { world, feed, give, fill } = await stalledFeed([prefixItem(101, "p", { timed: true })]);
  await fill();
  give("p", { entries: [], cursor: "c1", synced: true });
  await settle();
  world.clock.pass(TIMED_HEARTBEAT_MS);
  expect(await linesOf(feed)).toEqual([]);
  give("p", { entries: [], cursor: "c1", synced: true });
  expect(await linesOf(feed)).toEqual(["101 prefix @c1"]);
  world.clock.pass(TIMED_HEARTBEAT_MS);
  expect(await linesOf(feed)).toEqual(["101 prefix @c1"]);
});

test("a watch that cannot resume at its position fails, and skips no version", async () => {
  const { feed, give, fill } = await stalledFeed([
    keyItem(101, "new"),
    keyItem(102, "purged", "v"),
  ]);
  await fill();
  for (const key of ["new", "purged"]) give(key, entry(key, "a"));
  await settle();
  expect(await linesOf(feed)).toEqual(["101 failure overloaded"]);
  give("purged", usageError("no such version"));
  expect(await linesOf(feed)).toEqual(["102 failure unavailable"]);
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

import { expect, test } from "bun:test";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../../../src/errors.ts";
import type { WatchFeedResponse } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { entry, FeedWorld, keyItem, lineOf, prefixItem, settle } from "./feed-kit.ts";

const batch = (cursor: string, ...keys: string[]) => ({
  entries: keys.map((key) => entry(key, "v")),
  cursor,
  synced: true,
});

function elapsedOf({ event }: WatchFeedResponse): number | undefined {
  return event.case === "prefix" ? durationMs(event.value.elapsed as Duration) : undefined;
}

test("equal requests of one change share a watch, and other requests do not", async () => {
  const world = new FeedWorld();
  const feed = await world.open([
    keyItem(1, "k"),
    keyItem(2, "k", ""),
    keyItem(3, "k"),
    keyItem(4, "k", "id"),
    prefixItem(5, "k"),
    prefixItem(6, "k", { cursor: "1" }),
    prefixItem(7, "k", { timed: true }),
    prefixItem(8, "k", { heartbeats: true }),
  ]);
  expect(await feed.lines()).toEqual(["1,3,2,4,5,8,6,7 opened"]);
  expect(world.watches.size).toBe(6);
  expect(world.directory.count()).toMatchObject({ open: 1, items: 8, sharedWatches: 2 });
});

test.each([
  ["a key", keyItem, (at: number) => entry("k", `v${at}`, at), ["1,2,3 log v1", "1,3 log v2"]],
  [
    "a prefix",
    prefixItem,
    (at: number) => batch(`${at}`, "k"),
    ["1,2,3 prefix k @1", "1,3 prefix k @2"],
  ],
] as const)(
  "items of %s that were added apart share a response, and from then on a watch",
  async (_, item, element, expected) => {
    const world = new FeedWorld();
    const feed = await world.open();
    for (const id of [1, 2, 3]) feed.change([item(id, "k")]);
    await feed.read();
    expect(world.watches.size).toBe(3);
    world.give("k", element(1));
    const first = await feed.lines();
    expect(world.watches.size).toBe(1);
    feed.change([], [2]);
    world.give("k", element(2));
    expect([...first, ...(await feed.lines())]).toEqual([...expected]);
    feed.change([], [1, 3]);
    expect(world.watches.size).toBe(0);
  },
);

test("items of a key at different positions keep their own versions until they meet", async () => {
  const world = new FeedWorld();
  const feed = await world.open([keyItem(1, "k", "a"), keyItem(2, "k", "b")]);
  await feed.read();
  const [behind, ahead] = [...world.watches];
  behind?.give(entry("k", "same", 1));
  ahead?.give(entry("k", "same", 2));
  behind?.give(entry("k", "same", 2));
  expect(await feed.lines()).toEqual(["1 log same", "2,1 log same"]);
  world.give("k", entry("k", "new", 3));
  expect(await feed.lines()).toEqual(["2,1 log new"]);
});

test.each([
  ["prefix", prefixItem(2, "k/"), batch("1", "k/a")],
  ["timed", prefixItem(2, "k", { timed: true }), batch("1", "k/a")],
  ["cursor", prefixItem(2, "k", { cursor: "0" }), batch("2", "k/a")],
  ["entries", prefixItem(2, "k", { cursor: "0" }), batch("1", "k/b")],
  ["synced", prefixItem(2, "k", { cursor: "0" }), { ...batch("1", "k/a"), synced: false }],
  [
    "outage",
    prefixItem(2, "k", { cursor: "0" }),
    { ...batch("1", "k/a"), error: new HedgerowError("timeout", "late") },
  ],
])("batches that differ only in %s are not shared", async (_, item, other) => {
  const world = new FeedWorld();
  const feed = await world.open([prefixItem(1, "k"), item]);
  await feed.read();
  const [first, second] = [...world.watches];
  first?.give(batch("1", "k/a"));
  second?.give(other);
  expect((await feed.read()).map(({ ids }) => ids)).toEqual([[1], [2]]);
  expect(world.watches.size).toBe(2);
});

test("a large batch is split, other items pass between its parts, and no item joins it halfway", async () => {
  const world = new FeedWorld();
  const items = [prefixItem(1, "p", { cursor: "0" }), prefixItem(2, "p"), keyItem(3, "k")];
  const feed = await world.open(items);
  const { responses } = feed.feed;
  await responses.next();
  const [first, second] = [...world.watches];
  const value = "x".repeat(600_000);
  const large = { ...batch("9"), entries: ["a", "b"].map((key) => entry(key, value)) };
  first?.give(large);
  world.give("k", entry("k", "v"));
  await settle();
  expect((await responses.next()).value).toMatchObject({
    ids: [1],
    event: { value: { partial: true, cursor: "0", entries: [{ key: "a" }] } },
  });
  second?.give(large);
  await settle();
  expect(await feed.lines()).toEqual([
    "3 log v",
    "1 prefix b @9",
    "2 prefix a @ partial",
    "2 prefix b @9",
  ]);
});

test("while the client does not read, each watch is asked for one element", async () => {
  const world = new FeedWorld();
  const feed = await world.open([keyItem(1, "k"), prefixItem(2, "p")]);
  for (let at = 1; at <= 3; at++) {
    world.give("k", entry("k", `v${at}`, at));
    world.give("p", batch(`${at}`));
  }
  await settle();
  expect([...world.watches].map(({ unread }) => unread.length)).toEqual([2, 2]);
  const turns = [1, 2, 3].flatMap((at) => [`1 log v${at}`, `2 prefix @${at}`]);
  expect(await feed.lines()).toEqual(["1,2 opened", ...turns]);
});

test("a removed item gets none of its queued responses", async () => {
  const world = new FeedWorld();
  const feed = await world.open([keyItem(1, "a"), keyItem(2, "b"), keyItem(3, "c")]);
  world.give("a", entry("a", "A"));
  world.give("b", new HedgerowError("expired", "gone"));
  world.give("c", entry("c", "C"));
  await settle();
  feed.change([], [1, 2, 99]);
  expect(await feed.lines()).toEqual(["3 opened", "3 log C"]);
  expect(world.directory.count().items).toBe(1);
});

test("a watch's error ends its items after their responses, and no other item", async () => {
  const world = new FeedWorld();
  const feed = await world.open([keyItem(1, "a"), keyItem(2, "a"), keyItem(3, "b")]);
  world.give("a", entry("a", "A"));
  world.give("a", new HedgerowError("expired", "gone: start a new watch"));
  const responses = await feed.read();
  expect(responses.map(lineOf)).toEqual(["1,2,3 opened", "1,2 log A", "1,2 failure expired"]);
  expect(responses[2]?.event.value).toMatchObject({ message: "gone: start a new watch" });
  world.give("b", entry("b", "B"));
  expect(await feed.lines()).toEqual(["3 log B"]);
  expect(world.directory.count().items).toBe(1);
});

test("a defect of a watch is logged, and its client sees only `internal`", async () => {
  const world = new FeedWorld();
  const responses = await (await world.open([keyItem(1, "throws")])).read();
  expect(responses.map(lineOf)).toEqual(["1 opened", "1 failure internal"]);
  expect(responses[1]?.event.value).toMatchObject({ message: "internal error" });
  expect(world.logger.lines.join()).toContain("a defect");
});

test("a timed item gets a heartbeat after 2 idle seconds, and other items only the feed's", async () => {
  const world = new FeedWorld();
  const timed = prefixItem(1, "t", { timed: true, cursor: "0" });
  const feed = await world.open([timed, prefixItem(2, "u", { heartbeats: true })]);
  await feed.read();
  const after = async (ms: number) => {
    world.clock.pass(ms);
    return (await feed.read()).map((each) => `${lineOf(each)} ${elapsedOf(each)}`);
  };
  expect(await after(2_000)).toEqual(["1 prefix @0 2000"]);
  expect(await after(1_000)).toEqual([]);
  world.give("t", batch("5", "t/a"));
  expect(await after(0)).toEqual(["1 prefix t/a @5 3000"]);
  expect(await after(1_999)).toEqual([]);
  expect(await after(1)).toEqual(["1 prefix @5 5000"]);
  feed.change([], [1]);
  expect(await after(7_999)).toEqual([]);
  expect(await after(1)).toEqual(["heartbeat undefined"]);
  expect(await after(8_000)).toEqual(["heartbeat undefined"]);
});

test("a timed batch that waited for a slow client has the time at which it was ready", async () => {
  const world = new FeedWorld();
  const feed = await world.open([prefixItem(1, "t", { timed: true })]);
  world.clock.pass(2_500);
  world.give("t", batch("5", "t/a"));
  await settle();
  world.clock.pass(30_000);
  const [, ...rest] = await feed.read();
  expect(rest.map((each) => [lineOf(each), elapsedOf(each)])).toEqual([["1 prefix t/a @5", 2_500]]);
});

test("an outage is repeated every 8 s until it ends, also in a busy feed", async () => {
  const world = new FeedWorld();
  const feed = await world.open([prefixItem(1, "p"), keyItem(2, "k")]);
  const error = new HedgerowError("timeout", "late");
  world.give("p", { entries: [], cursor: "3", synced: false, error });
  await feed.read();
  const ofPrefixAfter = async (seconds: number) => {
    const lines: string[] = [];
    for (let second = 0; second < seconds; second++) {
      world.give("k", entry("k", "v"));
      world.clock.pass(1_000);
      lines.push(...(await feed.lines()));
    }
    return lines.filter((line) => line !== "2 log v");
  };
  expect(await ofPrefixAfter(7)).toEqual([]);
  expect(await ofPrefixAfter(9)).toEqual(Array(2).fill("1 prefix @3 timeout"));
  world.give("p", batch("4"));
  expect(await ofPrefixAfter(17)).toEqual(["1 prefix @4"]);
});

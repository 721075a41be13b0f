import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import {
  type Client,
  ConnectError,
  createContextValues,
  type HandlerContext,
} from "@connectrpc/connect";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import {
  type HedgerowService,
  SubscribeRequestSchema,
  WatchFeedRequestSchema,
  WatchFeedResponseSchema,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Hedgerow } from "../../../../src/hedgerow.ts";
import type { ClientTokens } from "../../../../src/http/access/access.ts";
import { tokensOf } from "../../../../src/http/access/tokens.ts";
import { type ClientApi, createClientApi } from "../../../../src/http/api/client-api.ts";
import { FeedCalls } from "../../../../src/http/feed/feed-calls.ts";
import type { FeedResponse } from "../../../../src/http/feed/response-queue.ts";
import { DEFAULT_LIMITS } from "../../../../src/node/config.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import * as codec from "../../../../src/rpc/codec.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { STALL_PROOF } from "../../../kit/started.ts";
import { failureOf, until, untilStill } from "../../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "../client-listeners.ts";
import { idsFrom, type Item, keyItem, lineOf, prefixItem, topicItem } from "./feed-kit.ts";

type ApiClient = Client<typeof HedgerowService>;
type RequestHeaders = Record<string, string>;

const opened = new AsyncDisposableStack();
let first: Hedgerow;
let second: Hedgerow;

beforeAll(async () => {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-feed-"));
  opened.defer(() => rm(folder, { recursive: true }));
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const shared = { ...STALL_PROOF, store, network: memoryNetwork(), logger: silentLogger };
  first = opened.use(await Hedgerow.start({ ...shared, address: "a:1" }));
  await until("the first node leads", () => first.isLeader);
  second = opened.use(await Hedgerow.start({ ...shared, address: "b:1" }));
  await until("both know both", () => [first, second].every((node) => node.members().length === 2));
  // A node's first subscription may get a gap, if a member's stream opens late.
  for (const [node, other] of [
    [first, second],
    [second, first],
  ] as const) {
    const messages = opened.use(await node.subscribe("start"))[Symbol.asyncIterator]();
    await other.publish("start", "m");
    await messages.next();
  }
}, 120_000);
afterAll(() => opened.disposeAsync(), 120_000);

/** New listeners of a node, until the test ends. */
async function listen(
  node: Hedgerow,
  {
    tokens,
    maxStreams = DEFAULT_LIMITS.maxStreams,
  }: { tokens?: ClientTokens; maxStreams?: number } = {},
): Promise<ClientListeners & { readonly api: ClientApi }> {
  const limits = { ...DEFAULT_LIMITS, maxStreams, clientTokens: tokens && "listed" };
  const api = createClientApi(node, systemClock(), limits, node.core);
  const listeners = await ClientListeners.open(node, { api, tokens });
  atEnd(() => listeners[Symbol.asyncDispose]());
  return Object.assign(listeners, { api });
}

/** Opens a feed, which ends with the test. */
async function openFeed(client: ApiClient, add: Item[], headers: RequestHeaders = {}) {
  const end = new AbortController();
  atEnd(() => end.abort());
  const responses = client
    .watchFeed({ add }, { signal: end.signal, headers })
    [Symbol.asyncIterator]();
  /** Skips heartbeats, and the batches without entries by which a prefix keeps up. */
  const next = async (): Promise<string> => {
    const line = lineOf((await responses.next()).value);
    return /^heartbeat$|prefix @/.test(line) ? next() : line.replace(/ @.*/, "");
  };
  const take = async (count: number): Promise<string[]> =>
    count === 0 ? [] : [await next(), ...(await take(count - 1))];
  const { event } = (await responses.next()).value;
  expect(event.case).toBe("feed");
  return { id: event.value as string, next, take, end };
}

async function errorOf(call: Promise<unknown>): Promise<string> {
  const { code, message } = fromConnectError(ConnectError.from(await failureOf(call)));
  return `${code}: ${message}`;
}

async function metric(node: Hedgerow, name: string): Promise<number> {
  return Number(new RegExp(`^${name} (\\d+)$`, "m").exec(await node.metrics())?.[1]);
}

const message = (topic: string, text: string) => ({ topic, data: Buffer.from(text) });
const bearer = (token: string): RequestHeaders => ({ authorization: `Bearer ${token}` });

/** Tokens that a test replaces with `list`. All may write. */
function changingTokens(...names: string[]) {
  const listOf = (all: string[]) => tokensOf(all.map((token) => ({ token, permission: "write" })));
  let current = listOf(names);
  const followers = new Set<() => void>();
  const tokens: ClientTokens = {
    permissionOf: (token) => current.permissionOf(token),
    onChange(changed) {
      followers.add(changed);
      return () => void followers.delete(changed);
    },
  };
  const list = (...all: string[]) => {
    current = listOf(all);
    for (const changed of followers) changed();
  };
  return { tokens, list };
}

test.each(PROTOCOLS)(
  "over %s a feed carries keys, prefixes, topics and failures",
  async (protocol) => {
    const client = (await listen(second)).client(protocol);
    const name = protocol.replaceAll(" ", "-");
    await first.put(name, "one");
    const feed = await openFeed(client, [keyItem(1, name, "")]);
    expect(await feed.take(2)).toEqual(["1 opened", "1 log one"]);

    await client.changeFeed({ feed: feed.id, add: [prefixItem(2, `${name}/`)], remove: [1] });
    expect(await feed.next()).toBe("2 opened");
    await first.put(name, "two");
    await first.put(`${name}/a`, "v");
    expect(await feed.next()).toBe(`2 prefix ${name}/a`);

    await client.changeFeed({ feed: feed.id, add: [topicItem(3, name)] });
    expect(await feed.take(2)).toEqual(["3 opened", "3 topic"]);
    await client.publish({
      messages: [message(name, "a"), message("other", "x"), message(name, "b")],
    });
    expect(await feed.next()).toBe("3 topic a b");

    const invalid = [
      keyItem(4, name, "missing"),
      prefixItem(5, "p", { cursor: "?" }),
      topicItem(6, ""),
    ];
    await client.changeFeed({ feed: feed.id, add: invalid });
    expect(await feed.next()).toBe("4,5,6 opened");
    expect((await feed.take(3)).sort()).toEqual(
      [4, 5, 6].map((id) => `${id} failure invalid_argument`),
    );

    feed.end.abort();
    await until("the feed has ended", async () => (await metric(second, "hedgerow_feeds")) === 0);
    await until(
      "its watch has ended",
      async () => (await metric(second, "hedgerow_watches")) === 0,
    );
    expect(await errorOf(client.changeFeed({ feed: feed.id }))).toStartWith("unavailable");
  },
);

test.each(PROTOCOLS)(
  "over %s Subscribe confirms, sends messages, and ends at a stop",
  async (protocol) => {
    const listeners = await listen(second);
    const client = listeners.client(protocol);
    const responses = client.subscribe({ topic: "single" })[Symbol.asyncIterator]();
    expect((await responses.next()).value).toMatchObject({ gap: false, data: [] });
    await client.publish({ messages: [message("single", "last")] });
    const stopped = listeners[Symbol.asyncDispose]();
    expect(Buffer.concat((await responses.next()).value.data).toString()).toBe("last");
    expect(await errorOf(responses.next())).toStartWith("stopped");
    await stopped;
    expect(second.core.topics.stats.subscriptions).toBe(1); // that of beforeAll
  },
);

test.each([
  ["a key", keyItem, "log v"],
  ["a prefix", prefixItem, "prefix shared"],
] as const)(
  "200 watchers of %s that came one by one get one response, encoded once",
  async (_, item, line) => {
    const client = (await listen(second)).client("Connect");
    const feed = await openFeed(client, []);
    const ids = idsFrom(1, 200);
    await until(
      "no earlier watch is left",
      async () => (await metric(second, "hedgerow_watches")) === 0,
    );
    const { version } = await first.put("shared", "start");
    const { cursor } = await first.list({ prefix: "shared" });
    for (const id of ids) {
      const start =
        item === keyItem ? keyItem(id, "shared", version) : prefixItem(id, "shared", { cursor });
      await client.changeFeed({ feed: feed.id, add: [start] });
      expect(await feed.next()).toBe(`${id} opened`);
    }
    // A watcher whose first read is still running gets a put alone, and joins the others at a later one.
    const put = async (): Promise<string[]> => {
      await first.put("shared", "v");
      const lines: string[] = [];
      while (lines.join().split(",").length < ids.length) lines.push(await feed.next());
      return lines;
    };
    await until("the watchers share a response", async () => (await put()).length === 1);
    using encode = spyOn(codec, "encode");
    const [idList, ...words] = (await put()).join().split(" ");
    expect([idList?.split(",").length, words.join(" ")]).toEqual([200, line]);
    const encoded = encode.mock.calls.filter(([{ name }, given]) => {
      const { entry, entries = [] } = given as { entry?: object; entries?: object[] };
      return name.startsWith("Watch") && (entry !== undefined || entries.length > 0);
    });
    expect(encoded).toHaveLength(1);
    await until("one watch serves them", () => second.core.log.stats.watching === 1);
    expect(await metric(second, "hedgerow_watches")).toBe(200);
    expect(await metric(second, "hedgerow_feed_items")).toBe(200);
  },
);

test.each(["Connect", "gRPC"] as const)(
  "over %s a client that does not read its feed gets a gap after the messages that fit",
  async (protocol) => {
    const feed = await openFeed((await listen(second)).client(protocol), [topicItem(1, "flood")]);
    expect(await feed.take(2)).toEqual(["1 opened", "1 topic"]);
    const { gaps } = second.core.topics.stats;
    const before = gaps.slow_subscriber;
    const large = "x".repeat(256 * 1024);
    await until("the node drops messages", async () => {
      for (let i = 0; i < 3; i++) await second.publish("flood", large);
      return gaps.slow_subscriber > before;
    });
    await untilStill(() => gaps.slow_subscriber);
    while (!(await feed.next()).startsWith("1 topic gap"));
    await second.publish("flood", "after");
    while (!(await feed.next()).endsWith(" after"));
  },
);

test("watches that a full feed has paused send each version once, and in order", async () => {
  const ids = idsFrom(1, 12);
  const large = "x".repeat(256 * 1024);
  const written = new Map<number, string[]>();
  const put = async (id: number, value: string, noAppend = false) => {
    await first.put(`paused/${id}`, value, { noAppend });
    written.getOrInsert(id, []).push(value.slice(0, 1));
  };
  for (const id of ids) await put(id, "a", id % 2 === 0);
  const clock = systemClock();
  const clientMemory = new ClientMemory(clock, first.core.logger, {
    containerBytes: 0,
    spillBytes: 0,
  });
  const { feeds, topics, logger } = first.core;
  const calls = new FeedCalls(first, clock, DEFAULT_LIMITS, {
    feeds,
    topics,
    logger,
    clientMemory,
  });
  const stop = new AbortController();
  atEnd(() => stop.abort());
  const add = ids.map((id) => keyItem(id, `paused/${id}`, ""));
  const context = {
    signal: stop.signal,
    requestHeader: new Headers(),
    values: createContextValues(),
  };
  const responses = calls
    .watchFeed(create(WatchFeedRequestSchema, { add }), context as HandlerContext)
    [Symbol.asyncIterator]();
  const received = new Map<number, string[]>();
  const receive = async (count: number) => {
    for (let left = count; left > 0;) {
      const {
        ids: [id = 0],
        event,
      } = create(WatchFeedResponseSchema, (await responses.next()).value as FeedResponse);
      expect(event.case).not.toBe("failure");
      if (event.case !== "log") continue;
      received.getOrInsert(id, []).push(event.value.entry?.value.slice(0, 1) ?? "");
      left--;
    }
  };
  await receive(ids.length);
  clientMemory.take("requests", clientMemory.limit);
  for (const id of ids) await put(id, `b${large}`);
  await until("watches are paused", () => clientMemory.wasShortWithin(0));
  for (const id of ids) await put(id, "c");
  clientMemory.release("requests", clientMemory.limit);
  await receive(2 * ids.length);
  expect(received).toEqual(written);
});

test("another node forwards a change, but only with the feed's token, and only to a member", async () => {
  const { tokens } = changingTokens("own", "other");
  const here = (await listen(first, { tokens })).client("Connect");
  const there = (await listen(second, { tokens })).client("gRPC");
  const feed = await openFeed(here, [], bearer("own"));
  const change = (client: ApiClient, token: string, id: number, name = feed.id) =>
    client.changeFeed({ feed: name, add: [keyItem(id, "quiet")] }, { headers: bearer(token) });
  const ended = "unavailable: the feed has ended, or belongs to another token: open a new feed";
  for (const client of [here, there]) {
    expect(await errorOf(change(client, "other", 1))).toBe(ended);
    expect(await errorOf(change(client, "own", 2, `X${feed.id.slice(1)}`))).toBe(ended);
    for (const name of ["", feed.id.replace("a:1", "c:1")])
      expect(await errorOf(change(client, "own", 3, name))).toStartWith(
        "unavailable: the feed's node is not a member",
      );
  }
  await change(there, "own", 4);
  expect(await feed.next()).toBe("4 opened");
});

test("a node without tokens ignores those that a client sends for its proxy", async () => {
  const client = (await listen(first)).client("Connect");
  const feed = await openFeed(client, [], bearer("one"));
  await client.changeFeed(
    { feed: feed.id, add: [keyItem(1, "quiet")] },
    { headers: bearer("two") },
  );
  expect(await feed.next()).toBe("1 opened");
});

test.each(["Connect", "gRPC"] as const)(
  "over %s a feed ends when its token is replaced, at a dismissal, and at a stop",
  async (protocol) => {
    const { tokens, list } = changingTokens("old", "new");
    const open = async (listeners: ClientListeners, token: string) => {
      const feed = await openFeed(listeners.client(protocol), [keyItem(1, "quiet")], bearer(token));
      expect(await feed.next()).toBe("1 opened");
      return feed;
    };
    const [dismissing, stopping] = [
      await listen(first, { tokens }),
      await listen(first, { tokens }),
    ];
    const [replaced, dismissed, stopped] = [
      await open(stopping, "old"),
      await open(dismissing, "new"),
      await open(stopping, "new"),
    ];
    list("new");
    expect(await errorOf(replaced.next())).toStartWith("unauthenticated");
    dismissing.api.dismissal.begin();
    expect(await errorOf(dismissed.next())).toStartWith("stopped");
    const [error] = await Promise.all([errorOf(stopped.next()), stopping[Symbol.asyncDispose]()]);
    expect(error).toStartWith("stopped");
    await until(
      "the watches have ended",
      async () => (await metric(first, "hedgerow_watches")) === 0,
    );
  },
);

test("feeds and their items have limits of their own, which single streams do not use up", async () => {
  const client = (await listen(first, { maxStreams: 1 })).client("Connect");
  const refusals = await metric(first, "hedgerow_feed_refusals_total");
  const watch = () => client.watchPrefix({ prefix: "quiet" })[Symbol.asyncIterator]().next();
  await watch();
  expect(await errorOf(watch())).toMatch(/^overloaded: 1 streams .* for watches/);
  const feed = await openFeed(
    client,
    idsFrom(1, 17).map((id) => keyItem(id, "quiet")),
  );
  expect(await feed.take(2)).toEqual([`${idsFrom(1, 16).join()} opened`, "17 failure overloaded"]);
  expect(await metric(first, "hedgerow_feed_refusals_total")).toBe(refusals + 1);
  const second = client.watchFeed({})[Symbol.asyncIterator]();
  expect(await errorOf(second.next())).toMatch(/^overloaded: 1 streams .* for feeds/);
});

test.each([true, false])(
  "a quiet subscription gets a heartbeat after 8 s only if it asks for it: %p",
  async (heartbeats) => {
    const clock = new ManualClock();
    const end = new AbortController();
    atEnd(() => end.abort());
    const calls = new FeedCalls(first, clock, DEFAULT_LIMITS, first.core);
    const request = create(SubscribeRequestSchema, { topic: "quiet", heartbeats });
    const responses = calls
      .subscribe(request, { signal: end.signal } as HandlerContext)
      [Symbol.asyncIterator]();
    await responses.next();
    const coming = responses.next();
    await until("the stream waits", () => clock.timers.size > 0);
    clock.pass(8_000);
    await first.publish("quiet", "m");
    expect((await coming).value.data?.length).toBe(heartbeats ? undefined : 1);
  },
);

test("a request beyond the limits fails, and nothing is done", async () => {
  const client = (await listen(first)).client("Connect");
  const tooMany = idsFrom(1, 1_001).map((id) => keyItem(id, "k"));
  await until("no earlier feed is left", async () => (await metric(first, "hedgerow_feeds")) === 0);
  expect(await errorOf(openFeed(client, tooMany))).toStartWith("too_large");
  expect(await errorOf(client.changeFeed({ feed: "any@b:1", add: tooMany }))).toStartWith(
    "too_large",
  );
  expect(await metric(first, "hedgerow_feeds")).toBe(0);
  expect(await errorOf(client.subscribe({})[Symbol.asyncIterator]().next())).toStartWith(
    "invalid_argument",
  );

  const good = message("t", "m");
  const largest = message("t", "x".repeat(256 * 1024));
  const { published } = first.core.topics.stats;
  for (const request of [
    { messages: [good, message("", "m")] },
    { messages: [good, message("t".repeat(1_025), "m")] },
    { messages: [good, message("t", "x".repeat(256 * 1024 + 1))] },
    { messages: Array(1_001).fill(good) },
    { messages: Array(4).fill(largest) },
    { messages: [good], publisher: "p".repeat(65), sequence: 1n },
  ]) {
    expect(await errorOf(client.publish(request))).toMatch(/^(invalid_argument|too_large): /);
  }
  expect(first.core.topics.stats.published).toBe(published);
});

// Streams, items of feeds and waits that are in progress when their token's scope changes.
import { expect, setDefaultTimeout, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { createClientApi } from "../../../../src/http/api/client-api.ts";
import { parseTokens } from "../../../../src/http/access/tokens.ts";
import { MAX_NAMED_REFUSALS } from "../../../../src/http/feed/feed-notices.ts";
import { Scope } from "../../../../src/http/access/scope.ts";
import { envelope } from "../../../../src/rpc/envelopes.ts";
import { pathOf } from "../../../../src/rpc/server.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { callOf, methods } from "../../../kit/http/batches.ts";
import { changingTokens } from "../../../kit/http/changing-tokens.ts";
import { appFor } from "../../../kit/http/serve-node.ts";
import { until } from "../../../kit/wait.ts";
import type { PROTOCOLS } from "../client-listeners.ts";
import { FeedWorld, idsFrom, keyItem, lineOf, prefixItem, topicItem } from "../feed/feed-kit.ts";
import { by, outcomeOf, startScopedCluster, TOKENS } from "./scoped-cluster.ts";

setDefaultTimeout(120_000);

const WIDE = `scope shop ${TOKENS.shop} rw:kept/* rw:lost/*`;
const NARROW = `scope shop ${TOKENS.shop} rw:kept/*`;
const FULL = `rw ${TOKENS.shop}`;

async function startCluster(line: string, protocol: (typeof PROTOCOLS)[number] = "Connect") {
  const cluster = await startScopedCluster({ store: `sqlite:${await testFolder()}/hedgerow.db` });
  const end = new AbortController();
  atEnd(() => cluster[Symbol.asyncDispose]());
  atEnd(() => end.abort());
  cluster.listShop(line);
  const { node, listeners } = cluster.leader;
  return { ...cluster, node, client: listeners.client(protocol), call: by("shop", end.signal) };
}

/** Reads a stream in the background. `end` is its outcome, or null while it is open. */
function follow<Response>(responses: AsyncIterable<Response>, textOf: (each: Response) => string) {
  const followed = { texts: [] as string[], end: null as string | null };
  const read = async () => {
    for await (const response of responses) followed.texts.push(textOf(response));
  };
  void outcomeOf(read()).then((outcome) => (followed.end = outcome));
  return followed;
}

test.each([
  ["a scope loses a prefix", WIDE, "Connect"],
  ["a scope loses a prefix", WIDE, "gRPC"],
  ["a full token gets a scope", FULL, "gRPC-Web"],
] as const)(
  "when %s, exactly the streams and items outside it end (%s, %s)",
  async (_, line, protocol) => {
    const { node, client, call, listShop } = await startCluster(line, protocol);
    const write = async (value: string) => {
      for (const name of ["lost/a", "kept/a"]) {
        await node.put(name, value);
        await node.publish(name, value);
      }
    };
    const open = (name: string) => [
      follow(client.watchLog({ key: name, fromId: "" }, call), ({ entry }) => entry?.value ?? ""),
      follow(client.watchPrefix({ prefix: name }, call), ({ entries }) =>
        entries.map(({ value }) => value).join(""),
      ),
      follow(
        client.subscribe({ topic: name }, call),
        ({ gap, data }) => (gap ? "gap" : "") + Buffer.concat(data).toString(),
      ),
    ];
    const [kept, lost] = [open("kept/a"), open("lost/a")];
    const add = ["kept/a", "lost/a"].flatMap((name, i) => [
      keyItem(3 * i + 1, name, ""),
      prefixItem(3 * i + 2, name),
      topicItem(3 * i + 3, name),
    ]);
    const feed = follow(client.watchFeed({ add }, call), lineOf);
    const hasLine = (start: string) => feed.texts.some((text) => text.startsWith(start));
    await until(
      "the subscriptions have begun",
      () =>
        kept[2]?.texts.length && lost[2]?.texts.length && hasLine("3 topic") && hasLine("6 topic"),
    );
    await write("1");
    await until(
      "all have the first value",
      () =>
        [...kept, ...lost].every(({ texts }) => texts.join("") === "1") &&
        ["4 log 1", "5 prefix lost/a", "6 topic 1"].every(hasLine),
    );
    const linesBefore = feed.texts.length;

    listShop(NARROW);
    await write("2");
    await until(
      "the others have the second value",
      () =>
        kept.every(({ texts }) => texts.join("") === "12") &&
        lost.every(({ end }) => end !== null) &&
        ["1 log 2", "3 topic 2"].every(hasLine),
    );
    for (const { texts, end } of lost) {
      expect(texts.join("")).toBe("1");
      expect(end).toMatch(/^forbidden: the scope shop may not read .*"lost\/a"/);
    }
    expect([...kept, feed].map(({ end }) => end)).toEqual([null, null, null, null]);
    const later = feed.texts.slice(linesBefore);
    expect(
      later.filter((text) => /^[456]|failure|gap/.test(text) && !/^5 prefix @/.test(text)),
    ).toEqual(["4 failure forbidden", "5 failure forbidden", "6 failure forbidden"]);

    listShop("");
    await until("all have ended", () => [...kept, feed].every(({ end }) => end !== null));
    for (const { end } of [...kept, feed]) expect(end).toStartWith("unauthenticated: ");
  },
);

test("a feed refuses an item that its scope has lost, and takes it once the scope has it again", async () => {
  const { client, call, listShop } = await startCluster(WIDE);
  const responses = client.watchFeed({}, call)[Symbol.asyncIterator]();
  const feed = (await responses.next()).value.event.value as string;
  const add = async (id: number) => {
    await client.changeFeed({ feed, add: [keyItem(id, "lost/a")] }, call);
    return lineOf((await responses.next()).value);
  };
  listShop(NARROW);
  expect(await add(1)).toBe("1 failure forbidden");
  listShop(WIDE);
  expect(await add(2)).toBe("2 opened");
});

test("a full token that gets a scope loses the streams that no scope may open", async () => {
  const { client, call, listShop } = await startCluster(FULL);
  const prefix = follow(client.watchPrefix({ prefix: "kept/" }, call), () => "");
  await until("the watch has begun", () => prefix.texts.length > 0);
  const members = follow(client.watchMembers({}, call), () => "");
  await until("the members have arrived", () => members.texts.length > 0);
  listShop(NARROW);
  await until("that stream has ended", () => members.end !== null);
  expect(members.end).toStartWith("forbidden: the scope shop may not call WatchMembers: ");
  expect(prefix.end).toBeNull();
});

test("when a scope loses a prefix, its waits and renewals there fail, and its other wait keeps its place", async () => {
  const { node, client, call, listShop } = await startCluster(WIDE);
  const untilWaiters = (count: number) =>
    until(`${count} calls wait`, async () => {
      const { locks, semaphores } = await client.claims({}, by("full"));
      return [...locks, ...semaphores].reduce((sum, { waiting }) => sum + waiting, 0) === count;
    });
  const held = await node.lock("kept/lock").acquire();
  await node.lock("lost/lock").acquire();
  await node.semaphore("lost/permits", 1).acquire();
  const { token } = await client.acquireLock({ name: "lost/own" }, call);
  const first = outcomeOf(client.acquireLock({ name: "kept/lock", leaseMs: 600_000 }, call));
  await untilWaiters(1);
  void outcomeOf(client.acquireLock({ name: "kept/lock" }, { ...call, ...by("full") }));
  const run = { name: "lost/job", cron: "@yearly" };
  await client.acquireRun({ ...run, wait: {} }, call);
  const lost = [
    client.acquireRun({ ...run, declared: true }, call),
    client.acquireLock({ name: "lost/lock", waitId: "w" }, call),
    client.acquireSemaphore({ name: "lost/permits", limit: 1, owner: "o" }, call),
  ].map(outcomeOf);
  await untilWaiters(4);

  listShop(`${NARROW} ro:lost/*`);
  lost.push(outcomeOf(client.acquireLock({ name: "lost/own", token }, call)));
  for (const outcome of await Promise.all(lost))
    expect(outcome).toStartWith('forbidden: the scope shop may not write "lost/');
  await untilWaiters(2);
  await held.release();
  expect(await first).toBe("ok");
});

const PUT = { key: "lost/a", value: "v" };
const { put, batchWrites, watchPrefix } = methods;
const BATCH = create(batchWrites.input, { calls: [callOf(put, PUT)] });

test("a request whose scope loses its name before its body arrives has no effect", async () => {
  const { node } = await startCluster(WIDE);
  const { tokens, list } = changingTokens();
  const api = createClientApi(node, systemClock(), undefined, node.core, undefined, tokens);
  const app = appFor(node, { api, tokens });
  atEnd(() => app.stop());
  for (const [method, type, bytes] of [
    [put, "json", Buffer.from(JSON.stringify(PUT))],
    [batchWrites, "connect+proto", envelope(toBinary(batchWrites.input, BATCH))],
    [watchPrefix, "connect+json", envelope(Buffer.from('{"prefix":"lost/"}'))],
  ] as const) {
    list(parseTokens(WIDE, "tokens"));
    const isRead = Promise.withResolvers<ReadableStreamDefaultController>();
    const body = new ReadableStream({ pull: isRead.resolve }, { highWaterMark: 0 });
    const headers = { ...by("shop").headers, "content-type": `application/${type}` };
    const url = `http://127.0.0.1${pathOf(method)}`;
    const response = app.fetch(new Request(url, { method: "POST", headers, body }));
    const controller = await isRead.promise;
    list(parseTokens(NARROW, "tokens"));
    controller.enqueue(bytes);
    controller.close();
    expect(await (await response).text()).toContain("the scope shop may not ");
  }
  expect(await node.getEntry(PUT.key)).toBeUndefined();
});

test("refusals that a feed's client does not read share one error beyond a limit", async () => {
  const feed = await new FeedWorld().open();
  feed.feed.restrictTo(new Scope({ name: "shop", entries: [] }));
  for (const first of [1, 1_001, 2_001])
    feed.change(idsFrom(first, 1_000).map((id) => keyItem(id, `k${id}`)));
  const responses = await feed.read();
  expect(responses.length).toBe(MAX_NAMED_REFUSALS + 1);
  expect(responses.flatMap(({ ids }) => ids)).toEqual(idsFrom(1, 3_000));
});

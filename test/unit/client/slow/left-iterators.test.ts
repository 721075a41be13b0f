import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect, createClient } from "../../../../src/client/node.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { silentLogger as logger } from "../../../../src/observe/logger.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import { until } from "../../../kit/wait.ts";
import { httpServer, NOBODY } from "../client-kit.ts";

/** No call ends by its timeout within a test. */
const timeoutMs = 3_600_000;
const DONE = { done: true, value: undefined } as const;

let cluster: SuiteCluster;
let node: Hedgerow;
let handlers = 0;
const released = Promise.withResolvers<string>();
beforeAll(async () => {
  const onBroadcast = () => {
    handlers++;
    return released.promise;
  };
  cluster = await SuiteCluster.start({ onBroadcast });
  node = cluster.nodes[0] as Hedgerow;
});
afterAll(() => {
  released.resolve("");
  return cluster[Symbol.asyncDispose]();
});

async function expectReturnEndsWait(
  items: AsyncIterable<unknown>,
  isWaiting: () => boolean,
): Promise<void> {
  const iterator = items[Symbol.asyncIterator]();
  const next = iterator.next();
  await until("the iterator waits", isWaiting);
  expect(await Promise.all([next, iterator.return?.()])).toEqual([DONE, DONE]);
  expect(await iterator.next()).toEqual(DONE);
}

const watchers = (): number => node.core.log.stats.watching;

test.each([true, false])(
  "with shareRequests %p, return ends a waiting watch, also at its node",
  async (shareRequests) => {
    await using client = connect({ addresses: cluster.urls, logger, timeoutMs, shareRequests });
    const prefix = client.watch({ prefix: "quiet/" });
    await prefix.next();
    for (const watch of [prefix, client.watch("quiet", { signal: new AbortController().signal })]) {
      await expectReturnEndsWait(watch, () => watchers() === 1);
      await until("the node has no watcher", () => watchers() === 0);
    }
  },
);

test("throw ends a waiting watch of a node and of a client", async () => {
  await using client = connect({ addresses: cluster.urls, logger, timeoutMs });
  for (const watch of [node.watch("quiet"), client.watch("quiet")]) {
    const next = watch.next();
    await until("the watch waits", () => watchers() === 1);
    const error = new Error("enough");
    expect(await watch.throw?.(error).catch((thrown: unknown) => thrown)).toBe(error);
    expect(await next).toEqual(DONE);
    await until("the node has no watcher", () => watchers() === 0);
  }
});

test("while no member replies, return ends a broadcastStream", () =>
  expectReturnEndsWait(node.broadcastStream("hello", { timeoutMs }), () => handlers > 0));

test("while a node is silent, return ends each iterator of connect and createClient, and aborts its request", async () => {
  let open = 0;
  const { url } = httpServer(async ({ signal }) => {
    open++;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    open--;
    return new Response();
  });
  await using client = connect({ addresses: url, logger, timeoutMs });
  const calls = createClient({ addresses: url, timeoutMs });
  for (const create of [
    () => client.scan("k"),
    () => client.scanKeys("k"),
    () => client.history("k"),
    () => client.watch("k"),
    () => calls.watchLog({ key: "k", fromId: "" }),
    () => calls.watchPrefix({ prefix: "k" }),
    () => calls.watchMembers({}),
    () => calls.subscribe({ topic: "t" }),
    () => calls.broadcast({}),
    () => calls.spillRead({ name: "s" }),
  ]) {
    await expectReturnEndsWait(create(), () => open === 1);
    await until("the request is aborted", () => open === 0);
  }
});

test("between two attempts, return ends a watch", async () => {
  let retries = 0;
  const calls = createClient({ addresses: NOBODY, timeoutMs, onRetry: () => retries++ });
  await expectReturnEndsWait(calls.watchLog({ key: "k" }), () => retries > 0);
});

import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { envelope } from "../../../../../src/rpc/envelopes.ts";
import {
  feedOf,
  keysOf,
  putHistories,
  readHistories,
  watchIdleKeys,
} from "../../../../kit/http/memory-loads.ts";
import { StallingClient } from "../../../../kit/http/stalling-client.ts";
import { ManualClock } from "../../../../kit/manual-clock.ts";
import { failureOf, until } from "../../../../kit/wait.ts";
import { PROTOCOLS } from "../../client-listeners.ts";
import { MIB, REFUSAL, startSmallNode } from "./small-node.ts";

test("watches beyond the budget are refused with the limit, one warning and a metric, and calls go on", async () => {
  const { connect, logger, listeners, leaveAndExpectNoBytes } = await startSmallNode();
  const { opened = 0, ...refused } = await watchIdleKeys(connect(), keysOf("idle/", 4_000));
  expect(Object.keys(refused)).toEqual([expect.stringMatching(`^overloaded: .*${REFUSAL}`)]);
  expect(opened).toBeGreaterThan(2_000);
  expect(logger.lines.filter((line) => line.includes(REFUSAL))).toHaveLength(1);
  const metrics = await (await fetch(`${listeners.http.url}/metrics`)).text();
  expect(metrics).toContain(`hedgerow_client_memory_refusals_total ${4_000 - opened}\n`);
  expect((await connect().call("Put", { key: "k", value: "v" })).error).toBeUndefined();
  await leaveAndExpectNoBytes();
});

test.each([...PROTOCOLS])(
  "while unfinished requests fill the budget, %s gets refusals for new work, and renews leases",
  async (protocol) => {
    const { connect, listeners, memory, leaveAndExpectNoBytes } = await startSmallNode();
    const client = listeners.client(protocol);
    const lock = { name: "held", leaseMs: 60_000 };
    const permit = { name: "permits", limit: 1, owner: "me" };
    const { token } = await client.acquireLock(lock);
    await client.acquireSemaphore(permit);
    const headers = { "content-length": "60000", "connect-timeout-ms": "100000" };
    const unfinished = connect();
    for (let i = 0; i < 90; i++) unfinished.request("Put", headers).write("{");
    await until("the budget is used up", () => !memory.hasCapacity("requests"));
    const put = { key: "k", value: "x".repeat(MIB) };
    const newWork = [
      () => client.put(put),
      () => client.acquireLock(lock),
      () => Array.fromAsync(client.batchWrites({})),
      () => Array.fromAsync(client.watchLog({ key: "k" })),
    ];
    for (const start of newWork) expect(`${await failureOf(start())}`).toContain(REFUSAL);
    expect((await client.acquireLock({ ...lock, token })).token).toBe(token);
    await client.acquireSemaphore({ ...permit, wait: {} });
    expect((await client.releaseLock({ name: lock.name, token })).released).toBe(true);
    await leaveAndExpectNoBytes();
    await client.put(put);
    await Array.fromAsync(client.batchWrites({}));
    await leaveAndExpectNoBytes();
  },
);

test("stalled feeds and single watches stay within the budget, and a client that reads gets each version", async () => {
  const { connect, memory, leaveAndExpectNoBytes } = await startSmallNode();
  const histories = { keys: keysOf("h/", 5), versions: 12, valueBytes: 60_000 };
  await putHistories(connect(), histories);
  const stalled = connect();
  const first = stalled.open("WatchFeed", feedOf(histories.keys));
  const openMore = [
    () => stalled.open("WatchFeed", feedOf(histories.keys)),
    () => stalled.open("WatchLog", { key: "h/0", fromId: "" }),
    () => stalled.open("WatchPrefix", { prefix: "h/" }),
  ];
  let streams = 0;
  await until("a stream waits for memory", () => {
    openMore[streams++ % openMore.length]?.();
    return memory.wasShortWithin(0);
  });
  expect(memory.used.responses).toBeLessThan(1.5 * memory.limit);
  expect((await connect().call("Get", { key: "h/0" })).error).toBeUndefined();
  await until(
    "stalled streams have ended",
    () => memory.refusals > 0 && memory.hasCapacity("responses"),
  );
  await readHistories(connect().open("WatchFeed", feedOf(histories.keys)), histories);
  expect(`${await failureOf(readHistories(first, histories))}`).toContain(REFUSAL);
  await leaveAndExpectNoBytes();
});

test.each(["http", "grpc"] as const)(
  "a stalled stream on a busy connection to the %s listener loses its buffer when memory is short",
  async (listener) => {
    const clock = new ManualClock();
    const { node, listeners, memory } = await startSmallNode(clock);
    await node.put("k", "x".repeat(MIB));
    using client = new StallingClient(`http://${listeners[listener].address}`);
    const type = listener === "grpc" ? "application/grpc+json" : "application/connect+json";
    client
      .request("WatchLog", { "content-type": type })
      .end(envelope(Buffer.from('{"key":"k","fromId":""}')));
    await until("the write is blocked", () => memory.used.responses > 3 * MIB);
    await until("the stream holds nothing", () => {
      memory.reportShortage();
      clock.pass(1_000);
      return memory.used.responses + memory.used.streams === 0;
    });
    expect(client.session.destroyed).toBe(false);
  },
);

test.each([
  ["a feed's key", "WatchFeed", (key: string) => feedOf([key])],
  ["a feed's prefix", "WatchFeed", (prefix: string) => ({ add: [{ id: 1, prefix: { prefix } }] })],
  ["a single key", "WatchLog", (key: string) => ({ key, fromId: "", heartbeats: true })],
  ["a single prefix", "WatchPrefix", (prefix: string) => ({ prefix, timed: true })],
])("an idle watch of %s keeps no value that it has sent", async (_, method, requestOf) => {
  const { node, connect } = await startSmallNode();
  const [watches, valueBytes] = [40, 500_000];
  await node.put("k", "x".repeat(valueBytes));
  const heapBytes = (): number => {
    Bun.gc(true);
    return heapStats().heapSize;
  };
  const client = connect();
  const before = heapBytes();
  for (let i = 0; i < watches; i++) await client.discard(method, requestOf("k"), valueBytes);
  expect(heapBytes() - before).toBeLessThan((watches * valueBytes) / 2);
});

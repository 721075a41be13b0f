import { expect, test } from "bun:test";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import type { OwnedKey } from "../../../../src/api/owners.ts";
import { DeliveryKind } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { THROWN_VALUES } from "../../../kit/thrown-values.ts";
import { Blocker, GRANT_MS, ScriptedNode } from "./scripted-node.ts";

const SEND = { kind: DeliveryKind.SEND };
const BROADCAST = { kind: DeliveryKind.BROADCAST, token: "" };

test("each kind of delivery reaches its handler with its context", async () => {
  const node = await ScriptedNode.granting({
    onSend: (data, { id, attempt, from }) => `${data.length} ${id} ${attempt} ${from}`,
    onBroadcast: (_, { timeoutMs }) => Buffer.from(`${timeoutMs}`),
    onKey: (_, { key, name, token, heldForMs }) => `${key} ${name} ${token} ${heldForMs}`,
  });
  await node.deliver(
    { ...SEND, data: new Uint8Array(3), id: "m", attempt: 2, from: "b:1" },
    BROADCAST,
    {},
  );
  expect(node.results).toEqual([
    "1 reply 3 m 2 b:1",
    "2 reply 60000",
    `3 reply k shard/0 1 ${2 * GRANT_MS}`,
  ]);
});

test.each<[string, () => unknown, string]>([
  ["throws", () => Promise.reject(new Error("x".repeat(600))), "x".repeat(500)],
  [
    "returns a number",
    () => 7,
    "the handler returned a number: return a string, a Uint8Array or nothing",
  ],
  ["returns too much", () => new Uint8Array(200_001), expect.stringContaining("200000")],
])("a handler that %s fails only its message", async (_, onKey, failure) => {
  const node = await ScriptedNode.granting({ onKey: onKey as () => undefined });
  await node.deliver({}, {});
  expect(node.finishes.flat().map(({ result }) => result)).toEqual(
    [1, 2].map(() => ({ case: "failure", value: failure })),
  );
});

test.each(THROWN_VALUES)("a handler that throws %s fails only its message", async (_, thrown) => {
  const node = await ScriptedNode.granting({ onKey: () => Promise.reject(thrown()) });
  await node.deliver({}, {});
  const results = node.finishes.flat().map(({ result }) => result);
  expect(results).toEqual([1, 2].map(() => ({ case: "failure", value: expect.any(String) })));
  expect(String(results[0]?.value).isWellFormed()).toBe(true);
  expect(node.logged).toEqual([1, 2].map(() => "a handler has failed"));
});

test("a key's handler waits for the previous one across attachments, and delays no other key", async () => {
  const work = new Blocker();
  const node = await ScriptedNode.granting({ onKey: work.handler });
  await node.deliver({});
  node.shardToken = "2";
  await node.breakStream("claim_lost");
  await node.pass(1_100);
  await node.deliver({}, { key: "other" });
  expect([node.attaches, work.reasons]).toEqual([2, ["moved", undefined]]);
  work.end();
  await node.pass(0);
  expect([work.signals.length, node.results]).toEqual([3, []]);
});

test("a delivery is refused if its token is not held, its sender has left, or its grant ends in the queue", async () => {
  const work = new Blocker();
  const node = await ScriptedNode.granting({ onKey: work.handler });
  await node.deliver({ token: "0" }, SEND, {}, {}, { timeoutMs: 100 }, {});
  await node.send({ canceled: [4n, 99n] });
  await node.pass(100);
  expect(node.results).toEqual(["1 refused", "2 refused", "4 refused", "5 refused"]);
  node.clock.pause(2 * GRANT_MS);
  work.end();
  await node.pass(0);
  expect(node.results.slice(4).sort()).toEqual(["3 reply", "6 refused"]);
  expect(work.signals.length).toBe(1);
});

test("a broadcast is handled even if its sender has left", async () => {
  const node = await ScriptedNode.granting({ onBroadcast: (_, { signal }) => `${signal.aborted}` });
  await node.send({ deliveries: [{ ...BROADCAST, number: 1n, timeoutMs: 500 }], canceled: [1n] });
  expect(node.results).toEqual(["1 reply true"]);
});

test("a handler's signal aborts at its timeout, its cancellation, and the loss of its grant or attachment", async () => {
  const work = new Blocker();
  const { handler } = work;
  const node = await ScriptedNode.granting({ onSend: handler, onBroadcast: handler });
  await node.deliver({ ...SEND, timeoutMs: 100 }, SEND, SEND, BROADCAST);
  await node.pass(100);
  await node.send({ canceled: [2n] });
  await node.grant("");
  expect([work.reasons, node.results]).toEqual([
    ["timeout", "canceled", "not_leader", undefined],
    [],
  ]);
  await node.breakStream("wrong_node");
  expect(work.reasons[3]).toBe("claim_lost");
});

test("an owned key that outlives its handler still shows the loss of the key", async () => {
  const kept: OwnedKey[] = [];
  const node = await ScriptedNode.granting({ onKey: (_, owned) => void kept.push(owned) });
  await node.deliver({});
  expect(kept[0]?.signal.aborted).toBe(false);
  await node.grant("");
  expect([kept[0]?.signal.aborted, kept[0]?.heldForMs]).toEqual([true, 0]);
});

test("the signal of a canceled message stays aborted after its handler has ended", async () => {
  const work = new Blocker();
  const kept: OwnedKey[] = [];
  const node = await ScriptedNode.granting({
    onKey(_, owned) {
      kept.push(owned);
      return work.task(owned);
    },
  });
  await node.deliver({});
  await node.send({ canceled: [1n] });
  work.end();
  await node.pass(0);
  expect([node.results, kept[0]?.signal.reason?.code]).toEqual([["1 reply"], "canceled"]);
});

test("only the code of a running handler has its callers", async () => {
  const seen: unknown[] = [];
  const later = Promise.withResolvers<void>();
  const node: ScriptedNode = await ScriptedNode.granting({
    async onKey() {
      await null;
      seen.push(node.process.callers);
      void later.promise.then(() => seen.push(node.process.callers));
      return undefined;
    },
  });
  await node.deliver({ callers: "a" }, { key: "other", callers: "b" });
  later.resolve();
  await node.pass(0);
  expect([...seen, node.process.callers]).toStrictEqual([
    "a",
    "b",
    undefined,
    undefined,
    undefined,
  ]);
});

test("with the program's OpenTelemetry SDK a handler continues the sender's trace", async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  atEnd(() => [context.disable(), propagation.disable()]);
  const onKey = () => trace.getSpanContext(context.active())?.traceId ?? "no trace";
  const node = await ScriptedNode.granting({ onKey });
  const traceId = "ab".repeat(16);
  await node.deliver({ traceparent: `00-${traceId}-${"cd".repeat(8)}-01` }, {});
  expect(node.results).toEqual([`1 reply ${traceId}`, "2 reply no trace"]);
});

test("results share requests, within their limits, and at most two are in flight", async () => {
  const node = await ScriptedNode.granting({ onKey: (data) => data });
  const slow = Promise.withResolvers<void>();
  node.finishing = slow.promise;
  const keys = (count: number, bytes = 0) =>
    Array.from({ length: count }, (_, i) => ({ key: `k${i}`, data: new Uint8Array(bytes) }));
  for (const deliveries of [keys(10), keys(1), keys(300), keys(2, 200_000)])
    await node.deliver(...deliveries);
  expect(node.finishes.map(({ length }) => length)).toEqual([10, 1]);
  slow.resolve();
  await node.pass(0);
  expect(node.finishes.map(({ length }) => length)).toEqual([10, 1, 256, 45, 1]);
});

test("the texts of failures count towards the size of a request with results", async () => {
  const onKey = () => Promise.reject(new Error("€".repeat(500)));
  const node = await ScriptedNode.granting({ onKey });
  await node.deliver(...Array.from({ length: 200 }, (_, i) => ({ key: `k${i}` })));
  expect(node.finishes.map(({ length }) => length)).toEqual([174, 26]);
});

test.each([
  ["outcome_unknown", "1 reply done"],
  ["too_large", expect.stringContaining("1 failure the reply is too large for a proxy")],
] as const)("a result is sent again after %s", async (code, result) => {
  const node = await ScriptedNode.granting({ onKey: () => "done" });
  node.errors = { finishDeliveries: code };
  await node.deliver({});
  await node.pass(500);
  node.errors = {};
  await node.pass(1_000);
  expect([node.results, node.logged.length]).toEqual([[result], 1]);
});

test("after a broken stream the next one continues, no grant is lost, and onGap is called twice", async () => {
  let gaps = 0;
  const node = await ScriptedNode.granting({ onKey: () => "", onGap: () => gaps++ });
  await node.deliver({}, {});
  expect(gaps).toBe(0);
  node.errors = { watchAttachment: "unavailable" };
  await node.breakStream("timeout");
  await node.pass(2_000);
  expect(gaps).toBe(1);
  node.errors = {};
  await node.pass(1_000);
  expect(gaps).toBe(2);
  expect(node.watches.at(-1)).toMatchObject({
    received: 2n,
    sequence: BigInt(node.watches.length),
  });
  await node.send({ gap: true });
  expect([gaps, node.process.owned("k")?.token, node.logged.length]).toEqual([3, "1", 1]);
});

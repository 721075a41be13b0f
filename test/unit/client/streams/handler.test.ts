import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import type { StreamHandler } from "../../../../src/api/messages.ts";
import { serveStream } from "../../../../src/client/attach/serve-stream.ts";
import { HedgerowError, messageOf } from "../../../../src/errors.ts";
import { DeliverySchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Operation } from "../../../../src/runtime/operation.ts";
import { batchOf, outcomeOf, ScriptedTransfers, settled, textsOf } from "../scripted-transfers.ts";

const partsOf = (...texts: string[]) => [{ messages: batchOf(...texts) }];

async function serve(handler: StreamHandler) {
  const calls = new ScriptedTransfers();
  const operation = new Operation(calls.clock, "handler", {}, Infinity);
  const delivery = create(DeliverySchema, { stream: { id: "s", metadata: { id: "7" } } });
  const seen = { result: "none" };
  serveStream(calls, { delivery, grant: null, operation, maxReplyBytes: 10 }, handler).then(
    () => Object.assign(seen, { result: "success" }),
    (error: unknown) => Object.assign(seen, { result: messageOf(error) }),
  );
  await settled();
  return { calls, operation, seen };
}

test("a handler's error is reported after the node has its earlier replies", async () => {
  const { calls, seen } = await serve(function* () {
    yield* ["a", "b"];
    throw new Error("broken");
  });
  await calls.last("writeStream").respond({ accepted: true });
  expect(seen.result).toBe("none");
  await calls.last("writeStream").respond({ accepted: true });
  const writes = calls.all("writeStream").map(({ request }) => request);
  expect(writes.map(({ messages, end }) => [textsOf(messages), end])).toEqual([
    [["a"], false],
    [["b"], false],
  ]);
  expect([seen.result, calls.all("closeStream")]).toEqual(["broken", []]);
});

test("a handler whose replies were not all written has no success", async () => {
  const closed = await serve(() => ["a"]);
  await closed.calls.last("writeStream").respond({ closed: true });
  const cut = await serve(() => ["a"]);
  await cut.calls.last("writeStream").fail("not_found");
  expect(closed.seen.result).toContain("no more replies");
  expect(cut.seen.result).toContain("the stream was cut");
});

test("a handler that returns a lone text, or a reply that is too large, fails", async () => {
  expect((await serve(() => "abc")).seen.result).toStartWith(
    "the handler returned a string: return nothing, or an iterable",
  );
  expect((await serve(() => ["x".repeat(11)])).seen.result).toContain("the limit is 10");
});

test("a handler may reply after leaving its loop, and its signal aborts at its end", async () => {
  let signal: AbortSignal | undefined;
  const { calls, seen } = await serve(async function* (messages, context) {
    signal = context.signal;
    for await (const _ of messages) break;
    yield context.id;
  });
  await calls.last("readStream").respond({ parts: partsOf("a", "b") });
  expect([textsOf(calls.last("writeStream").request.messages), signal?.aborted]).toEqual([
    ["7"],
    false,
  ]);
  await calls.last("writeStream").respond({ accepted: true });
  expect([seen.result, signal?.aborted]).toEqual(["success", true]);
});

test("a handler that swallows the stream's failure has no success", async () => {
  let outcome: string[] = [];
  const { calls, seen } = await serve(async (messages) => {
    outcome = await outcomeOf(messages);
    return undefined;
  });
  const failure = { code: "canceled", message: "the sender has left" };
  await calls.last("readStream").respond({ parts: partsOf("a"), end: true, failure });
  expect([outcome, seen.result]).toEqual([["a", "canceled"], failure.message]);
});

test("a handler buffers 1 MiB, and after the loss of its grant its next read fails at once", async () => {
  const given = Promise.withResolvers<AsyncIterableIterator<Uint8Array>>();
  const { calls, operation } = await serve(
    (messages) => new Promise(() => given.resolve(messages)),
  );
  const messages = await given.promise;
  await calls.last("readStream").respond({ parts: partsOf("a", "b".repeat(2 ** 20)) });
  await calls.pass(60_000);
  expect(calls.all("readStream")).toHaveLength(1);
  await settled(messages.next());
  await calls.last("readStream").respond({ parts: partsOf("c"), end: true });
  operation.cancel(new HedgerowError("not_leader", "this process no longer leads"));
  expect(await outcomeOf(messages)).toEqual(["not_leader"]);
});

import { describe, expect, test } from "bun:test";
import { ConnectError } from "@connectrpc/connect";
import type { PutResult } from "../../../../src/api/keys.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { ErrorDetailSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { tokensOf } from "../../../../src/http/access/tokens.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { fakeNode } from "../../../kit/http/fake-node.ts";
import { loneApi } from "../../../kit/http/lone-api.ts";
import { until } from "../../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "../client-listeners.ts";
import { callOf, codeOf, methods, outcomesOf, responseOf } from "../../../kit/http/batches.ts";

const RESULT: PutResult = { id: "1", version: "1", timestamp: 1 };
const put = (key: string, fields = {}) => callOf(methods.put, { key, value: "v" }, fields);
const get = (key: string) => callOf(methods.get, { key });
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => "no error",
    (error) => fromConnectError(ConnectError.from(error)).code,
  );

/** A node whose puts of the key `slow` end with `finish`. */
function slowNode() {
  const { promise, resolve } = Promise.withResolvers<PutResult>();
  const signals: (AbortSignal | undefined)[] = [];
  const node = fakeNode({
    async put(key, _, options) {
      if (key !== "slow") return RESULT;
      signals.push(options?.signal);
      return promise;
    },
  });
  return { node, signals, finish: () => resolve(RESULT) };
}

describe.each(PROTOCOLS)("a batch in %s", (protocol) => {
  test("returns the responses that its calls get alone", async () => {
    await using listeners = await ClientListeners.open(fakeNode());
    const client = listeners.client(protocol);
    const [first] = await outcomesOf(client, "batchWrites", [put("a"), put("ü")]);
    expect(responseOf(methods.put, first).id).toBe("id-0");
    const keys = ["a", "ü", "missing"];
    const outcomes = await outcomesOf(client, "batchReads", keys.map(get));
    expect(outcomes.map((outcome) => responseOf(methods.get, outcome))).toEqual(
      await Promise.all(keys.map((key) => client.get({ key }))),
    );
    expect(await outcomesOf(client, "batchReads", [])).toEqual([]);
  });

  test("reports the error that a call gets alone", async () => {
    const extras = { key: "a", current: "", retryDelayMs: 7 };
    const error = new HedgerowError("conflict", "the version differs: read again", extras);
    await using listeners = await ClientListeners.open(
      fakeNode({ put: () => Promise.reject(error) }),
    );
    const client = listeners.client(protocol);
    const alone = (await client.put({ key: "a" }).catch((error) => error)) as ConnectError;
    const [outcome] = await outcomesOf(client, "batchWrites", [put("a")]);
    expect(outcome?.value).toEqual({
      $typeName: "hedgerow.v1.BatchedError",
      status: alone.code,
      message: alone.rawMessage,
      detail: alone.findDetails(ErrorDetailSchema)[0],
    });
  });

  test("a bad call fails no other", async () => {
    const node = fakeNode({
      put(key) {
        if (key === "bug") throw new TypeError("a secret");
        return key === "hangs" ? new Promise(() => {}) : Promise.resolve(RESULT);
      },
    });
    await using listeners = await ClientListeners.open(node);
    const outcomes = await outcomesOf(listeners.client(protocol), "batchWrites", [
      put("a", { request: new Uint8Array([0xff]) }),
      put("a", { method: "Later" }),
      put("a", { method: "constructor" }),
      put("bug"),
      put("hangs", { timeoutMs: 20 }),
      put("a"),
    ]);
    expect(outcomes.map(codeOf)).toEqual([
      "invalid_argument",
      "sendAlone",
      "sendAlone",
      "internal",
      "timeout",
      "response",
    ]);
    expect(Bun.inspect(outcomes)).not.toContain("secret");
  });

  test("a read-only token writes through no batch", async () => {
    const token = "ro-0123456789abcdef";
    const node = fakeNode();
    const tokens = tokensOf([{ token, permission: "read" }]);
    await using listeners = await ClientListeners.open(node, { tokens });
    const client = listeners.client(protocol);
    const options = { headers: { authorization: `Bearer ${token}` } };
    const calls = [put("a"), callOf(methods.releaseLock, { name: "a", token: "1" }), get("a")];
    const outcomes = await outcomesOf(client, "batchReads", calls, options);
    expect(outcomes.map(codeOf)).toEqual(["sendAlone", "sendAlone", "response"]);
    for (const method of ["batchWrites", "batchClaims"] as const) {
      expect(await failureOf(outcomesOf(client, method, calls, options))).toBe("forbidden");
    }
    expect(await node.get("a")).toEqual([]);
  });

  test("with more than 256 calls starts none", async () => {
    const node = fakeNode();
    await using listeners = await ClientListeners.open(node);
    const send = (count: number) =>
      outcomesOf(listeners.client(protocol), "batchWrites", Array(count).fill(put("a")));
    expect(await failureOf(send(257))).toBe("too_large");
    expect(await node.get("a")).toEqual([]);
    expect(new Set((await send(256)).map(codeOf))).toEqual(new Set(["response"]));
  });

  test("sends the results of one turn in one message, without waiting for a slow call", async () => {
    const { node, finish } = slowNode();
    await using listeners = await ClientListeners.open(node);
    const calls = [put("slow"), put("a"), put("b")];
    const messages: number[][] = [];
    for await (const { results } of listeners.client(protocol).batchWrites({ calls })) {
      messages.push(results.map(({ index }) => index));
      finish();
    }
    expect(messages).toEqual([[1, 2], [0]]);
  });

  test("counts each call against the limit of calls, and not as a stream", async () => {
    const node = fakeNode();
    const api = loneApi(node, systemClock(), { maxCalls: 2, maxStreams: 0 });
    await using listeners = await ClientListeners.open(node, { api });
    const calls = [put("a"), put("b"), put("c")];
    const outcomes = await outcomesOf(listeners.client(protocol), "batchWrites", calls);
    expect(outcomes.map(codeOf)).toEqual(["response", "response", "overloaded"]);
    expect(api.calls.keys.count).toBe(0);
  });

  test("gives each call its own timeout, at most that of the request", async () => {
    const timeouts: unknown[] = [];
    const node = fakeNode({
      async put(_key, _value, options) {
        timeouts.push(options?.timeoutMs);
        return RESULT;
      },
    });
    const api = loneApi(node, systemClock());
    await using listeners = await ClientListeners.open(node, { api });
    const client = listeners.client(protocol);
    const calls = [0, 1234, 2 ** 32 - 1].map((timeoutMs) => put("a", { timeoutMs }));
    await outcomesOf(client, "batchWrites", calls);
    expect(timeouts.splice(0)).toEqual([api.timeoutMs, 1234, 3_600_000]);
    await outcomesOf(client, "batchWrites", calls, { timeoutMs: 20_000 });
    expect(timeouts[1]).toBe(1234);
    expect(timeouts[2]).toBeLessThanOrEqual(20_000);
  });

  test.each([
    ["before", [put("slow")]],
    ["after", [put("slow"), put("a")]],
  ])("whose client leaves %s the first result cancels its calls", async (_, calls) => {
    const { node, signals, finish } = slowNode();
    await using listeners = await ClientListeners.open(node);
    const leave = new AbortController();
    const stream = listeners.client(protocol).batchWrites({ calls }, { signal: leave.signal });
    const first = failureOf(stream[Symbol.asyncIterator]().next());
    await until("the call has started", () => signals.length === 1);
    if (calls.length > 1) await first;
    expect(signals[0]?.aborted).toBe(false);
    leave.abort();
    await until("the call is canceled", () => signals[0]?.aborted === true);
    expect(signals[0]?.reason).toMatchObject({ code: "canceled" });
    finish();
  });

  test("finishes its calls while the listener stops", async () => {
    const { node, signals, finish } = slowNode();
    await using listeners = await ClientListeners.open(node);
    const outcomes = outcomesOf(listeners.client(protocol), "batchWrites", [put("slow"), put("a")]);
    await until("the call has started", () => signals.length === 1);
    const drained = Promise.all([listeners.http.drain(), listeners.grpc.drain()]);
    await Bun.sleep(20);
    expect(signals[0]?.aborted).toBe(false);
    finish();
    expect((await outcomes).map(codeOf)).toEqual(["response", "response"]);
    await drained;
  });

  test("answers send_alone for histories, and for responses beyond 1 MiB", async () => {
    const node = fakeNode();
    await node.put("small", "v");
    await node.put("large", "v".repeat(400_000));
    await using listeners = await ClientListeners.open(node);
    const outcomes = await outcomesOf(listeners.client(protocol), "batchReads", [
      ...[2n, -1n].map((limit) => callOf(methods.get, { key: "small", limit })),
      callOf(methods.get, { key: "small", pageToken: "1" }),
      ...["large", "large", "large", "small"].map(get),
    ]);
    expect(outcomes.map(codeOf)).toEqual([
      ...["sendAlone", "sendAlone", "sendAlone"],
      ...["response", "response", "sendAlone", "response"],
    ]);
  });
});

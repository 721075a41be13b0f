import { describe, expect, test } from "bun:test";
import { connect } from "node:http2";
import { HedgerowError } from "../../../../src/errors.ts";
import type { ClientTokens } from "../../../../src/http/access/access.ts";
import { tokensOf } from "../../../../src/http/access/tokens.ts";
import type { CallInBatch } from "../../../../src/http/batch/call-batch.ts";
import { encode } from "../../../../src/rpc/codec.ts";
import { envelope } from "../../../../src/rpc/envelopes.ts";
import { pathOf } from "../../../../src/rpc/server.ts";
import { CHECK_INTERVAL_MS, UnsentReplies } from "../../../../src/rpc/unsent-replies.ts";
import type { Clock } from "../../../../src/runtime/runtime.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { callOf, codeOf, methods, outcomesOf } from "../../../kit/http/batches.ts";
import { fakeNode } from "../../../kit/http/fake-node.ts";
import { loneApi } from "../../../kit/http/lone-api.ts";
import { until } from "../../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "../client-listeners.ts";

const clock = systemClock();
const MIB = 1024 * 1024;
const RESULT = { id: "1", version: "1", timestamp: 1 };
const bodyOf = (calls: CallInBatch[]) => envelope(encode(methods.batchReads.input, { calls }));
const PUT = bodyOf([callOf(methods.put, { key: "a" })]);
/** Gets with responses of nearly 1 MiB in all. */
const GETS: CallInBatch[] = Array(16).fill(callOf(methods.get, { key: "a" }));
const ENTRY = { key: "a", value: "v".repeat(60_000), leader: "", ...RESULT };

function post({ http }: ClientListeners, body: BodyInit, headers = {}): Promise<Response> {
  return fetch(http.url + pathOf(methods.batchWrites), {
    method: "POST",
    headers: { "content-type": "application/connect+proto", ...headers },
    body,
  });
}

/** The error's code in a response without results. */
async function refusalOf(response: Promise<Response>): Promise<string> {
  const bytes = await (await response).bytes();
  return JSON.parse(Buffer.from(bytes.subarray(5)).toString()).error.code;
}

test("results that are ready in one turn come as one whole response", async () => {
  await using listeners = await ClientListeners.open(fakeNode());
  const response = await post(listeners, PUT);
  const bytes = await response.bytes();
  expect(response.headers.get("content-length")).toBe(`${bytes.length}`);
  expect([...bytes.subarray(-7)]).toEqual([...envelope(Buffer.from("{}"), 2)]);
});

test.each([
  ["no message", new Uint8Array(), {}, "invalid_argument"],
  ["half a message", PUT.subarray(0, -1), {}, "invalid_argument"],
  ["two messages", Buffer.concat([PUT, PUT]), {}, "invalid_argument"],
  ["a compressed message", Uint8Array.of(1, ...PUT.subarray(1)), {}, "invalid_argument"],
  [
    "a malformed second call",
    envelope(Uint8Array.of(...PUT.subarray(5), 10, 9)),
    {},
    "invalid_argument",
  ],
  ["too long a message", Uint8Array.of(0, 0x7f, 0, 0, 0), {}, "resource_exhausted"],
  ["an encoding", PUT, { "connect-content-encoding": "gzip" }, "unimplemented"],
  ["an invalid timeout", PUT, { "connect-timeout-ms": "soon" }, "invalid_argument"],
])("a request with %s starts no call", async (_, body, headers, code) => {
  const node = fakeNode();
  await using listeners = await ClientListeners.open(node);
  expect(await refusalOf(post(listeners, body as BodyInit, headers))).toBe(code);
  expect(await node.get("a")).toEqual([]);
});

describe.each(PROTOCOLS)("in %s", (protocol) => {
  test("a batch that has started ends with its results, also if its token is revoked", async () => {
    const token = "rw-0123456789abcdef";
    let known = tokensOf([{ token, permission: "write" }]);
    const observers: (() => void)[] = [];
    const tokens: ClientTokens = {
      permissionOf: (given) => known.permissionOf(given),
      onChange(observer) {
        observers.push(observer);
        return () => {};
      },
    };
    const node = fakeNode({
      async put(_key, _value, options) {
        known = tokensOf([]);
        for (const observer of observers) observer();
        await Bun.sleep(5);
        if (options?.signal?.aborted) throw new HedgerowError("canceled", "aborted");
        return RESULT;
      },
    });
    await using listeners = await ClientListeners.open(node, { tokens });
    const options = { headers: { authorization: `Bearer ${token}` } };
    const calls = [callOf(methods.put, { key: "a" })];
    const send = () => outcomesOf(listeners.client(protocol), "batchWrites", calls, options);
    expect((await send()).map(codeOf)).toEqual(["response"]);
    await expect(send()).rejects.toThrow("unauthenticated");
  });

  test("a slow call after large responses does not make its client a slow reader", async () => {
    let checks = 0;
    const hasty: Clock = {
      ...clock,
      schedule(ms, run) {
        if (ms === CHECK_INTERVAL_MS) checks++;
        return clock.schedule(ms / 200, run);
      },
    };
    const unsent = new UnsentReplies(hasty);
    const node = fakeNode({
      get: (key) => (key === "slow" ? Bun.sleep(400).then(() => []) : Promise.resolve([ENTRY])),
    });
    await using listeners = await ClientListeners.open(node, {
      api: { ...loneApi(node, clock), unsent },
    });
    const calls = [...GETS.slice(0, 2), callOf(methods.get, { key: "slow" })];
    const outcomes = await outcomesOf(listeners.client(protocol), "batchReads", calls);
    expect(outcomes.map(codeOf)).toEqual(["response", "response", "response"]);
    // The node disconnects a slow reader at the 31st check.
    expect(checks).toBeWithin(1, 30);
  });
});

test.each([
  ["application/connect+proto", "http"],
  ["application/grpc-web+proto", "http"],
  ["application/grpc+proto", "grpc"],
] as const)(
  "unread batches in %s hold memory up to the limit, until their client leaves",
  async (contentType, listener) => {
    let reads = 0;
    const node = fakeNode({
      async get() {
        reads++;
        return [ENTRY];
      },
    });
    const unsent = new UnsentReplies(clock, { connectionBytes: 4 * MIB, totalBytes: 4 * MIB });
    await using listeners = await ClientListeners.open(node, {
      api: { ...loneApi(node, clock), unsent },
    });
    const responsesOfOther = async () => {
      const outcomes = await outcomesOf(listeners.client("Connect"), "batchReads", GETS);
      return outcomes.filter((outcome) => outcome.case === "response").length;
    };
    expect(await responsesOfOther()).toBe(GETS.length);

    const { address } = listeners[listener];
    const session = connect(`http://${address}`, { settings: { initialWindowSize: 0 } });
    session.on("error", () => {}); // the test destroys the session
    const head = { ":method": "POST", ":path": pathOf(methods.batchReads) };
    for (let sent = 1; sent <= 8; sent++) {
      const stream = session.request({ ...head, "content-type": contentType });
      stream.on("error", () => {}).end(bodyOf(GETS));
      await new Promise((resolve) => stream.once("response", resolve));
    }
    expect(reads).toBe(9 * GETS.length);
    // Only the response within the first 64 KiB is left.
    expect(await responsesOfOther()).toBe(1);
    session.destroy();
    await until("the memory is free", async () => (await responsesOfOther()) === GETS.length);
  },
);

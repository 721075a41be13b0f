import { describe, expect, test } from "bun:test";
import { createClient, type Transport } from "@connectrpc/connect";
import {
  universalClientRequestToFetch,
  universalClientResponseFromFetch,
} from "@connectrpc/connect/protocol";
import { createTransport as connectTransport } from "@connectrpc/connect/protocol-connect";
import { createTransport as grpcWebTransport } from "@connectrpc/connect/protocol-grpc-web";
import { HedgerowError } from "../../../src/errors.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type * as api from "../../../src/api/index.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from "../../../src/limits.ts";
import { type AppKit, appKit } from "./app-kit.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";

const PROTOCOLS = { connect: connectTransport, grpcWeb: grpcWebTransport } as const;

function clientOver(kit: AppKit, protocol: keyof typeof PROTOCOLS, useBinaryFormat: boolean) {
  const transport: Transport = PROTOCOLS[protocol]({
    baseUrl: "http://127.0.0.1:9090",
    httpClient: async (request) => {
      const sent = universalClientRequestToFetch(request);
      return universalClientResponseFromFetch(await kit.ask(new URL(sent.url).pathname, sent));
    },
    useBinaryFormat,
    interceptors: [],
    acceptCompression: [],
    sendCompression: null,
    compressMinBytes: 1024,
    readMaxBytes: 64 * 1024 * 1024,
    writeMaxBytes: 64 * 1024 * 1024,
  });
  return createClient(HedgerowService, transport);
}

describe("requests as curl sends them", () => {
  test("Status", async () => {
    const [self, other] = ["10.0.0.1:8080", "10.0.0.2:8080"];
    const incarnation = "1763688845123";
    expect(await appKit().call("Status", {})).toEqual({
      status: 200,
      body: {
        node: self,
        leader: self,
        isLeader: true,
        goLeader: "",
        logFormat: 0,
        handlerGaps: [],
        restoreHold: false,
        token: "1735787045123456",
        members: [
          { address: self, name: self, state: "participant", incarnation, release: "0.2.0" },
          { address: other, name: other, state: "suspect", incarnation, release: "" },
        ].map((member) => ({ ...member, passive: false })),
      },
    });
  });

  test("Put and Get, newest first, timestamps exact to the microsecond", async () => {
    const kit = appKit();
    const first = { id: "id-0", version: "id-0", timestamp: "2025-01-02T03:04:05.123456Z" };
    expect((await kit.call("Put", { key: "k", value: "a" })).body).toEqual(first);
    await kit.call("Put", { key: "k", value: "b", id: "mine" });
    const second = { id: "mine", version: "mine", timestamp: "2025-01-02T03:04:05.123457Z" };
    const shared = { key: "k", leader: "10.0.0.1:8080", deleted: false, ephemeral: false };
    expect((await kit.call("Get", { key: "k", limit: -1 })).body.entries).toEqual([
      { value: "b", ...second, ...shared },
      { value: "a", ...first, ...shared },
    ]);
  });

  test("false and empty fields are present", async () => {
    const unknown = { node: "n", isLeader: false, members: [] };
    const status = () => ({ ...fakeNode().status(), ...unknown, leader: null, token: null });
    const { body } = await appKit({ status }).call("Status", {});
    expect(body).toEqual({
      ...unknown,
      leader: "",
      goLeader: "",
      token: "",
      logFormat: 0,
      handlerGaps: [],
      restoreHold: false,
    });
    expect((await appKit().call("Get", { key: "nobody" })).body).toEqual({ entries: [] });
  });

  test("Send transports bytes", async () => {
    const { body } = await appKit().call("Send", { data: btoa("hi") });
    expect(atob(String(body.data))).toBe("sent hi");
  });

  test.each([
    ["{", ""],
    ["[]", ""],
    ['{"key": 1}', ""],
    ['{"key": "k", "value": 7}', "PutRequest: field value has an invalid value"],
    ['{"key": "k", "fence": "x"}', "PutRequest: field fence has an invalid value"],
    ['{"key": "k", "valeu": "typo"}', 'PutRequest has no field "valeu"'],
    ['{"key": "k", "fence": {"name": "l", "tokn": "1"}}', 'Fence has no field "tokn"'],
  ])("Put rejects %s, names a wrong field, and writes nothing", async (request, message) => {
    const kit = appKit();
    const { status, body } = await kit.call("Put", request);
    expect([status, body.code]).toEqual([400, "invalid_argument"]);
    expect(body.message).toStartWith(message);
    expect((await kit.call("Get", { key: "k" })).body).toEqual({ entries: [] });
  });

  test("a field may have its name from the schema", async () => {
    expect((await appKit().call("Put", { key: "k", no_append: true })).status).toBe(200);
  });

  test("a stream's request with an unknown field is rejected", async () => {
    const request = new TextEncoder().encode('{"skipSlef": true}');
    const response = await appKit().ask("/hedgerow.v1.HedgerowService/Broadcast", {
      method: "POST",
      headers: { "content-type": "application/connect+json" },
      body: envelope(request),
    });
    const { error } = JSON.parse((await response.text()).slice(5));
    expect(error.code).toBe("invalid_argument");
    expect(error.message).toContain("skipSlef");
  });

  test("the largest value is accepted in JSON although its text is six times as long", async () => {
    let bytes = 0;
    const put = async (_: string, value: string) => {
      bytes = value.length;
      return { id: "x", version: "1", timestamp: 1 };
    };
    const value = "\u0001".repeat(MAX_VALUE_BYTES);
    const key = "k".repeat(MAX_KEY_BYTES);
    expect((await appKit({ put }).call("Put", { key, value })).status).toBe(200);
    expect(bytes).toBe(MAX_VALUE_BYTES);
  });

  test("a body over the limit is rejected", async () => {
    const tooLong = " ".repeat(6 * MAX_VALUE_BYTES + 65_537);
    const { status, body } = await appKit().call("Put", tooLong);
    expect(status).toBe(413);
    expect(body.code).toBe("resource_exhausted");
  });
});

describe.each([
  ["connect", true],
  ["connect", false],
  ["grpcWeb", true],
  ["grpcWeb", false],
] as const)("%s, binary %p", (protocol, binary) => {
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();

  test("unary calls and streams", async () => {
    const client = clientOver(appKit(), protocol, binary);
    await client.put({ key: "k", value: "v" });
    const { entries } = await client.get({ key: "k" });
    expect(entries.map((entry) => entry.value)).toEqual(["v"]);
    const replies: unknown[] = [];
    for await (const { node, outcome } of client.broadcast({ data: Buffer.from("m") })) {
      replies.push([node, outcome.case, text(outcome.value as Uint8Array)]);
    }
    expect(replies).toEqual([
      ["10.0.0.1:8080", "data", "10.0.0.1:8080 m"],
      ["10.0.0.2:8080", "data", "10.0.0.2:8080 m"],
    ]);
  });

  test("errors have Hedgerow's code, the leader and the retry delay", async () => {
    const leader = { address: "10.0.0.9:8080", token: 7, released: false };
    const put = async () => {
      throw new HedgerowError("not_leader", "ask the leader", { leader, retryDelayMs: 250 });
    };
    const client = clientOver(appKit({ put }), protocol, binary);
    const error = fromConnectError(await client.put({ key: "k" }).catch((thrown) => thrown));
    const { code, message, retryDelayMs } = error;
    expect([code, message, retryDelayMs]).toEqual(["not_leader", "ask the leader", 250]);
    expect(error.leader).toEqual(leader);
  });

  test("conditions of a put reach the node, and a conflict names the newest version", async () => {
    const seen: unknown[] = [];
    const put = async (_key: string, _value: string, options: api.PutOptions = {}) => {
      const { ifVersion, fence } = options;
      seen.push({ ifVersion, ...(fence && { fence: { name: fence.name, token: fence.token } }) });
      if (ifVersion === "old") throw new HedgerowError("conflict", "newer", { current: "new" });
      return { id: "1", version: "1", timestamp: 1 };
    };
    const client = clientOver(appKit({ put }), protocol, binary);
    const fence = { name: "l", token: "1735787045123456" };
    await client.put({ key: "k", value: "v" });
    await client.put({ key: "k", value: "v", ifVersion: "" });
    await client.put({ key: "k", value: "v", fence });
    const refused = await client
      .put({ key: "k", value: "v", ifVersion: "old" })
      .catch((thrown) => fromConnectError(thrown));
    expect(refused).toMatchObject({ code: "conflict", current: "new" });
    expect(seen).toEqual([
      { ifVersion: undefined },
      { ifVersion: "" },
      { ifVersion: undefined, fence },
      { ifVersion: "old" },
    ]);
  });

  test("a watch yields versions as they are written, until its caller leaves", async () => {
    const ended = Promise.withResolvers<void>();
    const asked: unknown[] = [];
    async function* watch(key: string, { fromId, signal }: api.WatchOptions = {}) {
      asked.push([key, fromId]);
      const version = { key, value: "v", leader: "n", timestamp: 1_735_787_045_123_456 };
      yield { ...version, id: "1", version: "1" };
      yield { ...version, id: "2", version: "2" };
      if (signal?.aborted !== true) {
        await new Promise((resolve) => signal?.addEventListener("abort", resolve));
      }
      ended.resolve();
    }
    const client = clientOver(appKit({ watch }), protocol, binary);
    const leaving = new AbortController();
    const ids: unknown[] = [];
    const left = await (async () => {
      const call = { signal: leaving.signal };
      for await (const { entry } of client.watchLog({ key: "k", fromId: "" }, call)) {
        expect(entry?.timestamp).toMatchObject({ seconds: 1_735_787_045n, nanos: 123_456_000 });
        if (ids.push(entry?.id) === 2) leaving.abort();
      }
    })().catch((thrown) => fromConnectError(thrown).code);
    await ended.promise;
    expect([asked, ids, left]).toEqual([[["k", ""]], ["1", "2"], "canceled"]);
  });

  test("a failed member gives a reply with an error; a failed broadcast is an error", async () => {
    async function* broadcastStream(): AsyncIterable<api.BroadcastReply> {
      yield { node: "10.0.0.2:8080", error: new HedgerowError("unavailable", "no answer") };
      throw new HedgerowError("stopped", "the node is stopping");
    }
    const client = clientOver(appKit({ broadcastStream }), protocol, binary);
    const outcomes: unknown[] = [];
    const broken = await (async () => {
      for await (const { outcome, errorCode } of client.broadcast({}))
        outcomes.push({ ...outcome, errorCode });
    })().catch((thrown) => fromConnectError(thrown).code);
    expect(outcomes).toEqual([{ case: "error", value: "no answer", errorCode: "unavailable" }]);
    expect(broken).toBe("stopped");
  });

  test("the caller's deadline reaches the node", async () => {
    let timeoutMs = 0;
    const put = async (_key: string, _value: string, options?: api.PutOptions) => {
      timeoutMs = options?.timeoutMs ?? 0;
      return { id: "x", version: "1", timestamp: 1 };
    };
    await clientOver(appKit({ put }), protocol, binary).put({ key: "k" }, { timeoutMs: 543_210 });
    expect(timeoutMs).toBeGreaterThan(480_000);
    expect(timeoutMs).toBeLessThanOrEqual(543_210);
  });
});

test.each([
  ["Broadcast", "application/json", "application/connect+json"],
  ["Broadcast", null, "application/connect+json"],
  ["Send", "text/plain", "application/json"],
  ["Send", "application/grpc", "application/json"],
  ["Send", "application/grpc-web+text", "application/json"],
  ["Broadcast", "application/grpc-web+text", "application/connect+json"],
])("%s as %p is rejected, with the accepted content types", async (method, given, accepted) => {
  const response = await appKit().ask(`/hedgerow.v1.HedgerowService/${method}`, {
    method: "POST",
    headers: given === null ? {} : { "content-type": given },
    body: Buffer.from("{}"),
  });
  expect(response.status).toBe(415);
  expect(response.headers.get("accept-post")).toStartWith(`${accepted}, `);
  const { code, message } = await response.json();
  expect(code).toBe("invalid_argument");
  expect(message).toMatch(/^[^\n]+$/);
  expect(message).toContain(given ?? "no content-type");
  expect(message).toContain(`send one of ${accepted}, `);
});

test("a client's data is not logged, even if it is rejected", async () => {
  const put = async () => {
    throw new Error("secret inside");
  };
  const kit = appKit({ put });
  await kit.call("Put", '{"key": "secret-key", "value": 5}');
  await kit.call("Send", { data: btoa("secret-key") });
  await kit.call("Get", { key: "secret-key" });
  expect(kit.logged.length).toBeGreaterThan(0);
  expect(kit.logged.join()).not.toContain("secret-key");
  const { body } = await kit.call("Put", { key: "k", value: "v" });
  expect(body.message).toBe("internal error");
});

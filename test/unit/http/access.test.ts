import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { accessRefusal } from "../../../src/http/access/access.ts";
import { tokensOf } from "../../../src/http/access/tokens.ts";
import {
  CLIENT_METHODS,
  type ClientMethodName as Method,
} from "../../../src/rpc/client-services.ts";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { pathOf } from "../../../src/rpc/server.ts";
import { appKit } from "./app-kit.ts";
import { type ApiClient, ClientListeners, PROTOCOLS } from "./client-listeners.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";

const METHODS = Object.keys(CLIENT_METHODS) as Method[];
/** Methods for which a read-only token is enough. All others need write access. */
const READING: ReadonlySet<Method> = new Set([
  "status",
  "get",
  "keys",
  "list",
  "owner",
  "claims",
  "shards",
  "statePrefixes",
  "alarmCounts",
  "alarms",
  "schedules",
  "scheduleRuns",
  "sharedSchedules",
  "countQueuedCalls",
  "listQueuedCalls",
  "listRunningSteps",
  "countActivities",
  "listActivities",
  "watchLog",
  "watchPrefix",
  "watchFeed",
  "changeFeed",
  "subscribe",
  "watchMembers",
  "spillRead",
  "spillStats",
  "spillFind",
  "spillFetch",
  "batchReads",
  "lookUpSharder",
  "getActor",
]);
const READING_PATHS = [
  "/get",
  "/metrics",
  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
  "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
];
const WRITING_PATHS = [
  ...["/put", "/send", "/broadcast", "/streamsend", "/sos"],
  "/hedgerow.v1.HedgerowService/Later",
];

const RW = "rw-0123456789abcdef";
const RO = "ro-0123456789abcdef";
const tokens = tokensOf([
  { token: RW, permission: "write" },
  { token: RO, permission: "read" },
]);
const judged = (path: string, authorization: string | null) =>
  accessRefusal(tokens, { path, authorization })?.code ?? "let in";

describe("accessRefusal", () => {
  test("without tokens all calls are accepted", () => {
    expect(accessRefusal(null, { path: "/put", authorization: null })).toBeNull();
  });

  test.each([
    "/livez",
    "/readyz",
    "/servingz",
    "/grpc.health.v1.Health/Check",
    "/grpc.health.v1.Health/Watch",
  ])("the probe %s needs no token", (path) => {
    expect(judged(path, null)).toBe("let in");
    expect(judged(path, "Bearer wrong")).toBe("let in");
  });

  test.each([
    null,
    "",
    RW,
    `Basic ${btoa(`x:${RW}`)}`,
    "Bearer",
    "Bearer  ",
    `Bearer ${RW} more`,
    `Bearer ${RW}x`,
    `Bearer ${RW.slice(0, -1)}`,
    `Bearer ${RW.toUpperCase()}`,
  ])("the header %p has no valid token", (authorization) => {
    for (const path of ["/put", "/get", "/metrics", "/none", pathOf(CLIENT_METHODS.status)])
      expect(judged(path, authorization)).toBe("unauthenticated");
  });

  test.each([
    ...[...READING_PATHS, ...WRITING_PATHS].map((path) => [path, READING_PATHS.includes(path)]),
    ...METHODS.map((name) => [pathOf(CLIENT_METHODS[name]), READING.has(name)]),
  ] as [string, boolean][])("%s accepts a read-only token: %p", (path, isReading) => {
    expect(judged(path, `Bearer ${RW}`)).toBe("let in");
    expect(judged(path, `bearer ${RO}`)).toBe(isReading ? "let in" : "forbidden");
  });

  test("a refusal is one line with the fix, without the token", () => {
    for (const [authorization, fix] of [
      [null, "send the header Authorization"],
      ["Bearer not-the-token-at-all", "use a token that the node lists now"],
      [`Bearer ${RO}`, "use one that"],
    ] as const) {
      const message = accessRefusal(tokens, { path: "/put", authorization })?.message ?? "";
      expect(message).toMatch(new RegExp(`^[^\\n]+: ${fix}[^\\n]+$`));
      expect(message).not.toContain("not-the-token-at-all");
      expect(message).not.toContain(RO);
    }
  });
});

describe("the client listeners", () => {
  let done = 0;
  let listeners: ClientListeners;
  beforeAll(async () => {
    const node = fakeNode({
      put: async () => ({ id: String(++done), version: "1", timestamp: 1 }),
      send: async () => new Uint8Array([++done]),
    });
    listeners = await ClientListeners.open(node, { tokens });
  });
  afterAll(() => listeners[Symbol.asyncDispose]());

  const calls = PROTOCOLS.flatMap((protocol) => METHODS.map((name) => [protocol, name] as const));
  test.each(calls)("over %s %s needs a token with its permission", async (protocol, name) => {
    const client = listeners.client(protocol);
    const before = done;
    expect(await outcome(client, name, null)).toBe("unauthenticated");
    expect(await outcome(client, name, "wrong-0123456789abcdef")).toBe("unauthenticated");
    expect(await outcome(client, name, RO)).toBe(READING.has(name) ? "served" : "forbidden");
    expect(done).toBe(before);
    expect(await outcome(client, name, RW)).toBe("served");
  });
});

/** Calls a method with an empty request. Returns the code of a refusal, or else "served". */
async function outcome(client: ApiClient, name: Method, token: string | null): Promise<string> {
  const { methodKind } = CLIENT_METHODS[name];
  const streams = methodKind === "client_streaming" || methodKind === "bidi_streaming";
  const headers = token === null ? {} : { authorization: `Bearer ${token}` };
  const call = client[name] as (request: object, options: object) => object;
  try {
    const reply = call(streams ? (async function* () {})() : {}, { headers, timeoutMs: 60_000 });
    if (!(Symbol.asyncIterator in reply)) await reply;
    else for await (const _ of reply as AsyncIterable<unknown>) break;
    return "served";
  } catch (thrown) {
    const { code } = fromConnectError(thrown as never);
    return code === "unauthenticated" || code === "forbidden" ? code : "served";
  }
}

test("plain endpoints reject a call with 401 or 403 and one line, and do nothing", async () => {
  let puts = 0;
  const put = async () => ({ id: String(++puts), version: "1", timestamp: 1 });
  const { ask } = appKit({ put }, { tokens });
  const askWith = (headers: Record<string, string>) =>
    ask("/put", { method: "POST", body: "k v", headers });
  const anonymous = await askWith({});
  expect(anonymous.status).toBe(401);
  expect(anonymous.headers.get("www-authenticate")).toStartWith("Bearer");
  expect(await anonymous.text()).toMatch(/^this listener requires a token: .*client a token.*\n$/);
  const reader = await askWith({ authorization: `Bearer ${RO}` });
  expect([reader.status, await reader.text()]).toEqual([
    403,
    "/put needs a token with write access: use one that the node lists as rw\n",
  ]);
  expect(puts).toBe(0);
  expect((await askWith({ authorization: `Bearer ${RW}` })).status).toBe(200);
  expect(puts).toBe(1);
});

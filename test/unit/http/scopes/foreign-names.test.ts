// Each method and route, with a token that has a scope, and names outside it.
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type DescMessage,
  type DescMethodUnary,
  fromJson,
  type JsonObject,
  type JsonValue,
  toJson,
} from "@bufbuild/protobuf";
import { type CallOptions, ConnectError } from "@connectrpc/connect";
import { StatusResponseSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { permissionFor } from "../../../../src/http/access/access.ts";
import { SCOPED_METHODS } from "../../../../src/http/access/scoped-methods.ts";
import { BATCH_METHODS, isBatchMethod } from "../../../../src/http/batch/batch-methods.ts";
import { CLIENT_METHODS as methods, RENEW_CLAIMS } from "../../../../src/rpc/client-services.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { pathOf } from "../../../../src/rpc/server.ts";
import {
  type BatchMethod,
  callOf,
  codeOf,
  outcomesOf,
  responseOf,
} from "../../../kit/http/batches.ts";
import { type ApiClient, PROTOCOLS } from "../client-listeners.ts";
import type { Item } from "../feed/feed-kit.ts";
import {
  CLOSED_METHODS,
  type MethodName,
  type Need,
  OPEN_METHODS,
  type OpenMethod,
} from "./classified-methods.ts";
import { expectNoKeysByForeignCursors } from "./foreign-cursors.ts";
import {
  by,
  type Holder,
  outcomeOf,
  type ScopedCluster,
  startScopedCluster,
} from "./scoped-cluster.ts";

setDefaultTimeout(120_000);

/** Makes a call. Returns its outcome as `outcomeOf` does, or null if this way does not carry the method. */
type Way = (method: MethodName, request: JsonObject, holder: Holder) => Promise<string | null>;

/** Another service's key, topic, lock, semaphore and schedule. */
const EXISTING = "other/x";
const FOREIGN_NAMES = [
  EXISTING,
  "",
  "shop",
  "shopping/x",
  "nightly/x",
  "__alarms/shop/x",
  "schedule/other/x",
  "hedge/spindle/lockname/hedgerow",
  "hedgerow/ephemeral/a:1/x",
];
const OPEN = Object.entries(OPEN_METHODS) as [MethodName, OpenMethod][];
const ITEM_KINDS: Partial<Record<MethodName, string>> = {
  watchLog: "log",
  watchPrefix: "prefix",
  subscribe: "topic",
};

const opened = new AsyncDisposableStack();
let cluster: ScopedCluster;
let client: ApiClient;
let messages: AsyncIterator<unknown>;

beforeAll(async () => {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-scopes-"));
  opened.defer(() => rm(folder, { recursive: true }));
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  cluster = opened.use(await startScopedCluster({ store, shards: 7, statePrefixes: ["other/"] }));
  client = cluster.follower.listeners.client("Connect");
  const { node } = cluster.leader;
  // A watch responds only if its key exists.
  for (const key of [EXISTING, "shop/watchLog", "flags/watchLog", "unchecked/watchLog"])
    await node.put(key, '{"secret":true}');
  await node.lock(EXISTING, { leaseMs: 600_000 }).acquire();
  await node.semaphore(EXISTING, 9).acquire({ owner: "o" });
  for (const name of [EXISTING, "nightly"])
    await client.acquireRun({ name, cron: "@yearly", wait: {} }, by("full"));
  messages = opened.use(await cluster.follower.node.subscribe(EXISTING))[Symbol.asyncIterator]();
}, 120_000);
afterAll(() => opened.disposeAsync(), 120_000);

/** Calls a method of any kind, until its first response. */
async function callSingly(through: ApiClient, name: MethodName, json: JsonObject, holder: Holder) {
  const { input, methodKind } = methods[name];
  const request = fromJson(input as DescMessage, json);
  const takesOne = methodKind === "unary" || methodKind === "server_streaming";
  async function* requests() {
    yield request;
  }
  const end = new AbortController();
  const call = through[name] as (request: unknown, options: CallOptions) => unknown;
  const result = call(takesOne ? request : requests(), by(holder, end.signal)) as
    Promise<unknown> | AsyncIterable<unknown>;
  const first = result instanceof Promise ? result : result[Symbol.asyncIterator]().next();
  return await outcomeOf(first).finally(() => end.abort());
}

const singly =
  (through: ApiClient): Way =>
  (...call) =>
    callSingly(through, ...call);

const inBatch =
  (through: ApiClient): Way =>
  async (name, json, holder) => {
    const method = methods[name] as DescMethodUnary;
    const batch = BATCH_METHODS.find(({ carries }) => carries.some((each) => each === method));
    if (batch === undefined) return null;
    const calls = [callOf(method, fromJson(method.input, json))];
    const batchName = batch.method.localName as BatchMethod;
    const [outcome] = await outcomesOf(through, batchName, calls, by(holder));
    return outcome?.case === "error" ? `${codeOf(outcome)}: ${outcome.value.message}` : "ok";
  };

/** The item is in the feed's first request, or in a change at the other node. */
const inFeed =
  (through: ApiClient, isChange: boolean): Way =>
  async (name, json, holder) => {
    const kind = ITEM_KINDS[name];
    if (kind === undefined) return null;
    const value = fromJson(methods[name].input as DescMessage, json);
    const add = [{ id: 1, request: { case: kind, value } } as Item];
    const end = new AbortController();
    const responses = through.watchFeed({ add: isChange ? [] : add }, by(holder, end.signal));
    const next = responses[Symbol.asyncIterator]();
    const feed = (await next.next()).value.event.value as string;
    if (isChange)
      await cluster.leader.listeners.client("gRPC").changeFeed({ feed, add }, by(holder));
    const { event } = (await next.next()).value;
    end.abort();
    return event.case === "failure" ? `${event.value.detail.code}: ${event.value.message}` : "ok";
  };

/** A valid request of the shop, with `name` in the field `path`. A list gets it as its last element. */
function requestWith(method: MethodName, path: string, name: string): JsonObject {
  const request = (OPEN_METHODS[method] as OpenMethod).request(`shop/${method}`);
  if (method === "attach")
    return { stateHandlers: { handlers: [{ prefix: "shop/own/" }, { prefix: name }] } };
  const [field = "", inner] = path.split(".");
  const value = request[field];
  const part = (base: JsonValue | undefined) =>
    inner === undefined ? name : { ...(base as JsonObject), [inner]: name };
  const changed = Array.isArray(value) ? [...value, part(value[0])] : part(value);
  // A removal takes either a key or a prefix.
  return {
    ...request,
    ...("key" in request && path === "prefix" && { key: "" }),
    [field]: changed,
  };
}

/** Describes each call of the method that is forbidden although it should not be, or the reverse. */
async function wrongOutcomesOf(way: Way, method: MethodName, foreign: readonly string[]) {
  const { names, request } = OPEN_METHODS[method] as OpenMethod;
  const check = async (json: JsonObject, holder: Holder, isForbidden: boolean) => {
    const outcome = await way(method, json, holder);
    if (outcome === null || outcome.startsWith(`forbidden: the scope ${holder} `) === isForbidden)
      return [];
    return [`${method} ${JSON.stringify(json)} by ${holder}: ${outcome}`];
  };
  const checkField = ([path, need]: [string, Need]) => {
    const outside = need.endsWith("prefix") ? [...foreign, "nightly"] : foreign;
    return [
      ...outside.map((name) => check(requestWith(method, path, name), "shop", true)),
      check(requestWith(method, path, `flags/${method}`), "shop", !need.startsWith("read")),
      check(requestWith(method, path, `shop/${method}`), "caller", need !== "call"),
      check(requestWith(method, path, `flags/${method}`), "caller", true),
    ];
  };
  const own = request(`shop/${method}`);
  const isWrite = permissionFor(pathOf(methods[method])) === "write";
  const wrong = await Promise.all([
    ...Object.entries(names).flatMap(checkField),
    check(own, "shop", false),
    check(own, "viewer", isWrite && !isBatchMethod(methods[method])),
  ]);
  return wrong.flat();
}

/** What the other service has. */
async function foreignState() {
  const { locks, semaphores } = await client.claims({ name: EXISTING }, by("full"));
  const { schedules } = await client.schedules({}, by("full"));
  const { entries } = await client.list({}, by("full"));
  return {
    claims: [...locks, ...semaphores].map(({ token, holders }) => [
      token,
      holders.map(({ owner, revoked }) => [owner, revoked]),
    ]),
    schedules: schedules.filter(({ name }) => !name.startsWith("shop/")),
    entries: entries.filter(({ key }) => !/^(schedule\/)?shop\//.test(key)),
  };
}

/** The paths of a request's fields. It ends at well-known types, and at the requests of methods. */
function fieldPathsOf({ fields }: DescMessage): string[] {
  return fields.flatMap(({ localName, message }) =>
    message === undefined || /^google\.|Request$/.test(message.typeName)
      ? [localName]
      : fieldPathsOf(message).map((path) => `${localName}.${path}`),
  );
}

test("each method is classified as open or closed to scopes, and so is each field of an open request", () => {
  const classified = [...Object.keys(OPEN_METHODS), ...CLOSED_METHODS];
  expect(classified.toSorted()).toEqual(Object.keys(methods).toSorted());
  for (const [method, { names, others }] of OPEN) {
    const paths = fieldPathsOf(methods[method].input);
    // A name inside another method's request stands for that request.
    const named = Object.keys(names).map(
      (name) => paths.find((path) => name.startsWith(`${path}.`)) ?? name,
    );
    const fields = [...named, ...others.split(" ").filter(Boolean)];
    expect([method, fields.toSorted()]).toEqual([method, paths.toSorted()]);
  }
});

test.each([
  ...PROTOCOLS.map(
    (protocol) => [`at a follower in ${protocol}`, () => singly(at(protocol))] as const,
  ),
  ["at the leader", () => singly(cluster.leader.listeners.client("Connect"))],
  ["in a batch in Connect", () => inBatch(at("Connect"))],
  ["in a batch in gRPC", () => inBatch(at("gRPC"))],
  ["in a feed's first request", () => inFeed(at("gRPC-Web"), false)],
  ["in a change of a feed through another node", () => inFeed(at("Connect"), true)],
] as const)("%s a scope may use only its own names, and changes no other", async (_, wayOf) => {
  const before = await foreignState();
  expect([before.claims.length, before.schedules.length]).toEqual([2, 2]);
  const way = wayOf();
  const wrong: string[] = [];
  for (const [method] of OPEN) wrong.push(...(await wrongOutcomesOf(way, method, FOREIGN_NAMES)));
  expect(wrong).toEqual([]);
  expect(await foreignState()).toEqual(before);
  await cluster.follower.node.publish(EXISTING, "the first message");
  expect(await nextMessage()).toBe("the first message");
});

function at(protocol: (typeof PROTOCOLS)[number]): ApiClient {
  return cluster.follower.listeners.client(protocol);
}

/** The text of the next message on the other service's topic. */
async function nextMessage(): Promise<string> {
  const { gap, data } = (await messages.next()).value as { gap?: boolean; data: Uint8Array };
  return gap === true ? await nextMessage() : Buffer.from(data).toString();
}

test("a refusal does not say whether the name exists", async () => {
  for (const [method, { names }] of OPEN) {
    for (const path of Object.keys(names)) {
      const [existing, missing] = await Promise.all(
        [EXISTING, "other/y"].map((name) =>
          callSingly(client, method, requestWith(method, path, name), "shop"),
        ),
      );
      expect(missing?.replace("other/y", EXISTING)).toBe(existing as string);
    }
  }
});

test("a refusal names the scope, the right and the name, and a refused publish its topic", async () => {
  expect(await outcomeOf(client.put({ key: "flags/a" }, by("shop")))).toStartWith(
    'forbidden: the scope shop may not write "flags/a": ',
  );
  expect(await outcomeOf(client.list({ prefix: "sho" }, by("shop")))).toStartWith(
    'forbidden: the scope shop may not read all names that begin with "sho": ',
  );
  const messages = [{ topic: "shop/a" }, { topic: "other/a" }];
  const failure = await client.publish({ messages }, by("shop")).catch((error: unknown) => error);
  expect(fromConnectError(ConnectError.from(failure)).key).toBe("other/a");
});

test("all other methods and routes are forbidden to a scope, except the probes", async () => {
  const grpc = at("gRPC");
  for (const method of CLOSED_METHODS) {
    expect(await callSingly(grpc, method, {}, "shop")).toStartWith(
      `forbidden: the scope shop may not call ${methods[method].name}: `,
    );
  }
  const ask = async (path: string, method: string) => {
    const { headers } = by("shop");
    const response = await fetch(cluster.follower.listeners.http.url + path, { method, headers });
    return `${response.status} ${await response.text()}`;
  };
  const routes = `/ /get /put /send /broadcast /streamsend /streambroadcast /sos /metrics /openapi.json /unknown
    /grpc.health.v1.Health/List /grpc.reflection.v1.ServerReflection/ServerReflectionInfo`;
  const paths = [...routes.split(/\s+/), ...CLOSED_METHODS.map((name) => pathOf(methods[name]))];
  for (const path of paths) {
    for (const method of ["GET", "POST"])
      expect(await ask(path, method)).toMatch(
        /^403 .*the scope shop may not (call|read the metrics)/,
      );
  }
  expect(await ask("/livez", "GET")).toBe("200 ok\n");
  expect(await ask("/dashboard/access", "GET")).toBe("200 scope");
});

test("a batch runs a scope's own calls beside the refused ones, and carries no closed method", async () => {
  const calls = [
    callOf(methods.put, { key: "other/batched" }),
    callOf(methods.put, { key: "shop/batched" }),
    callOf(methods.stepDown, {}),
  ];
  const outcomes = await outcomesOf(client, "batchWrites", calls, by("shop"));
  expect(outcomes.map(codeOf)).toEqual(["forbidden", "response", "sendAlone"]);
});

test("a scope cannot change the feed of another token", async () => {
  const end = new AbortController();
  const responses = client.watchFeed({}, by("full", end.signal))[Symbol.asyncIterator]();
  const feed = (await responses.next()).value.event.value as string;
  expect(await outcomeOf(client.changeFeed({ feed, remove: [1] }, by("shop")))).toStartWith(
    "unavailable: the feed has ended, or belongs to another token",
  );
  end.abort();
});

test("a scope sees only its own schedules, and a status without the store, the token and the reports", async () => {
  const { schedules } = await client.schedules({}, by("shop"));
  const names = schedules.map(({ name }) => name);
  expect(names.filter((name) => !name.startsWith("shop/"))).toEqual(["nightly"]);
  const asks = { askMembers: true, askLogTime: true, askReadiness: true, askProcesses: true };
  const status = toJson(StatusResponseSchema, await client.status(asks, by("shop"))) as JsonObject;
  expect(Object.keys(status).join(" ")).toBe(
    "node leader members settings logFormat logTime scope",
  );
  expect(status.settings).toEqual({ lease: "60s" });
});

test("a message for a key without a handler lists the state prefixes, but not for a scope", async () => {
  const send = (holder: Holder) => outcomeOf(client.sendToOwner({ key: "shop/x" }, by(holder)));
  expect(await send("full")).toContain('is under no state prefix (the cluster has "other/"): ');
  expect(await send("shop")).toMatch(/^no_handler: .* is under no state prefix: /);
  expect(await send("shop")).not.toContain("other/");
});

test("the lock of a schedule counts as the schedule, and a scope that writes may hold locks for ephemeral keys", async () => {
  const fenced = (name: string) =>
    outcomeOf(client.put({ key: "shop/k", fence: { name, token: "1" } }, by("shop")));
  expect(await fenced("schedule/nightly")).toStartWith("fenced: ");
  expect(await fenced("schedule/flags/a")).toStartWith("forbidden: ");
  expect(await outcomeOf(client.claims({ name: "schedule/nightly" }, by("shop")))).toBe("ok");
  const key = "schedule/nightly";
  expect(await outcomeOf(client.put({ key }, by("shop")))).toStartWith("forbidden: ");
  const name = "hedgerow/ephemeral/client/random";
  expect(await outcomeOf(client.acquireLock({ name }, by("viewer")))).toStartWith("forbidden: ");
  expect(await outcomeOf(client.acquireLock({ name }, by("shop")))).toBe("ok");
  expect(await fenced(name)).toStartWith("fenced: ");
  for (const method of ["claims", "revokeLock"] as const)
    expect(await callSingly(client, method, { name }, "shop")).toStartWith("forbidden: ");
});

test("the log line of an operator's action names the scope, and no line has a token", async () => {
  await client.pauseSchedule({ name: "nightly" }, by("shop"));
  const { lines } = cluster.logger;
  expect(lines.findLast((line) => line.includes("to pause a schedule"))).toContain(
    '"scope":"shop"',
  );
  expect(lines.join()).not.toContain("0123456789abcdef");
});

test("cursors and page tokens of other prefixes show nothing outside the scope", () =>
  expectNoKeysByForeignCursors(cluster));

test("control: without any one check of the node's table, a call of its method has a wrong outcome", async () => {
  const table = Object.entries(SCOPED_METHODS) as [MethodName, Record<string, unknown>][];
  const unnoticed: string[] = [];
  for (const [method, checks] of table) {
    for (const [field, check] of Object.entries(checks)) {
      delete checks[field];
      const wrong = await wrongOutcomesOf(singly(client), method, [`unchecked/${method}`]).finally(
        () => (checks[field] = check),
      );
      if (wrong.length === 0) unnoticed.push(`${method}.${field}`);
    }
  }
  // That field has no name. The tests of imports cover its check.
  expect(unnoticed).toEqual(["transact.restores"]);
});

test("RenewClaims renews a scope's own claims, and leaves a foreign or invalid one to its own call", async () => {
  const locks = [{ name: "shop/invalid", leaseMs: 60_000, token: "x" }];
  const permits = [{ name: "shop/in valid", owner: "o", hold: "h" }];
  for (const name of ["other/group", "shop/group"]) {
    const [lock, permit] = [
      { name, leaseMs: 60_000 },
      { name, owner: "o", hold: "h" },
    ];
    locks.push({ ...lock, token: (await client.acquireLock(lock, by("full"))).token });
    await client.acquireSemaphore({ ...permit, limit: 1 }, by("full"));
    permits.push(permit);
  }
  const calls = [{ locks }, { permits }].map((request) => callOf(RENEW_CLAIMS, request));
  for (const [holder, sendAlone] of [
    ["full", [0]],
    ["shop", [0, 1]],
  ] as const) {
    for (const call of calls) {
      const [outcome] = await outcomesOf(client, "batchClaims", [call], by(holder));
      expect(responseOf(RENEW_CLAIMS, outcome)).toMatchObject({ sendAlone, failed: [], lease: {} });
    }
  }
});

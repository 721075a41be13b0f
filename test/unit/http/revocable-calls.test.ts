// Calls that are in progress when their token loses its permission.
import { expect, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { ConnectError } from "@connectrpc/connect";
import { connect } from "../../../src/client/node.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { RevocableCalls } from "../../../src/http/access/revocable-calls.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { changingTokens } from "../../kit/http/changing-tokens.ts";
import { appFor } from "../../kit/http/serve-node.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { ClientListeners, PROTOCOLS } from "./client-listeners.ts";

const A = { token: "a", permission: "write" } as const;
const B = { token: "b", permission: "write" } as const;
const WITH_A = { headers: { authorization: "Bearer a" }, timeoutMs: 60_000 };

/** A node whose handlers reply only at the end of the test. */
async function startNode() {
  const { tokens, list } = changingTokens();
  const testEnd = Promise.withResolvers<string>();
  let messageCount = 0;
  const handler = () => {
    messageCount++;
    return testEnd.promise;
  };
  const node = await Hedgerow.start({
    store: `sqlite:${await testFolder()}/hedgerow.db`,
    address: "127.0.0.1:0",
    logger: silentLogger,
    onSend: handler,
    onBroadcast: handler,
    ...STALL_PROOF,
  });
  atEnd(() => node.stop());
  await until("the node leads", () => node.isLeader);
  const api = createClientApi(node, systemClock(), undefined, node.core, undefined, tokens);
  const listeners = await ClientListeners.open(node, { api, tokens });
  atEnd(() => listeners[Symbol.asyncDispose]());
  atEnd(() => testEnd.resolve("late"));
  const untilWaiters = (count: number) =>
    until(`${count} calls wait`, async () => {
      const { locks, semaphores } = await listeners.client("Connect").claims({}, WITH_A);
      return [...locks, ...semaphores].reduce((sum, { waiting }) => sum + waiting, 0) === count;
    });
  return {
    node,
    app: appFor(node, { api, tokens }),
    listeners,
    list,
    untilWaiters,
    messageCount: () => messageCount,
  };
}

function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => fromConnectError(ConnectError.from(error)).code,
  );
}

test.each(PROTOCOLS)(
  "a wait whose token is removed gets no lock or permit (%s)",
  async (protocol) => {
    const { node, listeners, list, untilWaiters } = await startNode();
    const [lock, semaphore] = [node.lock("l"), node.semaphore("s", 1)];
    const held = [await lock.acquire(), await semaphore.acquire()];
    const client = listeners.client(protocol);
    const waits = [
      codeOf(client.acquireLock({ name: "l", leaseMs: 600_000 }, WITH_A)),
      codeOf(client.acquireSemaphore({ name: "s", limit: 1, owner: "o" }, WITH_A)),
    ];
    await untilWaiters(2);
    list([B]);
    for (const claim of held) await claim.release();
    expect(await Promise.all(waits)).toEqual(["unauthenticated", "unauthenticated"]);
    await lock.acquire({ timeoutMs: 30_000 });
    await semaphore.acquire({ timeoutMs: 30_000 });
  },
);

test("a wait continues while its token may write, and is forbidden once that is read-only", async () => {
  const { node, listeners, list, untilWaiters } = await startNode();
  await node.lock("l").acquire();
  const wait = codeOf(listeners.client("Connect").acquireLock({ name: "l", waitId: "w" }, WITH_A));
  await untilWaiters(1);
  list([A, B]);
  await untilWaiters(1);
  list([{ ...A, permission: "read" }]);
  expect(await wait).toBe("forbidden");
});

test("a client's wait continues with its new token, and fails without one", async () => {
  const { node, listeners, list, untilWaiters } = await startNode();
  const held = await node.lock("l").acquire();
  let token = "a";
  const rotated = connect({
    addresses: listeners.http.url,
    token: () => token,
    logger: silentLogger,
  });
  const outdated = connect({ addresses: listeners.http.url, token: "a", logger: silentLogger });
  atEnd(() => Promise.all([rotated.close(), outdated.close()]));
  const acquired = rotated.lock("l").acquire();
  const refused = outdated
    .lock("l")
    .acquire()
    .catch((error: unknown) => error);
  await untilWaiters(2);
  token = "b";
  list([B]);
  await held.release();
  expect(await refused).toMatchObject({ code: "unauthenticated" });
  await (await acquired).release();
});

test.each(PROTOCOLS)(
  "a delivered message whose token is removed has an unknown outcome (%s)",
  async (protocol) => {
    const { listeners, list, messageCount } = await startNode();
    const client = listeners.client(protocol);
    const calls = [client.send({}, WITH_A), Array.fromAsync(client.broadcast({}, WITH_A))].map(
      codeOf,
    );
    await until("both handlers run", () => messageCount() === 2);
    list([B]);
    expect(await Promise.all(calls)).toEqual(["outcome_unknown", "outcome_unknown"]);
  },
);

const PUT = { key: "k", value: "v" };
const { put, batchWrites, writeStream } = HedgerowService.method;
const BATCH = create(batchWrites.input, {
  calls: [{ method: put.name, request: toBinary(put.input, create(put.input, PUT)) }],
});
const BATCH_BYTES = envelope(toBinary(batchWrites.input, BATCH));

test.each([
  [put.name, "application/json", Buffer.from(JSON.stringify(PUT))],
  [batchWrites.name, "application/connect+proto", BATCH_BYTES],
  [batchWrites.name, "application/grpc-web+proto", BATCH_BYTES],
])(
  "a request whose token is removed before its body arrives has no effect (%s, %s)",
  async (method, contentType, bytes) => {
    const { node, app, list } = await startNode();
    const isRead = Promise.withResolvers<ReadableStreamDefaultController>();
    const body = new ReadableStream({ pull: isRead.resolve }, { highWaterMark: 0 });
    const response = app.fetch(
      new Request(`http://127.0.0.1/${HedgerowService.typeName}/${method}`, {
        method: "POST",
        headers: { ...WITH_A.headers, "content-type": contentType },
        body,
      }),
    );
    const controller = await isRead.promise;
    list([B]);
    controller.enqueue(bytes);
    controller.close();
    expect(await (await response).text()).toMatch(/unauthenticated|grpc-status: 16/);
    expect(await node.getEntry("k")).toBeUndefined();
  },
);

test("a guarded route can still free its request's memory, and respond to a dropped request", async () => {
  let releases = 0;
  const route = new RevocableCalls(changingTokens().tokens).guard({
    method: writeStream,
    handle: async (_, call) => call.releaseRequest?.(),
    handleDropped: async () => "deferred",
  });
  const headers = new Headers(WITH_A.headers);
  const call = { timeoutMs: 1_000, headers, releaseRequest: () => void releases++ };
  await route.handle({}, call);
  expect([releases, await route.handleDropped?.(call)]).toEqual([1, "deferred"]);
});

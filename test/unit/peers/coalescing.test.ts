import { expect, test } from "bun:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../src/errors.ts";
import { BatchRequestSchema, BatchResponseSchema } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { MAX_CALL_BYTES } from "../../../src/rpc/limits.ts";
import { type PeerRoute, serve } from "../../../src/rpc/port.ts";
import {
  addressOf,
  announce,
  bytes,
  deliver,
  deliverRoute,
  echo,
  listen,
  peers,
} from "../../kit/rpc/nodes.ts";
import { httpServer } from "../../kit/rpc/sockets.ts";
import { failureOf, until } from "../../kit/wait.ts";

/** A listener, a client of it, and the methods of the requests between them. */
function counted(...routes: PeerRoute[]) {
  const { port } = listen({ routes, batched: [deliver] });
  const requests: string[] = [];
  const address = httpServer(async (request) => {
    const { pathname } = new URL(request.url);
    requests.push(pathname.split("/").at(-1) as string);
    const { headers, method } = request;
    const body = await request.bytes();
    return fetch(`http://127.0.0.1:${port}${pathname}`, { method, headers, body });
  });
  return { requests, address, clients: peers({ batched: [deliver] }) };
}

test("calls of one event loop turn share a request, and each gets its own reply", async () => {
  const { requests, address, clients } = counted(echo);
  const texts = Array.from({ length: 20 }, (_, i) => `call ${i}`);
  const replies = await Promise.all(
    texts.map((text) => clients.unary(address, deliver, { data: bytes(text) })),
  );
  expect(replies.map(({ data }) => Buffer.from(data).toString())).toEqual(texts);
  expect(requests).toEqual(["Batch"]);
});

test("a single call uses its own route", async () => {
  const { requests, address, clients } = counted(echo);
  await clients.unary(address, deliver, {});
  await clients.unary(address, deliver, {});
  expect(requests).toEqual(["Deliver", "Deliver"]);
});

test("calls during four requests in progress wait, and then share a request", async () => {
  const gate = Promise.withResolvers<void>();
  const route = deliverRoute(async ({ data }) => {
    await gate.promise;
    return { data };
  });
  const { requests, address, clients } = counted(route);
  const calls: Promise<unknown>[] = [];
  for (let i = 1; i <= 4; i++) {
    calls.push(clients.unary(address, deliver, { data: bytes(`${i}`) }));
    await until("the call is in progress", () => requests.length === i);
  }
  for (let i = 0; i < 10; i++) {
    calls.push(clients.unary(address, deliver, { data: bytes("late") }));
    await Promise.resolve();
  }
  expect(requests).toHaveLength(4);
  gate.resolve();
  await Promise.all(calls);
  expect(requests).toEqual(["Deliver", "Deliver", "Deliver", "Deliver", "Batch"]);
});

test("slow methods never share a request, and delay no others", async () => {
  const gate = Promise.withResolvers<void>();
  const slow = serve(announce, async () => {
    await gate.promise;
    return {};
  });
  const { requests, address, clients } = counted(echo, slow);
  const waiting = [1, 2, 3].map(() => clients.unary(address, announce, {}));
  await Promise.all([1, 2].map(() => clients.unary(address, deliver, {})));
  expect(requests.toSorted()).toEqual(["Announce", "Announce", "Announce", "Batch"]);
  gate.resolve();
  await Promise.all(waiting);
});

test("each call of a batch has its own error and its own deadline", async () => {
  const hang = Promise.withResolvers<void>();
  const route = deliverRoute(async ({ data }) => {
    const text = Buffer.from(data).toString();
    if (text === "refuse") throw new HedgerowError("conflict", "another value");
    if (text === "break") throw new Error("secret");
    if (text === "hang") await hang.promise;
    return { data };
  });
  const { requests, address, clients } = counted(route);
  const call = (text: string, timeoutMs: number) =>
    clients.unary(address, deliver, { data: bytes(text) }, { timeoutMs });
  const [good, refused, broken, hung] = await Promise.allSettled([
    call("good", 2_000),
    call("refuse", 2_000),
    call("break", 2_000),
    call("hang", 100),
  ]);
  expect(good.status).toBe("fulfilled");
  expect(refused).toMatchObject({ reason: { code: "conflict", message: "another value" } });
  expect(broken).toMatchObject({ reason: { code: "internal", message: "internal error" } });
  expect(hung).toMatchObject({ reason: { code: "timeout" } });
  expect(requests).toEqual(["Batch"]);
  hang.resolve();
});

test("a canceled call leaves the queue; the others of its batch stay", async () => {
  const seen: string[] = [];
  const gate = Promise.withResolvers<void>();
  const route = deliverRoute(async ({ data }) => {
    seen.push(Buffer.from(data).toString());
    await gate.promise;
    return {};
  });
  const { requests, address, clients } = counted(route);
  const giveUp = new AbortController();
  const call = (text: string, options = {}) =>
    clients.unary(address, deliver, { data: bytes(text) }, options);
  const first: Promise<unknown>[] = [];
  for (let i = 1; i <= 4; i++) {
    first.push(call(`first ${i}`));
    await until("the call is in progress", () => requests.length === i);
  }
  const cancelled = failureOf(call("cancelled", { signal: giveUp.signal }));
  const expired = failureOf(call("expired", { timeoutMs: 30 }));
  const kept = call("kept");
  await Promise.resolve();
  giveUp.abort();
  expect(await cancelled).toMatchObject({ code: "canceled" });
  expect(await expired).toMatchObject({ code: "timeout" });
  gate.resolve();
  await Promise.all([...first, kept]);
  expect(seen.toSorted()).toEqual(["first 1", "first 2", "first 3", "first 4", "kept"]);
});

test("a request without waiting callers is canceled", async () => {
  let signal: AbortSignal | undefined;
  const address = httpServer((request) => {
    ({ signal } = request);
    return new Promise(() => {});
  });
  const clients = peers({ batched: [deliver] });
  const leaving = [new AbortController(), new AbortController()];
  const calls = leaving.map(({ signal }) =>
    failureOf(clients.unary(address, deliver, {}, { signal })),
  );
  await until("the request arrives", () => signal !== undefined);
  leaving[0]?.abort();
  await calls[0];
  expect(signal?.aborted).toBe(false);
  leaving[1]?.abort();
  await calls[1];
  await until("the request is canceled", () => signal?.aborted === true);
});

test("large calls are spread over several requests", async () => {
  const { requests, address, clients } = counted(echo);
  const data = new Uint8Array(700_000);
  const replies = await Promise.all([1, 2, 3].map(() => clients.unary(address, deliver, { data })));
  expect(replies.map((reply) => reply.data.length)).toEqual([700_000, 700_000, 700_000]);
  expect(requests).toEqual(["Deliver", "Deliver", "Deliver"]);
});

/** Outcomes of a batch that the test encodes itself: error codes, or "message" for a reply. */
async function outcomesOf(
  routes: readonly PeerRoute[],
  calls: readonly { method: string; message?: Uint8Array; timeoutMs?: number }[],
) {
  const request = create(BatchRequestSchema, {
    calls: calls.map((call) => ({ timeoutMs: 1_000, ...call })),
  });
  const body = toBinary(BatchRequestSchema, request);
  const response = await fetch(
    `http://${addressOf(listen({ routes, batched: [deliver] }))}/hedgerow.v1.PeerService/Batch`,
    { method: "POST", body, headers: { "content-type": "application/proto" } },
  );
  expect(response.status).toBe(200);
  const { replies } = fromBinary(BatchResponseSchema, await response.bytes());
  return replies.map(({ outcome }) =>
    outcome.case === "error" ? outcome.value.code : outcome.case,
  );
}

test("C6: in a batch, forbidden and malformed calls fail alone", async () => {
  const notBatched = serve(announce, async () => ({}));
  const method = "hedgerow.v1.PeerService/Deliver";
  const outcomes = await outcomesOf(
    [echo, notBatched],
    [
      { method },
      { method: "hedgerow.v1.PeerService/Announce" },
      { method: "hedgerow.v1.PeerService/Batch" },
      { method: "hedgerow.v1.PeerService/Nothing" },
      { method, message: bytes("\xff\xff") },
      { method, timeoutMs: 0 },
    ],
  );
  expect(outcomes.slice(0, 5)).toEqual([
    "message",
    "not_supported",
    "not_supported",
    "not_supported",
    "invalid_argument",
  ]);
});

test("C7: replies that do not fit beside the others fail alone", async () => {
  const large = deliverRoute(async ({ data }) => ({
    data: new Uint8Array(data.length === 0 ? 10 : MAX_CALL_BYTES / 2),
  }));
  const method = "hedgerow.v1.PeerService/Deliver";
  const message = bytes("\x0a\x01x");
  const calls = [{ method, message }, { method, message }, { method }];
  expect(await outcomesOf([large], calls)).toEqual(["message", "too_large", "message"]);
});

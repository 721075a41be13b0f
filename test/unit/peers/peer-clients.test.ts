import { expect, test } from "bun:test";
import type { DescMethodUnary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../src/errors.ts";
import { MAX_CALLS } from "../../../src/peers/link/limits.ts";
import { STREAM_TYPE } from "../../../src/peers/link/server.ts";
import { MAX_CALL_BYTES } from "../../../src/rpc/limits.ts";
import { serve } from "../../../src/rpc/port.ts";
import {
  announce,
  bytes,
  deliver,
  deliverRoute,
  echo,
  pair,
  peers,
  RecordingLogger,
} from "../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { httpServer, rawServer } from "../../kit/rpc/sockets.ts";
import { failureOf, until } from "../../kit/wait.ts";

const SECURE = [false, true];
/** The head that nodes of the first release send. */
const REPLY_HEAD = "HTTP/1.1 200 OK\r\ncontent-type: application/proto\r\n";

test.each(SECURE)("a call delivers its message, and returns the reply (TLS %p)", async (secure) => {
  const { clients, address } = pair({ secure, routes: [echo] });
  for (const data of [new Uint8Array(), bytes("x"), new Uint8Array(4 * 1024 * 1024)]) {
    const reply = await clients.unary(address, deliver, { data });
    expect(Buffer.compare(reply.data, data)).toBe(0);
  }
});

test("a handler's error arrives unchanged, and the call is not repeated", async () => {
  const leader = { address: "10.0.0.1:8080", token: 9, released: true };
  const failure = { code: "not_leader", message: "ask the leader", leader, retryDelayMs: 40 };
  const logger = new RecordingLogger();
  let calls = 0;
  const route = deliverRoute(async () => {
    calls++;
    throw new HedgerowError("not_leader", failure.message, failure);
  });
  const { clients, address } = pair({ routes: [route], logger });
  const error = await failureOf(clients.unary(address, deliver, {}));
  expect(error).toBeInstanceOf(HedgerowError);
  expect(error).toMatchObject(failure);
  expect([calls, logger.lines]).toEqual([1, []]);
});

test("an invalid call is the caller's error, and sends nothing", async () => {
  const silent = rawServer();
  const clients = peers();
  const call = (to: string, request: object) => failureOf(clients.unary(to, deliver, request));
  expect(await call("no address", {})).toMatchObject({ code: "invalid_argument" });
  expect(await call("user@host:80/path", {})).toMatchObject({ code: "invalid_argument" });
  expect(await call(silent.address, { data: 5 })).toMatchObject({ code: "invalid_argument" });
  const large = { data: new Uint8Array(MAX_CALL_BYTES) };
  expect(await call(silent.address, large)).toMatchObject({ code: "too_large" });
  expect(silent.connections()).toBe(0);
});

test("two calls of 32 MiB run at the same time", async () => {
  const maxCallBytes = 33 * 1024 * 1024;
  const { clients, address } = pair({ routes: [echo], maxCallBytes }, { maxCallBytes });
  const data = new Uint8Array(32 * 1024 * 1024);
  const replies = await Promise.all([1, 2].map(() => clients.unary(address, deliver, { data })));
  expect(replies.map((reply) => reply.data.length)).toEqual([data.length, data.length]);
  const over = { data: new Uint8Array(maxCallBytes) };
  expect(await failureOf(clients.unary(address, deliver, over))).toMatchObject({
    code: "too_large",
  });
});

const malformed = `${REPLY_HEAD}content-length: 3\r\n\r\n\xff\xff\xff`;
const tooLarge = `${REPLY_HEAD}content-length: ${MAX_CALL_BYTES + 1}\r\n\r\nx`;

test.each<[string, (socket: Bun.Socket<undefined>) => unknown]>([
  ["a malformed reply", (socket) => socket.write(malformed)],
  ["a reply over the limit", (socket) => socket.write(tooLarge)],
  ["a response that is not HTTP", (socket) => socket.end("no HTTP\r\n\r\n")],
  ["a broken connection", (socket) => socket.end()],
])(
  "after %s the outcome of a contact is unknown, and the call is not repeated",
  async (_, respond) => {
    const { address, received } = rawServer((socket) => void respond(socket));
    const error = await failureOf(peers().unary(address, announce, {}));
    expect(error).toMatchObject({ code: "outcome_unknown" });
    expect(received).toHaveLength(1);
  },
);

test("a response from another kind of server at a peer's address is no reply", async () => {
  const types = [undefined, "text/html", "application/json", STREAM_TYPE];
  for (const type of types) {
    const respond = (status: number) =>
      new Response(null, { status, headers: type === undefined ? {} : { "content-type": type } });
    const codes: Record<number, unknown> = {};
    for (const status of [200, 204, 404, 405, 502]) {
      const to = httpServer(() => respond(status));
      const clients = peers();
      const calls = [clients.unary(to, announce, {}), clients.unary(to, deliver, {})];
      const errors = await Promise.all(calls.map(failureOf));
      codes[status] = errors.map((error) => HedgerowError.from(error).code);
    }
    expect({ type, codes }).toEqual({
      type,
      codes: {
        // A link sends nothing before a response of its own type.
        200: ["outcome_unknown", type === STREAM_TYPE ? "outcome_unknown" : "unavailable"],
        204: ["outcome_unknown", "unavailable"],
        404: ["unavailable", "unavailable"], // by HTTP's definition the server did nothing
        405: ["unavailable", "unavailable"],
        502: ["outcome_unknown", "unavailable"],
      },
    });
  }
});

test("the caller's signal and the deadline end a call, and abort its handler's signal", async () => {
  let started = 0;
  const ended: unknown[] = [];
  const route = deliverRoute((_, { signal }) => {
    started++;
    signal?.addEventListener("abort", () => ended.push(signal.reason));
    return new Promise(() => {});
  });
  const { clients, address } = pair({ routes: [route] });
  const timeout = await failureOf(clients.unary(address, deliver, {}, { timeoutMs: 1_000 }));
  expect(timeout).toMatchObject({ code: "timeout" });
  expect((timeout as Error).message).toMatch(/^Deliver to .*: no response within 1000 ms$/);
  const controller = new AbortController();
  const call = failureOf(clients.unary(address, deliver, {}, { signal: controller.signal }));
  await until("the handler's signal aborts at the deadline", () => ended.length === 1);
  await until("the second call runs", () => started === 2);
  controller.abort();
  expect(await call).toMatchObject({ code: "canceled" });
  await until("the handler's signal aborts again", () => ended.length === 2);
  const before = AbortSignal.abort(new HedgerowError("stopped", "the node is stopping"));
  const late = await failureOf(clients.unary(address, deliver, {}, { signal: before }));
  expect(late).toMatchObject({ code: "stopped" });
});

test("a peer without responses delays only its own callers, until their deadlines", async () => {
  const hung = rawServer();
  const { clients, address: healthy } = pair({ routes: [echo] });
  let ended = 0;
  const call = (timeoutMs: number) =>
    failureOf(clients.unary(hung.address, deliver, {}, { timeoutMs })).finally(() => ended++);
  const stuck = Array.from({ length: 100 }, () => call(2_500));
  const short = Array.from({ length: 200 }, () => call(500));
  await until("the peer has a connection", () => hung.connections() > 0);
  for (const error of await Promise.all(short)) expect(error).toMatchObject({ code: "timeout" });
  for (let i = 0; i < 50; i++) await clients.unary(healthy, deliver, { data: bytes("x") });
  expect(ended).toBe(200);
  expect(hung.connections()).toBe(1);
  for (const error of await Promise.all(stuck)) expect(error).toMatchObject({ code: "timeout" });
});

test("too many waiting calls for one peer are rejected at once", async () => {
  const hung = rawServer();
  const clients = peers();
  const calls = Array.from({ length: MAX_CALLS + 10 }, () =>
    failureOf(clients.unary(hung.address, deliver, {}, { timeoutMs: 1_000 })),
  );
  const codes = (await Promise.all(calls)).map((error) => (error as HedgerowError).code);
  expect(codes.filter((code) => code === "unavailable").length).toBe(10);
  expect(codes.filter((code) => code === "timeout").length).toBe(MAX_CALLS);
});

test.each(SECURE)(
  "after a peer is forgotten, waiting calls fail, and those in progress end normally (TLS %p)",
  async (secure) => {
    const gate = Promise.withResolvers<void>();
    let running = 0;
    const route = deliverRoute(async ({ data }) => {
      running++;
      await gate.promise;
      return { data };
    });
    const { clients, address } = pair({ secure, routes: [route] });
    const call = () => clients.unary(address, deliver, { data: bytes("x") });
    const calls = Array.from({ length: 60 }, call);
    await until("the calls run", () => running === 60);
    clients.forget(address);
    const unsent = call(); // its link is still connecting
    clients.forget(address);
    expect(await failureOf(unsent)).toMatchObject({ code: "unavailable" });
    const later = call();
    await until("a later call runs", () => running === 61);
    clients.forget(address);
    gate.resolve();
    for (const { data } of await Promise.all([...calls, later])) expect(data).toEqual(bytes("x"));
    clients.forget("10.0.0.1:1");
  },
);

/** A listener whose handlers never end, a client of it, and the number of handlers. */
function hangingPair() {
  let running = 0;
  const hang = () => new Promise<never>(() => running++);
  return {
    ...pair({ routes: [deliverRoute(hang), serve(announce, hang)] }),
    running: () => running,
  };
}

test.each([deliver, announce])(
  "calls to a forgotten peer end at their deadlines, or at close ($name)",
  async (method: DescMethodUnary) => {
    const { clients, address, running } = hangingPair();
    const call = (timeoutMs: number) =>
      failureOf(clients.unary(address, method, {}, { timeoutMs }));
    const [short, long] = [call(1_000), call(20_000)];
    await until("the calls are in progress", () => running() === 2);
    clients.forget(address);
    expect(await short).toMatchObject({ code: "timeout" });
    void clients.close();
    expect(await long).toMatchObject({ code: "outcome_unknown" });
  },
);

test("idle connections to a forgotten peer close at once, others after their last call", async () => {
  const answer = (socket: Bun.Socket<undefined>) =>
    void socket.write(`${REPLY_HEAD}content-length: 0\r\n\r\n`);
  const waiting: Bun.Socket<undefined>[] = [];
  const server = rawServer((socket, _, nth) =>
    nth === 1 ? answer(socket) : void waiting.push(socket),
  );
  const clients = peers();
  await clients.unary(server.address, announce, {});
  expect(server.open()).toBe(1);
  clients.forget(server.address);
  await until("the idle connection closes", () => server.open() === 0);
  const call = clients.unary(server.address, announce, {});
  await until("the call is in progress", () => waiting.length === 1);
  clients.forget(server.address);
  answer(waiting[0] as Bun.Socket<undefined>);
  await call;
  await until("the other connection closes", () => server.open() === 0);
});

test("after close every call fails with stopped", async () => {
  const hung = rawServer();
  const clients = peers();
  const waiting = failureOf(clients.unary(hung.address, deliver, {}));
  await until("the peer has a connection", () => hung.connections() > 0);
  void clients.close();
  void clients.close();
  expect(await waiting).toMatchObject({ code: "stopped" });
  expect(await failureOf(clients.unary(hung.address, deliver, {}))).toMatchObject({
    code: "stopped",
  });
});

test.each([deliver, announce])(
  "consecutive calls share a connection ($name)",
  async (method: DescMethodUnary) => {
    const { listener, clients } = pair({
      secure: true,
      routes: [echo, serve(announce, async () => ({}))],
    });
    await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
    for (let i = 0; i < 50; i++) await clients.unary(proxy.host, method, {});
    expect(proxy.connections).toBe(1);
  },
);

test("a call with a margin gets the error with which the other node ends it at its timeout", async () => {
  const { clients, address } = pair({ routes: [deliverRoute(() => new Promise(() => {}))] });
  const call = clients.unary(address, deliver, {}, { timeoutMs: 60_100, marginMs: 60_000 });
  const message = expect.stringMatching(/not done within \d{1,3} ms/);
  expect(await failureOf(call)).toMatchObject({ code: "timeout", message });
});

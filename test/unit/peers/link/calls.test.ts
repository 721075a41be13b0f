import { expect, test } from "bun:test";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../../src/errors.ts";
import { Deadlines } from "../../../../src/concurrency/deadlines.ts";
import {
  type CallFrameSchema,
  LinkRequestSchema,
} from "../../../../src/gen/hedgerow/v1/peer_pb.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { Call, encodeCallMessage } from "../../../../src/peers/call.ts";
import { PeerEndpoint } from "../../../../src/peers/endpoint.ts";
import { IncomingCalls, OutgoingCalls } from "../../../../src/peers/link/calls.ts";
import {
  copyOf,
  FrameWriter,
  NO_BYTES,
  type ReceivedCallFrame,
  readFrames,
} from "../../../../src/peers/link/frames.ts";
import { MAX_CALLS } from "../../../../src/peers/link/limits.ts";
import { Link } from "../../../../src/peers/link/link.ts";
import { decode, encode } from "../../../../src/rpc/codec.ts";
import { envelope, HEADER_BYTES } from "../../../../src/rpc/envelopes.ts";
import { MAX_CALL_BYTES } from "../../../../src/rpc/limits.ts";
import { type PeerRoute, serve } from "../../../../src/rpc/port.ts";
import { pathOf } from "../../../../src/rpc/server.ts";
import { MethodTraffic } from "../../../../src/rpc/traffic.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import {
  announce,
  append,
  atEnd,
  bytes,
  deliver,
  deliverRoute,
  echo,
  pair,
  peers,
  runtime,
} from "../../../kit/rpc/nodes.ts";
import { echoStream, KIND } from "../../../kit/rpc/streams.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { failureOf, until } from "../../../kit/wait.ts";

const KB = 1024;
const MB = KB * KB;

/** Bytes that differ from their neighbours, so a misplaced part shows. */
function patterned(length: number): Uint8Array {
  return new Uint8Array(
    Buffer.alloc(length, Buffer.from(Array.from({ length: 251 }, (_, i) => i))),
  );
}

test("concurrent calls of all sizes each get their own reply", async () => {
  const { clients, address } = pair({ secure: true, routes: [echo] });
  const sizes = [
    0,
    1,
    127,
    128,
    64 * KB - 4,
    64 * KB,
    128 * KB - 1,
    128 * KB,
    128 * KB + 1,
    4 * MB,
  ];
  const sent = [...sizes, ...sizes].map(patterned);
  const replies = await Promise.all(sent.map((data) => clients.unary(address, deliver, { data })));
  expect(replies.map(({ data }, i) => Buffer.compare(data, sent[i] as Uint8Array))).toEqual(
    sent.map(() => 0),
  );
});

test("a large field `data` is encoded without a copy, and decodes with the other fields", () => {
  const given = { data: patterned(128 * KB), id: "x", attempt: 2 };
  const { prefix, body } = encodeCallMessage(deliver.input, given);
  expect(body).toBe(given.data);
  expect(decode(deliver.input, new Uint8Array(Buffer.concat([prefix, body])))).toMatchObject(given);
});

test("a handler that transfers its message damages no other call", async () => {
  const route = deliverRoute(async ({ data }) => {
    const copy = data.slice();
    (data.buffer as ArrayBuffer).transfer();
    return { data: copy };
  });
  const { clients, address } = pair({ routes: [route] });
  const sent = ["a", "b", "c"].map(bytes);
  const replies = await Promise.all(sent.map((data) => clients.unary(address, deliver, { data })));
  expect(replies.map(({ data }) => data)).toEqual(sent);
});

test("a large request whose caller leaves halfway is not executed, and the next ones arrive whole", async () => {
  const seen: Uint8Array[] = [];
  const route = deliverRoute(async ({ data }) => {
    seen.push(data);
    return {};
  });
  const { clients, address } = pair({ routes: [route] });
  const sent = patterned(MB);
  await clients.unary(address, deliver, { data: sent }); // opens the link
  const leaving = new AbortController();
  const left = clients.unary(
    address,
    deliver,
    { data: new Uint8Array(4 * MB) },
    { signal: leaving.signal },
  );
  const next = clients.unary(address, deliver, { data: sent });
  leaving.abort();
  expect(await failureOf(left)).toMatchObject({ code: "canceled" });
  await next;
  expect(seen.map((data) => Buffer.compare(data, sent))).toEqual([0, 0]);
});

test("small and large requests take one connection each", async () => {
  const { listener, clients } = pair({ routes: [echo] });
  await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
  const call = (size: number) => clients.unary(proxy.host, deliver, { data: patterned(size) });
  await Promise.all(Array.from({ length: 100 }, () => call(10)));
  expect(proxy.connections).toBe(1);
  await Promise.all([call(MB), call(MB), call(10)]);
  expect(proxy.connections).toBe(2);
});

test("2,000 hanging handlers delay neither other calls nor contacts", async () => {
  let hanging = 0;
  const routes = [
    serve(append, () => new Promise<never>(() => hanging++)),
    serve(announce, async () => ({})),
    echo,
  ];
  const { clients, address } = pair({ routes });
  const calls = Array.from({ length: 2_000 }, () => failureOf(clients.unary(address, append, {})));
  await until("all handlers run", () => hanging === 2_000);
  await clients.unary(address, deliver, {});
  await clients.unary(address, announce, {});
  await clients.close();
  expect(await calls[0]).toMatchObject({ code: "outcome_unknown" });
});

test("an unknown method, and a reply or request over the server's limit, fail alone", async () => {
  const double = deliverRoute(async ({ data }) => ({ data: new Uint8Array(2 * data.length) }));
  const { clients, address } = pair({ routes: [double], maxCallBytes: KB });
  const call = (size: number) => clients.unary(address, deliver, { data: new Uint8Array(size) });
  const failing = [clients.unary(address, append, {}), call(800), call(2 * KB)].map(failureOf);
  expect((await call(1)).data).toHaveLength(2);
  const codes = ["not_supported", "too_large", "too_large"];
  expect(await Promise.all(failing)).toMatchObject(codes.map((code) => ({ code })));
});

test("a node with its maximum of links refuses another one, until a link has ended", async () => {
  const { clients, address } = pair({ routes: [echo], streamRoutes: [echoStream], maxLinks: 2 });
  const late = peers();
  for (const caller of [clients, peers()]) await caller.unary(address, deliver, {});
  const message = "this node has 2 links from other nodes already: try again later";
  const call = () => late.unary(address, deliver, {});
  expect(await failureOf(call())).toMatchObject({ code: "unavailable", message });
  const stream = late.stream(address, KIND, {}, []);
  expect(await failureOf(stream)).toMatchObject({ code: "overloaded", message });
  await clients.unary(address, deliver, {});
  await clients.close();
  await until("the server accepts the link", () => call().then(Boolean, () => false));
});

test("a link that opens while its server stops fails its calls as unavailable", async () => {
  const { listener, clients, address } = pair({ routes: [echo] });
  listener.endpoint.drainLinks();
  const refused = { code: "unavailable", message: "the node is stopping" };
  expect(await failureOf(clients.unary(address, deliver, {}))).toMatchObject(refused);
});

test("when the connection breaks, a call fails at once with an unknown outcome, and the next one as unavailable", async () => {
  let isRunning = false;
  const route = deliverRoute(() => new Promise(() => (isRunning = true)));
  const { listener, clients, address } = pair({ routes: [route], graceMs: 0 });
  const call = () => failureOf(clients.unary(address, deliver, {}, { timeoutMs: 600_000 }));
  const broken = call();
  await until("the handler runs", () => isRunning);
  await listener.stop();
  expect(await broken).toMatchObject({ code: "outcome_unknown" });
  expect(await call()).toMatchObject({ code: "unavailable", cause: { code: "ECONNREFUSED" } });
});

test.each([
  [128 * MB, MB, 300],
  [MB, KB, 3_000],
  [5 * MB, 4 * MB, 10],
])(
  "a program's server that cuts requests at %d bytes loses no call of %d bytes",
  async (maxRequestBodySize, size, calls) => {
    const routes = [deliverRoute(async () => ({}))];
    const { fetch } = new PeerEndpoint({ clock: runtime.clock, logger: silentLogger, routes });
    const server = Bun.serve({ hostname: "127.0.0.1", port: 0, maxRequestBodySize, fetch });
    atEnd(() => server.stop(true));
    const clients = peers();
    const data = new Uint8Array(size);
    let left = calls;
    const caller = async () => {
      while (left-- > 0)
        await clients.unary(`127.0.0.1:${server.port}`, deliver, { data }, { timeoutMs: 30_000 });
    };
    await Promise.all(Array.from({ length: 100 }, caller));
  },
);

type Frame = MessageInitShape<typeof CallFrameSchema>;

/** The serving side of a link. The test sends its frames, and decides when to read. */
class Server {
  readonly clock = new ManualClock();
  readonly link: Link;
  readonly received: ReceivedCallFrame[] = [];
  #lastId = 0;

  constructor(route: PeerRoute) {
    const shared = { clock: this.clock, logger: silentLogger };
    this.link = new Link({ ...shared, peer: "the test", routes: new Map() });
    new IncomingCalls(this.link, {
      ...shared,
      routes: new Map([[pathOf(deliver), { ...route, traffic: new MethodTraffic() }]]),
      deadlines: new Deadlines(this.clock),
      maxCallBytes: MAX_CALL_BYTES,
    });
    atEnd(() => this.link.cut(new HedgerowError("canceled", "the test is over")));
  }

  send(...calls: Frame[]): void {
    this.link.receive(envelope(toBinary(LinkRequestSchema, create(LinkRequestSchema, { calls }))));
  }

  /** Returns the call's id. */
  call(text = ""): number {
    const id = ++this.#lastId;
    const message = encode(deliver.input, { data: bytes(text) });
    this.send({ id, method: 1, name: pathOf(deliver), timeoutMs: 60_000, message });
    return id;
  }

  async read(): Promise<void> {
    const sink = { onMessage() {}, onFrame() {}, onCall: this.received.push.bind(this.received) };
    for (let next = await this.link.next(); next !== null; next = await this.link.next()) {
      readFrames(copyOf(next).subarray(HEADER_BYTES), sink);
    }
  }

  async replyTo(id: number): Promise<ReceivedCallFrame | undefined> {
    await until("the reply arrives", () => this.received.some((frame) => frame.id === id));
    return this.received.find((frame) => frame.id === id);
  }

  get receivedBytes(): number {
    return this.received.reduce((sum, { message }) => sum + message.length, 0);
  }
}

const LARGE = new Uint8Array(4 * MB);
const largeOnRequest = deliverRoute(async ({ data }) => ({ data: data.length > 0 ? LARGE : data }));

test("a small reply waits behind 512 KiB of unconfirmed large ones, which continue with the caller's credit", async () => {
  const server = new Server(largeOnRequest);
  void server.read();
  for (let i = 0; i < 10; i++) server.call("large");
  await server.replyTo(1);
  await server.replyTo(server.call());
  expect(server.receivedBytes).toBeLessThan(513 * KB);
  server.send({ credit: server.receivedBytes });
  await until("more parts arrive", () => server.receivedBytes >= MB);
});

test("a caller that leaves within a part of its reply confirms all bytes of that part", async () => {
  const clock = new ManualClock();
  const shared = { clock, logger: silentLogger, peer: "the test", maxCallBytes: MAX_CALL_BYTES };
  const link = new Link(shared);
  atEnd(() => link.cut(new HedgerowError("canceled", "the test is over")));
  const calls = new OutgoingCalls(link, {
    ...shared,
    deadlines: new Deadlines(clock),
    redirect() {},
  });
  calls.start();
  const callee = { address: "a:1", clock, lastReplyAt: 0 };
  const target = {
    desc: deliver,
    path: pathOf(deliver),
    isContact: false,
    traffic: new MethodTraffic(),
  };
  const caller = new AbortController();
  const { promise, resolve, reject } = Promise.withResolvers();
  const request = encodeCallMessage(deliver.input, {});
  calls.add(new Call(callee, target, request, 60_000, caller.signal, resolve, reject));

  const writer = new FrameWriter();
  writer.addCall(
    1,
    0,
    0,
    { prefix: NO_BYTES, body: patterned(256 * KB), length: 256 * KB },
    { totalBytes: MB },
  );
  const part = copyOf(writer.take() ?? expect.unreachable());
  link.receive(part.subarray(0, 100 * KB));
  caller.abort();
  link.receive(part.subarray(100 * KB));
  expect(await failureOf(promise)).toMatchObject({ code: "canceled" });

  const credits: number[] = [];
  const sent = copyOf((await link.next()) ?? expect.unreachable()).subarray(HEADER_BYTES);
  readFrames(sent, {
    onMessage() {},
    onFrame() {},
    onCall: ({ credit }) => credit && credits.push(credit),
  });
  expect(credits).toHaveLength(2);
  expect(credits.reduce((sum, each) => sum + each)).toBe(256 * KB);
});

test("a caller with 256 MiB of unread replies is refused, until it leaves these calls", async () => {
  const server = new Server(largeOnRequest);
  void server.read();
  const unread = Array.from({ length: 65 }, () => server.call("large"));
  await server.replyTo(1);
  expect((await server.replyTo(server.call()))?.error?.code).toBe("unavailable");
  server.send(...unread.map((id) => ({ id, cancel: true })));
  expect((await server.replyTo(server.call()))?.error).toBeUndefined();
});

test("a silent caller keeps its link until its deadlines, unless too many of its replies are unread", async () => {
  for (const [calls, isCut] of [
    [1, false],
    [65, true],
  ] as const) {
    const server = new Server(largeOnRequest);
    for (let i = 0; i < calls; i++) server.call("large");
    await Bun.sleep(0);
    server.clock.pass(5_000);
    expect(server.link.ended).toBe(isCut);
    server.clock.pass(60_000);
    expect(server.link.idle).toBe(true);
  }
});

test("the server refuses calls beyond its limit, whatever the caller counts", async () => {
  let running = 0;
  const server = new Server(deliverRoute(() => new Promise(() => running++)));
  void server.read();
  for (let i = 0; i < MAX_CALLS; i++) server.call();
  expect((await server.replyTo(server.call()))?.error?.code).toBe("unavailable");
  expect(running).toBe(MAX_CALLS);
});

test("a draining server finishes its calls, refuses later ones, and only then says that it has finished", async () => {
  const gate = Promise.withResolvers<void>();
  const server = new Server(deliverRoute(() => gate.promise.then(() => ({}))));
  const reading = server.read();
  server.call();
  server.link.drain(new HedgerowError("unavailable", "the node is stopping"));
  server.call();
  gate.resolve();
  await reading;
  const late = { id: 2, error: { code: "unavailable" } };
  expect(server.received).toMatchObject([{ leaving: true }, late, { id: 1 }, { finished: true }]);
});

test("a link that is cut during a call does not say that it has finished", async () => {
  const server = new Server(deliverRoute(() => new Promise(() => {})));
  server.call();
  server.link.cut(new HedgerowError("outcome_unknown", "cut off"));
  await server.read();
  expect(server.received).toEqual([]);
});

test("an idle link sets no timers, and a call starts its heartbeats again", () => {
  const { clock, link } = new Server(echo);
  clock.pass(1_000);
  expect([clock.timers.size, link.ended]).toEqual([0, false]);
  link.onStarted();
  expect(clock.timers.size).toBe(1);
});

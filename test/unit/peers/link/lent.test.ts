import { expect, test } from "bun:test";
import { create, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../../../src/errors.ts";
import { LinkRequestSchema, LinkResponseSchema } from "../../../../src/gen/hedgerow/v1/peer_pb.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { envelope } from "../../../../src/rpc/envelopes.ts";
import { PeerEndpoint } from "../../../../src/peers/endpoint.ts";
import { ProcessNetwork } from "../../../../src/peers/memory-network.ts";
import { connectPeers } from "../../../../src/peers/peer-clients.ts";
import type { Replies, PeerStreamInput, StreamRoute } from "../../../../src/rpc/port.ts";
import { responseBody } from "../../../../src/peers/link/server.ts";
import { DEFAULT_STREAM_LIMITS } from "../../../../src/peers/link/limits.ts";
import { Link } from "../../../../src/peers/link/link.ts";
import { openLoopback } from "../../../../src/peers/link/loopback.ts";
import { STREAM_TYPE } from "../../../../src/peers/link/server.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { atEnd, listen, pair, peers, runtime } from "../../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { rawServer } from "../../../kit/rpc/sockets.ts";
import { KIND, streamRoute } from "../../../kit/rpc/streams.ts";
import { until } from "../../../kit/wait.ts";

// Large messages are sent without a copy. A transport must therefore send a message before it asks for the next one.

const { clock } = runtime;
const SIZES = [4_000_000, 131_072, 10, 131_071, 700_000, 3_000_001, 2_000_000, 1_500_000];
const GARBAGE = 0xee;

const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");

type Open = (input?: PeerStreamInput) => Promise<Replies>;

/** Transports to a node with the route. */
const WAYS: Readonly<Record<string, (route: StreamRoute) => Open>> = {
  "plain text": (route) => overSockets(route, false),
  "mutual TLS": (route) => overSockets(route, true),
  "a network in memory": (route) => {
    const network = new ProcessNetwork();
    const options = { clock, logger: silentLogger, routes: [], streamRoutes: [route] };
    atEnd(network.listen("a:1", new PeerEndpoint(options)));
    const clients = connectPeers({ clock, tls: () => null, network });
    atEnd(() => clients.close());
    return (input = []) => clients.stream("a:1", KIND, {}, input);
  },
  "a loopback": (route) => {
    const options = { clock, logger: silentLogger, self: "a:1", routes: [route] };
    return (input = []) => openLoopback(options, KIND, {}, input);
  },
};

function overSockets(route: StreamRoute, secure: boolean): Open {
  const { clients, address } = pair({ secure, streamRoutes: [route] });
  return (input = []) => clients.stream(address, KIND, {}, input);
}

/** Yields all messages from one buffer. Overwrites the buffer after each message. */
function reusing(sizes: readonly number[] = SIZES) {
  const buffer = new Uint8Array(Math.max(...sizes));
  const state = { left: false };
  async function* source() {
    try {
      for (const [i, size] of sizes.entries()) {
        buffer.fill(i + 1, 0, size);
        yield buffer.subarray(0, size);
        buffer.fill(GARBAGE);
      }
    } finally {
      buffer.fill(GARBAGE);
      state.left = true;
    }
  }
  return { state, source };
}

/** Reads slowly, and checks each message. Returns their number. */
async function readSlowly(messages: Replies): Promise<number> {
  let i = 0;
  for await (const message of messages) {
    await Bun.sleep(5);
    expect([i, message.length]).toEqual([i, SIZES[i] as number]);
    const wrong = message.findIndex((byte) => byte !== i + 1);
    expect([i, wrong]).toEqual([i, -1]);
    i++;
  }
  return i;
}

test.each(Object.entries(WAYS))("both sides can reuse their buffers, over %s", async (_, to) => {
  const [asked, answered] = [reusing(), reusing()];
  let read = 0;
  const route = streamRoute(async function* (input) {
    const reading = readSlowly(input);
    yield* answered.source();
    read = await reading;
  });
  const replies = await to(route)(asked.source());
  expect(await readSlowly(replies)).toBe(SIZES.length);
  expect(read).toBe(SIZES.length);
  expect([asked.state.left, answered.state.left]).toEqual([true, true]);
});

test("input and replies are closed when their connection is silent during a message", async () => {
  const [asked, answered] = [reusing(), reusing()];
  const listener = listen({ streamRoutes: [streamRoute(() => answered.source())] });
  await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
  const replies = await peers().stream(proxy.host, KIND, {}, asked.source());
  await replies.next();
  proxy.silence();
  await until("input and replies are closed", () => asked.state.left && answered.state.left);
});

test("after its connection breaks within a message, a reply's buffer is not read again", async () => {
  const { state, source } = reusing();
  const link = new Link({
    clock: new ManualClock(),
    logger: silentLogger,
    peer: "a reader",
    routes: new Map([[KIND.name, streamRoute(() => source())]]),
  });
  const opening = { frames: [{ stream: 1, open: { kind: KIND.name, opening: new Uint8Array() } }] };
  link.receive(envelope(toBinary(LinkRequestSchema, create(LinkRequestSchema, opening))));
  const answer = responseBody(link, () => {}).getReader();
  const pieces: Uint8Array[] = [];
  const read = async () => {
    const { value, done } = await answer.read();
    if (value !== undefined) pieces.push(value.slice());
    return !done;
  };
  await until("a part of the first message arrives", async () => {
    await read();
    return Buffer.concat(pieces).length > 500_000;
  });
  link.cut(new HedgerowError("outcome_unknown", "the connection broke"));
  await until("the source is closed", () => state.left);
  while (await read());
  const all = Buffer.concat(pieces);
  expect(all.length).toBeLessThan(SIZES[0] as number);
  expect(all.indexOf(Buffer.alloc(1_000, GARBAGE))).toBe(-1);
});

test("after its connection breaks within a message, an input's buffer is not read again", async () => {
  const maxMessageBytes = 64 * 1024 * 1024; // more than the system's buffers hold
  const { state, source } = reusing([maxMessageBytes]);
  const taken = { frames: [{ stream: 1, taken: true }] };
  const agreed = envelope(toBinary(LinkResponseSchema, create(LinkResponseSchema, taken)));
  const malformed = new Uint8Array([0x7f, 0, 0, 0, 0]);
  const chunk = (bytes: Uint8Array) => `${bytes.length.toString(16)}\r\n${latin1(bytes)}\r\n`;
  const head = `content-type: ${STREAM_TYPE}\r\ntransfer-encoding: chunked`;
  const response = `HTTP/1.1 200 OK\r\n${head}\r\n\r\n${chunk(agreed)}`;
  let socket: Bun.Socket<undefined> | undefined;
  const server = rawServer((given, _, nth) => {
    socket = given;
    if (nth === 1) socket.write(Buffer.from(response, "latin1"));
  });
  const streamLimits = { ...DEFAULT_STREAM_LIMITS, maxMessageBytes };
  await peers({ streamLimits }).stream(server.address, KIND, {}, source());
  await until("a part of the message arrives", () => server.received.length > 2);
  socket?.pause();
  socket?.write(Buffer.from(chunk(malformed), "latin1"));
  await until("the input is closed", () => state.left);
  socket?.resume();
  await until("the connection closes", () => server.open() === 0);
  const came = Buffer.concat(server.received);
  expect(came.length).toBeLessThan(maxMessageBytes);
  expect(came.indexOf(Buffer.alloc(1_000, GARBAGE))).toBe(-1);
});

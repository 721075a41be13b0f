import { afterAll, beforeAll, expect } from "bun:test";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import type { DescMethod } from "@bufbuild/protobuf";
import { type ClientHttp2Session, connect as connectHttp2, constants } from "node:http2";
import { connect, type Socket } from "node:net";
import { ServerReflection } from "../../../src/gen/grpc/reflection/v1/reflection_pb.ts";
import { Health } from "../../../src/gen/grpc/health/v1/health_pb.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { HANDSHAKE_TIMEOUT_MS } from "../../../src/http/grpc/connections.ts";
import { GrpcListener } from "../../../src/http/grpc/listener.ts";
import { createGrpcService } from "../../../src/http/grpc/service.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { runtime } from "../../kit/rpc/nodes.ts";
import { until } from "../../kit/wait.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import { chunksOf, join, mutate } from "../kit/bytes.ts";
import {
  connection,
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  goodHeaders,
  headerBlock,
  PREFACE,
  word,
} from "../kit/http2.ts";
import { hostileBytes } from "../kit/messages.ts";
import { PATIENT, RealNode } from "../kit/real-node.ts";
import { rounds, test } from "../kit/rounds.ts";
import { attack, hostile, PATIENCE_MS } from "../kit/sockets.ts";
import { loneApi } from "../../kit/http/lone-api.ts";

// The gRPC listener of a real node. It continues to serve after any input, and keeps nothing for closed connections.

const METHODS: readonly DescMethod[] = [HedgerowService, Health, ServerReflection].flatMap(
  ({ methods }) => methods as readonly DescMethod[],
);
const { clock } = runtime;
/** Maximum growth of the process while each flood uses its connection's limits, such as 4,096 calls. */
const MAX_FLOODED_BYTES = 400 * 1024 * 1024;
/** Time after which the client cancels a call that has a response, but no end. */
const CANCEL_AFTER_MS = 3_000;

let real: RealNode;
let listener: GrpcListener;
beforeAll(async () => {
  real = await RealNode.start();
  const { node, logger } = real;
  listener = await GrpcListener.open({ address: "127.0.0.1:0", clock });
  listener.serve(createGrpcService({ node, api: loneApi(node, clock), logger, clock }));
});
afterAll(async () => {
  await listener.stop();
  await real[Symbol.asyncDispose]();
});

const port = () => Number(listener.address.split(":").at(-1));

/** Fails unless another client is served, the log has no defect, and the service got at least `least` requests. */
async function expectServing(least: number): Promise<void> {
  const baseUrl = `http://${listener.address}`;
  const sessionManager = new Http2SessionManager(baseUrl);
  const transport = createGrpcTransport({ baseUrl, sessionManager });
  const { timestamp } = await createClient(HedgerowService, transport).put(
    { key: "after", value: "value" },
    PATIENT,
  );
  expect(timestamp).toBeDefined();
  sessionManager.abort();
  const lines = real.logger.lines.splice(0);
  expect(lines.filter((line) => line.includes("failed"))).toEqual([]);
  expect(lines.filter((line) => line.startsWith("grpc request")).length).toBeGreaterThanOrEqual(
    least,
  );
}

test("the gRPC listener continues to serve, whatever bytes arrive at its socket", async () => {
  await attack(25, async (prng) => {
    const method = prng.pick(METHODS);
    const path = `/${method.parent.typeName}/${method.name}`;
    const message = () => hostileBytes(prng, method.input);
    const bytes = prng.chance(0.8) ? connection(prng, path, message) : hostile(prng);
    const ended = Promise.withResolvers<void>();
    const socket = connect(port(), "127.0.0.1", () => {
      for (const chunk of chunksOf(prng, bytes)) socket.write(chunk);
    });
    socket.on("error", () => ended.resolve()).on("close", () => ended.resolve());
    if (prng.chance(0.8)) socket.resume(); // the others read nothing
    await Promise.race([ended.promise, Bun.sleep(prng.int(PATIENCE_MS))]);
    socket.destroy();
  });
  await expectServing(100);
});

function body(prng: Prng, method: DescMethod): Uint8Array {
  if (prng.chance(0.25)) return envelope(new Uint8Array()); // valid for the methods that need no field
  const messages = Array.from({ length: prng.int(4) }, () => {
    const framed = envelope(hostileBytes(prng, method.input));
    if (prng.chance(0.2)) framed[0] = prng.int(256);
    return framed;
  });
  const whole = join(...messages);
  return prng.chance(0.3) ? mutate(prng, whole) : whole;
}

/** Makes a call. Returns its gRPC status, its HTTP status, or the code of the stream's reset. */
function call(session: ClientHttp2Session, prng: Prng): Promise<string> {
  const method = prng.pick(METHODS);
  const name = prng.chance(0.9) ? method.name : prng.pick(["", "put", "../Put", "Put?x", "é"]);
  const stream = session.request({
    ":method": prng.chance(0.95) ? "POST" : prng.pick(["PUT", "PATCH"]),
    ":path": encodeURI(`/${method.parent.typeName}/${name}`),
    "content-type": prng.chance(0.8)
      ? "application/grpc"
      : prng.pick(["application/grpc+json", "application/grpc-web", "application/json", "x"]),
    te: "trailers",
    "grpc-timeout": prng.pick(["300m", "200m", "1n", "0S", "-1S", "soon"]),
    ...(prng.chance(0.2) && { "grpc-encoding": prng.pick(["gzip", "identity", "zip"]) }),
  });
  const ended = Promise.withResolvers<string>();
  let status = "";
  stream.on("response", (headers) => {
    status = `${headers["grpc-status"] ?? `http ${headers[":status"]}`}`;
  });
  stream.on("trailers", (trailers) => {
    status = `${trailers["grpc-status"]}`;
  });
  stream.on("error", () => {}); // the stream is closed next
  stream.on("close", () => ended.resolve(status || `reset ${stream.rstCode}`));
  stream.resume();
  for (const chunk of chunksOf(prng, body(prng, method))) stream.write(chunk);
  if (prng.chance(0.1)) stream.close(constants.NGHTTP2_CANCEL);
  else stream.end();
  let left = setTimeout(() => ended.resolve("nothing"), PATIENT.timeoutMs);
  stream.on("response", () => {
    clearTimeout(left);
    left = setTimeout(() => stream.close(constants.NGHTTP2_CANCEL), CANCEL_AFTER_MS);
  });
  return ended.promise.finally(() => clearTimeout(left));
}

test("every gRPC call gets a response, whatever it contains, and affects no other caller", async () => {
  const statuses = await rounds(30, async (prng) => {
    const session = connectHttp2(`http://${listener.address}`);
    session.on("error", () => {}); // its calls end too
    const calls = Array.from({ length: 20 }, () => call(session, prng.fork()));
    const ended = await Promise.all(calls);
    session.destroy();
    await expectServing(0);
    return ended;
  });
  const seen = new Set(statuses.flat());
  expect(seen).not.toContain("nothing");
  expect(seen).toContain("0");
  expect(seen).toContain("3"); // invalid_argument
  expect(seen).not.toContain("13"); // internal
});

const WATCH = headerBlock(goodHeaders(`/${HedgerowService.typeName}/WatchMembers`));
const opening = (stream: number, block = WATCH) => frame(FRAME.headers, END_HEADERS, stream, block);
const streamOf = (call: number) => 2 * call + 1;
const NO_WINDOW = frame(FRAME.settings, 0, 0, join(Uint8Array.of(0, 4), word(0)));

/** Attacks that cost the server more than the client. Each function returns the next bytes to send. */
const FLOODS: Readonly<Record<string, (turn: number) => Uint8Array>> = {
  "headers that never end": (turn) =>
    turn === 0 ? frame(FRAME.headers, 0, 1, WATCH) : frame(FRAME.more, 0, 1, new Uint8Array(9_000)),
  pings: () => many(500, () => frame(FRAME.ping, 0, 0, new Uint8Array(8))),
  settings: () => many(500, () => frame(FRAME.settings, 0, 0, new Uint8Array())),
  "calls that are left at once": (turn) =>
    many(100, (i) => {
      const stream = streamOf(turn * 100 + i);
      return join(opening(stream), frame(FRAME.reset, 0, stream, word(8)));
    }),
  "calls whose message never comes": (turn) => many(100, (i) => opening(streamOf(turn * 100 + i))),
  "answers that are never taken": (turn) =>
    join(
      turn === 0 ? NO_WINDOW : new Uint8Array(),
      many(20, (i) => {
        const stream = streamOf(turn * 20 + i);
        return join(opening(stream), frame(FRAME.data, END_STREAM, stream, new Uint8Array(5)));
      }),
    ),
  "a message of two gigabytes": (turn) =>
    turn === 0
      ? join(opening(1), frame(FRAME.data, 0, 1, join(Uint8Array.of(0), word(2 ** 31))))
      : frame(FRAME.data, 0, 1, new Uint8Array(16_000)),
};

function many(count: number, one: (i: number) => Uint8Array): Uint8Array {
  return join(...Array.from({ length: count }, (_, i) => one(i)));
}

/** Sends the flood for some turns, or until the listener closes the connection. */
async function floodWith(next: (turn: number) => Uint8Array): Promise<Socket> {
  const socket = connect(port(), "127.0.0.1");
  socket.on("error", () => {}).resume();
  socket.write(join(PREFACE, frame(FRAME.settings, 0, 0, new Uint8Array())));
  for (let turn = 0; turn < 45 && !socket.destroyed; turn++) {
    if (socket.write(next(turn))) continue;
    const more = new Promise((resolve) => socket.once("drain", resolve).once("close", resolve));
    await Promise.race([more, Bun.sleep(PATIENCE_MS)]);
  }
  return socket;
}

test("the gRPC listener serves other clients during a flood, and stays within its memory limit", async () => {
  Bun.gc(true);
  const before = process.memoryUsage().rss;
  for (const [what, next] of Object.entries(FLOODS)) {
    const socket = await floodWith(next);
    await expectServing(0).catch((cause: unknown) => {
      throw new Error(`beside ${what}`, { cause });
    });
    socket.destroy();
  }
  Bun.gc(true);
  expect(process.memoryUsage().rss - before).toBeLessThan(MAX_FLOODED_BYTES);
});

test("a gRPC connection without a complete preface is closed", async () => {
  const passing = new ManualClock();
  const silent = await GrpcListener.open({ address: "127.0.0.1:0", clock: passing });
  const openings = [PREFACE.subarray(0, 0), PREFACE.subarray(0, 9), PREFACE];
  const sockets = openings.map((opening) => {
    const socket = connect(Number(silent.address.split(":").at(-1)), "127.0.0.1");
    socket.on("error", () => {}).resume();
    socket.write(opening);
    return socket;
  });
  // One timer per connection, and one for all idle connections.
  await until("they are connected", () => passing.timers.size === openings.length + 1);
  passing.pass(HANDSHAKE_TIMEOUT_MS);
  await until("they are closed", () => sockets.every((socket) => socket.destroyed));
  await silent.stop();
});

import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { serveStream, type PeerStreamInput, type StreamRoute } from "../../../../src/rpc/port.ts";
import { DEFAULT_STREAM_LIMITS, type StreamLimits } from "../../../../src/peers/link/limits.ts";
import { sleep } from "../../../../src/runtime/operation.ts";
import { cluster, pair, runtime } from "../../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { freePort } from "../../../kit/ports.ts";
import { echoStream, KIND, streamRoute, texts, textsOf } from "../../../kit/rpc/streams.ts";
import { failureOf, until, untilStill } from "../../../kit/wait.ts";
import { stallFreeClock } from "../../../kit/manual-clock.ts";

const SECURE = [false, true];
const CHUNK = new Uint8Array(64 * 1024);

interface WayOptions {
  readonly secure?: boolean;
  readonly limits?: Partial<StreamLimits>;
}

/** A node that serves the route, and a client of it. */
function wayTo(
  routes: StreamRoute | StreamRoute[],
  { secure = true, limits = {} }: WayOptions = {},
) {
  const streamLimits = { ...DEFAULT_STREAM_LIMITS, ...limits };
  const nodes = pair({ secure, streamRoutes: [routes].flat(), streamLimits }, { streamLimits });
  const open = (input: PeerStreamInput = [], options = {}) =>
    nodes.clients.stream(nodes.address, KIND, {}, input, options);
  return { ...nodes, open };
}

/** A route that records why its streams ended. */
function recording() {
  const ends: string[] = [];
  const route = streamRoute(async function* (input, stream) {
    try {
      yield* input;
    } finally {
      const { aborted, reason } = stream.signal;
      ends.push(aborted ? HedgerowError.from(reason).code : "well");
    }
  });
  return { ends, route };
}

async function* ticking(everyMs = 20): AsyncGenerator<string> {
  for (let i = 0; ; i++) {
    yield `${i}`;
    await sleep(runtime.clock, everyMs);
  }
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  return HedgerowError.from(await failureOf(call)).code;
}

test.each(SECURE)("messages come back in order (TLS %p)", async (secure) => {
  const { open } = wayTo(echoStream, { secure });
  expect(await textsOf(await open(texts("one", "", "grün")))).toEqual(["one", "", "grün"]);
  expect(await textsOf(await open())).toEqual([]);
  const many = Array.from({ length: 5_000 }, (_, i) => `${i}`);
  expect(await textsOf(await open(many))).toEqual(many);
});

test.each(SECURE)("a stalled reader pauses the handler (TLS %p)", async (secure) => {
  let produced = 0;
  const endless = streamRoute(async function* () {
    for (; ; produced++) yield CHUNK;
  });
  const { open } = wayTo(endless, { secure });
  const replies = await open();
  await replies.next();
  const stalledAt = await untilStill(() => produced);
  expect(stalledAt * CHUNK.length).toBeLessThan(8 * 1024 * 1024);
  for (let i = 0; i < stalledAt; i++) await replies.next();
  await until("the handler continues", () => produced > stalledAt);
  await replies.return?.();
  const leftAt = await untilStill(() => produced);
  expect(leftAt).toBeGreaterThan(stalledAt);
});

test.each(SECURE)("a stalled handler pauses the caller (TLS %p)", async (secure) => {
  const gate = Promise.withResolvers<void>();
  let read = 0;
  const slow = streamRoute(async function* (input) {
    for await (const _ of input) if (++read === 3) await gate.promise;
    yield "done";
  });
  let sent = 0;
  async function* input() {
    for (; sent < 500; sent++) yield CHUNK;
  }
  const { open } = wayTo(slow, { secure });
  const replies = await open(input());
  const stalledAt = await untilStill(() => sent);
  expect(stalledAt * CHUNK.length).toBeLessThan(8 * 1024 * 1024);
  expect(read).toBe(3);
  gate.resolve();
  expect(await textsOf(replies)).toEqual(["done"]);
  expect(read).toBe(500);
});

test("a stalled stream does not delay others on its connection", async () => {
  const { open } = wayTo(echoStream);
  async function* flood() {
    for (;;) yield CHUNK;
  }
  const stalled = await Promise.all(Array.from({ length: 20 }, () => open(flood())));
  expect(await textsOf(await open(["one", "two"]))).toEqual(["one", "two"]);
  for (const replies of stalled) await replies.return?.();
});

test("a handler's error reaches only its own caller, without details of a defect", async () => {
  const route = streamRoute(async function* (input) {
    for await (const message of input) {
      const text = Buffer.from(message).toString();
      if (text === "defect") throw new Error("secret");
      if (text === "conflict") throw new HedgerowError("conflict", "told");
      yield message;
    }
  });
  const { open } = wayTo(route);
  const good = await open(ticking());
  await good.next();
  const failing = await open(["first", "conflict", "never"]);
  expect(Buffer.from((await failing.next()).value ?? "").toString()).toBe("first");
  expect(await failureOf(failing.next())).toMatchObject({ code: "conflict", message: "told" });
  expect(await failing.next()).toEqual({ done: true, value: undefined });
  expect(await failureOf(textsOf(await open(["defect"])))).toMatchObject({
    code: "internal",
    message: "internal error",
  });
  expect((await good.next()).done).toBe(false);
  await good.return?.();
});

test("a handler can reject a stream, end early, and leave its input unread", async () => {
  const refusing = streamRoute(() => {
    throw new HedgerowError("no_handler", "not here");
  });
  expect(await codeOf(wayTo(refusing).open())).toBe("no_handler");
  let left = false;
  async function* input() {
    try {
      yield* ticking(1);
    } finally {
      left = true;
    }
  }
  const { open } = wayTo(
    streamRoute(async function* (messages) {
      for await (const message of messages) {
        yield message;
        break;
      }
      yield "last";
    }),
  );
  expect(await textsOf(await open(input()))).toEqual(["0", "last"]);
  await until("the input is closed", () => left);
});

test("leaving the replies, aborting, and a failing input end the handler", async () => {
  const { ends, route } = recording();
  const { open } = wayTo(route);
  for await (const _ of await open(ticking())) break;
  await until("the handlers end", () => ends.length === 1);
  const controller = new AbortController();
  const aborted = await open(ticking(), { signal: controller.signal });
  await aborted.next();
  controller.abort();
  expect(await codeOf(textsOf(aborted))).toBe("canceled");
  async function* broken() {
    yield "one";
    throw new Error("the caller's own");
  }
  const failed = await failureOf(textsOf(await open(broken())));
  expect(failed).toMatchObject({ code: "canceled", cause: { message: "the caller's own" } });
  await until("the handlers end", () => ends.length === 3);
  expect(ends).toEqual(["canceled", "canceled", "canceled"]);
  expect(await codeOf(open([], { signal: AbortSignal.abort() }))).toBe("canceled");
});

test("a silent connection ends its streams on both sides within 2 s", async () => {
  const { ends, route } = recording();
  const clock = stallFreeClock();
  const { listener, clients } = pair(
    { secure: true, streamRoutes: [route], runtime: { ...runtime, clock } },
    { clock },
  );
  await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
  const streams = await Promise.all(
    Array.from({ length: 100 }, () => clients.stream(proxy.host, KIND, {}, ticking())),
  );
  for (const replies of streams) await replies.next();
  proxy.silence();
  const silentAt = clock.now();
  const codes = await Promise.all(streams.map((replies) => codeOf(textsOf(replies))));
  expect(new Set(codes)).toEqual(new Set(["outcome_unknown"]));
  await until("the handlers end", () => ends.length === 100);
  expect(clock.now() - silentAt).toBeLessThan(2_000);
  expect(new Set(ends)).toEqual(new Set(["outcome_unknown"]));
});

test("a stopping listener, and closing clients, end streams with `stopped` on both sides", async () => {
  for (const side of ["listener", "clients"] as const) {
    const { ends, route } = recording();
    const { listener, clients, open } = wayTo(route);
    const replies = await open(ticking());
    await replies.next();
    await (side === "listener" ? listener.stop() : clients.close());
    expect(await codeOf(textsOf(replies))).toBe("stopped");
    await until("the handler ends", () => ends.length === 1);
    expect(ends).toEqual(["stopped"]);
  }
});

test("streams to a forgotten member end", async () => {
  const { ends, route } = recording();
  const { clients, address, open } = wayTo(route);
  const replies = await open(ticking());
  clients.forget(address);
  expect(await codeOf(textsOf(replies))).toBe("outcome_unknown");
  await until("the handler ends", () => ends.length === 1);
  expect(await textsOf(await open(["again"]))).toEqual(["again"]);
});

test("a stream that still connects when its node is forgotten fails as unavailable, and starts no handler", async () => {
  const { ends, route } = recording();
  const { clients, address, open } = wayTo(route);
  const opening = open(["lost"]);
  clients.forget(address);
  expect(await codeOf(opening)).toBe("unavailable");
  expect(await textsOf(await open(["again"]))).toEqual(["again"]);
  expect(ends).toEqual(["well"]);
});

test("too many streams are rejected, and a too large message ends only its own stream", async () => {
  const limits = { maxStreams: 3, maxMessageBytes: 1_000 };
  const { open } = wayTo(echoStream, { limits });
  const three = await Promise.all([open(ticking()), open(ticking()), open(ticking())]);
  expect(await codeOf(open())).toBe("overloaded");
  await three[0]?.return?.();
  expect(await codeOf(textsOf(await open([new Uint8Array(1_001)])))).toBe("too_large");
  expect(await codeOf(textsOf(await open([new Uint8Array(5 * 1024 * 1024)])))).toBe("too_large");
  expect((await three[1]?.next())?.done).toBe(false);
  const large = wayTo(
    streamRoute(() => [new Uint8Array(1_001)]),
    { limits },
  );
  expect(await codeOf(textsOf(await large.open()))).toBe("too_large");
  expect(await codeOf(textsOf(await open([1 as never])))).toBe("invalid_argument");
});

test("streams of one kind at their limit keep out no other kind, and the error names the limit", async () => {
  const other = { ...KIND, name: "other" };
  const routes = [echoStream, serveStream(other, (_, input) => input)];
  const { clients, address, open } = wayTo(routes, { limits: { maxStreams: 1 } });
  await open(ticking());
  await expect(open()).rejects.toThrow("raise maxStreams (--max-streams)");
  expect(await textsOf(await clients.stream(address, other, {}, ["x"]))).toEqual(["x"]);
});

test("a stream of bytes ignores the message limit, and may divide the bytes differently", async () => {
  const limits = { maxMessageBytes: 1_000 };
  const sent = [10, 3_000_000, 0, 200_000].map((size, i) => new Uint8Array(size).fill(i + 1));
  const kind = { ...KIND, isBytes: true };
  const route = serveStream(kind, async function* (_, input) {
    yield* input;
  });
  const { clients, address } = wayTo(route, { limits });
  const open = (input: PeerStreamInput) => clients.stream(address, kind, {}, input);
  const received = Buffer.concat(await Array.fromAsync(await open(sent)));
  expect(received.equals(Buffer.concat(sent))).toBe(true);
  expect(await codeOf(textsOf(await open([new Uint8Array(5 * 1024 * 1024)])))).toBe("too_large");
});

test("a stream that no listener, route or handler accepts fails with its own code", async () => {
  const { clients, address, open } = wayTo(
    streamRoute(() => new Promise<PeerStreamInput>(() => {})),
  );
  const nobody = `127.0.0.1:${freePort()}`;
  expect(await codeOf(clients.stream(nobody, KIND, {}, []))).toBe("unavailable");
  const unknown = { ...KIND, name: "unknown" };
  expect(await codeOf(clients.stream(address, unknown, {}, []))).toBe("not_supported");
  expect(await codeOf(open([], { timeoutMs: 50 }))).toBe("timeout");
});

test("streams survive the renewal of a certificate, and new ones use the new one", async () => {
  const { open, listener } = wayTo(echoStream);
  const old = await open(ticking());
  await old.next();
  listener.renew(cluster.member("s"));
  expect(await textsOf(await open(["new"]))).toEqual(["new"]);
  expect((await old.next()).done).toBe(false);
  await old.return?.();
});

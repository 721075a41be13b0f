import { expect } from "bun:test";
import { heapStats } from "bun:jsc";
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../src/errors.ts";
import {
  LinkRequestSchema,
  type StreamFrameSchema,
  StreamOpeningSchema,
} from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { EnvelopeReader, envelope } from "../../src/rpc/envelopes.ts";
import { type Replies, type PeerStreamInput, serveStream } from "../../src/rpc/port.ts";
import { copyOf, readFrames } from "../../src/peers/link/frames.ts";
import { DEFAULT_STREAM_LIMITS } from "../../src/peers/link/limits.ts";
import { Link } from "../../src/peers/link/link.ts";
import { ManualClock } from "../kit/manual-clock.ts";
import { RecordingLogger } from "../kit/rpc/nodes.ts";
import { KIND } from "../kit/rpc/streams.ts";
import { until } from "../kit/wait.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { chunksOf, mutate, randomBytes } from "./kit/bytes.ts";
import { expectTypedByPeer } from "./kit/errors.ts";
import { hostileBytes, type Plausible } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

type FrameInit = MessageInitShape<typeof StreamFrameSchema>;

const MB = 1024 * 1024;
const OPENING = toBinary(StreamOpeningSchema, create(StreamOpeningSchema, { from: "10.0.0.9:1" }));
const KINDS = ["echo", "mute", "flood", "refuse", "leave"] as const;
const PLAUSIBLE: Plausible = {
  stream: [0, 1, 2, 3, 4, 100, 2 ** 32 - 1],
  credit: [0, 1, 64 * 1024, 2 ** 32 - 1],
  kind: KINDS,
};
const OVER = new HedgerowError("canceled", "the connection is over");

/** An envelope with these frames. */
function carried(...frames: readonly FrameInit[]): Uint8Array<ArrayBuffer> {
  return envelope(toBinary(LinkRequestSchema, create(LinkRequestSchema, { frames: [...frames] })));
}

function opens(stream: number, kind: string): FrameInit {
  return { stream, open: { kind, opening: OPENING } };
}

async function* silence(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  yield new Uint8Array();
}

async function* flood(): AsyncGenerator<Uint8Array> {
  for (;;) yield new Uint8Array(1_000);
}

const clientEnd = () =>
  new Link({ clock: new ManualClock(), logger: new RecordingLogger(), peer: "a liar" });

/** The serving end of a connection. It counts the handlers in progress. */
class ServingEnd {
  readonly logger = new RecordingLogger();
  readonly link: Link;
  running = 0;

  constructor() {
    const handlers: Record<string, (input: Replies, signal: AbortSignal) => PeerStreamInput> = {
      echo: (input) => input,
      mute: (_, signal) => silence(signal),
      flood,
      refuse() {
        throw new HedgerowError("forbidden", "no");
      },
      leave(input, signal) {
        void input.return?.();
        return silence(signal);
      },
    };
    const routes = KINDS.map((name) =>
      serveStream({ ...KIND, name }, (_, input, { signal }) => {
        this.running++;
        signal.addEventListener("abort", () => this.running--, { once: true });
        return handlers[name]?.(input, signal) ?? [];
      }),
    );
    this.link = new Link({
      clock: new ManualClock(),
      logger: this.logger,
      peer: "a liar",
      routes: new Map(routes.map((route) => [route.kind.name, route])),
    });
  }
}

/** Sends valid envelopes with frames in a wrong order, and sometimes invalid bytes. */
class Liar {
  #opened = 0;

  /** `opensOften`: true for clients, since servers may not open streams. */
  constructor(
    private readonly prng: Prng,
    private readonly opensOften: boolean,
  ) {}

  envelope(): Uint8Array {
    const { prng } = this;
    if (prng.chance(0.03)) {
      return envelope(hostileBytes(prng, LinkRequestSchema, PLAUSIBLE));
    }
    const bytes = carried(...Array.from({ length: 1 + prng.int(6) }, () => this.#frame()));
    if (prng.chance(0.01)) bytes[0] = prng.pick([1, 2, 3, 255]);
    return prng.chance(0.01) ? mutate(prng, bytes) : bytes;
  }

  #frame(): FrameInit {
    const { prng } = this;
    if (this.opensOften ? prng.chance(0.3) : prng.chance(0.005)) return this.#open();
    const stream = prng.chance(0.9) ? 1 + prng.int(5) : prng.pick([0, 7_000, 2 ** 32 - 1]);
    const some = () => Array.from({ length: prng.int(40) }, () => randomBytes(prng, 2_000));
    return prng.pick<() => FrameInit>([
      () => ({ stream, messages: some() }),
      () => ({ stream, messages: some(), credit: 1, end: {} }),
      () => ({ stream, messages: [new Uint8Array(prng.pick([64 * 1024, MB]))] }),
      () => ({ stream, credit: prng.pick([0, 1, 1_000, 2 ** 32 - 1]) }),
      () => ({ stream, end: {} }),
      () => ({ stream, end: { error: { code: prng.pick(["forbidden", "x"]), message: "m" } } }),
      () => ({ stream, taken: true }),
    ])();
  }

  #open(): FrameInit {
    const { prng } = this;
    this.#opened += prng.chance(0.97) ? 1 : prng.pick([0, 0, 1_000_000]);
    return opens(this.#opened, prng.pick([...KINDS, ...KINDS, "nothing", ""]));
  }
}

function tell(prng: Prng, link: Link, bytes: Uint8Array): void {
  for (const chunk of prng.chance(0.2) ? chunksOf(prng, bytes) : [bytes]) link.receive(chunk);
}

/** Resolves after all promises that need no I/O. */
function turn(): Promise<null> {
  return new Promise((resolve) => setImmediate(resolve, null));
}

/** Returns up to `envelopes` envelopes that the link sends now. */
async function sentBy(link: Link, envelopes: number): Promise<Uint8Array[]> {
  const sent: Uint8Array[] = [];
  while (sent.length < envelopes) {
    const next = await Promise.race([link.next(), turn()]);
    if (next === null) break;
    sent.push(copyOf(next));
  }
  return sent;
}

/** Decodes the frames in these envelopes. */
function framesIn(sent: readonly Uint8Array[]) {
  const reader = new EnvelopeReader(100 * MB);
  for (const bytes of sent) reader.push(bytes);
  const frames: FrameInit[] = [];
  for (let next = reader.next(); next !== null; next = reader.next()) {
    frames.push(...fromBinary(LinkRequestSchema, next.data).frames);
  }
  return frames;
}

test("a server ends the streams of a malicious client, and none outlives its connection", async () => {
  const outcomes = await rounds(60, async (prng) => {
    const server = new ServingEnd();
    const { link, logger } = server;
    const liar = new Liar(prng, true);
    for (let left = 25; left > 0 && !link.ended; left--) {
      tell(prng, link, liar.envelope());
      if (prng.chance(0.3)) framesIn(await sentBy(link, 1 + prng.int(3)));
    }
    const { ended } = link;
    link.cut(OVER);
    expect(link.idle).toBe(true);
    await until("all handlers have ended", () => server.running === 0);
    expect(logger.lines).toEqual([]);
    return ended;
  });
  expect(outcomes.filter((ended) => ended).length / outcomes.length).toBeWithin(0.1, 0.9);
});

test("a client's streams to a malicious server end with typed errors, or with the connection", async () => {
  const outcomes = await rounds(60, async (prng) => {
    const link = clientEnd();
    const liar = new Liar(prng, false);
    const use = async (input: PeerStreamInput) => {
      try {
        const replies = await link.open(KIND, {}, input, { timeoutMs: 1_000 });
        for await (const reply of replies) expect(reply).toBeInstanceOf(Uint8Array);
        return "ended well";
      } catch (error) {
        return expectTypedByPeer(error, "a stream");
      }
    };
    const uses = [use([]), use(["a", "b"]), use(flood()), use(flood())];
    for (let left = 25; left > 0 && !link.ended; left--) {
      tell(prng, link, liar.envelope());
      if (prng.chance(0.3)) framesIn(await sentBy(link, 1 + prng.int(3)));
      if (prng.chance(0.05)) uses.push(use(["c"]));
    }
    link.cut(OVER);
    const codes = await Promise.all(uses);
    expect(link.idle).toBe(true);
    return codes;
  });
  const expected = ["canceled", "ended well", "forbidden", "invalid_argument"];
  expect(outcomes.flat()).toEqual(expect.arrayContaining(expected));
});

/** Codes of the streams that the frames report as failed. */
function failedIn(frames: readonly FrameInit[]): Map<number, string> {
  const failures = frames.filter(({ end }) => end?.error !== undefined);
  return new Map(failures.map(({ stream, end }) => [stream ?? 0, end?.error?.code ?? ""]));
}

test("unread large messages end their streams before they fill the memory, and others continue", async () => {
  const { link } = new ServingEnd();
  const { maxMessageBytes, maxBufferedBytes } = DEFAULT_STREAM_LIMITS;
  const large = new Uint8Array(maxMessageBytes);
  const streams = 90;
  for (let stream = 1; stream <= streams; stream++) {
    link.receive(carried(opens(stream, "mute")));
    link.receive(carried({ stream, messages: [large] }));
  }
  const failed = failedIn(framesIn(await sentBy(link, 1_000)));
  expect(new Set(failed.values())).toEqual(new Set(["overloaded"]));
  expect((streams - failed.size) * maxMessageBytes).toBeLessThanOrEqual(32 * maxBufferedBytes);
  // Ended streams free memory for others.
  for (let stream = 1; stream <= 10; stream++) {
    link.receive(carried({ stream, end: { error: { code: "canceled", message: "" } } }));
  }
  link.receive(carried(opens(1_000, "echo"), { stream: 1_000, messages: [large] }));
  const replied = framesIn(await sentBy(link, 1_000)).filter(({ stream }) => stream === 1_000);
  expect(replied.flatMap(({ messages = [] }) => messages)[0]?.length).toBe(maxMessageBytes);
  link.cut(OVER);
});

test("a handler's unread messages take no credit from other streams", async () => {
  const { link } = new ServingEnd();
  const large = new Uint8Array(DEFAULT_STREAM_LIMITS.maxMessageBytes);
  for (let stream = 1; stream <= 90; stream++) {
    link.receive(carried(opens(stream, "leave")));
    await null;
    link.receive(carried({ stream, messages: [large] }));
  }
  expect(failedIn(framesIn(await sentBy(link, 1_000))).size).toBe(0);
  link.cut(OVER);
});

test("a client that opens endless streams and reads nothing is disconnected", async () => {
  const { link } = new ServingEnd();
  let stream = 0;
  let opened = 0;
  for (; !link.ended && opened < 2_000_000; opened += 1_000) {
    const frames = Array.from({ length: 1_000 }, () => opens(++stream, "x".repeat(64)));
    link.receive(carried(...frames));
  }
  expect(link.ended).toBe(true);
  const sent = await sentBy(link, 10_000);
  expect(sent.reduce((sum, { length }) => sum + length, 0)).toBeLessThan(32 * MB);
});

test("a server cannot open streams", async () => {
  const link = clientEnd();
  const before = link.open(KIND, {}, []).catch((error: HedgerowError) => error.code);
  link.receive(carried(opens(2 ** 32 - 1, "echo")));
  const after = link.open(KIND, {}, []).catch((error: HedgerowError) => error.code);
  expect(await Promise.all([before, after])).toEqual(["invalid_argument", "invalid_argument"]);
});

test("an envelope that arrives byte by byte takes little more than its size", () => {
  const data = envelope(new Uint8Array(2 * MB));
  const reader = new EnvelopeReader(65 * MB);
  Bun.gc(true);
  const before = heapStats().objectCount;
  for (let at = 0; at < data.length - 1; at++) reader.push(data.subarray(at, at + 1));
  expect(reader.next()).toBeNull();
  Bun.gc(true);
  expect(heapStats().objectCount - before).toBeLessThan(100_000);
  reader.push(data.subarray(-1));
  expect(reader.next()?.data.length).toBe(2 * MB);
});

test("a small message does not keep the memory of a much larger envelope", () => {
  const frame = toBinary(
    LinkRequestSchema,
    create(LinkRequestSchema, {
      frames: [{ stream: 1, messages: [new Uint8Array(100_000)] }],
    }),
  );
  const filler = Buffer.concat([Uint8Array.of(0x12, 0x80, 0x80, 0x40), new Uint8Array(MB)]);
  const kept: number[] = [];
  const onMessage = (_: number, { buffer }: Uint8Array) => void kept.push(buffer.byteLength);
  readFrames(Buffer.concat([frame, filler]), { onMessage, onFrame() {} });
  expect(kept).toEqual([100_000]);
});

import { expect } from "bun:test";
import { HedgerowError } from "../../src/errors.ts";
import { decode, encode } from "../../src/rpc/codec.ts";
import type { StreamRoute } from "../../src/rpc/port.ts";
import { Budget } from "../../src/spill/budget.ts";
import { BufferPool } from "../../src/spill/buffer-pool.ts";
import { SegmentServer } from "../../src/spill/remote/segment-server.ts";
import { ManualClock } from "../kit/manual-clock.ts";
import { RecordingLogger } from "../kit/rpc/nodes.ts";
import { received } from "../kit/rpc/streams.ts";
import { until } from "../kit/wait.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { FakeFiles, systemError } from "../kit/spill.ts";
import { randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes, type Plausible } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

const MEMORY = 200_000;
const DISK = 400_000;
const PLAUSIBLE: Plausible = {
  address: ["10.0.0.1:1", "10.0.0.2:1", ""],
  incarnation: [1n, 2n],
  store: [0n, 1n],
  segment: [0, 1, 2, 2 ** 32 - 1],
  bytes: [0n, 1n, 100n, 70_000n, 2n ** 40n, 2n ** 53n],
  expiry_ms: [1, 1_000, 86_400_000, 86_400_001, 0],
};

type Input = AsyncGenerator<Uint8Array, undefined>;
/** Creates the input of a stream, whose end aborts the signal. */
type InputFor = (signal: AbortSignal) => Input;

/** A node that stores segments for other nodes. */
class HostWorld {
  readonly clock = new ManualClock();
  readonly memory = new Budget(MEMORY);
  readonly disk = new Budget(DISK);
  readonly files = new FakeFiles();
  readonly buffers = new BufferPool(this.clock, this.memory);
  readonly host = new SegmentServer({
    clock: this.clock,
    logger: new RecordingLogger(),
    memory: this.memory,
    disk: this.disk,
    buffers: this.buffers,
    files: this.files,
    cluster: null,
  });
  /** Open streams of the other nodes. */
  readonly #open = new Set<AbortController>();

  checkLimits(): void {
    for (const { used, limit } of [this.memory, this.disk]) expect(used).toBeWithin(0, limit + 1);
  }

  call(prng: Prng): Promise<string> {
    const { method, handle } = prng.pick(this.host.routes);
    return outcomeOf(async () => {
      const request = decode(method.input, hostileBytes(prng, method.input, PLAUSIBLE));
      encode(method.output, (await handle(request, { timeoutMs: 100 })) as Record<string, unknown>);
    });
  }

  /** Opens a stream whose input often differs from the announcement. */
  hostileStream(prng: Prng): Promise<string> {
    const route = prng.pick(this.host.streamRoutes);
    return outcomeOf(async () => {
      const { opening } = route.kind;
      const message = decode(opening, hostileBytes(prng, opening, PLAUSIBLE));
      const { bytes = 0n } = message as { bytes?: bigint };
      await this.#stream(route, message, (signal) => hostileInput(prng, bytes, signal));
    });
  }

  /** Sends a segment to the host. */
  send(opening: object, inputFor: InputFor): Promise<string> {
    const owner = { address: "10.0.0.1:1", incarnation: 1n, store: 1n };
    const message = { owner, segment: 0, bytes: 1n, inMemory: true, expiryMs: 1_000, ...opening };
    const [keep] = this.host.streamRoutes;
    return outcomeOf(() => this.#stream(keep as StreamRoute, message, inputFor));
  }

  /** Breaks the connections of all open streams. */
  cutAll(): void {
    for (const ended of this.#open) ended.abort(new HedgerowError("canceled", "cut"));
  }

  async #stream(route: StreamRoute, opening: object, inputFor: InputFor) {
    const ended = new AbortController();
    const { signal } = ended;
    this.#open.add(ended);
    const input = received(inputFor(signal));
    const fail = (error: HedgerowError) => ended.abort(error);
    try {
      const replies = await route.handle(opening as never, input, { signal, fail });
      for await (const _ of replies) this.checkLimits();
    } finally {
      ended.abort(new HedgerowError("canceled", "over"));
      this.#open.delete(ended);
    }
  }
}

async function outcomeOf(run: () => Promise<unknown>): Promise<string> {
  try {
    await run();
    return "succeeded";
  } catch (error) {
    return expectTyped(error, "a message");
  }
}

async function* hostileInput(prng: Prng, bytes: bigint, signal: AbortSignal): Input {
  const announced = Number(bytes > 100_000n ? 1_000n : bytes);
  const given = prng.pick([announced, announced, announced + 1, Math.max(0, announced - 1)]);
  for (let left = given; left > 0;) {
    const size = Math.min(left, 1 + prng.int(given));
    yield prng.chance(0.1) ? new Uint8Array() : new Uint8Array(size);
    left -= size;
  }
  if (prng.chance(0.2)) yield randomBytes(prng, 10);
  if (prng.chance(0.1)) throw new HedgerowError("outcome_unknown", "the connection broke");
  return prng.chance(0.1) ? yield* silence(signal) : undefined;
}

/** Sends nothing more than an empty message until the stream ends. */
async function* silence(signal: AbortSignal): Input {
  yield new Uint8Array();
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
  throw signal.reason;
}

test("whatever other nodes send, a host stays within its limits, and stores nothing in the end", async () => {
  const outcomes = await rounds(60, async (prng) => {
    const world = new HostWorld();
    const { clock, files, host, memory, disk } = world;
    const running: Promise<string>[] = [];
    for (let left = 60; left > 0; left--) {
      if (prng.chance(0.05)) files.failure = prng.pick([systemError("ENOSPC"), null]);
      running.push(prng.chance(0.6) ? world.hostileStream(prng) : world.call(prng));
      if (prng.chance(0.3)) await Bun.sleep(0);
      if (prng.chance(0.1)) clock.pass(prng.pick([1, 1_000, 90_000_000]));
      world.checkLimits();
    }
    world.cutAll();
    const ended = await Promise.all(running);
    host.stop();
    world.buffers.stop();
    expect([memory.used, disk.used, host.stores, clock.timers.size]).toEqual([0, 0, 0, 0]);
    expect(files.files.every(({ closed }) => closed)).toBe(true);
    return ended;
  });
  const refusals = ["invalid_argument", "no_space", "not_found", "outcome_unknown", "too_large"];
  expect(outcomes.flat()).toEqual(expect.arrayContaining(["succeeded", ...refusals]));
});

const inputOf = (...chunks: Uint8Array[]) =>
  async function* (): Input {
    yield* chunks;
    return undefined;
  };

test("segments of one byte or none do not bypass the limits", async () => {
  const world = new HostWorld();
  const outcomes = new Set<string>();
  for (let segment = 0; segment < 2_000; segment++) {
    const inMemory = segment % 2 === 0;
    outcomes.add(await world.send({ segment, inMemory }, inputOf(new Uint8Array(1))));
    outcomes.add(await world.send({ segment, inMemory, bytes: 0n }, inputOf()));
  }
  expect(outcomes).toEqual(new Set(["succeeded", "invalid_argument", "no_space"]));
  expect(world.files.files.length).toBeLessThan(100);
  expect(world.memory.used).toBe(MEMORY - (MEMORY % 4_096));
  world.host.stop();
  expect([world.memory.used, world.disk.used]).toEqual([0, 0]);
});

test("a store's name cannot have a megabyte", async () => {
  const owner = { address: "x".repeat(1_000_000), incarnation: 1n, store: 1n };
  const outcome = await new HostWorld().send({ owner }, inputOf(new Uint8Array(1)));
  expect(outcome).toBe("invalid_argument");
});

test("the capacity for an announced segment that never arrives is freed after a while", async () => {
  const world = new HostWorld();
  const outcome = world.send({ bytes: 100_000n }, silence);
  await until("the capacity is reserved", () => world.memory.used > 0);
  world.clock.pass(600_000);
  expect(await outcome).toBe("timeout");
  expect(world.memory.used).toBe(0);
});

test("an endless series of empty messages is not stored", async () => {
  const world = new HostWorld();
  const count = 300_000;
  const empty = async function* (): Input {
    for (let i = 0; i < count; i++) yield new Uint8Array();
    yield new Uint8Array(100);
    return undefined;
  };
  expect(await world.send({ bytes: 100n, inMemory: false }, empty)).toBe("succeeded");
  expect(world.files.files[0]?.mostPieces).toBeWithin(1, count / 10); // messages kept until the write
});

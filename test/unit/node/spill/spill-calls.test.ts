// The handlers of the calls with a handle, without sockets. test/process/spill-handles.test.ts has real nodes.
import { describe, expect, test } from "bun:test";
import { create, type DescMessage, type DescMethodUnary } from "@bufbuild/protobuf";
import type { MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import type { SpillLimits } from "../../../../src/api/spill.ts";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { HedgerowService } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { CallForwarder } from "../../../../src/node/call-forwarder.ts";
import { SpillCalls } from "../../../../src/node/spill/spill-calls.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { BatchItems, MAX_BATCH_BYTES } from "../../../../src/rpc/byte-batch.ts";
import type { PeerRoute, Peers } from "../../../../src/rpc/port.ts";
import { webRandom } from "../../../../src/runtime/web.ts";
import { KEPT_MS } from "../../../../src/spill/handles/loaded-segments.ts";
import { MAX_WRITERS } from "../../../../src/spill/handles/numbered-writers.ts";
import type { LocalSpillStore } from "../../../../src/spill/local-spill-store.ts";
import type { Spill } from "../../../../src/spill/spill.ts";
import { expectCode } from "../../../kit/errors.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { batchOf, numberedBatch } from "../../../kit/spill-calls.ts";
import { checkAll, record, spillOf } from "../../../kit/spill.ts";
import { lookedAtLater, until } from "../../../kit/wait.ts";
import { FakeRemoteSegments, storeBeside } from "../../spill/fake-remote.ts";

const { spillOpen, spillFind, spillAppend, spillFetch, spillFree } = HedgerowService.method;
const MIB = 2 ** 20;
const TIMEOUT_MS = 1_000;

/** The calls of a node with one store, on a clock that the test moves. */
class Calls {
  readonly clock = new ManualClock();
  readonly memory: ClientMemory;
  readonly remote = new FakeRemoteSegments();
  readonly store: LocalSpillStore;
  readonly #routes: readonly PeerRoute[];

  /** With `isRemote`, the store's segments beyond its memory go to `remote`. */
  constructor(
    limits: SpillLimits = {},
    { isRemote = false, containerBytes = Infinity, maxCalls = Infinity } = {},
  ) {
    const { clock } = this;
    let spill = spillOf({ clock });
    this.store = spill.store("a", limits);
    if (isRemote) {
      const { memoryBytes = 0, diskBytes = 0 } = limits;
      const immediate = { ...clock, now: () => clock.now(), schedule: this.#schedule };
      const options = { clock: immediate as ManualClock };
      this.store = storeBeside(this.remote, { memoryBytes, diskBytes }, options).store;
      spill = { find: () => this.store } as unknown as Spill;
    }
    this.memory = new ClientMemory(clock, silentLogger, { containerBytes, spillBytes: 0 });
    const lone = { self: "a:1", peers: {} as Peers, random: webRandom(), others: () => [] };
    const forwarder = new CallForwarder({
      ...lone,
      clock,
      livenessAt: () => null,
      checkServing() {},
    });
    const { memory } = this;
    this.#routes = new SpillCalls({ clock, spill, forwarder, memory, maxCalls }).clientRoutes;
  }

  /** The store gives the event loop a turn during a transfer. */
  readonly #schedule = (ms: number, run: () => void) => {
    if (ms > 0) return this.clock.schedule(ms, run);
    const immediate = setImmediate(run);
    return { cancel: () => clearImmediate(immediate) };
  };

  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ): Promise<MessageShape<O>> {
    const route = this.#routes.find((each) => each.method === method) as PeerRoute;
    const response = await route.handle(create(method.input, request), { timeoutMs: TIMEOUT_MS });
    return create(method.output, response as MessageInitShape<O>);
  }

  async addWriter(): Promise<bigint> {
    return (await this.call(spillAppend, { handle: this.store.handle })).writer;
  }

  /** Sends the numbered records `from` to `to`, exclusive. */
  append(writer: bigint, from: number, to: number, bytes = 100) {
    const records = numberedBatch(from, to, bytes);
    const { handle } = this.store;
    return this.call(spillAppend, { handle, writer, first: BigInt(from), records });
  }

  async fetch(from: number, to?: number) {
    const range = { from: BigInt(from), ...(to !== undefined && { to: BigInt(to) }) };
    const response = await this.call(spillFetch, { handle: this.store.handle, ...range });
    return { records: new BatchItems(response.records), to: Number(response.to) };
  }

  /** Responds to the transfers of segments until the work has ended. */
  async whileHosts<T>(response: "keep" | "refuse", work: Promise<T>): Promise<T> {
    const responder = setInterval(() => this.remote.waiting[0]?.[response](), 0);
    return work.finally(() => clearInterval(responder));
  }
}

/** Calls of a store whose segments of 4 KiB all go to other nodes. */
const smallRemote = (settings = {}) => new Calls({}, { isRemote: true, ...settings });

describe("SpillAppend", () => {
  test("a batch that is repeated, or arrives again after later batches, adds nothing", async () => {
    const calls = new Calls({ memoryBytes: 4 * MIB, diskBytes: 0 });
    const writer = await calls.addWriter();
    for (const from of [0, 0, 5_000, 0, 10_000, 5_000])
      await calls.append(writer, from, from + 5_000);
    expect(await checkAll(calls.store)).toBe(15_000);
  });

  test("each writer has its own count, and a batch after a gap is refused", async () => {
    const calls = new Calls();
    const [one, other] = [await calls.addWriter(), await calls.addWriter()];
    await calls.append(one, 0, 3);
    const error = await expectCode(calls.append(other, 3, 6), "invalid_argument");
    expect(error.message).toContain(`first is 3, but writer ${other} has appended 0 records`);
    await calls.append(other, 0, 3);
    expect(calls.store.count).toBe(6);
  });

  test("a duplicate that arrives while its twin waits for a buffer adds nothing", async () => {
    const calls = smallRemote();
    const writer = await calls.addWriter();
    const first = calls.append(writer, 0, 1_000);
    await until(() => calls.remote.waiting.length === 2);
    const twins = Promise.all([first, calls.append(writer, 0, 1_000)]);
    await calls.whileHosts("keep", twins);
    expect(await checkAll(calls.store)).toBe(1_000);
  });

  test("a batch that failed half-way with no_space continues where it stopped", async () => {
    const calls = smallRemote();
    const writer = await calls.addWriter();
    await expectCode(calls.whileHosts("refuse", calls.append(writer, 0, 1_000)), "no_space");
    expect(calls.store.count).toBeWithin(1, 1_000);
    await calls.whileHosts("keep", calls.append(writer, 0, 1_000));
    expect(await checkAll(calls.store)).toBe(1_000);
  });

  test("a record that the store takes after its call's timeout is counted, and its memory is held until then", async () => {
    const calls = smallRemote();
    const writer = await calls.addWriter();
    const [late] = lookedAtLater([calls.append(writer, 0, 1_000)]);
    await until(() => calls.remote.waiting.length === 2);
    calls.clock.pass(TIMEOUT_MS);
    await expectCode(late, "timeout");
    const before = calls.store.count;
    expect(calls.memory.used.requests).toBeGreaterThan(100_000);
    calls.remote.waiting[0]?.keep();
    await until(() => calls.memory.used.requests === 0);
    expect(calls.store.count).toBe(before + 1);
    await calls.whileHosts("keep", calls.append(writer, 0, 1_000));
    expect(await checkAll(calls.store)).toBe(1_000);
  });

  test("records of all sizes come back as they were sent", async () => {
    const calls = new Calls({ memoryBytes: 16 * MIB, diskBytes: 0 });
    const sizes = Array.from({ length: 60_000 }, (_, i) => (i % 5_000 === 7 ? 70_000 : i % 3));
    const sent = sizes.map((size, i) => record(i, size).subarray(0, size));
    const request = { handle: calls.store.handle, writer: await calls.addWriter() };
    for (let first = 0; first < sent.length; first += 20_000) {
      const records = batchOf(sent.slice(first, first + 20_000));
      await calls.call(spillAppend, { ...request, first: BigInt(first), records });
    }
    const read: Uint8Array[] = [];
    while (read.length < sent.length) read.push(...(await calls.fetch(read.length)).records);
    expect(Bun.deepEquals(read, sent)).toBe(true);
  });

  const offsets = (...numbers: number[]) => new Uint8Array(new Int32Array(numbers).buffer);
  const values = new Uint8Array(4);
  test.each([
    ["offsets that fall", { records: { values, offsets: offsets(0, 5, 4) } }, "invalid_argument"],
    ["negative offsets", { records: { values, offsets: offsets(0, -1, 4) } }, "invalid_argument"],
    ["offsets that end early", { records: { values, offsets: offsets(0, 3) } }, "invalid_argument"],
    ["values without offsets", { records: { values } }, "invalid_argument"],
    ["no writer", { writer: 0n }, "invalid_argument"],
    ["an unknown writer", { writer: 2n ** 63n }, "not_found"],
    ["a name", { handle: "a" }, "invalid_argument"],
    ["an unknown handle", { handle: "hedgerow-spill:x" }, "not_found"],
    ["over 1 MiB", { records: numberedBatch(0, 2, MIB / 2) }, "too_large"],
    ["a record above the maximum", { records: numberedBatch(0, 1, 4 * MIB + 1) }, "too_large"],
  ] as const)("a request with %s is refused, and adds nothing", async (_, fault, code) => {
    const calls = new Calls();
    const valid = { handle: calls.store.handle, records: numberedBatch(0, 1) };
    const writer = await calls.addWriter();
    await expectCode(calls.call(spillAppend, { ...valid, writer, ...fault }), code);
    expect(calls.store.stats()).toMatchObject({ records: 0, references: 0 });
  });

  test("a store forgets the writer that called least recently", async () => {
    const calls = new Calls();
    const [active, idle] = [await calls.addWriter(), await calls.addWriter()];
    await calls.append(active, 0, 0);
    for (let i = 1; i < MAX_WRITERS; i++) await calls.addWriter();
    await expectCode(calls.append(idle, 0, 1), "not_found");
    await calls.append(active, 0, 1);
  });

  test("calls beyond maxCalls are overloaded, and SpillFree ends those in progress", async () => {
    const calls = smallRemote({ maxCalls: 1 });
    const writer = await calls.addWriter();
    const [waiting] = lookedAtLater([calls.append(writer, 0, 1_000)]);
    await until(() => calls.remote.waiting.length === 2);
    await expectCode(calls.fetch(0), "overloaded");
    await calls.call(spillFree, { handle: calls.store.handle });
    await expectCode(waiting, "not_found");
  });
});

describe("SpillFetch", () => {
  test("a response fills a batch, ends at `to`, and is empty only at the end", async () => {
    const calls = new Calls();
    const writer = await calls.addWriter();
    for (const from of [0, 10_000]) await calls.append(writer, from, from + 10_000);
    const fitting = Math.floor((MAX_BATCH_BYTES - 4) / 104);
    const shapeOf = async (from: number, to?: number) => {
      const response = await calls.fetch(from, to);
      if (response.records.length > 0) expect(response.records.at(0)).toEqual(record(from));
      return [response.records.length, response.to];
    };
    expect(await shapeOf(3)).toEqual([fitting, 20_000]);
    expect(await shapeOf(3, 5)).toEqual([2, 5]);
    expect(await shapeOf(19_999, 30_000)).toEqual([1, 20_000]);
    expect(await shapeOf(20_000)).toEqual([0, 20_000]);
    expect(await shapeOf(30_000)).toEqual([0, 20_000]);
    expect(await shapeOf(0, 0)).toEqual([0, 0]);
  });

  test("a response keeps its bytes when the store's memory is used again", async () => {
    const calls = new Calls();
    await calls.append(await calls.addWriter(), 0, 1);
    const { records } = await calls.fetch(0);
    for await (const view of calls.store.reader()) view.fill(255);
    expect(records.at(0)).toEqual(record(0));
  });

  const RECORD_BYTES = 100_000;
  /** Records of a segment of 4 MiB. */
  const PER_SEGMENT = 41;

  /** Calls of a store with that many segments of 4 MiB at other nodes. `loads` counts their transfers back. */
  async function remoteStore(segments: number, containerBytes = Infinity) {
    const calls = new Calls({ diskBytes: 64 * MIB }, { isRemote: true, containerBytes });
    const writer = await calls.addWriter();
    for (let from = 0; from <= segments * PER_SEGMENT; from += 10)
      await calls.whileHosts("keep", calls.append(writer, from, from + 10, RECORD_BYTES));
    const isMoved = () => calls.store.stats().tiers.remoteMemory.segments === segments;
    await calls.whileHosts("keep", until(isMoved));
    const seen = { loads: 0, mostBytes: 0 };
    const { bring } = calls.remote;
    calls.remote.bring = (...given) => {
      seen.loads++;
      bring(...given);
    };
    const read = async (from: number, to: number) => {
      for (let next = from; next < to;) {
        for (const got of (await calls.fetch(next, to)).records)
          expect(Buffer.compare(got, record(next++, RECORD_BYTES))).toBe(0);
        seen.mostBytes = Math.max(seen.mostBytes, calls.memory.used.responses);
      }
    };
    return { calls, seen, read, bring };
  }

  test("readers at one position load each segment once, and leave nothing in memory", async () => {
    const { calls, seen, read } = await remoteStore(4);
    await Promise.all([read(0, calls.store.count), read(0, calls.store.count)]);
    expect(seen.loads).toBe(4);
    expect(seen.mostBytes).toBeWithin(4 * MIB, 8 * MIB);
    expect(calls.memory.used.responses).toBe(0);
  });

  test("readers at many positions stay within half of the memory for clients", async () => {
    const { calls, seen, read } = await remoteStore(6, 136 * MIB);
    const starts = [0, 1, 2, 3, 4, 5].map((segment) => segment * PER_SEGMENT);
    await Promise.all(starts.map((from) => read(from, from + PER_SEGMENT)));
    expect(seen.mostBytes).toBeWithin(4 * MIB, calls.memory.limit / 2);
  });

  test.each([
    ["after some seconds", (calls: Calls) => calls.clock.pass(KEPT_MS)],
    ["with their store", (calls: Calls) => calls.store.close()],
  ])("the segments of a reader that stops are no reference, and end %s", async (_, end) => {
    const { calls } = await remoteStore(2);
    await calls.fetch(0);
    expect(calls.store.stats().references).toBe(0);
    expect(calls.memory.used.responses).toBeGreaterThan(4 * MIB);
    await end(calls);
    expect(calls.memory.used.responses).toBe(0);
  });

  test("a segment that cannot be loaded fails with its range, after the records before it, and is tried again", async () => {
    const { calls, read, bring } = await remoteStore(2);
    await calls.fetch(0, 1);
    calls.remote.bring = () => {
      throw new HedgerowError("out_of_reach", "its node does not respond");
    };
    await read(0, 2 * PER_SEGMENT).then(
      () => expect.unreachable(),
      ({ code, lost }: HedgerowError) =>
        expect([code, lost]).toEqual(["out_of_reach", { from: PER_SEGMENT, to: 2 * PER_SEGMENT }]),
    );
    calls.remote.bring = bring;
    await read(PER_SEGMENT, 2 * PER_SEGMENT);
  });
});

describe("a handle", () => {
  test("names one store, and no later one of the same name", async () => {
    const calls = new Calls({ memoryBytes: MIB, diskBytes: 0 });
    const { handle } = calls.store;
    await calls.append(await calls.addWriter(), 0, 2);
    const status = { handle, name: "a", maxRecordBytes: MIB / 16, references: 0, diskUsed: 0n };
    const localMemory = { records: 2n, bytes: 200n, segments: 1 };
    for (const store of ["a", handle])
      expect((await calls.call(spillFind, { store })).store).toMatchObject({
        ...status,
        localMemory,
      });
    const other = await expectCode(
      calls.call(spillOpen, { name: "a", limits: { diskBytes: 1n } }),
      "other_limit",
    );
    expect(other.message).toMatch(
      /a disk limit of \d+ bytes, not 1: close it first, or omit that limit$/,
    );
    for (let i = 0; i < 2; i++) await calls.call(spillFree, { handle });
    expect((await calls.call(spillOpen, { name: "a" })).store?.handle).not.toBe(handle);
    const error = await expectCode(calls.call(spillFind, { store: handle }), "not_found");
    expect(error.message).toBe("spill store a was closed 0 s ago: create it again");
    await expectCode(calls.call(spillOpen, { name: handle }), "invalid_argument");
  });

  test("delays the store's expiry with each call", async () => {
    const calls = new Calls({ expiryMs: 1_000 });
    const uses = [
      () => calls.call(spillOpen, { name: "a" }),
      () => calls.call(spillFind, { store: calls.store.handle }),
      () => calls.addWriter(),
      () => calls.append(1n, 0, 0),
      () => calls.fetch(0),
      () => calls.fetch(0),
    ];
    for (const use of uses) {
      calls.clock.pass(999);
      await use();
    }
    calls.clock.pass(1_000);
    expect((await expectCode(calls.fetch(0), "not_found")).message).toContain("expired");
  });
});

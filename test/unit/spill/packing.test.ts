import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import { checksumOf } from "../../../src/spill/checksum.ts";
import type { Packed, RemoteSegments } from "../../../src/spill/catalog.ts";
import { CompressedSegments, pack, unpack } from "../../../src/spill/remote/packing.ts";
import type { Layout, ArrowSegment } from "../../../src/spill/arrow-segment.ts";
import { storeBesideHost } from "./fake-host.ts";
import { checkAll, outcomeOf, pour, random, record } from "../../kit/spill.ts";
import { MB, RECORD_BYTES, SpillCluster, used } from "./nodes.ts";

const never = new AbortController().signal;

/** A segment with these pieces. */
function sealedOf(...pieces: Uint8Array[]): ArrowSegment {
  const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
  return { pieces, layout: { bytes } as Layout };
}

const text = (bytes: number) =>
  Buffer.from("spill-over store, ".repeat(bytes / 18 + 1)).subarray(0, bytes);

async function packed(sealed: ArrowSegment): Promise<{ bytes: Uint8Array; packed: Packed }> {
  const smaller = await pack(sealed, never);
  if (smaller === null) throw new Error("the segment was not compressed");
  const bytes = Buffer.concat(smaller.pieces);
  expect(smaller.packed.bytes).toBe(bytes.length);
  return { bytes, packed: smaller.packed };
}

test("compressed data is restored unchanged, whatever its lengths", async () => {
  for (const length of [1, 17, 4_096, MB - 20, MB - 19, MB, 2 * MB + 1, 9 * MB]) {
    const sealed = sealedOf(text(10), new Uint8Array(300), text(length), new Uint8Array(9));
    const { bytes, packed: how } = await packed(sealed);
    expect(bytes.length).toBeLessThan(sealed.layout.bytes * 0.9);
    const into = random(sealed.layout.bytes);
    await unpack(bytes, how, into);
    expect(Buffer.compare(into, Buffer.concat(sealed.pieces))).toBe(0);
  }
});

test("data that would save less than a tenth stays uncompressed", async () => {
  expect(await pack(sealedOf(random(100)), never)).toBeNull();
  expect(await pack(sealedOf(random(3 * MB)), never)).toBeNull();
  expect(await pack(sealedOf(random(92_000), text(8_000)), never)).toBeNull();
  expect(await pack(sealedOf(random(80_000), text(20_000)), never)).not.toBeNull();
});

test("changed compressed bytes are data_lost, wherever they differ, and never decompressed", async () => {
  const sealed = sealedOf(text(MB + 5_000), random(20_000));
  const { bytes, packed: how } = await packed(sealed);
  const into = new Uint8Array(sealed.layout.bytes);
  for (let at = 0; at < bytes.length; at++) {
    const damaged = new Uint8Array(bytes);
    damaged[at] = (damaged[at] as number) ^ (1 << (at % 8));
    const outcome = await outcomeOf(unpack(damaged, how, into));
    if (outcome !== "data_lost") throw new Error(`a bit at ${at} was not noticed: ${outcome}`);
  }
  for (const cut of [bytes.subarray(1), bytes.subarray(0, -1), bytes.subarray(0, 0)]) {
    expect(await outcomeOf(unpack(cut, how, into))).toBe("data_lost");
  }
  expect(into.every((byte) => byte === 0)).toBe(true);
});

test("frames of the wrong length, or invalid ones, are data_lost, not a crash", async () => {
  const { bytes, packed: how } = await packed(sealedOf(text(2 * MB + 100)));
  for (const length of [2 * MB + 99, 2 * MB + 101, MB + 7, 0]) {
    expect(await outcomeOf(unpack(bytes, how, new Uint8Array(length)))).toBe("data_lost");
  }
  const plain = text(1_000);
  const wrong = { bytes: 1_000, frames: [1_000], checksums: [checksumOf(plain)] };
  expect(await outcomeOf(unpack(plain, wrong, new Uint8Array(1_000)))).toBe("data_lost");
});

test("the compression ends when its signal aborts", async () => {
  const closed = AbortSignal.abort(new HedgerowError("not_found", "closed"));
  expect(await outcomeOf(pack(sealedOf(text(MB)), closed))).toBe("not_found");
});

test("compressed data is freed once it is acknowledged, but not while a failed transfer may still send it", async () => {
  for (const failures of [0, 1]) {
    let sent: readonly Uint8Array[] = [];
    const inner: RemoteSegments = {
      async put({ pieces, layout }, _signal, onFailed) {
        sent = pieces;
        for (let i = 0; i < failures; i++) onFailed?.();
        return { tier: "remoteMemory", host: "127.0.0.1:1", id: 1, layout };
      },
      async fetch() {},
      forget() {},
      free() {},
    };
    const { packed: how } = await new CompressedSegments(inner).put(sealedOf(text(3 * MB)), never);
    expect(sent.map(({ length }) => length)).toEqual(
      how?.frames.map((length) => (failures === 0 ? 0 : length)) ?? [],
    );
  }
});

const remoteOf = (store: SpillStore) => {
  const { remoteMemory, remoteDisk } = store.stats().tiers;
  return {
    bytes: remoteMemory.bytes + remoteDisk.bytes,
    segments: remoteMemory.segments + remoteDisk.segments,
  };
};

test("compressed segments count their compressed size on other nodes, and are read in order, twice, by index and as files", async () => {
  const { owner, host } = new SpillCluster(2, { compression: "zstd" });
  const store = owner.spill.store("a");
  await pour(store, 0, 30_000, RECORD_BYTES); // uncompressed they exceed the limits of both nodes
  const remote = remoteOf(store);
  expect(remote.bytes).toBeGreaterThan(20 * MB);
  expect(used(host)).toBeWithin(1, remote.bytes / 10);
  for (let pass = 0; pass < 2; pass++) expect(await checkAll(store, RECORD_BYTES)).toBe(30_000);
  for (const index of [6_000, 20_000, 29_999]) {
    expect(await store.at(index)).toEqual(record(index, RECORD_BYTES));
  }
  let files = 0;
  for await (const file of store.arrowFiles()) {
    expect(Buffer.from(file.subarray(0, 6)).toString()).toBe("ARROW1");
    files++;
  }
  expect(files).toBeGreaterThanOrEqual(remote.segments);
  await store.close();
  expect(used(owner)).toBe(0);
});

test("incompressible records are sent unchanged", async () => {
  const { owner, host } = new SpillCluster(2, { compression: "zstd" });
  const store = owner.spill.store("a");
  const records = Array.from({ length: 9_000 }, () => random(RECORD_BYTES));
  await using writer = store.writer();
  await writer.appendAll(records);
  const { bytes } = remoteOf(store);
  expect(bytes).toBeGreaterThan(2 * MB);
  expect(used(host)).toBeGreaterThan(bytes);
  const read = await Array.fromAsync(store.reader(), (got) => Buffer.from(got));
  expect(Buffer.compare(Buffer.concat(read), Buffer.concat(records))).toBe(0);
});

test("a flipped bit in a compressed segment on another node: readers get the range, and continue after it", async () => {
  const { host, store } = await storeBesideHost(6_000, { compression: "zstd" });
  expect(host.segments.size).toBeGreaterThan(3);
  const [bytes = new Uint8Array(0)] = host.segments.values();
  expect(bytes.length).toBeLessThan(30_000); // the segment is compressed
  const ranges = new Set<string>();
  for (let at = 0; at < bytes.length; at += 64) {
    bytes[at] = (bytes[at] as number) ^ 0x10;
    const error = await checkAll(store).catch((thrown: unknown) => thrown);
    bytes[at] = (bytes[at] as number) ^ 0x10;
    if (!HedgerowError.is(error, "data_lost")) throw new Error(`a bit at ${at} was not noticed`);
    const { from = 0, to = 0 } = error.lost ?? {};
    ranges.add(`${from} to ${to}`);
    expect(await checkAll(store, 100, to)).toBe(6_000 - to);
  }
  expect(ranges.size).toBe(1);
  expect(await checkAll(store)).toBe(6_000);
});

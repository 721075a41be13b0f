import { expect, test } from "bun:test";
import { Budget } from "../../../src/spill/budget.ts";
import { encodeArrow, loadArrow } from "../../../src/spill/arrow-segment.ts";
import { bufferBytes, BufferPool } from "../../../src/spill/buffer-pool.ts";
import { StoredSegment } from "../../../src/spill/catalog.ts";
import { MAX_SEGMENT_BYTES } from "../../../src/spill/limits.ts";
import { Loader } from "../../../src/spill/loader.ts";
import { Segment } from "../../../src/spill/segment.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

function world(limit = 1_000) {
  const clock = new ManualClock();
  const node = new Budget(limit);
  return { clock, node, buffers: new BufferPool(clock, node) };
}

test("a freed buffer is reused for the next one of its size, the last one first", () => {
  const { buffers } = world();
  const [first, second] = [buffers.get(100), buffers.get(100)];
  buffers.put(first);
  buffers.put(second);
  expect(buffers.keptBytes).toBe(200);
  expect(buffers.get(101).bytes).not.toBe(first.bytes);
  expect(buffers.get(100).bytes).toBe(second.bytes);
  expect(buffers.get(100).bytes).toBe(first.bytes);
  expect(buffers.keptBytes).toBe(0);
});

test("an unused buffer is dropped after half a minute, however often others are reused", () => {
  const { clock, buffers } = world();
  buffers.put(buffers.get(100));
  for (let i = 0; i < 4; i++) {
    clock.pass(9_000);
    buffers.put(buffers.get(200));
    expect([buffers.keptBytes, clock.timers.size]).toEqual([i < 3 ? 300 : 200, 1]);
  }
  clock.pass(29_999);
  expect([buffers.keptBytes, clock.timers.size]).toEqual([200, 1]);
  clock.pass(1);
  expect([buffers.keptBytes, clock.timers.size]).toEqual([0, 0]);
});

test("the pool has a timer only while it keeps a buffer", () => {
  const { clock, node, buffers } = world();
  buffers.put(buffers.get(100));
  expect([buffers.keptBytes, clock.timers.size]).toEqual([100, 1]);
  const used = buffers.get(100);
  expect([buffers.keptBytes, clock.timers.size]).toEqual([0, 0]);
  buffers.put(used);
  node.take(1_000);
  buffers.get(1_000);
  expect([buffers.keptBytes, clock.timers.size]).toEqual([0, 0]);
});

test("a buffer that is freed after the stop leaves no timer", () => {
  const { clock, buffers } = world();
  const late = buffers.get(100);
  buffers.put(buffers.get(100));
  buffers.stop();
  buffers.put(late);
  expect([buffers.keptBytes, clock.timers.size]).toEqual([0, 0]);
});

test("the oldest kept buffers are dropped for used memory, and no more than necessary", () => {
  const { clock, node, buffers } = world();
  const made = [300, 200, 301].map((size) => buffers.get(size));
  for (const buffer of made) {
    buffers.put(buffer);
    clock.pass(1);
  }
  node.take(450);
  buffers.get(450);
  expect(buffers.keptBytes).toBe(501);
  expect(buffers.get(301)).toEqual({ bytes: made[2]?.bytes as never, pins: 0 });
});

test("a buffer that a reader uses is not reused; a full node keeps the buffers of at most two segments", () => {
  const { node, buffers } = world();
  node.take(1_001);
  const get = () => buffers.get(MAX_SEGMENT_BYTES);
  const [read, first, second, third] = [get(), get(), get(), get()];
  buffers.put({ ...read, pins: 1 });
  expect(buffers.keptBytes).toBe(0);
  for (const one of [first, second, third]) buffers.put(one);
  expect(buffers.keptBytes).toBe(2 * MAX_SEGMENT_BYTES);
});

test("a reader frees only memory that was new to it, since a failed transfer may still send the rest", async () => {
  const { node: memory, buffers } = world(1_000_000);
  const segment = new Segment({ size: 4_096, expected: 1, buffers, memory, staged: false });
  segment.append(new Uint8Array(10));
  await loadArrow();
  const sent = buffers.get(bufferBytes(encodeArrow(segment).layout.bytes));
  buffers.put(sent);
  const loader = new Loader("s", null, buffers);
  const stored = new StoredSegment(0, { tier: "localMemory", segment });
  const [reused, made] = [await loader.file(stored), await loader.file(stored)];
  expect(reused.content.buffer).toBe(sent.bytes.buffer);
  buffers.stop(); // it keeps no more buffers
  reused.release();
  made.release();
  expect(sent.bytes.length).toBeGreaterThan(0);
  expect(made.content.length).toBe(0);
});

test("a dropped buffer is freed at once if only fetched segments have used it", () => {
  const { node, buffers } = world();
  const [sent, both, fetched] = [
    buffers.get(100),
    buffers.getForFetch(200),
    buffers.getForFetch(300),
  ];
  buffers.put(both);
  expect(buffers.get(200).bytes).toBe(both.bytes); // for a segment that may be sent
  for (const buffer of [sent, both, fetched]) buffers.put(buffer);
  node.take(1_000);
  buffers.get(1_000);
  expect(buffers.keptBytes).toBe(0);
  expect([sent, both, fetched].map(({ bytes }) => bytes.length)).toEqual([100, 200, 0]);
});

test("fetched segments of different lengths reuse a buffer of up to twice the length", () => {
  const { buffers } = world();
  const first = buffers.getForFetch(200);
  buffers.put(first);
  expect(buffers.getForFetch(99).bytes).toHaveLength(99);
  expect(buffers.getForFetch(201).bytes).toHaveLength(201);
  expect(buffers.getForFetch(100).bytes).toBe(first.bytes);
});

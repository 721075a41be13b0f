import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Batch } from "../../../src/spill/batch.ts";
import { Budget } from "../../../src/spill/budget.ts";
import { BufferPool, type RecordBuffer } from "../../../src/spill/buffer-pool.ts";
import { Segment, segmentBytes } from "../../../src/spill/segment.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { checkAll, FakeFiles, localStore, outcomeOf, record } from "../../kit/spill.ts";

/** Fails like a system without memory while `none` is true. */
class ScarceBuffers extends BufferPool {
  none = false;

  override get(size: number): RecordBuffer {
    if (this.none) throw new RangeError("Out of memory");
    return super.get(size);
  }
}

function world() {
  const clock = new ManualClock();
  const memory = new Budget(1 << 20);
  const buffers = new ScarceBuffers(clock, memory);
  const segmentOf = (size: number, expected: number) => {
    memory.take(segmentBytes(size, expected));
    return new Segment({ size, expected, buffers, memory, staged: false });
  };
  return { clock, memory, buffers, segmentOf };
}

test("records of all lengths are stored as appended, also in reused buffers", async () => {
  const { memory, buffers, segmentOf } = world();
  const runs = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 300 });
  await fc.assert(
    fc.property(runs, fc.nat(100), (records, expected) => {
      const segment = segmentOf(4_096, expected);
      const taken = records.filter((one) => segment.append(one));
      expect(memory.used).toBe(segment.allocated);
      expect([...Batch.of(segment, 0, 0, segment.count)]).toEqual(taken);
      segment.free();
      expect(memory.used).toBe(0);
    }),
  );
  expect(buffers.keptBytes).toBeGreaterThan(0);
});

test("offsets are reused for a segment that expects a similar number of records, but not while a reader has them", () => {
  const { segmentOf } = world();
  const first = segmentOf(4_096, 500);
  first.free();
  const second = segmentOf(4_096, 505);
  expect(second.offsets.buffer).toBe(first.offsets.buffer);
  second.pin();
  second.free();
  expect(segmentOf(4_096, 505).offsets.buffer).not.toBe(first.offsets.buffer);
});

test("a reader's records stay valid while the offsets grow", () => {
  const { segmentOf } = world();
  const segment = segmentOf(64 << 10, 10);
  for (let i = 0; i < 60; i++) segment.append(record(i, 4));
  const batch = Batch.of(segment, 0, 0, 60);
  for (let i = 60; i < 1_000; i++) segment.append(record(i, 4));
  expect(segment.count).toBe(1_000);
  expect([...batch]).toEqual(Array.from({ length: 60 }, (_, i) => record(i, 4)));
});

test("a segment for which the system has no memory takes nothing from the budget, nor do offsets that cannot grow", async () => {
  const { memory, buffers, segmentOf } = world();
  buffers.none = true;
  expect(await outcomeOf(() => segmentOf(4_096, 10))).toBe("no_space");
  expect(memory.used).toBe(0);
  buffers.none = false;
  const segment = segmentOf(4_096, 10);
  const before = memory.used;
  for (let i = 0; i < 63; i++) expect(segment.append(record(i, 4))).toBe(true);
  buffers.none = true;
  expect(await outcomeOf(() => segment.append(record(63, 4)))).toBe("no_space");
  expect([segment.count, memory.used]).toEqual([63, before]);
  buffers.none = false;
  expect(segment.append(record(63, 4))).toBe(true);
  expect([...Batch.of(segment, 0, 0, 64)]).toEqual(
    Array.from({ length: 64 }, (_, i) => record(i, 4)),
  );
});

test("while the system has no memory appends fail; nothing is lost, and later appends succeed", async () => {
  const { clock, memory, buffers } = world();
  const limits = { memoryBytes: 16 << 10, diskBytes: 8 << 20 };
  const files = new FakeFiles();
  const { store, disk } = localStore(limits, { clock, memory, buffers, files });
  const writer = store.writer();
  const append = (i: number) => outcomeOf(() => writer.append(record(i)));
  let count = 0;
  for (let round = 0; round < 5; round++) {
    for (const until = count + 12_000; count < until; count++) {
      expect(await append(count)).toBeUndefined();
    }
    const used = memory.used;
    buffers.none = true;
    const long = record(0, store.maxRecordBytes);
    await outcomeOf(() => writer.append(long));
    while ((await append(count)) === undefined) count++;
    for (let i = 0; i < 20; i++) expect(await append(count)).toBe("no_space");
    expect(memory.used).toBeLessThanOrEqual(used);
    buffers.none = false;
  }
  expect(await checkAll(store)).toBe(count);
  await writer.close();
  await store.close();
  expect([memory.used, disk.used]).toEqual([0, 0]);
});

// A store for each partition: hundreds on one node, with the manifest's 128 MiB.
import { expect, test } from "bun:test";
import type { SpillStore } from "../../../src/api/spill.ts";
import { loadArrow } from "../../../src/spill/arrow-segment.ts";
import { IDLE_MS } from "../../../src/spill/appender.ts";
import { MAX_OVERDRAFT_BYTES } from "../../../src/spill/limits.ts";
import type { Spill } from "../../../src/spill/spill.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { checkAll, FakeFiles, outcomeOf, pour, record, spillOf } from "../../kit/spill.ts";

const MIB = 2 ** 20;
const STORES = 500;

function nodeWith(settings: { readonly memoryBytes?: number; readonly files?: FakeFiles } = {}) {
  const clock = new ManualClock();
  const spill = spillOf({ clock, memoryBytes: 128 * MIB, diskBytes: 1_024 * MIB, ...settings });
  return { clock, spill };
}

function partitionsOf(spill: Spill): SpillStore[] {
  return Array.from({ length: STORES }, (_, i) => spill.store(`partition ${i}`));
}

test("500 stores of one record fit, and soon hold only their records", async () => {
  const { clock, spill } = nodeWith();
  const stores = partitionsOf(spill);
  for (const store of stores) await pour(store, 0, 1);
  expect(spill.memory.used).toBeLessThan(STORES * 5_000);
  clock.pass(2 * IDLE_MS);
  expect(spill.memory.used).toBeLessThan(STORES * 500);
  for (const store of stores) expect(await checkAll(store)).toBe(1);
  await spill.stop();
  expect(spill.memory.used).toBe(0);
});

test("a store that is no longer written frees the rest of its last segment, and later continues it", async () => {
  const { clock, spill } = nodeWith();
  const store = spill.store("a");
  await pour(store, 0, 9_000, 1_000);
  expect(spill.memory.used).toBeGreaterThan(16 * MIB);
  const { value: batch } = await store.reader({ from: 8_999 }).batches().next();
  clock.pass(2 * IDLE_MS);
  expect(spill.memory.used).toBeLessThan(9_000_000 * 1.05);
  await pour(store, 9_000, 16_000, 1_000);
  expect(batch.at(0), "a reader keeps its view").toEqual(record(8_999, 1_000));
  expect(store.stats().tiers.localMemory.segments).toBe(2);
  expect(await checkAll(store, 1_000)).toBe(16_000);
});

test("empty records survive each change of their segment's size", async () => {
  const { clock, spill } = nodeWith();
  const store = spill.store("a");
  await using writer = store.writer();
  for (let i = 1; i <= 5_000; i++) {
    await writer.append("");
    if (i % 1_023 === 0) clock.pass(2 * IDLE_MS);
  }
  expect(store.stats().tiers.localMemory).toEqual({ segments: 1, records: 5_000, bytes: 0 });
});

const RECORD_BYTES = 100_000;
/** 500 stores of these hold more than all staging buffers. */
const RECORDS = 4;
const MAX_USED_BYTES = 2 * MAX_OVERDRAFT_BYTES + MIB;

test.each([
  [
    "one after another",
    async (stores: SpillStore[]) => {
      for (const store of stores) await pour(store, 0, RECORDS, RECORD_BYTES);
    },
  ],
  [
    "all at once",
    (stores: SpillStore[]) => Promise.all(stores.map((one) => pour(one, 0, RECORDS, RECORD_BYTES))),
  ],
])("500 stores that exceed the memory go to disk, if they are written %s", async (_, write) => {
  await loadArrow();
  const { spill } = nodeWith({ memoryBytes: 0, files: new FakeFiles() });
  const stores = partitionsOf(spill);
  await write(stores);
  expect(spill.memory.used).toBeLessThan(MAX_USED_BYTES);
  for (const store of stores) expect(await checkAll(store, RECORD_BYTES)).toBe(RECORDS);
});

test("without a disk a full node refuses further records, and keeps those of all stores", async () => {
  const { spill } = nodeWith({ memoryBytes: 0 });
  const stores = partitionsOf(spill);
  const outcomes = new Set<unknown>();
  for (const store of stores) outcomes.add(await outcomeOf(pour(store, 0, RECORDS, RECORD_BYTES)));
  expect([...outcomes]).toEqual([undefined, "no_space"]);
  expect(spill.memory.used).toBeLessThan(MAX_USED_BYTES);
  const [first] = stores as [SpillStore];
  await pour(first, RECORDS, RECORDS + 1, RECORD_BYTES); // its buffer has space
  for (const store of stores) expect(await checkAll(store, RECORD_BYTES)).toBe(store.count);
});

import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { SpillStore } from "../../../src/api/spill.ts";
import {
  checkAll,
  FakeFiles,
  fill,
  flipBit,
  Folder,
  outcomeOf,
  pour,
  record,
  spillOf,
  systemError,
  unlinkedFiles,
} from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";

const ON_DISK = { memoryBytes: 0, diskBytes: 1 << 20 };

for (const [code, fix] of [
  ["ENOSPC", "free space on the disk of the spill directory"],
  ["EIO", "check the disk of the spill directory"],
] as const) {
  test(`${code} fails the write with its reason; appended records can be read; free space lets it continue`, async () => {
    const files = new FakeFiles();
    const spill = spillOf({ files });
    const store = spill.store("a", { memoryBytes: 128 << 10, diskBytes: 4 << 20 });
    await pour(store, 0, 10_000);
    files.failure = systemError(code);
    const error = await fill(store);
    expect(error.code).toBe("no_space");
    expect(error.message).toContain(code);
    expect(error.message).toEndWith(`${fix}, or close stores`);
    const { count } = store;
    expect(await checkAll(store)).toBe(count);
    await fill(store);
    expect(store.count).toBeLessThan(count + 3_000);
    expect(store.stats().diskUsed).toBe(
      files.files.filter((file) => !file.closed).reduce((sum, file) => sum + file.bytes.length, 0),
    );
    files.failure = null;
    const total = store.count + 10_000;
    await pour(store, store.count, total);
    expect(await checkAll(store)).toBe(total);
    await store.close();
    expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
    expect(files.files.every((file) => file.closed)).toBe(true);
  });
}

test("without a writable directory an append fails with its path, and appended records can be read", async () => {
  const store = spillOf({ folder: "/proc/none" }).store("a", ON_DISK);
  const error = await fill(store);
  expect(error.code).toBe("no_space");
  expect(error.message).toContain("/proc/none");
  expect(await checkAll(store)).toBe(store.count);
});

test("the store's limits hold, and a full store fails the write", async () => {
  const files = new FakeFiles();
  const spill = spillOf({ files });
  const limits = { memoryBytes: 1 << 20, diskBytes: 2 << 20 };
  const store = spill.store("a", limits);
  const error = await fill(store);
  expect(error.code).toBe("no_space");
  expect(error.message).toContain("its limits allow no more on this node");
  const { memoryUsed, diskUsed } = store.stats();
  expect(memoryUsed).toBeLessThanOrEqual(limits.memoryBytes);
  expect(diskUsed).toBeLessThanOrEqual(limits.diskBytes);
  expect(memoryUsed).toBeGreaterThan(limits.memoryBytes * 0.85);
  expect(diskUsed).toBeGreaterThan(limits.diskBytes * 0.9);
  expect(diskUsed).toBe(files.files.reduce((sum, file) => sum + file.bytes.length, 0));
  expect([spill.memory.used, spill.disk.used]).toEqual([memoryUsed, diskUsed]);
  expect(await checkAll(store)).toBe(store.count);
});

test("stores share the node's limits, and one gets the space that another frees", async () => {
  const files = new FakeFiles();
  const spill = spillOf({ files, memoryBytes: 2 << 20, diskBytes: 2 << 20 });
  const one = spill.store("one");
  const other = spill.store("other");
  await pour(other, 0, 1_000);
  await fill(one);
  expect((await fill(other)).code).toBe("no_space");
  const staging = 2 * other.maxRecordBytes * 1.2;
  expect(spill.memory.used).toBeLessThanOrEqual(spill.memory.limit + staging);
  expect(spill.disk.used).toBeLessThanOrEqual(spill.disk.limit);
  expect(await checkAll(one)).toBe(one.count);
  await one.close();
  const total = other.count + 10_000;
  await pour(other, other.count, total);
  expect(await checkAll(other)).toBe(total);
});

test("limits above the node's allow all that the node has", async () => {
  const files = new FakeFiles();
  const spill = spillOf({ files, memoryBytes: 4 << 20, diskBytes: 64 << 20 });
  const store = spill.store("a", { memoryBytes: 2 ** 40, diskBytes: 2 ** 40 });
  await pour(store, 0, 400_000); // its segments are of 8 MiB
  const { tiers } = store.stats();
  expect(tiers.localMemory.bytes).toBeGreaterThan(1 << 20);
  expect(tiers.localDisk.bytes).toBeGreaterThan(4 << 20);
  expect(await checkAll(store)).toBe(400_000);
});

test("a store without free memory uses memory again once it is free", async () => {
  const spill = spillOf({ memoryBytes: 2 << 20, diskBytes: 0 });
  const one = spill.store("one");
  const other = spill.store("other");
  await fill(one);
  await fill(other);
  await one.close();
  const total = other.count + 10_000;
  await pour(other, other.count, total);
  expect(await checkAll(other)).toBe(total);
  expect(spill.memory.used).toBeLessThanOrEqual(spill.memory.limit);
});

test("a store without disk and other nodes holds as much as its memory", async () => {
  const store = spillOf().store("a", { memoryBytes: 1 << 20, diskBytes: 0 });
  expect((await fill(store)).code).toBe("no_space");
  expect(store.count * 100).toBeGreaterThan(800_000);
  expect(await checkAll(store)).toBe(store.count);
});

test("the files have no names, and their space is free when the store closes, even if views exist", async () => {
  using folder = new Folder();
  const store = spillOf({ folder: folder.path }).store("a", { memoryBytes: 0, diskBytes: 8 << 20 });
  await pour(store, 0, 40_000);
  expect(Bun.spawnSync(["ls", "-A", folder.path]).stdout.toString()).toBe("");
  const open = unlinkedFiles(folder.path);
  expect(open.length).toBeGreaterThan(4);
  const held = [];
  for await (const batch of store.reader().batches()) held.push(batch);
  await store.close();
  await until(() => unlinkedFiles(folder.path).length === 0);
  expect(held[0]?.at(1)?.every((byte) => byte === 0)).toBe(true);
});

test("a flipped bit in any 4 KiB of a segment is detected, and no record of it is delivered", async () => {
  using folder = new Folder();
  const store = spillOf({ folder: folder.path }).store("a", ON_DISK);
  await pour(store, 0, 600);
  await pour(store, 600, 2_000);
  await until(() => store.stats().tiers.localMemory.segments === 1); // all others have been written
  const [path = ""] = unlinkedFiles(folder.path);
  const { size } = Bun.file(path);
  const length = Number(Bun.spawnSync(["stat", "-Lc", "%s", path]).stdout.toString()) || size;
  expect(length).toBeGreaterThan(60_000);
  const firstOnDisk = await firstBroken(store, path, 0);
  for (let at = 0; at < length; at += 4096) {
    // The last bytes of a page, too.
    for (const place of [at, Math.min(length - 1, at + 4095)]) {
      expect(await firstBroken(store, path, place)).toEqual(firstOnDisk);
    }
  }
  expect(await checkAll(store)).toBe(2_000);
});

/** Reads with one bit flipped. Returns the error. */
async function firstBroken(store: SpillStore, path: string, at: number) {
  flipBit(path, at);
  try {
    await checkAll(store);
    throw new Error(`a bit at ${at} was not noticed`);
  } catch (error) {
    if (!HedgerowError.is(error, "data_lost")) throw error;
    expect(error.message).toContain("checksum");
    return error.lost;
  } finally {
    flipBit(path, at);
  }
}

test("hundreds of stores on a node without memory are all written, and use little memory", async () => {
  const GB = 2 ** 30;
  const files = new FakeFiles();
  const spill = spillOf({ files, memoryBytes: 0, diskBytes: GB });
  const stores = Array.from({ length: 300 }, (_, i) => spill.store(`store ${i}`));
  const writers = stores.map((store) => store.writer());
  const append = (i: number, bytes = 100) => outcomeOf(() => writers[i]?.append(record(0, bytes)));
  for (const bytes of [100, 200_000]) {
    const outcomes = await Promise.all(stores.map((_, i) => append(i, bytes)));
    expect(outcomes).toEqual(stores.map(() => undefined));
  }
  expect(spill.memory.used).toBeLessThan(140 << 20);
  // Running stores continue with one buffer each.
  for (let i = 0; i < 40; i++) expect(await append(0, 1 << 20)).toBeUndefined();
  expect(spill.memory.used).toBeLessThan(140 << 20);
  let [count, bytes] = [0, 0];
  for await (const one of stores[0]?.reader() ?? []) {
    count++;
    bytes += one.length;
  }
  expect([count, bytes]).toEqual([42, 200_100 + 40 * 2 ** 20]);
  for (const store of stores) await store.close();
  expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
});

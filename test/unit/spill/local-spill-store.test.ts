import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { ManualClock } from "../../kit/manual-clock.ts";
import { checkAll, FakeFiles, Folder, outcomeOf, pour, record, spillOf } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";

const ON_DISK = { memoryBytes: 0, diskBytes: 1 << 20 };

test("records come back in order, from memory and from disk, twice and by index", async () => {
  using folder = new Folder();
  const spill = spillOf({ folder: folder.path });
  const store = spill.store("a", { memoryBytes: 256 << 10, diskBytes: 4 << 20 });
  await pour(store, 0, 20_000);
  expect(store.count).toBe(20_000);
  expect(await checkAll(store)).toBe(20_000);
  expect(await checkAll(store)).toBe(20_000);
  const { tiers, records, bytes } = store.stats();
  expect([records, bytes]).toEqual([20_000, 2_000_000]);
  expect(tiers.localMemory.records).toBeGreaterThan(500);
  expect(tiers.localDisk.records).toBeGreaterThan(12_000); // others are in three segments of 256 KiB in memory
  for (const index of [0, 1, 999, 12_345, 19_999]) {
    expect(await store.at(index)).toEqual(record(index));
  }
  expect(await checkAll(store, 100, 12_345)).toBe(20_000 - 12_345);
  await store.close();
  expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
});

test("dozens of stores can be written at once with little memory", async () => {
  using folder = new Folder();
  const spill = spillOf({ folder: folder.path, memoryBytes: 8 << 20, diskBytes: 512 << 20 });
  const stores = Array.from({ length: 40 }, (_, i) => spill.store(`group-${i}`));
  const writers = stores.map((store) => store.writer());
  let mostBytes = 0;
  for (let i = 0; i < 400; i++) {
    for (const writer of writers) await writer.append(record(i, 1_000));
    mostBytes = Math.max(mostBytes, spill.memory.used);
  }
  expect(mostBytes).toBeLessThan((8 + 128 + 16) << 20);
  for (const writer of writers) await writer.close();
  for (const store of stores) expect(await checkAll(store, 1_000)).toBe(400);
  for (const store of stores) await store.close();
  expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
});

test("values that are neither bytes nor text are rejected, and existing records stay unchanged", async () => {
  const store = spillOf({ files: new FakeFiles() }).store("a");
  await using writer = store.writer();
  await writer.append("first");
  for (const given of [5, [1, 2], null, undefined, { length: 3 }]) {
    expect(await outcomeOf(() => writer.append(given as never))).toBe("invalid_argument");
  }
  await writer.append("second");
  const texts = await Array.fromAsync(store.reader(), (got) => Buffer.from(got).toString());
  expect(texts).toEqual(["first", "second"]);
});

test("records of any lengths come back as appended", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 600 }), { maxLength: 400 }),
      fc.nat(60_000),
      async (records, memoryBytes) => {
        const files = new FakeFiles();
        const spill = spillOf({ files });
        const store = spill.store("a", { memoryBytes, diskBytes: 1 << 20 });
        await using writer = store.writer();
        for (const one of records) await writer.append(one);
        expect(await Array.fromAsync(store.reader(), (got) => got.slice())).toEqual(records);
        await store.close();
        expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
      },
    ),
    { numRuns: 60 },
  );
});

test("text, empty records and records of the maximum size come back; a larger one is rejected", async () => {
  using folder = new Folder();
  const store = spillOf({ folder: folder.path }).store("a", ON_DISK);
  await using writer = store.writer();
  const largest = record(1, store.maxRecordBytes);
  const records = ["ä", "", largest, "", "z", largest];
  await writer.appendAll(records);
  const read = await Array.fromAsync(store.reader(), (got) => Buffer.from(got));
  expect(read).toEqual(records.map((each) => Buffer.from(each as string)));
  expect(await outcomeOf(() => writer.append(new Uint8Array(store.maxRecordBytes + 1)))).toBe(
    "too_large",
  );
  expect(store.count).toBe(6);
});

test("thousands of empty records fill several segments, and all can be read", async () => {
  const files = new FakeFiles();
  const store = spillOf({ files }).store("a", { memoryBytes: 20_000, diskBytes: 200_000 });
  await using writer = store.writer();
  for (let i = 0; i < 10_000; i++) await writer.append("");
  let count = 0;
  for await (const batch of store.reader().batches()) {
    for (const one of batch) count += one.length + 1;
  }
  expect(count).toBe(10_000);
  expect(files.files.length).toBeGreaterThan(2);
});

test("reading from memory copies nothing: batches are views of one buffer, the same each time", async () => {
  const store = spillOf().store("a", { memoryBytes: 16 << 20 });
  await pour(store, 0, 5_000);
  const buffers = new Set<ArrayBufferLike>();
  for (let pass = 0; pass < 2; pass++) {
    for await (const batch of store.reader().batches()) {
      buffers.add(batch.values.buffer);
      expect(batch.at(7).buffer).toBe(batch.values.buffer);
    }
  }
  expect(buffers.size).toBe(1);
});

test("concurrent writers wait only for themselves, and all records are in the order of the calls", async () => {
  const spill = spillOf({ files: new FakeFiles() });
  const store = spill.store("a", ON_DISK);
  const calls: number[] = [];
  let waited = 0;
  const pourFrom = async (writer: number) => {
    await using open = store.writer();
    for (let i = 0; i < 1_000; i++) {
      const number = writer * 1_000 + i;
      calls.push(number);
      // Their lengths differ, since a short record might overtake a long one that waits.
      const taken = open.append(record(number, 20 + ((number * 7) % 400)));
      if (taken !== undefined) waited++;
      await taken;
    }
  };
  await Promise.all([0, 1, 2, 3].map(pourFrom));
  expect(waited).toBeGreaterThan(20);
  const numberOf = (one: Uint8Array) => new DataView(one.buffer, one.byteOffset).getUint32(0);
  expect(await Array.fromAsync(store.reader(), numberOf)).toEqual(calls);
  await store.close();
  expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
});

test("writers that wait when the store closes each get the error", async () => {
  const spill = spillOf({ files: new FakeFiles() });
  const store = spill.store("a", ON_DISK);
  const writers = Array.from({ length: 3 }, () => store.writer());
  const waits: (Promise<void> | undefined)[] = [];
  for (let i = 0; waits.length === 0; i++) {
    const taken = writers[0]?.append(record(i));
    if (taken !== undefined) waits.push(taken);
  }
  for (const writer of writers.slice(1)) waits.push(writer.append("x"));
  const outcomes = Promise.all(waits.map((wait) => outcomeOf(wait as Promise<void>)));
  await store.close();
  expect(await outcomes).toEqual(["not_found", "not_found", "not_found"]);
  expect([spill.memory.used, spill.disk.used]).toEqual([0, 0]);
});

test("an append that was not awaited makes the next one fail, and loses no record", async () => {
  const store = spillOf({ files: new FakeFiles() }).store("a", ON_DISK);
  await using writer = store.writer();
  let waits: Promise<void> | undefined;
  let i = 0;
  while (waits === undefined) waits = writer.append(record(i++));
  expect(await outcomeOf(() => writer.append(record(i)))).toBe("overloaded");
  expect(await outcomeOf(() => writer.append(new Uint8Array(0)))).toBe("overloaded");
  await waits;
  await writer.append(record(i++));
  expect(await checkAll(store)).toBe(i);
});

test("a reader ends with the records that existed when it began, and another one sees the rest", async () => {
  const store = spillOf().store("a");
  await pour(store, 0, 10);
  const iteration = store.reader()[Symbol.asyncIterator]();
  await iteration.next();
  await pour(store, 10, 20);
  let count = 1;
  while (!(await iteration.next()).done) count++;
  expect(count).toBe(10);
  expect(await checkAll(store)).toBe(20);
});

test("a known name returns the same store and rejects other limits; a closed store's name is free", async () => {
  const spill = spillOf();
  const store = spill.store("a", { memoryBytes: 1 << 20 });
  expect(spill.store("a")).toBe(store);
  expect(spill.store("a", { memoryBytes: 1 << 20 })).toBe(store);
  expect(await outcomeOf(() => spill.store("a", { memoryBytes: 2 << 20 }))).toBe("other_limit");
  await pour(store, 0, 10);
  await store.close();
  await store.close();
  const again = spill.store("a", { memoryBytes: 2 << 20 });
  expect(again).not.toBe(store);
  expect(again.count).toBe(0);
});

test("calls with invalid names, and calls on closed stores and writers, fail with the right code", async () => {
  const spill = spillOf();
  const invalid = [
    () => spill.find(""),
    () => spill.store(""),
    () => spill.store("a", { diskBytes: -1 }),
    () => spill.store("a", { expiryMs: 1 }),
    () => spill.store("a", { expiryMs: 500.5 }),
    () => spill.store("b").at(0),
    () => spill.store("b").reader({ from: -1 }),
  ];
  for (const call of invalid) expect(await outcomeOf(call)).toBe("invalid_argument");
  const store = spill.store("a");
  const closed = store.writer();
  await closed.append("x");
  await closed.close();
  const open = store.writer();
  const iteration = store.reader()[Symbol.asyncIterator]();
  await iteration.next();
  await store.close();
  const missing = [
    () => spill.find("a"),
    () => closed.append("y"),
    () => open.append("y"),
    () => store.writer(),
    () => store.reader(),
    () => store.at(0),
    () => iteration.next(),
  ];
  for (const call of missing) expect(await outcomeOf(call)).toBe("not_found");
  const last = spill.store("b").writer();
  await last.append("x");
  const reading = spill.store("b").reader()[Symbol.asyncIterator]();
  await spill.stop();
  const stopped = [
    () => spill.store("b"),
    () => spill.find("b"),
    () => last.append("y"),
    () => reading.next(),
  ];
  for (const call of stopped) expect(await outcomeOf(call)).toBe("stopped");
});

test("a store expires exactly after its last reference", async () => {
  const clock = new ManualClock();
  const spill = spillOf({ clock });
  const store = spill.store("a", { expiryMs: 100 });
  const writer = store.writer();
  await writer.append("x");
  clock.pass(200);
  const iteration = store.reader()[Symbol.asyncIterator]();
  await iteration.next();
  await writer.close();
  clock.pass(200);
  await iteration.return?.();
  clock.pass(99);
  expect(spill.find("a")).toBe(store);
  clock.pass(1);
  expect(await outcomeOf(() => spill.find("a"))).toBe("not_found");
  expect(spill.memory.used).toBe(0);
});

test("an abandoned reader keeps nothing alive", async () => {
  const spill = spillOf();
  const store = spill.store("a", { expiryMs: 100 });
  await pour(store, 0, 100);
  const drop = async () => {
    const iteration = store.reader()[Symbol.asyncIterator]();
    await iteration.next();
  };
  for (let i = 0; i < 10; i++) await drop();
  await until(async () => {
    Bun.gc(true);
    return (await outcomeOf(() => spill.find("a"))) === "not_found";
  });
  expect(spill.memory.used).toBe(0);
});

test("an iteration that is left before its first step is no reference; a canceled iteration fails", async () => {
  const spill = spillOf();
  const store = spill.store("a", { expiryMs: 100 });
  await pour(store, 0, 10);
  const stop = new AbortController();
  const iteration = store.reader({ signal: stop.signal })[Symbol.asyncIterator]();
  await iteration.next();
  stop.abort();
  const rest = Array.fromAsync({ [Symbol.asyncIterator]: () => iteration });
  expect(await outcomeOf(rest)).toBe("canceled");
  await store.reader().batches().return?.();
  await until(async () => (await outcomeOf(() => spill.find("a"))) === "not_found");
});

test("the records that a slow reader uses stay, while the store continues and closes", async () => {
  const spill = spillOf({ files: new FakeFiles() });
  const store = spill.store("a", { memoryBytes: 256 << 10, diskBytes: 4 << 20 });
  await pour(store, 0, 200);
  const batches = store.reader().batches();
  const { value: batch } = await batches.next();
  await pour(store, 200, 10_000);
  await store.close();
  const next = spill.store("b", { memoryBytes: 256 << 10, diskBytes: 4 << 20 });
  await pour(next, 50, 10_000);
  expect(batch?.length).toBe(200);
  for (let i = 0; i < 200; i++) expect(batch?.at(i)).toEqual(record(i));
  expect(await outcomeOf(batches.next())).toBe("not_found");
});

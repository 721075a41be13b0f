import { expect, test } from "bun:test";
import { tableFromIPC } from "@uwdata/flechette";
import { tableFromIPC as apacheTable } from "apache-arrow";
import { Folder, pour, record, spillOf } from "../../kit/spill.ts";

test("segments from memory and from disk are Arrow files with all records in order, for two libraries", async () => {
  using folder = new Folder();
  const limits = { memoryBytes: 256 << 10, diskBytes: 1 << 20 };
  const store = spillOf({ folder: folder.path }).store("a", limits);
  await pour(store, 0, 5_000);
  let count = 0;
  let files = 0;
  for await (const file of store.arrowFiles()) {
    const table = apacheTable(file);
    expect(`${table.schema}`).toBe("Schema<{ 0: record: Binary }>");
    const column = table.getChild("record");
    for (const [i, read] of [...tableFromIPC(file).getChild("record")].entries()) {
      const expected = record(count++);
      const isSame = [read, column?.get(i)].every((bytes) => Buffer.compare(expected, bytes) === 0);
      if (!isSame) throw new Error(`record ${count - 1} is wrong`);
    }
    files++;
  }
  expect(count).toBe(5_000);
  const { localMemory, localDisk } = store.stats().tiers;
  expect(Math.min(localMemory.segments, localDisk.segments)).toBeGreaterThan(0);
  expect(files).toBe(localMemory.segments + localDisk.segments);
});

// Shows each call of a spill store, and writes the file orders.arrow. Needs only Bun.
import { writeFile } from "node:fs/promises";
import { Hedgerow, HedgerowError, textOf } from "hedgerow";

await using node = await Hedgerow.start({ store: "none", tls: "none", spillMemory: "64MB" });
await using store = node.spill("orders", { memoryBytes: 2 ** 20, diskBytes: 2 ** 23 });
console.log("a record may have", store.maxRecordBytes, "bytes");

await using writer = store.writer(); // several writers can append at once, in the order of their calls
await writer.appendAll(["one", "two", new Uint8Array([3])]); // or an async iterable; text becomes UTF-8
for (let i = 0; i < 60_000; i++) {
  const waits = writer.append(`order ${i}`.padEnd(100)); // can be read at once
  if (waits !== undefined) await waits; // faster than an `await` for each record
}

// An iteration has the records that exist when it begins.
for await (const record of store.reader({ from: 1, signal: AbortSignal.timeout(60_000) })) {
  console.log("the second record has", record.length, "bytes"); // a view: copy it to keep it
  break;
}
let bytes = 0;
// A batch also has `first`, `length` and `at(i)`, and all its data in `values` and `offsets`.
for await (const batch of store.reader().batches()) {
  for (const record of batch) bytes += record.length; // several times as fast as single records
}
console.log(store.count, "records of", bytes, "bytes");
console.log(textOf(await store.at(0))); // a copy of one record, by default within 30 s
// An Arrow file has one Binary column, `record`.
for await (const file of store.arrowFiles()) await writeFile("orders.arrow", file); // one segment each

const { tiers, memoryUsed, diskUsed, lost, outOfReach, references } = store.stats();
console.log(tiers.localDisk.records > 0, memoryUsed > 0, diskUsed > 0);
console.log(lost, outOfReach, references);
console.log(node.spillStores()[0]?.name, node.findSpill("orders") === store); // or `not_found`

try {
  await writer.append("x".repeat(store.maxRecordBytes + 1));
} catch (error) {
  if (HedgerowError.is(error, "too_large")) console.log(error.code);
}
await store.close(); // frees everything, also while the store is in use

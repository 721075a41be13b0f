// Reads records from another node, compressed as the argument says: first all, repeatedly, and then single ones. Prints
// by how many megabytes anonymous memory grew, beside a heap of 128 MB.
import { readFileSync } from "node:fs";
import type { Compression } from "../../../../src/spill/limits.ts";
import { spillBesideHost } from "../fake-host.ts";
import { checkAll, clock, pour, record } from "../../../kit/spill.ts";

const MB = 1_000_000;
const RECORDS = 100_000;
const RECORD_BYTES = 1_000;
const compression = process.argv[2] as Compression;

function anonymousMb(): number {
  const status = readFileSync("/proc/self/status", "utf8");
  return (Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)?.[1]) * 1024) / MB;
}

// The collector lets garbage grow with the heap, which includes the memory of stores.
const heap = Array.from({ length: 128 }, () => new Uint8Array(MB).fill(1));
const { spill } = spillBesideHost({ clock, memoryBytes: 0, compression });
const store = spill.store("much", { memoryBytes: 1e9, diskBytes: 1e9 });
await using _ = store.writer();
await pour(store, 0, RECORDS, RECORD_BYTES);
await checkAll(store, RECORD_BYTES);
Bun.gc(true);
const before = anonymousMb();
let most = 0;
const look = () => {
  most = Math.max(most, anonymousMb());
};
for (let pass = 0; pass < 5; pass++) {
  for await (const { length } of store.reader().batches()) if (length > 0) look();
}
const grownMb = Math.round(most - before);
for (let i = 0; i < 100; i++) {
  const index = (i * 18_541) % (RECORDS - 20_000);
  const got = await store.at(index);
  if (Buffer.compare(got, record(index, RECORD_BYTES)) !== 0)
    throw new Error(`record ${index} is wrong`);
  look();
}
if (heap.length === 0) throw new Error("the heap was collected");
console.log(JSON.stringify({ grownMb, withSingleMb: Math.round(most - before) }));
await spill.stop();
process.exit(0); // without it, timers of kept buffers would delay the end

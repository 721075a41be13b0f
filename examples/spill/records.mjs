// Writes more lines than the memory limit holds, and reads them back.
import { connect } from "hedgerow-client";

const name = `lines-${crypto.randomUUID()}`; // a fixed name would also open the records of a run that has crashed
const store = await connect("http://127.0.0.1:9090").spill(name, { memoryBytes: 2 ** 20 });
const writer = store.writer();
for (let i = 0; i < 50_000; i++) await writer.append(`line ${i}`.padEnd(100)); // 5 MB: memory, disk, other pods
let count = 0;
for await (const _record of store.reader()) count++; // in order, as often as you like
console.log(`${count} records`);
await store.close();

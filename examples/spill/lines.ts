// Writes more lines than the memory limit holds, and reads them back. Needs only Bun.
import { Hedgerow } from "hedgerow";

await using node = await Hedgerow.start({ store: "none", tls: "none" }); // needs no database
await using lines = node.spill("lines", { memoryBytes: 2 ** 20 });
await using writer = lines.writer();

for (let i = 0; i < 50_000; i++) await writer.append(`line ${i}`.padEnd(100)); // 5 MB: memory, disk, other pods
let bytes = 0;
for await (const line of lines.reader()) bytes += line.length; // in order, as often as you like
console.log(lines.count, "lines,", bytes, "bytes");

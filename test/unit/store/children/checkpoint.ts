/** Writes entries of 1 MB, waits until the file has a minimum size, and prints its size. Arguments: PATH ENTRIES BYTES. */
import { statSync } from "node:fs";
import { append } from "../../../kit/append.ts";
import { openFile } from "../sqlite/kit.ts";

const [, , path = "", entries, bytes] = process.argv;
const store = await openFile(path);
const value = "v".repeat(1_000_000);
for (let n = 0; n < Number(entries); n++) {
  await append(store.log, [{ key: "k", id: `${n}`, value, leader: "l:1" }]);
}
const deadline = performance.now() + 50_000;
while (statSync(path).size < Number(bytes) && performance.now() < deadline) await Bun.sleep(5);
console.log(statSync(path).size);
await store.close();

/** Prints the row of the lock `demo` and the file's identity as JSON. Arguments: PATH. */
import { openFile } from "../sqlite/kit.ts";

const store = await openFile(process.argv[2] ?? "");
const row = await store.lock.read("demo");
console.log(JSON.stringify({ row, identity: await store.identity() }));
await store.close();

// Writes to the store at the URL once for each line of stdin, and prints `written` or the error.
import { messageOf } from "../../../../src/errors.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openStore } from "../../../../src/store/open.ts";

const options = { lockTable: "moved_locks", logTable: "", runtime: systemRuntime() };
const store = await openStore(String(process.argv[2]), options);
for await (const _ of console) {
  const write = store.settings.change("database", null, "id", { timeoutMs: 500 });
  console.log(await write.then(() => "written", messageOf));
}
await store.close();

/** Opens the file, writes an entry, and prints the result's code as JSON. Arguments: PATH. */
import { HedgerowError } from "../../../../src/errors.ts";
import { append } from "../../../kit/append.ts";
import { openFile } from "../sqlite/kit.ts";

try {
  const store = await openFile(process.argv[2] ?? "");
  await append(store.log, [{ key: "k", id: `${process.pid}`, value: "v", leader: "l:1" }]);
  await store.close();
  console.log(JSON.stringify({ code: "ok" }));
} catch (error) {
  const { code, message } = HedgerowError.from(error);
  console.log(JSON.stringify({ code, message }));
}

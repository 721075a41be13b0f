/** Appends entries without end, and prints the number of each acknowledged one. Arguments: PATH KEY. */
import { openFile } from "../sqlite/kit.ts";
import { append } from "../../../kit/append.ts";

const [, , path = "", key = ""] = process.argv;
const { log } = await openFile(path);
for (let n = 0; ; n++) {
  const value = `${n}`.padEnd(500);
  await append(log, [{ key, id: `id-${n}`, value, leader: "l:1" }]);
  process.stdout.write(`${n}\n`);
}

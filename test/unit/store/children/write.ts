/** Appends entries without end, and prints the number of each acknowledged one. Arguments: PATH KEY. */
import { openFile } from "../sqlite/kit.ts";

const [, , path = "", key = ""] = process.argv;
const { log } = await openFile(path);
for (let n = 0; ; n++) {
  const value = `${n}`.padEnd(500);
  await log.append([{ key, id: `id-${n}`, value, leader: "l:1" }], null);
  process.stdout.write(`${n}\n`);
}

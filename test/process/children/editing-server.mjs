// A server of Yjs documents, as in the manual of Hocuspocus. Does not use Hedgerow. Arguments: PORT FOLDER.
import { appendFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Server } from "@hocuspocus/server";
import { applyUpdate, encodeStateAsUpdate } from "yjs";

const [port, folder = "."] = process.argv.slice(2);
/** Delay of each write in milliseconds, like a distant database. */
const STORE_MS = 300;
const FROM_STORE = { source: "local", skipStoreHooks: true };

/** @param {{ documentName: string, document: import("yjs").Doc }} _ */
async function load({ documentName, document }) {
  const file = join(folder, documentName);
  const updates = await readFile(file, { encoding: "latin1", flag: "a+" });
  for (const update of updates.split("\n").slice(0, -1)) {
    applyUpdate(document, Buffer.from(update, "base64"), FROM_STORE);
  }
}

const server = new Server({
  address: "127.0.0.1",
  port: Number(port),
  quiet: true,
  onLoadDocument: load,
  async onStoreDocument({ documentName, document }) {
    await sleep(STORE_MS);
    await load({ documentName, document }); // another server may have stored meanwhile
    const update = Buffer.from(encodeStateAsUpdate(document)).toString("base64");
    await appendFile(join(folder, documentName), `${update}\n`);
  },
});
await server.listen();

// Asks the node at a URL for more memory than it has. Reads a token from stdin, and prints the outcomes of its idle watches.
import {
  feedOf,
  keysOf,
  putHistories,
  readHistories,
  watchIdleKeys,
} from "../../kit/http/memory-loads.ts";
import { StallingClient } from "../../kit/http/stalling-client.ts";

const STALLED_CLIENTS = 60;
const IDLE_WATCHES = 294_000;
const HISTORIES = { keys: keysOf("history/", 50), versions: 32, valueBytes: 60_000 } as const;
/** Longer than a lock's lease. */
const FULL_MS = 12_000;

const token = await Bun.stdin.text();
using clients = new DisposableStack();
const connect = (): StallingClient => clients.use(new StallingClient(process.argv[2] ?? "", token));

await putHistories(connect(), HISTORIES);
const healthy = connect().open("WatchFeed", feedOf(HISTORIES.keys));
await healthy.next();
for (let i = 0; i < STALLED_CLIENTS; i++) connect().open("WatchFeed", feedOf(HISTORIES.keys));
await readHistories(healthy, HISTORIES);
console.log(JSON.stringify(await watchIdleKeys(connect(), keysOf("idle/", IDLE_WATCHES))));
await Bun.sleep(FULL_MS);

// A node that leads and always writes: `busy-leader.ts FILE CALLERS`. Each caller has one put in progress.
import { Hedgerow } from "../../src/index.ts";
import { keyOf, VALUE } from "../harness/keys.ts";
import { freePort } from "../../test/kit/ports.ts";

const [path, callers] = process.argv.slice(2);
const node = await Hedgerow.start({
  store: `sqlite:${path}`,
  address: `127.0.0.1:${freePort()}`,
  lease: "1h", // the node stays leader while it is suspended
});
const KEYS = 10_000;
await node.put("first", VALUE);
console.log("busy");
await Promise.all(
  Array.from({ length: Number(callers) }, async (_, caller) => {
    for (let n = caller; ; n += 7) await node.put(keyOf(n % KEYS), VALUE);
  }),
);

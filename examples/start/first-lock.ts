// Waits for a lock, prints its fencing token, and releases it. This process is itself a node, on ./hedgerow.db.
// For another database, give `store: "postgres://…"`.
import { Hedgerow } from "hedgerow";

await using node = await Hedgerow.start({ address: "127.0.0.1:0" }); // any free port for other nodes
await node.withLock("orders", (held) => console.log("holding orders, token", held.token));

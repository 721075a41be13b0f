// Waits for a lock, prints its fencing token, and releases it.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090", { closeOnSignal: true });
await cluster.withLock("orders", (held) => console.log("holding orders, token", held.token));

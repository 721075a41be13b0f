import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
// One process at a time. The database refuses the put if another process has the lock by now.
await cluster.withLock("orders", (fence) => cluster.put("orders", "42", { fence }));
console.log((await cluster.getEntry("orders"))?.value);

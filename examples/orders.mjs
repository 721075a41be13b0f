// Writes a key under a lock, and prints it. In a pod it takes the address and the token from the environment.
import { connect } from "hedgerow-client";

const { HEDGEROW_SERVER = "http://127.0.0.1:9090", HEDGEROW_TOKEN } = process.env;
const cluster = connect(HEDGEROW_SERVER, { token: HEDGEROW_TOKEN });
// One process at a time. The database refuses the put if another process has the lock by now.
await cluster.withLock("orders", (fence) => cluster.put("orders", "42", { fence }));
console.log((await cluster.getEntry("orders"))?.value);

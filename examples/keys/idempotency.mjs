// Uses an idempotency key to charge an order at most once.
import { connect, HedgerowError } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
try {
  await cluster.put("requests/order-7", "started", { ifVersion: "", ttl: "24h" });
  console.log("charging the card"); // at most once in 24 hours
} catch (error) {
  if (!HedgerowError.is(error, "conflict")) throw error; // else another call has started it
}

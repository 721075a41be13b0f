// Uses a lock, a mirror, a cron job and a singleton task. Run it in any number of processes.
import { connect } from "hedgerow-client";

const addresses = ["http://127.0.0.1:9090", "http://127.0.0.1:9091"];
const cluster = connect(addresses, { closeOnSignal: true }); // SIGTERM releases all that it holds
await cluster.withLock("orders", (fence) => cluster.put("flags/orders", "open", { fence }));
const flags = await cluster.mirror("flags/"); // a live, read-only map
console.log("orders are", flags.get("flags/orders")?.value);
cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time));
cluster.whileLocked("mailer", async (held) => {
  const fromId = (await cluster.getEntry("mail-sent"))?.value ?? ""; // where the last holder stopped
  for await (const { id, value } of cluster.watch("mail", { fromId, signal: held.signal })) {
    console.log("sending", value); // after a crash here, the next holder repeats this mail
    await cluster.put("mail-sent", id, { fence: held });
  }
});

// Gives out the next invoice number under a lock, with a fenced write.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090", { closeOnSignal: true });
await cluster.withLock("invoices", async (held) => {
  const last = await cluster.getEntry("last-invoice");
  const number = Number(last?.value ?? 0) + 1;
  await cluster.put("last-invoice", `${number}`, { fence: held });
  console.log("invoice", number);
});

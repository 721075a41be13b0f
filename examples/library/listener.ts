// Stops a node in the program's own listener for SIGTERM. Needs only Bun.
import { Hedgerow } from "hedgerow";

const stop = new AbortController();
process.on("SIGTERM", () => stop.abort());

const node = await Hedgerow.start({}, { signal: stop.signal }); // `canceled` if SIGTERM comes before it has started
stop.signal.addEventListener("abort", async () => {
  await node.stop();
  process.exit(0);
});
console.log("started at", node.address);

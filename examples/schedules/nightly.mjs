// Reads sales.csv at 2:30 in Berlin, once in the cluster. Start it in any number of processes.
import { readFile } from "node:fs/promises";
import { connect } from "hedgerow-client";

/** @param {import("hedgerow-client").ScheduledRun} run */
async function report({ time, attempt, signal }) {
  const sales = await readFile("sales.csv", { signal });
  const day = time.toISOString().slice(0, 10);
  console.log(`report of ${day}, attempt ${attempt}: ${sales.length} bytes`);
}

const cluster = connect("http://127.0.0.1:9090", { closeOnSignal: true });
const options = { timeZone: "Europe/Berlin", retries: 2 };
await cluster.schedule("report", "30 2 * * *", report, options).accepted; // throws if a node refuses it

// The work of `bench activities` as a queued workflow of DBOS. Its arguments are the database's URL, the polling interval in
// milliseconds, and the number of connections.
import { DBOS } from "@dbos-inc/dbos-sdk";

const [, , systemDatabaseUrl, pollingMs, connections] = process.argv;

/** @param {string} input */
async function effect(input) {
  console.log(input.slice(0, input.indexOf(" ")), performance.timeOrigin + performance.now());
}

/** @param {string} input */
async function work(input) {
  await DBOS.runStep(() => effect(input), { name: "effect" });
}

DBOS.registerWorkflow(work, { name: "work" });
DBOS.setConfig({
  name: "bench",
  systemDatabaseUrl,
  systemDatabasePoolSize: Number(connections),
  systemDatabaseIdleTransactionTimeoutMs: 0,
  runAdminServer: false,
  logLevel: "error",
});
await DBOS.launch();
await DBOS.registerQueue("work", { minPollingIntervalMs: Number(pollingMs) });
console.log("ready");

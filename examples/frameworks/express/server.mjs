// server.mjs: an Express service with a singleton task and a nightly job.
import { setTimeout as sleep } from "node:timers/promises";
import express from "express";
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");
const stopMailer = cluster.whileLocked("mailer", async ({ signal }) => {
  while (true) {
    console.log("sending mail");
    await sleep(1000, null, { signal }); // throws at a loss of the lock, and at a stop
  }
});
cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time));

const app = express();
app.get("/greeting", async (_request, response) => {
  const entry = await cluster.getEntry("greeting");
  response.json(entry?.value ?? "");
});
const server = app.listen(3000);

for (const signal of ["SIGTERM", "SIGINT"]) {
  process.once(signal, () => {
    stopMailer(); // releases its lock without waiting for slow requests
    server.close(() => cluster.close()); // open requests still need the client
  });
}

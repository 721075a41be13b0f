// background.js: the singleton task and the nightly job of a Next.js app. No route may import it.
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "hedgerow-client";

/** @type {typeof globalThis & { background?: ReturnType<typeof connect> }} */
const shared = globalThis;

// `next dev` runs this module again after an edit. The old client would keep the lock.
if (shared.background) shared.background.close();
else for (const signal of ["SIGTERM", "SIGINT"]) closeBeforeExit(signal);

const cluster = connect("http://127.0.0.1:9090");
shared.background = cluster;
cluster.whileLocked("mailer", async ({ signal }) => {
  while (true) {
    console.log("sending mail");
    await sleep(1000, null, { signal }); // throws at a loss of the lock, and at a stop
  }
});
cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time));

/**
 * Next.js's listener finishes the open requests and exits. It waits for no other listener.
 * @param {string} signal
 */
function closeBeforeExit(signal) {
  const listeners = process.listeners(signal);
  process.removeAllListeners(signal).on(signal, async () => {
    await shared.background?.close();
    for (const listener of listeners) listener(signal);
  });
}

// The driver of DRIVER.md for `connect` on Node.
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "hedgerow/client";

const [name, ...addresses] = process.argv.slice(2);
const cluster = connect(addresses);
const report = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

async function work(held) {
  const { token } = held;
  report("held", { token, at: Date.now() });
  const reportLoss = () => report("lost", { token, at: Date.now() });
  if (held.signal.aborted) reportLoss();
  else held.signal.addEventListener("abort", reportLoss);
  for (let at = Date.now(); !held.signal.aborted; at = Date.now()) {
    report("working", { token, at });
    await sleep(20);
  }
}

async function job({ time, attempt }) {
  report("ran", { time: time.getTime(), attempt });
  await sleep(300);
}

async function watchKey() {
  for await (const { value } of cluster.watch("trial/a", { fromId: "" }))
    report("version", { value });
}

async function watchPrefix() {
  for await (const { entries } of cluster.watch({ prefix: "trial/" }))
    for (const { key, value } of entries) report("change", { key, value });
}

async function write() {
  for (let n = 1; ; n++) {
    const value = `${n}`;
    await cluster.put(`trial/${name}`, value).then(
      () => report("put", { value }),
      ({ code }) => report("put", { value, error: code }),
    );
    await sleep(50);
  }
}

cluster.whileLocked("trial", work, { leaseMs: 4_000 });
cluster.schedule("trial", "* * * * *", job);
await Promise.race([watchKey(), watchPrefix(), write()]);
throw new Error("a watch has ended");

// The driver of DRIVER.md for `connect` on Node, which needs --expose-gc.
import { createInterface } from "node:readline";
import { connect } from "hedgerow/client";

const reportLoss = () => console.log("lost");
const report = (event, { key, value }) => console.log(`${event} ${key} ${value.slice(0, 8)}`);
const cluster = connect(process.argv.slice(2), { onEphemeralLost: reportLoss });
let wake;
const woken = new Promise((resolve) => {
  wake = resolve;
});

async function consume(event, key) {
  for await (const entry of cluster.watch(key, event === "sleeper" ? { fromId: "" } : {})) {
    report(event, entry);
    if (event === "sleeper") await woken;
  }
  throw new Error("a watch has ended");
}

function watchKeys(event, prefix, first, end) {
  // A failure is an unhandled rejection, which ends the driver.
  for (let i = Number(first); i < Number(end); i++) void consume(event, `${prefix}${i}`);
}

const commands = {
  watch: (...words) => watchKeys("awake", ...words),
  sleep: (...words) => watchKeys("sleeper", ...words),
  wake,
  async hold() {
    (await cluster.lock("held").acquire()).signal.addEventListener("abort", reportLoss);
    await cluster.put("ephemeral", "", { ephemeral: true });
  },
  async mirror() {
    const copy = await cluster.mirror("mirrored/");
    setInterval(() => report(copy.synced ? "synced" : "unsynced", copy.get("mirrored/key")), 100);
  },
  collect: () => globalThis.gc(),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...words] = line.split(" ");
  await commands[command](...words);
  console.log("done");
}

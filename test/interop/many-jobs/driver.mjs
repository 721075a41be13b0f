// The driver of DRIVER.md for `connect` on Node, and for the library on Bun.
import { setTimeout as sleep } from "node:timers/promises";

const [url, seconds, ...groups] = process.argv.slice(2);
const { connect, Hedgerow } = await import(process.env.CLIENT ?? "hedgerow/client");
const cluster = url.startsWith("postgres")
  ? await Hedgerow.start({ store: url, address: "127.0.0.1:0" })
  : connect(url);

async function job(name, { attempt, signal }) {
  console.log(`began ${name} ${attempt}`);
  if (Number(seconds) === 0) return;
  await sleep(seconds * 1000, null, { signal }).catch(() =>
    console.log(`signaled ${name} ${attempt}`),
  );
}

console.log("ready");
for (const [prefix, count, cron] of groups.map((group) => group.split(","))) {
  for (let index = 0; index < Number(count); index++)
    cluster.schedule(prefix + index, cron, (run) => job(prefix + index, run));
}

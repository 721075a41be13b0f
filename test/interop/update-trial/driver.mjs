// The driver of DRIVER.md for `connect` on Node. The variable CONTROL replaces `update` by a get and a plain put.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, HedgerowError } from "hedgerow/client";

const [urls, key, ...numbers] = process.argv.slice(2);
const [callers, calls, changeMs] = numbers.map(Number);
const cluster = connect(urls.split(","));

async function increment(count = "0") {
  if (changeMs > 0) await sleep(changeMs);
  return `${Number(count) + 1}`;
}

async function updateWithoutCondition(key, change) {
  const [entry] = await cluster.get(key);
  const value = await change(entry?.value);
  await cluster.put(key, value);
  return { value };
}

const update = process.env.CONTROL ? updateWithoutCondition : cluster.update;
let started = 0;

async function caller() {
  while (started++ < calls) {
    const start = performance.now();
    const outcome = await update(key, increment).then(
      ({ value }) => `ok ${value}`,
      (error) => HedgerowError.from(error).code,
    );
    console.log(`${Math.round(performance.now() - start)} ${outcome}`);
  }
}

await cluster.get(key);
console.log("ready");
await once(process.stdin, "data");
process.stdin.destroy();
await Promise.all(Array.from({ length: callers }, caller));
await cluster.close();

// The driver of counter-service.ts for Node.
import { createInterface } from "node:readline";
import { actor, attach, connect, HedgerowError, method } from "hedgerow/client";

const [, , prefix, waitSeconds, ...urls] = process.argv;
const addresses = urls.length === 1 ? urls[0] : urls;
const print = (fields) => console.log(JSON.stringify(fields));

const Counter = actor({
  prefix,
  initial: { count: 0 },
  methods: { add: method([], (counter) => ++counter.count) },
});

const caller = connect(addresses);
if (waitSeconds === "streams") {
  caller.subscribe("topic").catch((error) => console.error(`subscribe: ${error.message}`));
  await caller.watch("key").next();
}
await attach(addresses, { actors: [Counter], waitMs: waitSeconds * 1_000 });
console.log("attached");

for await (const line of createInterface({ input: process.stdin })) {
  const { key, id } = JSON.parse(line);
  const handle = caller.actor(Counter, key);
  const began = performance.now();
  (id ? handle.with({ id }) : handle).add().then(
    (count) => print({ key, count, ms: performance.now() - began }),
    (error) => print({ key, error: HedgerowError.from(error).message }),
  );
}

// The worker of WORKER.md for Node.
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, jsonOf, type KeyStep, keyState, Rejected } from "hedgerow/client";
import type { Order } from "./caller.ts";

const [prefix = ""] = process.argv.slice(2);
const name = `${hostname()}#${Date.now()}`;
let steps = 0;

async function obey(
  state: { writer: string },
  { id: message, verb, delayMs = 0, waitMs = 0 }: Partial<Order>,
  step: KeyStep,
): Promise<string> {
  const id = `${name}#${++steps}`;
  const run = { id, key: step.key, message, saw: state.writer, verb, delayMs, at: Date.now() };
  console.log(JSON.stringify(run));
  await sleep(waitMs);
  if (verb !== "read") state.writer = id;
  if (verb === "set") step.setAlarm(delayMs);
  if (verb === "reject") throw new Rejected("not_now", id);
  return id;
}

const handlers = keyState({
  initial: { writer: "" },
  onMessage: (state, data, step) => obey(state, jsonOf(data) as Order, step),
  onAlarm: (state, step) => obey(state, { verb: "write" }, step),
});
const { HEDGEROW_SERVER: server = "", HEDGEROW_TOKEN: token } = process.env;
await attach(server, { token, keyStates: { [prefix]: handlers }, closeOnSignal: true });
createServer((_, response) => response.end()).listen(3000);

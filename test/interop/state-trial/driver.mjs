// The driver of DRIVER.md for `attach` on Node.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, HedgerowError, jsonOf, keyState, Rejected, textOf } from "hedgerow/client";

const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));
let steps = 0;

async function obey(game, order, step) {
  const { id: message, verb, delayMs } = order;
  const id = `${process.argv[2]}#${++steps}`;
  print("step", { id, key: step.key, message, saw: game.writer, verb, delayMs, at: Date.now() });
  if (verb === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, order.waitMs);
  else if (!order.awaitsSignal) await sleep(order.waitMs);
  else
    await sleep(order.waitMs, null, { signal: step.signal }).catch(() =>
      print("signaled", { id, at: Date.now() }),
    );
  if (verb === "crash") process.kill(process.pid, "SIGKILL");
  if (verb === "hang") await new Promise(() => {});
  if (verb !== "read") game.writer = id;
  if (["set", "reject", "throw"].includes(verb)) {
    Object.assign(game, { next: order.next, wait_ms: order.nextWaitMs });
    step.setAlarm(delayMs);
  }
  if (verb === "cancel") step.cancelAlarm();
  if (verb === "delete") step.delete();
  if (verb === "reject") throw new Rejected("not_now", id);
  if (verb === "throw") throw new Error("as ordered");
  return id;
}

const games = keyState({
  initial: { writer: "", next: "write", wait_ms: 0 },
  onMessage: (game, data, step) => obey(game, jsonOf(data), step),
  onAlarm(game, step) {
    const verb = game.next === "throw" && step.attempt > 1 ? "write" : game.next;
    const order = { verb, delayMs: 200, waitMs: game.wait_ms, next: "write", nextWaitMs: 0 };
    return obey(game, order, step);
  },
});
const brief = { ...games, alarmTimeoutMs: 2_000 };
const keyStates = { "games/": games, "games-a/": brief, "games-b/": brief };
const node = await attach(process.argv[3], { keyStates, token: process.env.DRIVER_TOKEN });
process.on("SIGTERM", () => node.close().then(() => process.exit(0)));
print("attached", { at: Date.now() });

async function send({ key, data }) {
  try {
    return { reply: textOf(await node.sendToOwner(key, data)) };
  } catch (error) {
    const { code, message, rejection } = HedgerowError.from(error);
    return { code, message, rejection };
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const { call, request } = JSON.parse(line);
  void send(request).then((result) => print("returned", { call, ...result }));
}

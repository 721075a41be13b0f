import { expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { HandlerPacer } from "../../../../src/portable/messages/handler-pacer.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

function scene() {
  const clock = new ManualClock();
  const pacer = new HandlerPacer(clock);
  const begun: string[] = [];
  const run = (name: string, blocksMs: number, alarmPrefix: string | null = null) =>
    pacer.run(alarmPrefix, () => {
      begun.push(name);
      clock.pass(blocksMs);
    });
  const pass = async (ms: number) => {
    clock.pass(ms);
    await Bun.sleep(0);
  };
  return { clock, pacer, begun, run, pass };
}

test("quick handlers begin at once, and need no timer", () => {
  const { clock, begun, run } = scene();
  for (let i = 0; i < 500; i++) void run("quick", 0.01);
  expect([begun.length, clock.timers.size]).toEqual([500, 0]);
});

test("a handler that blocks is followed by a pause, and then by all quick ones in their order", async () => {
  const { begun, run, pass } = scene();
  for (const name of "abc") void run(name, name === "a" ? 110 : 0);
  await pass(9);
  expect(begun).toEqual(["a"]);
  await pass(1);
  expect(begun).toEqual(["a", "b", "c"]);
});

test("messages and another prefix's alarms pass a queue of alarms that block", async () => {
  const { begun, run, pass } = scene();
  for (let i = 0; i < 100; i++) void run("blocks", 100, "a/");
  void run("message", 0);
  void run("alarm", 0, "b/");
  await pass(10);
  await pass(10);
  expect(begun).toEqual(["blocks", "blocks", "message", "alarm", "blocks"]);
});

test("a handler that has waited runs in its caller's context, and its error stops no other", async () => {
  const { pacer, run, pass } = scene();
  const context = new AsyncLocalStorage<string>();
  void run("blocks", 10);
  const results = Promise.allSettled([
    pacer.run(null, () => JSON.parse("{")),
    context.run("caller", () => pacer.run(null, () => context.getStore())),
  ]);
  await pass(0);
  expect(await results).toMatchObject([{ status: "rejected" }, { value: "caller" }]);
});

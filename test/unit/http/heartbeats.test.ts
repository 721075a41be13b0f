import { expect, test } from "bun:test";
import { HEARTBEAT_MS, withHeartbeats } from "../../../src/http/api/watches.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";
import { Machine } from "../../simulation/world/machine.ts";

test("a quiet stream has a heartbeat every 8 s, a busy stream has none, and all messages pass", async () => {
  const scheduler = new Scheduler();
  const clock = new Machine(scheduler, 1);
  const pauses = [1, 7_000, 7_000, 30_000, 1];
  async function* messages() {
    for (const [i, pause] of pauses.entries()) {
      await new Promise<void>((resolve) => clock.schedule(pause, resolve));
      yield i;
    }
  }
  const seen: (number | "heartbeat")[] = [];
  let over = false;
  const reading = (async () => {
    const all = withHeartbeats<number | "heartbeat">(clock, messages(), () => "heartbeat");
    for await (const each of all) seen.push(each);
    over = true;
  })();
  while (!over) {
    scheduler.runUntil(scheduler.now + 500);
    await Bun.sleep(0);
  }
  await reading;
  const beats = Math.floor(30_000 / HEARTBEAT_MS);
  expect(seen).toEqual([0, 1, 2, ...Array<"heartbeat">(beats).fill("heartbeat"), 3, 4]);
  expect(HEARTBEAT_MS).toBeLessThan(10_000);
});

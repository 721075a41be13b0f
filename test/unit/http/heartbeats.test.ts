import { expect, spyOn, test } from "bun:test";
import { HEARTBEAT_MS, withHeartbeats } from "../../../src/http/feed/heartbeats.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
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

test("a busy stream sets one timer for each interval, and leaves none when it fails", async () => {
  const clock = new ManualClock();
  const schedule = spyOn(clock, "schedule");
  async function* messages() {
    for (let i = 0; i < 1_000; i++) {
      clock.pass(HEARTBEAT_MS / 400);
      yield i;
    }
    throw new Error("broken");
  }
  const seen: number[] = [];
  const read = async () => {
    for await (const each of withHeartbeats(clock, messages(), () => -1)) seen.push(each);
  };
  await expect(read()).rejects.toThrow("broken");
  expect(seen).toEqual([...Array(1_000).keys()]);
  expect(schedule).toHaveBeenCalledTimes(3);
  expect(clock.timers.size).toBe(0);
});

test("the time that a slow reader takes does not count as quiet", async () => {
  const clock = new ManualClock();
  async function* messages() {
    yield "message";
    await new Promise(() => {});
  }
  const stream = withHeartbeats(clock, messages(), () => "heartbeat");
  await stream.next();
  for (const awayMs of [HEARTBEAT_MS / 2, 3 * HEARTBEAT_MS]) {
    clock.pass(awayMs);
    const next = stream.next();
    await Bun.sleep(0);
    clock.pass(HEARTBEAT_MS - 1);
    await Bun.sleep(0);
    expect(Bun.peek.status(next)).toBe("pending");
    clock.pass(1);
    expect((await next).value).toBe("heartbeat");
  }
  await stream.return?.();
});

test.each(["message", "error", "end"])(
  "the source's %s comes while the reader has a heartbeat: the reader gets it next, and no timer stays",
  async (kind) => {
    const clock = new ManualClock();
    const { promise: isDue, resolve: release } = Promise.withResolvers<void>();
    async function* messages() {
      await isDue;
      if (kind === "error") throw new Error("error");
      if (kind === "message") yield "message";
    }
    const stream = withHeartbeats(clock, messages(), () => "heartbeat");
    for (let beats = 0; beats < 2; beats++) {
      const next = stream.next();
      clock.pass(HEARTBEAT_MS);
      expect((await next).value).toBe("heartbeat");
    }
    release();
    await Bun.sleep(0);
    const read = () =>
      stream.next().then(
        ({ done, value }) => (done ? "end" : value),
        (error: Error) => error.message,
      );
    expect(await read()).toBe(kind);
    if (kind === "message") expect(await read()).toBe("end");
    expect(clock.timers.size).toBe(0);
  },
);

import { expect, test } from "bun:test";
import { POOL_STALL_MS } from "../../../src/concurrency/bulk-pool.ts";
import { ClientMemory } from "../../../src/concurrency/client-memory.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const MIB = 2 ** 20;
const MESSAGE_BYTES = 4 * MIB;

/** A stage at 512Mi, which five stalled messages have filled. */
function stalledPool() {
  const clock = new ManualClock();
  const limits = { containerBytes: 512 * MIB, spillBytes: 128 * MIB };
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const memory = new ClientMemory(clock, logger, limits);
  const pool = memory.senders.outgoing;
  const reserve = (count: number) =>
    Array.from({ length: count }, () => pool.reserve(MESSAGE_BYTES, () => {}));
  return { clock, memory, warnings, reserve, stalled: reserve(5) };
}

test("after stalled streams have filled a pool, running ones take turns without another delay", () => {
  const { clock, reserve } = stalledPool();
  const running = reserve(3);
  const granted = () => running.map(({ isGranted }) => isGranted);
  clock.pass(POOL_STALL_MS - 1);
  expect(granted()).toEqual([false, false, false]);
  clock.pass(1);
  expect(granted()).toEqual([true, false, false]);
  running[0]?.release();
  clock.pass(0);
  expect(granted()).toEqual([false, true, false]);
  for (const each of running) each.release();
  clock.pass(0);
  expect(clock.timers.size).toBe(0);
});

test("a stalled pool grows only until the pools have half of the budget, and then returns to its share", () => {
  const { clock, memory, reserve, stalled } = stalledPool();
  const more = reserve(100);
  clock.pass(100 * POOL_STALL_MS);
  expect(memory.used.bulk).toBe(memory.limit / 2);
  for (const each of [...stalled, ...more]) each.release();
  expect(reserve(10).filter(({ isGranted }) => isGranted)).toHaveLength(5);
});

test("when a stalled pool can grow no more, the node names the cause and the fix once a minute", () => {
  const { clock, warnings, reserve, stalled } = stalledPool();
  const ofStalls = () => warnings.filter((each) => /stalled streams.*: read or close/.test(each));
  const more = reserve(14);
  clock.pass(13 * POOL_STALL_MS);
  expect(more.filter(({ isGranted }) => isGranted)).toHaveLength(13);
  expect(ofStalls()).toHaveLength(0);
  clock.pass(60_000);
  expect(ofStalls()).toHaveLength(1);
  clock.pass(POOL_STALL_MS);
  expect(ofStalls()).toHaveLength(2);
  for (const each of [...stalled, ...more]) each.release();
  clock.pass(120_000);
  expect(ofStalls()).toHaveLength(2);
});

test("a message that several streams hold counts once, until the last one has sent it", () => {
  const memory = new ClientMemory(new ManualClock(), silentLogger);
  const message = new Uint8Array(1_000);
  const releases = [1, 2].map(() => memory.senders.outgoing.hold(message));
  const counted = releases.map((release) => {
    const { bulk } = memory.used;
    release();
    return bulk;
  });
  expect([...counted, memory.used.bulk]).toEqual([1_000, 1_000, 0]);
});

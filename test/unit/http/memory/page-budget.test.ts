import { expect, test } from "bun:test";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import {
  MAX_STREAM_PAGE_BYTES,
  PageBudget,
  WatchMeter,
} from "../../../../src/http/memory/page-budget.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import type { StoredEntry } from "../../../../src/store/ports.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

const MIB = 2 ** 20;
const LARGE = "x".repeat(MIB);

const pageOf = (value = LARGE): StoredEntry[] => [
  { key: "k", id: "1", value, leader: "", timestamp: 1 },
];
const isResumed = (pause: Promise<void> | null): boolean =>
  pause !== null && Bun.peek.status(pause) === "fulfilled";

function memoryOf(containerMib: number, spillMib = 0): ClientMemory {
  const limits = { containerBytes: containerMib * MIB, spillBytes: spillMib * MIB };
  return new ClientMemory(new ManualClock(), silentLogger, limits);
}

/** Returns the watches that hold a page before the first must wait. */
function fill(budget: PageBudget): WatchMeter[] {
  const holders: WatchMeter[] = [];
  let meter = new WatchMeter(budget);
  for (; meter.hold(pageOf()) === null; meter = new WatchMeter(budget)) holders.push(meter);
  meter.release();
  return holders;
}

test.each([
  [512, 128, 144],
  [1_024, 256, 336],
  [512, 512, 16],
  [Infinity, 128, Infinity],
])(
  "a container of %p MiB with %p MiB for spill stores has %p MiB for clients",
  (container, spill, budget) => {
    expect(memoryOf(container, spill).limit).toBe(budget * MIB);
  },
);

test("without a memory limit, each stream may fill its own limit", () => {
  const memory = memoryOf(Infinity);
  for (let i = 0; i < 50; i++)
    expect(fill(new PageBudget(memory))).toHaveLength(MAX_STREAM_PAGE_BYTES / MIB);
});

test("in a full stream, a busy watch waits behind the paused ones, and a small page does not wait", () => {
  const budget = new PageBudget(memoryOf(Infinity));
  const [busy, other] = fill(budget) as [WatchMeter, WatchMeter];
  const pauses = [1, 2].map(() => new WatchMeter(budget).hold(pageOf()));
  busy.release();
  pauses.push(busy.hold(pageOf()));
  expect(pauses.map(isResumed)).toEqual([true, false, false]);
  other.release();
  expect(pauses.map(isResumed)).toEqual([true, true, false]);
  expect(new WatchMeter(budget).hold(pageOf("small"))).toBeNull();
});

test("a resumed watch that finds no version frees its reservation", () => {
  const memory = memoryOf(512);
  const budget = new PageBudget(memory);
  const holders = fill(budget);
  const paused = new WatchMeter(budget);
  void paused.hold(pageOf());
  for (const holder of holders) holder.release();
  expect(memory.used.responses).toBeGreaterThan(MIB);
  expect(paused.hold([])).toBeNull();
  expect(memory.used.responses).toBe(0);
});

test("watches that share a read count its page once", () => {
  const memory = memoryOf(512);
  const [budget, page] = [new PageBudget(memory), pageOf()];
  const meters = Array.from({ length: 500 }, () => new WatchMeter(budget));
  expect(meters.filter((meter) => meter.hold(page) !== null)).toEqual([]);
  for (const meter of meters) meter.release();
  expect(memory.used.responses).toBe(0);
});

test("when stalled streams fill the node, released bytes go to a stream without pages", () => {
  const memory = memoryOf(512, 128);
  const stalled = Array.from({ length: 100 }, () => new PageBudget(memory));
  const [holder] = stalled.flatMap(fill);
  expect(memory.hasCapacity("requests")).toBe(true);
  const pauses = [stalled[0] as PageBudget, new PageBudget(memory)].map((budget) =>
    new WatchMeter(budget).hold(pageOf()),
  );
  expect(pauses.map(isResumed)).toEqual([false, false]);
  holder?.release();
  expect(pauses.map(isResumed)).toEqual([false, true]);
});

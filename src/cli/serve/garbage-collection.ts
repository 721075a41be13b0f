import type { EventLoopBudget } from "../../concurrency/event-loop-budget.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { ProcessUsage } from "../../runtime/system.ts";

/** Milliseconds between samples. */
const POLL_EVERY_MS = 2_000;
/** Bytes of growth that are left to the garbage collector. */
const GROWN_BYTES = 64 * 1024 * 1024;
/** Maximum processor share of a quiet process. */
const QUIET_SHARE = 0.1;

interface Sample extends ProcessUsage {
  readonly atMs: number;
}

/** Whether the process has grown and is now idle, which means that a burst has left garbage. */
function isLeftOver(before: Sample, now: Sample, smallestBytes: number): boolean {
  const share = (now.cpuMicros - before.cpuMicros) / ((now.atMs - before.atMs) * 1e3);
  return share < QUIET_SHARE && now.residentBytes - smallestBytes > GROWN_BYTES;
}

/**
 * Frees memory after bursts of work, since the garbage collector may not run in a quiet process. `collect` blocks
 * the process, so it does not run under load. The result's `cancel` stops the checks.
 */
export function collectAfterBursts(
  clock: Clock,
  burden: () => ProcessUsage,
  collect: () => void,
): Timer {
  const sample = (): Sample => ({ ...burden(), atMs: clock.now() });
  let before = sample();
  let smallestBytes = before.residentBytes;
  let hasCollected = false;
  const next = () => {
    const now = sample();
    // Memory that remains after a collection is in use.
    smallestBytes = hasCollected ? now.residentBytes : Math.min(smallestBytes, now.residentBytes);
    hasCollected = isLeftOver(before, now, smallestBytes);
    if (hasCollected) collect();
    before = now;
    timer = clock.schedule(POLL_EVERY_MS, next);
  };
  let timer = clock.schedule(POLL_EVERY_MS, next);
  return { cancel: () => timer.cancel() };
}

/** Processor time between two collections, in microseconds. */
const COLLECT_EVERY_MICROS = 200_000;
/**
 * Minimum processor time between collections, as a multiple of the last one's. With a million objects in use a
 * collection takes 200 ms.
 */
const MIN_PAUSE_FACTOR = 5;

/**
 * Runs the garbage collector earlier than usual while streams use up the ticks of the event loop. By itself the
 * collector lets garbage grow to three times the memory in use, or more with little processor time. A thousand busy
 * streams of the client API then took 200 to 240 MB, and 145 to 150 MB with this function. The total processor time is
 * the same (8 s over HTTP, 5 s over gRPC), since later collections have less to do.
 */
export function collectUnderStreams(
  budget: EventLoopBudget,
  burden: () => Pick<ProcessUsage, "cpuMicros">,
  collect: () => void,
): Disposable {
  let collectedAt = burden().cpuMicros;
  let everyMicros = COLLECT_EVERY_MICROS;
  budget.onUsedUp = () => {
    const { cpuMicros } = burden();
    if (cpuMicros - collectedAt < everyMicros) return;
    collect();
    collectedAt = burden().cpuMicros;
    everyMicros = Math.max(COLLECT_EVERY_MICROS, MIN_PAUSE_FACTOR * (collectedAt - cpuMicros));
  };
  return {
    [Symbol.dispose]() {
      budget.onUsedUp = null;
    },
  };
}

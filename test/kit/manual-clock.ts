import type { Clock } from "../../src/runtime/runtime.ts";
import { atEnd } from "./at-end.ts";

/** A clock with timers. The test moves it. */
export class ManualClock implements Clock {
  readonly bootId = "boot";
  readonly timers = new Map<object, { at: number; run: () => void }>();
  #now = 1_000;
  #wallMs = Date.now();

  now(): number {
    return this.#now;
  }

  wallMicros(): number {
    return (this.#wallMs + this.#now) * 1e3;
  }

  schedule(ms: number, run: () => void) {
    const key = {};
    this.timers.set(key, { at: this.#now + ms, run });
    return { cancel: () => void this.timers.delete(key) };
  }

  /** Moves the wall clock without firing timers, like a sleeping machine or a set clock. */
  jumpWall(ms: number): void {
    this.#wallMs += ms;
  }

  /** Like `pass`, but all timers run at its end, as in a process that was blocked. */
  block(ms: number): void {
    this.#now += ms;
    this.pass(0);
  }

  pass(ms: number): void {
    const until = this.#now + ms;
    for (;;) {
      const [next] = [...this.timers].sort(([, a], [, b]) => a.at - b.at);
      if (next === undefined || next[1].at > until) break;
      this.timers.delete(next[0]);
      this.#now = Math.max(this.#now, next[1].at);
      next[1].run();
    }
    this.#now = until;
  }
}

const TICK_MS = 5;

/**
 * A clock that follows real time, but stands still while the process is stalled. If all parties of a test use it, the
 * test can have short leases, and check bounds. It stops when the test ends.
 */
export function stallFreeClock(): Clock {
  const clock = new ManualClock();
  const ticks = setInterval(() => clock.pass(TICK_MS), TICK_MS);
  atEnd(() => clearInterval(ticks));
  return {
    bootId: clock.bootId,
    now: () => clock.now(),
    wallMicros: () => clock.wallMicros(),
    schedule(ms, run) {
      if (ms > 0) return clock.schedule(ms, run);
      const immediate = setImmediate(run);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
}

/** The same clock, whose timers of `longMs` or more never fire. */
export function withoutLong(clock: Clock, longMs = 1_000): Clock {
  return {
    bootId: clock.bootId,
    now: () => clock.now(),
    wallMicros: () => clock.wallMicros(),
    schedule: (ms, run) => (ms < longMs ? clock.schedule(ms, run) : { cancel() {} }),
  };
}

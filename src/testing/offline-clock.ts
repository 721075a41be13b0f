import { millisecondsOf } from "../portable/actors/step-calls.ts";

/** The time of an offline key. It follows the test's clock, which may be fake, until the test sets it. Then it stands still. */
export class OfflineClock {
  #setMs: number | null = null;
  /** Time of the latest alarm that has fired. */
  #reachedMs = -Infinity;

  nowMs(): number {
    return this.#setMs ?? Math.max(Date.now(), this.#reachedMs);
  }

  /** The time from which `step.alarmTime` counts a delay. A handler may compare it with the test's clock, which no alarm moves. */
  shownMs(): number {
    return this.#setMs ?? Date.now();
  }

  set(what: string, time: unknown): void {
    const ms = millisecondsOf(time);
    if (Number.isNaN(ms)) throw new TypeError(`${what} is invalid: give a Date`);
    this.#setMs = ms;
  }

  advance(ms: number): void {
    this.#setMs = this.timeAfter("advance", ms);
  }

  /** Throws `TypeError` for an invalid duration. */
  timeAfter(what: string, ms: number): number {
    const time = new Date(this.nowMs() + ms).getTime();
    if (Number.isSafeInteger(ms) && ms >= 0 && !Number.isNaN(time)) return time;
    throw new TypeError(`${what}: the duration is invalid: give whole milliseconds, at least 0`);
  }

  /** Moves the time forward to `ms`, if that is later. */
  reach(ms: number): void {
    if (this.#setMs === null) this.#reachedMs = Math.max(this.#reachedMs, ms);
    else this.#setMs = Math.max(this.#setMs, ms);
  }
}

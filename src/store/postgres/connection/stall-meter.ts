import type { Clock, Timer } from "../../../runtime/runtime.ts";

/** Milliseconds by which a timer must be late to show a stall. */
const MIN_STALL_MS = 100;
/** Maximum milliseconds for which a stall counts as recent. */
const MAX_RECENT_MS = 5_000;

/** Measures the time that the event loop loses, by the lateness of one timer. */
export class StallMeter {
  #dueAt = Infinity;
  #recentUntil = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  /** Like `Clock.schedule`, for one timer at a time. `run` must call `takeLostMs`, and then `stop`. */
  schedule(ms: number, run: () => void): Timer {
    this.#dueAt = this.clock.now() + ms;
    return this.clock.schedule(ms, run);
  }

  /** Called when the timer has fired. */
  stop(): void {
    this.#dueAt = Infinity;
  }

  /** Returns the milliseconds that were lost since the last call. After a stall, responses may come before the timer. */
  takeLostMs(): number {
    const now = this.clock.now();
    const lostMs = now - this.#dueAt;
    if (lostMs < MIN_STALL_MS) return 0;
    this.#dueAt = now;
    this.#recentUntil = Math.max(this.#recentUntil, now + Math.min(MAX_RECENT_MS, 2 * lostMs));
    return lostMs;
  }

  /** Whether the last stall ended less than twice its length ago. */
  get hasRecentStall(): boolean {
    return this.clock.now() < this.#recentUntil;
  }
}

import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import { MAX_LAG_MS } from "../../portable/keys/mirror.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Maximum rate of the client's clock, relative to a node's. */
const MAX_CLOCK_RATE = 1.01;
/** Milliseconds after which a baseline may hide more than a second of lag, because of that rate. */
const MAX_BASELINE_AGE_MS = 100_000;

/** Estimates when a node sent the `timed` responses of one feed or single stream. They may have waited in buffers since. */
export class StreamFreshness {
  /** Milliseconds by which the feed's last `opened` was late. They replace a baseline that is missing or too old. */
  backlogMs = 0;
  /** The last response: its `elapsed`, and when it was sent by the client's clock. */
  #last: { readonly elapsedMs: number; readonly sentAt: number } | null = null;

  constructor(private readonly clock: Clock) {}

  /** Called at a feed's first response, since its `elapsed` counts from there. */
  begin(): void {
    this.#last = { elapsedMs: 0, sentAt: this.clock.now() };
  }

  /** Called after a jump of the clock, which would count as lag. */
  restart(): void {
    this.#last = null;
  }

  /** Takes a response that has just arrived. Returns the time at which it is too old for a mirror. */
  freshUntil(elapsed: Duration | undefined): number {
    const now = this.clock.now();
    if (elapsed === undefined) return now + MAX_LAG_MS;
    const elapsedMs = durationMs(elapsed);
    const last = this.#last;
    const sinceMs = last === null ? Infinity : elapsedMs - last.elapsedMs;
    const latest = sinceMs > MAX_BASELINE_AGE_MS ? now - this.backlogMs : now;
    const sentAt = Math.min(latest, (last?.sentAt ?? now) + sinceMs * MAX_CLOCK_RATE);
    this.#last = { elapsedMs, sentAt };
    return sentAt + MAX_LAG_MS;
  }
}

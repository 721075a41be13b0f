import type { Clock } from "../../runtime/runtime.ts";

/** A renewal that takes this many milliseconds is slow. That is half of the time until the attempt's next renewal. */
const SLOW_RENEWAL_MS = 500;
/** Milliseconds for which the renewals count as slow after a slow one. Each running attempt is renewed again within them. */
const SLOW_FOR_MS = 2_000;

/**
 * Tells whether the renewals of running attempts are slow. Nodes and clients then start fewer attempts, since each further
 * attempt needs renewals too, and all leases could expire.
 */
export class RenewalMeter {
  #slowUntil = -Infinity;

  constructor(private readonly clock: Clock) {}

  get isSlow(): boolean {
    return this.clock.now() < this.#slowUntil;
  }

  /** Awaits a renewal. A failed one counts too. */
  async measure<T>(renewal: Promise<T>): Promise<T> {
    const began = this.clock.now();
    try {
      return await renewal;
    } finally {
      const now = this.clock.now();
      if (now - began >= SLOW_RENEWAL_MS) this.#slowUntil = now + SLOW_FOR_MS;
    }
  }
}

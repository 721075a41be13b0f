// Needed beside Go's hedge and spindle, whose processes may contend for the same lock rows on Spanner.
import type { LeaseTiming } from "./timing.ts";

/** Maximum milliseconds between renewals beside Go's hedge. It equals the interval of the default lease. */
const BESIDE_GO_RENEW_MS = 5_000 / 3;

/**
 * The timing of a holder beside Go's hedge. A Go process judges a heartbeat by its own lease, which no row records, and
 * takes over after 2 s at the earliest.
 */
export function besideGo(timing: LeaseTiming): LeaseTiming {
  return { ...timing, renewEveryMs: Math.min(timing.renewEveryMs, BESIDE_GO_RENEW_MS) };
}

/** Default lease of Go's hedge, which stores no lease in the lock's row. Stored data of 0.1.0 on Spanner has none either. */
export const GO_DEFAULT_LEASE_MS = 30_000;

import { checkLockLease, MAX_LEASE_MS } from "../api/checks/locks.ts";

/** Time limits of a lease, in milliseconds. DESIGN.md shows why they are safe. */
export interface LeaseTiming {
  readonly leaseMs: number;
  /** Time from the last successful renewal to the next one. All times count from when the renewal was sent. */
  readonly renewEveryMs: number;
  /** Time from the last successful renewal until a leader must stop leading. */
  readonly holdMs: number;
  /** Age of the heartbeat, by the database's clock, at which contenders may take over. */
  readonly takeoverAgeMs: number;
  /** Pause after a failed call, before jitter. */
  readonly retryMs: number;
  /** Lease to assume for a holder whose row has none, as Go's hedge writes it. */
  readonly assumedLeaseMs: number;
}

/** Default timeout of calls to the leader: long enough for a failover after a crash. */
export function leaderCallTimeoutMs(leaseMs: number): number {
  return Math.max(10_000, 2 * leaseMs);
}

export function leaseTiming(leaseMs: number, assumedLeaseMs = leaseMs): LeaseTiming {
  return {
    leaseMs,
    renewEveryMs: leaseMs / 3,
    holdMs: 0.9 * leaseMs - 100,
    takeoverAgeMs: leaseMs + Math.min(1_000, leaseMs / 4),
    retryMs: Math.min(1_000, leaseMs / 20),
    assumedLeaseMs,
  };
}

/** Whole milliseconds of a claim's lease, as clients get them. Claims of the control binary never expire. */
export function reportedLeaseMs(heldForMs: number): number {
  return Math.max(0, Math.floor(Math.min(MAX_LEASE_MS, heldForMs)));
}

/** Round trips of a renewal: one reads the lock's token, one commits the heartbeat. */
const RENEWAL_ROUND_TRIPS = 2;

/** Maximum round trip to the store with which a renewal and one retry fit into the lease. */
export function maxRoundTripMs({ holdMs, renewEveryMs }: LeaseTiming): number {
  return (holdMs - renewEveryMs) / (2 * RENEWAL_ROUND_TRIPS);
}

/** Timing for the control binary, whose leaders never step down. */
export function withoutDeadline(timing: LeaseTiming): LeaseTiming {
  return { ...timing, holdMs: Infinity };
}

/** The timing of a named lock. Throws `invalid_argument` for an invalid lease. */
export function lockTiming(leaseMs: number, protections: boolean): LeaseTiming {
  checkLockLease(leaseMs);
  return protections ? leaseTiming(leaseMs) : withoutDeadline(leaseTiming(leaseMs));
}

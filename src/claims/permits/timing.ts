import { leaderCallTimeoutMs, leaseTiming } from "../../lease/timing.ts";

/** Time limits of permits, in milliseconds. DESIGN.md shows why they are safe, and why the lease is so long. */
export interface PermitTiming {
  /** A permit's lease. */
  readonly leaseMs: number;
  /** Interval at which a node renews its permits. */
  readonly renewEveryMs: number;
  /** Time without a response to a renewal after which a node reads the row of the leader's lock. */
  readonly silenceMs: number;
  /** Time without a renewal after which the leader revokes a permit. */
  readonly revokeAfterMs: number;
  /** Maximum duration of a long poll: the leader then responds without updates. */
  readonly pollMs: number;
  /** Grace period for the response to a poll, after which the node polls again. */
  readonly pollGraceMs: number;
  /** Time after its last poll for which a waiter keeps its queue position. */
  readonly waiterExpiryMs: number;
  /** Default timeout of calls that do not wait for a permit. */
  readonly callTimeoutMs: number;
  /** Deadline of a permit whose lease counts from `sentAt`, by the same clock. */
  readonly heldUntil: (sentAt: number, leaseMs: number) => number;
}

/** The permit timing for a node's lease. All nodes have the same lease, so all have the same timing. */
export function permitTiming(nodeLeaseMs: number): PermitTiming {
  const leaseMs = 2 * nodeLeaseMs + 2_000;
  const pollGraceMs = Math.min(2_000, nodeLeaseMs / 2);
  return {
    leaseMs,
    renewEveryMs: nodeLeaseMs / 3,
    silenceMs: nodeLeaseMs / 10,
    revokeAfterMs: leaseTiming(leaseMs).takeoverAgeMs,
    pollMs: Math.min(10_000, nodeLeaseMs / 2),
    pollGraceMs,
    waiterExpiryMs: pollGraceMs + 1_000,
    callTimeoutMs: leaderCallTimeoutMs(nodeLeaseMs),
    heldUntil: (sentAt, permitLeaseMs) => sentAt + leaseTiming(permitLeaseMs).holdMs,
  };
}

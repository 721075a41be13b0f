// The times on which it depends that a step has its signal before its key's next step: "Why a key has one handler" in DESIGN.md.
import { MIN_CLOCK_RATE } from "../../attach/grant-ledger.ts";
import { leaseTiming } from "../../lease/timing.ts";

/** All in milliseconds. */
export interface WorkerTiming {
  /** Time between two renewals of a node's session. Other nodes take twice as long, which would halve the margin of a grant. */
  readonly sessionEveryMs: number;
  /** Time between two calls to each other node. Each response renews the leases of that node's steps. */
  readonly syncEveryMs: number;
  /** Time after which a node without a response is out of reach. */
  readonly silenceMs: number;
  /** Maximum time of a worker's grant. The lease of a healthy owner's step always outlasts it. */
  readonly grantMs: number;
  /** A home cancels a step whose lease has less time left, so the worker's other steps keep the grant. */
  readonly minStepLeaseMs: number;
  /** Maximum time of a step's lease. */
  readonly maxStepLeaseMs: number;
  /** Time after an owner's last renewal of a step's lease at which that lease has ended by every clock. */
  readonly stepLeaseOverMs: number;
}

export function workerTiming(leaseMs: number): WorkerTiming {
  const { holdMs, renewEveryMs } = leaseTiming(leaseMs);
  const sessionEveryMs = renewEveryMs / 2;
  const syncEveryMs = 0.1 * leaseMs;
  return {
    sessionEveryMs,
    syncEveryMs,
    silenceMs: 0.4 * leaseMs,
    grantMs: MIN_CLOCK_RATE * (holdMs - sessionEveryMs - syncEveryMs),
    minStepLeaseMs: 0.2 * leaseMs,
    maxStepLeaseMs: holdMs,
    stepLeaseOverMs: holdMs / MIN_CLOCK_RATE,
  };
}

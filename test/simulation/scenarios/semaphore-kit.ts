import type { HeldPermit } from "../../../src/claims/permits/held-permit.ts";
import type { AcquirePermitOptions } from "../../../src/claims/permits/semaphores.ts";
import { permitTiming } from "../../../src/claims/permits/timing.ts";
import type { SemaphoreRows, SemaphoreStore } from "../../../src/store/ports.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story, type Waiter } from "./world.ts";

export const timing = permitTiming(LEASE_MS);
/** Time for which a permit is held after its last renewal. */
export const HOLD_MS = timing.heldUntil(0, timing.leaseMs);
/** Maximum time from a holder's last renewal to the next holder: revocation, and the transaction. */
export const EXPIRY_MS = timing.revokeAfterMs + 100;
/** Maximum time from a release to the next holder: two messages, and the transaction. */
export const HAND_OVER_MS = 12;
/** Maximum time from a leader's crash until the next leader serves. */
export const FAILOVER_MS = 4_000;

interface Want extends AcquirePermitOptions {
  readonly name?: string;
  readonly limit?: number;
}

/** A story about semaphores. */
export class SemaphoreStory extends Story {
  /** Acquires a permit through a node. */
  taken(node: SimulatedNode, want: Want = {}): HeldPermit {
    const waiter = this.waiting(node, want);
    this.untilHeld(waiter, 60_000);
    return waiter.claim as HeldPermit;
  }

  /** Begins to wait for a permit through a node. */
  waiting(node: SimulatedNode, { name = "jobs", limit = 1, ...options }: Want = {}) {
    const call = node.core.semaphores.semaphore(name, limit).acquire(options);
    const waiter: Waiter<HeldPermit> = this.waiter(node, name, call, limit);
    this.pass(10);
    return waiter;
  }

  try({ core }: SimulatedNode, { name = "jobs", limit = 1, ...options }: Want = {}) {
    return this.outcome(core.semaphores.semaphore(name, limit).tryAcquire(options));
  }

  /** The semaphore's rows in the database, read without faults. */
  rows(name = "jobs"): SemaphoreRows {
    const { semaphores } = this.cluster.database.connect();
    return this.value((semaphores as SemaphoreStore).read(name));
  }

  owners(name = "jobs"): string[] {
    return this.rows(name).permits.map(({ owner }) => owner);
  }
}

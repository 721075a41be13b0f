import type { HeldLock } from "../../../src/claims/locks/held-lock.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story, type Waiter } from "./world.ts";

/** The default lease of a lock, in milliseconds. */
export const LOCK_LEASE_MS = 10_000;
export const timing = leaseTiming(LOCK_LEASE_MS);
/** Maximum time from a holder's last heartbeat to the next holder: expiry, and one retry. */
export const EXPIRY_MS = timing.takeoverAgeMs + 500;
/** Maximum time from a release to the next holder: the store's response, three messages, and the takeover. */
export const HAND_OVER_MS = 20;

/** The lock through a node. */
export const lockOf = ({ core }: SimulatedNode, name = "jobs") => core.locks.lock(name);

/** A story about locks. */
export class LockStory extends Story {
  /** Acquires the lock through a node. */
  taken(node: SimulatedNode, name = "jobs"): HeldLock {
    const waiter = this.waiting(node, {}, name);
    this.untilHeld(waiter, 60_000);
    return waiter.claim as HeldLock;
  }

  /** Begins to wait for the lock through a node. */
  waiting(node: SimulatedNode, options: CallOptions = {}, name = "jobs"): Waiter<HeldLock> {
    const waiter = this.waiter(node, name, lockOf(node, name).acquire(options));
    this.pass(5);
    return waiter;
  }
}

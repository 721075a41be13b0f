import { HeldClaim } from "../../portable/claims/held-claim.ts";
import type { Lease } from "../../lease/lease.ts";
import type { LockWaiter } from "./lock-queue-server.ts";

/**
 * A lock that this node holds. If the database is unreachable at the release, the lock expires one lease after the
 * last renewal. A release takes 4 s at most.
 */
export class HeldLock extends HeldClaim {
  /** Fencing token: decimal microseconds since the epoch. */
  readonly token: string;
  /** First waiter for the lock, as last reported by the leader. */
  next: LockWaiter | null = null;
  /** Whether a client may have got the token from another node. A release, also by a stop, then leaves the lock to expire. */
  mayBeUsedByClient = false;

  /** `stop` releases the lock and ends its lease. */
  constructor(
    readonly name: string,
    token: number,
    readonly lease: Lease,
    stop: () => Promise<void>,
  ) {
    super(`lock ${JSON.stringify(name)}`, stop);
    this.token = String(token);
  }

  override release(): Promise<void> {
    if (this.mayBeUsedByClient) this.lease.invalidate(Number(this.token));
    return super.release();
  }

  override leaveToExpire(why: string): void {
    if (!this.held) return;
    super.leaveToExpire(why);
    this.lease.invalidate(Number(this.token));
  }

  protected override expire(): void {
    this.lose(this.lease.expiryReason);
  }

  protected override get remainingMs(): number {
    return this.lease.heldForMs;
  }
}

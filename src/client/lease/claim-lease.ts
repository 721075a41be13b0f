import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type { HedgerowError } from "../../errors.ts";
import type { BlockMeter } from "../../portable/claims/block-meter.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Minimum milliseconds between two renewals, and minimum timeout of one. A lease near 0 must not cause a busy loop. */
const MIN_INTERVAL_MS = 10;
/** A renewal is due early: the rest of a permit's lease must cover a leader's failover and a proxy's health checks. */
export const RENEWAL_SHARE = 1 / 8;

/** A part of a lease in milliseconds, as an interval or a timeout. */
export function shareOfLease(leaseMs: number, share: number): number {
  return Math.max(MIN_INTERVAL_MS, leaseMs * share);
}

/** The only attempt of a renewal. */
export interface RenewalCall {
  readonly onlyAt: string;
  readonly timeoutMs: number;
}

/** The result of a request for one claim: its lease in milliseconds, its error, or "alone" if it needs its own call. */
export type LeaseOutcome = number | HedgerowError | "alone";

/** A method that renews many claims in one request. An `Item` names a claim in that request. */
export interface SharedRenewals<Item = unknown> {
  readonly maxClaims: number;
  /** Returns the outcome of each item, or "alone" if the method is refused. */
  send(items: Item[], call: RenewalCall): Promise<LeaseOutcome[] | "alone">;
}

/** A lease that a node has granted, with the ways to renew it. */
export interface LeaseGrant {
  /** Duration of the claim, counted from when the request was sent. */
  readonly lease: Duration | undefined;
  /** Time at which the request was sent, by the client's clock. Absent if the lease does not count from then. */
  readonly sentAt?: number;
  /** The lease that a lock has asked for. A retried acquisition gets only its rest, which may end before a group's next request. */
  readonly wantedMs?: number | undefined;
  /** The claim's own call. Returns the new `lease`. */
  renew(call: RenewalCall & { readonly signal: AbortSignal }): Promise<Duration | undefined>;
  /** Claims of the same `kind` can share a request of `renewals`. Default: the claim always makes its own calls. */
  readonly shared?: { kind: string; renewals: SharedRenewals; item: unknown } | undefined;
}

/**
 * The lease of one claim, by the client's clock. Each duration from a node counts from when the request was sent. So a
 * delay of the response cannot make the claim seem too long (src/claims/locks/DESIGN.md).
 */
export class ClaimLease {
  /** Resolves with true when the work may begin, or with false if the lease ends first. */
  readonly confirmation = Promise.withResolvers<boolean>();
  leaseMs: number;
  /** Time at which the last successful request was sent. An unconfirmed lease has none, so its renewal is due at once. */
  renewedAt = -Infinity;
  /** The end of the lease. Before the confirmation, it is the time at which the client gives the grant up. */
  deadline: number;
  /** The error of the last renewal, if it had one. */
  failure: HedgerowError | null = null;
  /** Whether the next renewal must be the claim's own call: to confirm the grant, to get a whole lease, or to learn why a shared request has left it out. */
  needsOwnCall = true;
  hasEnded = false;
  /** Number of open requests that name the claim, in any group. */
  openRequests = 0;
  /** The group that renews the lease, or has renewed it last. */
  group: { readonly blocks: BlockMeter; remove(lease: ClaimLease): void } | null = null;
  #ownCalls: { readonly open: Set<Promise<unknown>>; readonly abort: AbortController } | undefined;

  /** `onLost` is called if the lease expires, or with the error if a node reports its end. It must call `end`. */
  constructor(
    private readonly clock: Clock,
    readonly grant: LeaseGrant,
    readonly onLost: (error?: HedgerowError) => void,
  ) {
    const { lease, sentAt = -Infinity } = grant;
    const now = clock.now();
    this.leaseMs = lease === undefined ? 0 : durationMs(lease);
    this.deadline = now + this.leaseMs;
    // A later grant needs a renewal first, since the time of a wait or a delay is missing from its lease.
    if (now < sentAt + this.shareMs(RENEWAL_SHARE)) this.apply(this.leaseMs, sentAt, now);
  }

  get isConfirmed(): boolean {
    return this.renewedAt > -Infinity;
  }

  /** Milliseconds for which the claim is certainly held; 0 or less if it is not. */
  get remainingMs(): number {
    return this.isConfirmed ? this.deadline - this.clock.now() : 0;
  }

  shareMs(share: number): number {
    return shareOfLease(this.leaseMs, share);
  }

  /** Applies the outcome of a request whose response has arrived at `now`. An expired lease stays expired. */
  apply(outcome: LeaseOutcome, sentAt: number, now: number): void {
    if (this.hasEnded) return;
    this.failure = typeof outcome === "object" ? outcome : null;
    if (this.failure?.code === "claim_lost") this.onLost(this.failure);
    else if (outcome === "alone") this.needsOwnCall = true;
    else if (typeof outcome === "number" && now < this.deadline && now < sentAt + outcome) {
      if (!this.isConfirmed) this.confirmation.resolve(true); // Node is slow to resolve a promise again
      this.deadline = Math.max(sentAt + outcome, this.isConfirmed ? this.deadline : now);
      this.renewedAt = Math.max(sentAt, this.renewedAt);
      this.leaseMs = outcome;
      this.needsOwnCall = outcome < (this.grant.wantedMs ?? 0) / 2;
    }
  }

  async renewAlone(call: RenewalCall): Promise<LeaseOutcome> {
    this.#ownCalls ??= { open: new Set(), abort: new AbortController() };
    const { open, abort } = this.#ownCalls;
    const renewal = this.grant.renew({ ...call, signal: abort.signal });
    open.add(renewal);
    const lease = await renewal.finally(() => open.delete(renewal));
    return lease === undefined ? 0 : durationMs(lease);
  }

  /** Ends the renewals. */
  end(): void {
    this.hasEnded = true;
    if (!this.isConfirmed) this.confirmation.resolve(false);
    this.group?.remove(this);
  }

  /** Waits for the claim's own calls, and aborts them after a quarter of the lease. */
  async drainOwnCalls(): Promise<void> {
    if (!this.#ownCalls?.open.size) return;
    const { open, abort } = this.#ownCalls;
    const timer = this.clock.schedule(this.shareMs(1 / 4), () => abort.abort());
    await Promise.allSettled(open);
    timer.cancel();
  }
}

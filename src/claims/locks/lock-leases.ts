import { checkLockLease, MAX_LEASE_MS } from "../../api/checks/locks.ts";
import type { LockOptions } from "../../api/locks.ts";
import { settleWithin } from "../../concurrency/settle-within.ts";
import { claimLostError, HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { RecentMap } from "../../runtime/recent-map.ts";
import { acquireWithin } from "../../portable/claims/held-claim.ts";
import { RenewedClaims } from "../../lease/renewed-claims.ts";
import type { WaitIds } from "../../lease/wait-ids.ts";
import { namedRowName, parseToken } from "../../lease/row-name.ts";
import { leaseTiming, reportedLeaseMs } from "../../lease/timing.ts";
import { releaseRow } from "../../lease/unknown-outcomes.ts";
import type { Fence, LockStore, RenewalOutcome } from "../../store/ports.ts";
import type { AbandonedLocks } from "./abandoned-locks.ts";
import type { LockGrant, LockTerms } from "./free-locks.ts";
import { HeldLock } from "./held-lock.ts";
import type { LockWaiter } from "./lock-queue-server.ts";
import type { LocksOptions } from "./locks-options.ts";
import { passLock } from "./pass-lock.ts";
import {
  type AcquisitionCall,
  type LeasedGrant,
  isTry,
  UnconfirmedGrants,
} from "./unconfirmed-grants.ts";

/** Maximum new grants to remember, and maximum first waiters. */
const MAX_KNOWN = 10_000;
/** Maximum renewed locks to remember. With more, each renewal also reads its lock's row. */
const MAX_RENEWED = 50_000;
/** Milliseconds that a canceled call waits for the release of its lock. Clients abort it after that time. */
const RELEASE_AT_CANCEL_MS = 1_000;

export interface AcquireOptions extends CallOptions, WaitIds {
  /** Milliseconds that the caller has already waited. The caller gets its queue position back. Default 0. */
  readonly waitedMs?: number | undefined;
}

/** A lock with at most one holder at a time. Nothing is acquired until the caller asks for it. */
export interface NamedLock {
  readonly name: string;
  acquire(options?: AcquireOptions): Promise<HeldLock>;
  tryAcquire(options?: CallOptions): Promise<HeldLock>;
}

export interface LockLeaseRequest extends LockOptions, AcquisitionCall, WaitIds {
  readonly leaseMs: number;
}

/** A lock that the caller renews by itself. */
export interface LockLease {
  /** Fencing token: decimal microseconds since the epoch. */
  readonly token: string;
  /** Milliseconds for which the caller holds the lock, from now. */
  readonly heldForMs: number;
}

export interface RenewedLease extends LockLease {
  /**
   * Milliseconds for which the caller holds the lock, from the start of its renewal. A client counts from its request, so
   * with `heldForMs` it loses the time of a slow commit twice.
   */
  readonly holdMs: number;
}

/** Names a held lock in its renewal. */
export interface LockRenewal {
  readonly name: string;
  readonly leaseMs: number;
  readonly token: string;
}

/** The node's ways to take a lock. A lock that was free comes as a grant, which the node does not renew. */
export interface LockSource {
  /** Throws `invalid_argument` or `too_large` for an invalid name, lease or label. */
  termsOf(name: string, options: LockOptions): LockTerms;
  acquire(terms: LockTerms, call: AcquireOptions): Promise<LockGrant | HeldLock>;
  tryAcquire(terms: LockTerms, call: CallOptions): Promise<LockGrant | HeldLock>;
  /** Resolves to null if the caller would have to queue. */
  acquireIfFree(terms: LockTerms, call: CallOptions): Promise<LockGrant | null>;
  /** Informs the leader of a released lock. */
  onReleased(name: string, token: number): void;
}

/**
 * Locks of callers without a stream. Only the lock's row has their state. So a caller can renew and release its lock
 * through any node, by its token.
 */
export class LockLeases {
  /** Leases in milliseconds by claim, as the locks' rows have them: of this node's grants, and of the locks that it has renewed. */
  readonly #granted = new RecentMap<string, number>(MAX_KNOWN);
  readonly #renewed = new RecentMap<string, number>(MAX_RENEWED);
  /** The first waiter by claim, as last reported by the leader. */
  readonly #next = new RecentMap<string, LockWaiter>(MAX_KNOWN);
  readonly #held: RenewedClaims;
  readonly #unconfirmed: UnconfirmedGrants;

  constructor(
    private readonly options: LocksOptions,
    private readonly abandoned: AbandonedLocks,
    private readonly source: LockSource,
  ) {
    this.#held = new RenewedClaims(options.runtime.clock);
    this.#unconfirmed = new UnconfirmedGrants(options);
  }

  /** Number of locks that callers hold through this node. */
  get held(): number {
    return this.#held.count();
  }

  async acquire(request: LockLeaseRequest, call: CallOptions): Promise<LockLease> {
    const take = (rest: LockLeaseRequest) => this.#grant(rest, call);
    return this.#leaseOf(request, await this.#unconfirmed.acquire(request, call, take));
  }

  /** Like `acquire`, but resolves to null if the caller would have to queue. */
  async acquireIfFree(request: LockLeaseRequest, call: CallOptions): Promise<LockLease | null> {
    if (isTry(request)) return await this.acquire(request, call);
    if (this.#unconfirmed.hasCall(request)) return null;
    const take = (rest: LockLeaseRequest) => this.#grantIfFree(rest, call);
    const grant = await this.#unconfirmed.acquire(request, call, take);
    return grant && this.#leaseOf(request, grant);
  }

  /** Throws `claim_lost` if the lock has another token, or was released. */
  async renew(
    name: string,
    leaseMs: number,
    token: string,
    call: CallOptions,
  ): Promise<RenewedLease> {
    const { deadline, holdMs } = await this.#renew({ name, leaseMs, token }, call);
    return { ...this.#counted(name, token, deadline), holdMs: reportedLeaseMs(holdMs) };
  }

  /** Returns each lock's error, or its `holdMs`. */
  async renewAll(
    locks: readonly LockRenewal[],
    timeoutMs: number,
  ): Promise<(number | HedgerowError)[]> {
    const { runtime, store } = this.options;
    if (store.renewAll !== undefined)
      return await this.#renewTogether(store.renewAll, locks, timeoutMs);
    const renewals = locks.map((lock) => this.#renew(lock, { timeoutMs }));
    const results = await settleWithin(
      runtime.clock,
      "the lock was not renewed in time",
      timeoutMs,
      renewals,
    );
    return results.map((result) => ("holdMs" in result ? reportedLeaseMs(result.holdMs) : result));
  }

  /** The store returns each row's lease, so a lock that is new to this node needs no read. */
  async #renewTogether(
    renewRows: NonNullable<LockStore["renewAll"]>,
    locks: readonly LockRenewal[],
    timeoutMs: number,
  ): Promise<(number | HedgerowError)[]> {
    const { protections } = this.options;
    const checked = locks.map((lock) => {
      try {
        return this.#beginRenewal(lock);
      } catch (error) {
        return HedgerowError.from(error);
      }
    });
    const rows = checked.filter((row) => "token" in row);
    const outcomes = await renewRows(rows, { timeoutMs }).catch((error: unknown) =>
      Array<RenewalOutcome>(rows.length).fill(HedgerowError.from(error)),
    );
    let next = 0;
    return checked.map((row, i) => {
      if (!("token" in row)) return row;
      const { name, leaseMs, token } = locks[i] as LockRenewal;
      const outcome = outcomes[next++] as RenewalOutcome;
      if (outcome === "lost" && protections) return this.#lostError(name, token);
      if (outcome instanceof HedgerowError) return outcome;
      const holdMs = reportedLeaseMs(
        this.#holdMsOf(leaseMs, outcome === "lost" ? null : outcome.leaseMs),
      );
      this.#held.add(claimOf(name, token), holdMs);
      return holdMs;
    });
  }

  /** Returns the lock's row and token. Throws `invalid_argument` or `too_large`. */
  #beginRenewal({ name, leaseMs, token }: LockRenewal): Fence {
    const row = { name: namedRowName(name), token: parseToken("token", token) };
    checkLockLease(Math.min(leaseMs, MAX_LEASE_MS)); // a longer lease counts as that of the row
    this.#unconfirmed.confirm(name, row.token);
    return row;
  }

  /** Contenders wait for the lease with which the lock was acquired, whatever a renewal asks for. */
  #holdMsOf(askedMs: number, acquiredMs: number | null): number {
    if (!this.options.protections) return Infinity;
    return leaseTiming(Math.min(askedMs, acquiredMs ?? askedMs)).holdMs;
  }

  #lostError(name: string, token: string): HedgerowError {
    this.#held.delete(claimOf(name, token));
    return claimLostError(`lock ${JSON.stringify(name)}`, "it was revoked, released or taken over");
  }

  async #renew(
    { name, leaseMs, token }: LockRenewal,
    call: CallOptions,
  ): Promise<{ readonly holdMs: number; readonly deadline: number }> {
    const { runtime, store, protections } = this.options;
    const { name: row, token: renewed } = this.#beginRenewal({ name, leaseMs, token });
    const claim = claimOf(name, token);
    const knownMs = this.#renewed.get(claim);
    const acquiredMs =
      knownMs ?? this.#granted.get(claim) ?? (await store.read(row, call))?.leaseMs ?? leaseMs;
    if (knownMs === undefined) this.#renewed.set(claim, acquiredMs);
    const holdMs = this.#holdMsOf(leaseMs, acquiredMs);
    const deadline = runtime.clock.now() + holdMs;
    this.#held.add(claim, reportedLeaseMs(holdMs)); // the commit may be slow
    const { timeoutMs, signal } = call;
    const isUrgent = knownMs === undefined; // a client's work may wait for its first renewal
    const outcome = await store.renew(row, renewed, { timeoutMs, signal, isUrgent });
    if (outcome === "lost" && protections) throw this.#lostError(name, token);
    return { holdMs, deadline };
  }

  /** Returns false if the lock has another token. */
  async release(name: string, token: string, call: CallOptions): Promise<boolean> {
    const released = parseToken("token", token);
    this.#unconfirmed.confirm(name, released);
    const claim = claimOf(name, token);
    const next = this.#next.get(claim);
    this.#next.delete(claim);
    this.#renewed.delete(claim);
    this.#held.delete(claim);
    const outcome = await (next === undefined
      ? releaseRow(this.options, namedRowName(name), released, call)
      : passLock(this.options, name, released, next, call));
    // The waiter's node reports a passed lock.
    if (outcome === "released") this.source.onReleased(name, released);
    return outcome !== "lost";
  }

  /** Called with the first waiter for a lock that a caller has acquired through this node. */
  setNext(name: string, token: string, next: LockWaiter): void {
    this.#next.set(claimOf(name, token), next);
  }

  async #grant(request: LockLeaseRequest, call: CallOptions): Promise<LeasedGrant> {
    const taken = await this.#take(request, call);
    if (!(taken instanceof HeldLock)) return await this.#deliver(request, taken, call);
    if (call.signal?.aborted === true) {
      await taken.release();
      throw HedgerowError.from(call.signal.reason);
    }
    const token = Number(taken.token);
    const deadline = this.options.runtime.clock.now() + taken.heldForMs;
    taken.lease.invalidate(token); // this node does not renew the lock
    return { token, deadline, takeoverId: taken.lease.takeoverId };
  }

  async #grantIfFree(request: LockLeaseRequest, call: CallOptions): Promise<LeasedGrant | null> {
    const terms = this.source.termsOf(request.name, request);
    const grant = await acquireWithin(request.waitMs, call, (timeoutMs) =>
      this.source.acquireIfFree(terms, { signal: call.signal, timeoutMs }),
    );
    return grant && (await this.#deliver(request, grant, call));
  }

  async #take(request: LockLeaseRequest, call: CallOptions): Promise<LockGrant | HeldLock> {
    const { name, waitMs, waitedMs, waitId, nextWaitId } = request;
    const { source, abandoned } = this;
    const terms = source.termsOf(name, request);
    try {
      if (isTry(request)) return await source.tryAcquire(terms, call);
      return await acquireWithin(waitMs, call, (timeoutMs) =>
        source.acquire(terms, { ...call, timeoutMs, waitedMs, waitId, nextWaitId }),
      );
    } catch (error) {
      // A closing client waits for this response, and then expects a free lock.
      if (HedgerowError.is(error, "canceled"))
        await abandoned.waitForReleases(name, RELEASE_AT_CANCEL_MS);
      throw error;
    }
  }

  /** Releases the grant if the call has ended. Reads the signal again, since a batch replaces that of a late call. */
  async #deliver(
    request: LockLeaseRequest,
    grant: LockGrant,
    call: CallOptions,
  ): Promise<LockGrant> {
    if (call.signal?.aborted !== true) return grant;
    await this.release(request.name, String(grant.token), {});
    throw HedgerowError.from(call.signal.reason);
  }

  #leaseOf({ name, leaseMs }: LockLeaseRequest, grant: LeasedGrant): LockLease {
    const token = String(grant.token);
    this.#granted.set(claimOf(name, token), leaseMs);
    return this.#counted(name, token, grant.deadline);
  }

  /** Counts the lock as held through this node, and returns its lease. */
  #counted(name: string, token: string, deadline: number): LockLease {
    const heldForMs = reportedLeaseMs(deadline - this.options.runtime.clock.now());
    this.#held.add(claimOf(name, token), heldForMs);
    return { token, heldForMs };
  }
}

function claimOf(name: string, token: string): string {
  return `${token} ${name}`;
}

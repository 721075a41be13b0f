import { claimLostError, HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader } from "../../leader/call-leader.ts";
import { acquireWithin } from "../../portable/claims/held-claim.ts";
import { RenewedClaims } from "../../lease/renewed-claims.ts";
import { reportedLeaseMs } from "../../lease/timing.ts";
import { Operation, sleepWithBackoff } from "../../runtime/operation.ts";
import { RecentMap } from "../../runtime/recent-map.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { checkName } from "../../limits.ts";
import { checkSemaphore, checkSemaphoreName } from "../../api/checks/locks.ts";
import type { PermitClaim, PermitRequest } from "./held-permit.ts";
import { isOfHold, LEASE_PREFIX, SUFFIX_LENGTH } from "./lease-grants.ts";
import { keyOf } from "./local-permits.ts";
import { isAmong, PermitRenewer, renewAtLeader } from "./permit-renewer.ts";
import type { SemaphoreContext } from "./context.ts";
import { isGoLeaderError } from "./go-permits.ts";
import { checkClaim } from "./leader/semaphore-server.ts";
import type { FoundGrant } from "./leader/state.ts";

const { findPermit, releasePermit } = ClaimService.method;

/** Maximum length of `hold`, which is part of a grant. The leader limits the length of grants to 64. */
const MAX_HOLD_LENGTH = 58;
/** Maximum length of a `hold` whose grant can have a suffix. */
const MAX_SUFFIXED_LENGTH = 45;
/** Maximum grants to remember. The node asks the leader for others. */
const MAX_KNOWN = 10_000;
/** Pauses in milliseconds while another call of the same owner waits for the permit. */
const PAUSE_MS = { first: 20, longest: 500 };
/** Maximum milliseconds for the leader's reads in `renewAll`. After a failover, the other permits have only about 2 s left. */
const MAX_READ_MS = 1_000;

/** Names a held permit in its renewal. `name` is the semaphore. */
export interface PermitRenewal {
  readonly name: string;
  readonly owner: string;
  readonly hold: string;
}

export interface LeaseRequest extends Omit<PermitRequest, "grant" | "detached" | "waits"> {
  /**
   * Distinguishes holders with the same owner. Empty (default): every caller that names the owner shares its permit.
   */
  readonly hold?: string | undefined;
  /** Maximum wait in milliseconds; 0: do not wait; undefined: until the call's deadline. */
  readonly waitMs: number | undefined;
}

/** Whether this node knows that the leader has the grant. */
type GrantKind = "known" | "unknown";

interface KnownGrant {
  readonly grant: string;
  /** By this node's clock. */
  readonly heldUntil: number;
}

/**
 * Permits of callers without a stream. Only the leader stores these permits, until they expire. So a caller can renew
 * and release its permit through any node, even if the node that acquired it has gone.
 */
export class PermitLeases {
  /** By semaphore and owner. */
  readonly #known = new RecentMap<string, KnownGrant>(MAX_KNOWN);
  /** The grants that a call at this node is requesting. */
  readonly #requested = new Set<string>();
  readonly #held: RenewedClaims;
  /**
   * An unknown grant may be a try, for which the leader reads the store. It shares no request with the renewal of a
   * known grant, which must succeed while those reads hang.
   */
  readonly #renewers: Readonly<Record<GrantKind, PermitRenewer>>;

  /** `acquireOnce` acquires a permit that this node does not renew, and returns the deadline by this node's clock. */
  constructor(
    private readonly options: SemaphoreContext,
    private readonly acquireOnce: (request: PermitRequest, call: CallOptions) => Promise<number>,
  ) {
    this.#held = new RenewedClaims(options.runtime.clock);
    this.#renewers = { known: new PermitRenewer(options), unknown: new PermitRenewer(options) };
  }

  /** Number of permits that callers hold through this node. */
  get held(): number {
    return this.#held.count();
  }

  /** Acquires the owner's permit, or renews it. Returns for how many milliseconds from now the owner holds it. */
  acquire(request: LeaseRequest, call: CallOptions): Promise<number> {
    return this.#acquire(request, call, true);
  }

  /** Like `acquire`, but resolves to null if the caller would have to queue. */
  async acquireIfFree(request: LeaseRequest, call: CallOptions): Promise<number | null> {
    if ((request.waitMs ?? Infinity) <= 0) return await this.acquire(request, call);
    try {
      return await this.#acquire(request, call, false);
    } catch (error) {
      if (HedgerowError.is(error, "taken", "other_limit")) return null;
      throw error;
    }
  }

  async #acquire(request: LeaseRequest, call: CallOptions, mayQueue: boolean): Promise<number> {
    const { semaphore, limit, owner, hold = "" } = request;
    const { runtime } = this.options;
    checkSemaphore(semaphore, limit);
    checkName(owner, "owner");
    if (hold.length > MAX_HOLD_LENGTH) {
      const message = `hold has over ${MAX_HOLD_LENGTH} characters: give a UUID`;
      throw new HedgerowError("invalid_argument", message);
    }
    using operation = this.#begin(semaphore, call);
    let suffix = "";
    for (let attempt = 0; ; attempt++) {
      const grant = LEASE_PREFIX + (hold === "" ? runtime.random.id() : hold + suffix);
      const claim = { semaphore, owner, grant };
      const known = this.#knownGrant(claim);
      const isKnown = known !== null && isOfHold(known, hold);
      // A client that does not wait may renew a permit that it acquired through another node.
      const mayBeHeld = isKnown || (hold !== "" && request.waitMs === 0);
      try {
        const held = isKnown ? { ...claim, grant: known } : claim;
        const leaseMs =
          (mayBeHeld ? await this.#renew(held, isKnown ? "known" : "unknown", operation) : null) ??
          (await this.#take(request, claim, operation, mayQueue));
        if (leaseMs !== null) return leaseMs;
      } catch (error) {
        if (isKnown && isGoLeaderError(error, this.options)) {
          this.#forget(claim);
          throw claimLostError(`permit of ${semaphore}`, error.message);
        }
        // The client repeated a broken call, and the node of that call has withdrawn the grant of both.
        const isWithdrawn = HedgerowError.is(error, "canceled") && operation.ended === null;
        if (!isWithdrawn || hold === "" || hold.length > MAX_SUFFIXED_LENGTH) throw error;
        suffix = `/${runtime.random.id().slice(-SUFFIX_LENGTH)}`;
      }
      if (!mayQueue) throw new HedgerowError("taken", "the owner has another call: wait for it");
      await sleepWithBackoff(runtime, attempt, PAUSE_MS, operation.signal);
    }
  }

  /**
   * Renews up to 1,000 permits with one request to the leader. Returns each permit's error, or the milliseconds for which it is
   * held from the start of this call. Returns null for a permit that only `acquire` can judge, such as a lost one.
   */
  async renewAll(
    permits: readonly PermitRenewal[],
    timeoutMs: number,
  ): Promise<(number | HedgerowError | null)[]> {
    const { runtime, timing, shutdown } = this.options;
    const given = permits.map((permit) => this.#claimOf(permit));
    const claims = given.filter((claim) => claim !== null);
    if (claims.length === 0) return given.map(() => null);
    using operation = new Operation(runtime.clock, "renew permits", {}, timeoutMs, shutdown);
    try {
      const { reply, sentAt } = await renewAtLeader(this.options, operation, () => ({
        claims,
        readMs: Math.ceil(Math.min(MAX_READ_MS, operation.remainingMs() / 2)),
      }));
      const [isLost, isUnread] = [isAmong(reply.lost), isAmong(reply.unread)];
      const heldUntil = timing.heldUntil(sentAt, reply.leaseMs);
      const unread = reply.unread.length > 0 ? unreadError() : null;
      return given.map((claim) => {
        if (claim === null || isLost(claim)) return null;
        if (isUnread(claim)) return unread;
        this.#remember(claim, heldUntil);
        return reportedLeaseMs(heldUntil - sentAt);
      });
    } catch (error) {
      const failure = isGoLeaderError(error, this.options) ? null : HedgerowError.from(error);
      return given.map((claim) => claim && failure);
    }
  }

  /** Returns null for an invalid permit, for which the leader would refuse the whole request. */
  #claimOf({ name: semaphore, owner, hold }: PermitRenewal): PermitClaim | null {
    const known = this.#knownGrant({ semaphore, owner });
    if (known !== null && isOfHold(known, hold)) return { semaphore, owner, grant: known };
    try {
      return checkClaim({ semaphore, owner, grant: LEASE_PREFIX + hold });
    } catch {
      return null; // `acquire` reports the error
    }
  }

  /** Releases the owner's permit. Returns false if the owner holds none, or one of another `hold`. */
  async release(semaphore: string, owner: string, call: CallOptions, hold = ""): Promise<boolean> {
    checkSemaphoreName(semaphore);
    checkName(owner, "owner");
    using operation = this.#begin(semaphore, call);
    // Without a hold, a retry could not tell whether another grant is the permit to release, or a later one.
    const known = hold === "" ? null : this.#knownGrant({ semaphore, owner });
    const releaseGrant = known !== null && isOfHold(known, hold) ? known : undefined;
    const found = await this.#find({ semaphore, owner }, operation, releaseGrant);
    if (found === null || found.waiting || !isOfHold(found.grant, hold)) return false;
    const claim = { semaphore, owner, grant: found.grant };
    if (found.released !== true)
      await askLeader(this.options, operation, releasePermit, () => ({ claim }));
    this.#forget(claim);
    return true;
  }

  /** Renews a permit. Returns null if the leader does not know it. */
  async #renew(claim: PermitClaim, kind: GrantKind, operation: Operation): Promise<number | null> {
    const heldUntil = await this.#renewers[kind].renew(claim, operation);
    if (heldUntil !== null) return this.#remember(claim, heldUntil);
    this.#forget(claim);
    return null;
  }

  /**
   * Acquires a new permit, or renews the one that another node acquired. Returns null if another call of the owner is
   * waiting.
   */
  async #take(
    { limit, hold = "", waitMs, waitedMs, waitId, nextWaitId }: LeaseRequest,
    claim: PermitClaim,
    operation: Operation,
    mayQueue: boolean,
  ): Promise<number | null> {
    const waits = (waitMs ?? Infinity) > 0;
    const position = { waitedMs, waitId, nextWaitId };
    const wanted = { ...claim, limit, detached: true, waits: waits && mayQueue, ...position };
    const call = { timeoutMs: operation.remainingMs(), signal: operation.callerSignal };
    // The call of a broken connection may still withdraw the grant, so its retry must not use that grant yet.
    const key = `${claim.grant} ${keyOf(claim)}`;
    if (this.#requested.has(key)) return null;
    this.#requested.add(key);
    try {
      // If the wait times out, the client withdraws the request.
      const heldUntil = await acquireWithin(waits ? waitMs : undefined, call, (timeoutMs) =>
        this.acquireOnce(wanted, { ...call, timeoutMs }),
      ).finally(() => this.#requested.delete(key));
      return this.#remember(claim, heldUntil);
    } catch (error) {
      if (!HedgerowError.is(error, "already_held")) throw error;
      const found = await this.#find(claim, operation);
      if (found !== null && !isOfHold(found.grant, hold)) throw error;
      if (found === null || found.waiting) return null;
      return await this.#renew({ ...claim, grant: found.grant }, "known", operation);
    }
  }

  /**
   * Asks the leader for the owner's grant. A leader of Go's hedge may lack the method. A permit then counts as
   * another holder's, unless this node knows its grant. The leader releases a permit that has `releaseGrant`.
   */
  async #find(
    claim: Omit<PermitClaim, "grant">,
    operation: Operation,
    releaseGrant?: string,
  ): Promise<(FoundGrant & { readonly released?: boolean }) | null> {
    const { random } = this.options.runtime;
    const release = releaseGrant !== undefined && { releaseGrant, releaseId: random.id() };
    let attempts = 0;
    const request = () => {
      attempts++;
      return { ...claim, ...release };
    };
    try {
      const { reply } = await askLeader(this.options, operation, findPermit, request);
      // An earlier attempt may have released the permit, and the owner may have acquired another since.
      const mayBeReleased = releaseGrant !== undefined && attempts > 1;
      if (mayBeReleased && reply.grant !== releaseGrant)
        return { grant: releaseGrant, waiting: false };
      return reply.grant === "" ? null : reply;
    } catch (error) {
      if (!HedgerowError.is(error, "not_found", "not_supported")) throw error;
      return { grant: this.#knownGrant(claim) ?? "", waiting: false };
    }
  }

  #begin(semaphore: string, call: CallOptions): Operation {
    const { runtime, timing, shutdown } = this.options;
    const what = `semaphore ${JSON.stringify(semaphore)}`;
    return new Operation(runtime.clock, what, call, timing.callTimeoutMs, shutdown);
  }

  /** The grant with which the owner holds its permit; null if this node knows none, or the permit has expired. */
  #knownGrant(claim: Omit<PermitClaim, "grant">): string | null {
    const known = this.#known.get(keyOf(claim));
    if (known === undefined || known.heldUntil <= this.options.runtime.clock.now()) return null;
    return known.grant;
  }

  /** Returns the whole milliseconds that remain; null if the lease has expired. */
  #remember(claim: PermitClaim, heldUntil: number): number | null {
    const key = keyOf(claim);
    this.#known.set(key, { grant: claim.grant, heldUntil });
    const leaseMs = reportedLeaseMs(heldUntil - this.options.runtime.clock.now());
    this.#held.add(key, leaseMs);
    return leaseMs > 0 ? leaseMs : null;
  }

  #forget(claim: PermitClaim): void {
    this.#known.delete(keyOf(claim));
    this.#held.delete(keyOf(claim));
  }
}

function unreadError(): HedgerowError {
  const message = "the leader has not read the permit's row in time: check the database";
  return new HedgerowError("unavailable", message);
}

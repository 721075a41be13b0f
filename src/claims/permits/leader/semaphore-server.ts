import { HedgerowError } from "../../../errors.ts";
import {
  type AcquirePermitRequest,
  AcquirePermitResponse_Outcome as Outcome,
  type AwaitPermitsRequest,
  type FindPermitRequest,
  type ReleasePermitRequest,
  type RenewPermitsRequest,
} from "../../../gen/hedgerow/v1/claims_pb.ts";
import { checkWaitId } from "../../../lease/wait-ids.ts";
import type { ServedCall } from "../../../rpc/port.ts";
import { checkName } from "../../../limits.ts";
import { checkSemaphore, checkSemaphoreName } from "../../../api/checks/locks.ts";
import type { SemaphoreContext } from "../context.ts";
import type { PermitClaim } from "../held-permit.ts";
import { SemaphoreTerm, notLeadingError } from "./semaphore-term.ts";
import type { PermitHolder } from "./state.ts";

/** Maximum claims in one request. */
export const MAX_CLAIMS = 1_000;
const MAX_GRANT_BYTES = 64;

const OUTCOMES = {
  acquired: Outcome.ACQUIRED,
  waiting: Outcome.WAITING,
  full: Outcome.FULL,
  held: Outcome.HELD,
  later: Outcome.OTHER_LIMIT,
};

/**
 * The leader's side of semaphores. Handles the requests of all nodes, including this one.
 *
 * All state belongs to one `SemaphoreTerm`, and ends with it. The term has a `PermitAllocator` for each semaphore in
 * use. The allocators write through one `PermitCommitter`, and the `WaiterRegistry` reports their grants to the
 * waiters' nodes.
 */
export class SemaphoreServer {
  #term: SemaphoreTerm | null = null;

  constructor(private readonly options: SemaphoreContext) {}

  /** Called when this node gains or loses the lease. */
  onLeaseChange(leads: boolean): void {
    if (leads && this.options.store !== null) this.#current();
    else this.#end();
  }

  memberJoined(address: string): void {
    this.#term?.memberJoined(address);
  }

  /** Semaphores with holders or waiters, by name; empty without a log table. Throws `not_leader`. */
  get semaphores(): SemaphoreTerm["semaphores"] {
    return this.options.store === null ? new Map() : this.#current().semaphores;
  }

  /** See `SemaphoreTerm.hasUnrenewedPermit`; false while this node does not lead. */
  get hasUnrenewedPermit(): boolean {
    return this.#term?.hasUnrenewedPermit ?? false;
  }

  /** See `SemaphoreTerm.openAll`. Never rejects. */
  async openAll(): Promise<void> {
    await this.#term?.openAll();
  }

  async serveAcquire(request: AcquirePermitRequest) {
    const { clock } = this.options.runtime;
    const arrivedAt = clock.now();
    const { semaphore, ...claim } = checkClaim(request.claim);
    checkSemaphore(semaphore, request.limit);
    const { limit, wait: waits, waitedMs, detached, waitId } = request;
    const permit = { ...claim, ...checkHolder(request), detached, cluster: this.options.cluster };
    const waiter = { permit, limit, waits, since: arrivedAt - waitedMs, waitId };
    const { outcome, at } = await this.#inTerm((term) => term.allocator(semaphore).apply(waiter));
    return { outcome: OUTCOMES[outcome], leaseMs: this.#leaseMs(at - arrivedAt) };
  }

  async serveAwait(request: AwaitPermitsRequest, { signal }: Pick<ServedCall, "signal">) {
    const { runtime, timing } = this.options;
    const arrivedAt = runtime.clock.now();
    if (request.grants.length > MAX_CLAIMS) throw malformedError();
    const holder = checkHolder(request);
    const waitMs = Math.min(request.waitMs, timing.pollMs);
    const { at, ...updates } = await this.#inTerm(({ waiters }) =>
      waiters.poll(holder, request.grants, waitMs, signal),
    );
    return { ...updates, leaseMs: this.#leaseMs(at - arrivedAt) };
  }

  async serveRelease({ claim, withdrawnBy, nextWaitId }: ReleasePermitRequest) {
    const { semaphore, ...permit } = checkClaim(claim);
    if (nextWaitId !== undefined) checkWaitId(nextWaitId);
    await this.#inTerm((term) => term.release(semaphore, permit, withdrawnBy, nextWaitId));
    return {};
  }

  async serveRenew(request: RenewPermitsRequest) {
    if (request.claims.length > MAX_CLAIMS) throw malformedError();
    const claims = request.claims.map(checkClaim);
    const unrenewed = await this.#inTerm((term) => term.renew(claims, request.readMs));
    return { ...unrenewed, leaseMs: this.options.timing.leaseMs };
  }

  async serveFind({ semaphore, owner, releaseGrant, releaseId = "" }: FindPermitRequest) {
    checkSemaphoreName(semaphore);
    checkName(owner, "owner");
    if (Math.max(releaseGrant?.length ?? 0, releaseId.length) > MAX_GRANT_BYTES)
      throw malformedError();
    const response = await this.#inTerm(async (term) => {
      const allocator = term.allocator(semaphore);
      await allocator.open();
      const found = allocator.state.grantOf(owner);
      if (releaseGrant === undefined) return found;
      const isHeld = found?.grant === releaseGrant && !found.waiting;
      if (!isHeld && term.releaseIds.get(releaseGrant) !== releaseId) return found;
      term.releaseIds.set(releaseGrant, releaseId);
      await term.release(semaphore, { owner, grant: releaseGrant }, "");
      return { grant: releaseGrant, released: true };
    });
    return response ?? {};
  }

  /** Revokes an owner's permit for an operator. */
  revoke(semaphore: string, owner: string, permitId?: string): Promise<PermitHolder> {
    checkSemaphoreName(semaphore);
    checkName(owner, "owner");
    return this.#inTerm((term) => term.revoke(semaphore, owner, permitId));
  }

  /** The current term. Ends a term with an older token. */
  #current(): SemaphoreTerm {
    const { leadership, store } = this.options;
    if (store === null) throw noLogTableError();
    const claim = leadership.heldLease();
    if (claim === null) throw notLeadingError(this.options);
    if (this.#term?.token !== claim.token) {
      this.#end();
      this.#term = new SemaphoreTerm(claim.token, store, this.options);
    }
    return this.#term as SemaphoreTerm;
  }

  #end(): void {
    this.#term?.end();
    this.#term = null;
  }

  /** Runs `work` in the current term. Its result counts only if the term has not ended meanwhile. */
  async #inTerm<T>(work: (term: SemaphoreTerm) => Promise<T>): Promise<T> {
    const term = this.#current();
    const result = await work(term);
    if (term.claim() === null) throw notLeadingError(this.options);
    return result;
  }

  /** The lease to report. It counts from when the request was sent, and so includes the time that it waited here. */
  #leaseMs(waitedHereMs: number): number {
    return this.options.timing.leaseMs + Math.floor(waitedHereMs);
  }
}

export function noLogTableError(): HedgerowError {
  const message = "not supported: no log table is configured (--log-table)";
  return new HedgerowError("not_supported", message);
}

/** Throws `invalid_argument` or `too_large`. */
export function checkClaim(claim: PermitClaim | undefined): PermitClaim {
  if (claim === undefined || claim.grant === "" || claim.grant.length > MAX_GRANT_BYTES) {
    throw malformedError();
  }
  const { semaphore, owner, grant } = claim;
  checkSemaphoreName(semaphore);
  checkName(owner, "owner");
  checkName(grant, "grant");
  return { semaphore, owner, grant };
}

function checkHolder(request: { readonly holder: string; readonly incarnation: bigint }) {
  checkName(request.holder, "holder");
  const incarnation = Number(request.incarnation);
  if (!Number.isSafeInteger(incarnation) || incarnation <= 0) throw malformedError();
  return { holder: request.holder, incarnation };
}

function malformedError(): HedgerowError {
  return new HedgerowError("invalid_argument", "semaphore: the request is malformed");
}

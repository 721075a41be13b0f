import { settleWithin } from "../../../concurrency/settle-within.ts";
import { claimLostError, errorFields, HedgerowError } from "../../../errors.ts";
import { type LeaderRole, notLeaderError } from "../../../leader/call-leader.ts";
import type { HeldLease } from "../../../lease/lease.ts";
import { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import { Operation, sleep } from "../../../runtime/operation.ts";
import { RecentMap } from "../../../runtime/recent-map.ts";
import type { Permit, SemaphoreStore } from "../../../store/ports.ts";
import type { SemaphoreContext } from "../context.ts";
import { GO_PERMIT_EXPIRY_MS, isGoPermit } from "../go-permits.ts";
import type { PermitClaim } from "../held-permit.ts";
import { holdKey, LEASE_PREFIX, permitIdOf } from "../lease-grants.ts";
import { sweepDrainedSemaphores } from "./drained-semaphores.ts";
import { OtherClusters } from "./other-clusters.ts";
import { type AllocatorTerm, PermitAllocator, PermitCommitter } from "./permit-allocator.ts";
import type { PermitRef } from "./permit-queue.ts";
import type { PermitHolder } from "./state.ts";
import { WaiterRegistry } from "./waiter-registry.ts";

/** Maximum released grants to remember. Beyond it, a duplicate request may take a permit, which then expires. */
const MAX_RELEASED = 20_000;
/** Maximum revoked holds to remember. Beyond it, a renewal acquires a new permit. */
const MAX_REVOKED = 10_000;

/** Maximum semaphores that one renewal reads at the same time. */
const CONCURRENT_REREADS = 4;
/** Maximum milliseconds that a renewal waits for these reads. A client's node repeats its request after 3 s. */
const MAX_REREAD_WAIT_MS = 500;

/**
 * The leader's state of all semaphores during one term, in memory.
 *
 * Each semaphore in use has a `PermitAllocator`. All allocators write through one `PermitCommitter`, and report to
 * waiting nodes through one `WaiterRegistry`. `OtherClusters` judges the permits of other clusters on the same tables.
 */
export class SemaphoreTerm implements AllocatorTerm {
  readonly waiters: WaiterRegistry;
  readonly committer: PermitCommitter;
  readonly warner: RateLimitedWarner;
  /** Ids of the `FindPermit` requests that have released grants, by grant. */
  readonly releaseIds = new RecentMap<string, string>(MAX_RELEASED);
  readonly #allocators = new Map<string, PermitAllocator>();
  /** Time of each release. A request for one of these grants arrived late, and must not take a permit. */
  readonly #released = new RecentMap<string, number>(MAX_RELEASED);
  /** Holds whose permits an operator has revoked, or another program has deleted. */
  readonly #revoked = new RecentMap<string, true>(MAX_REVOKED);
  readonly #otherClusters: OtherClusters;
  readonly #since: number;
  /**
   * When allocators were closed, oldest first, for as long as a permit lasts. Permits without an open allocator were
   * last confirmed before that time, or by the previous leader.
   */
  readonly #closedAt = new Map<string, number>();
  /** Addresses whose member lists are being exchanged, and whether another exchange must follow. */
  readonly #syncing = new Map<string, boolean>();

  constructor(
    readonly token: number,
    readonly store: SemaphoreStore,
    private readonly options: SemaphoreContext,
  ) {
    const { clock } = options.runtime;
    this.warner = new RateLimitedWarner(clock, options.logger);
    this.#since = clock.now();
    this.waiters = new WaiterRegistry(clock, options.timing);
    this.#otherClusters = new OtherClusters(options);
    this.committer = new PermitCommitter(store, () => this.claim());
    void this.#expireForgotten();
    void sweepDrainedSemaphores(store, options, () => this.claim() !== null);
    void this.#otherClusters.watchWhile(() => this.claim() !== null);
  }

  claim(): HeldLease | null {
    const claim = this.options.leadership.heldLease();
    return claim?.token === this.token ? claim : null;
  }

  get size(): number {
    return this.#allocators.size;
  }

  /**
   * Renews permits, and returns the lost ones. Reads their rows first, since another program may have deleted one. It
   * waits only briefly for these reads, so a slow store costs no permit. A permit that is not in memory needs its read:
   * with `readMs` it counts as unread if that read fails or takes longer, and else the whole call waits or fails.
   */
  async renew(
    claims: readonly PermitClaim[],
    readMs?: number,
  ): Promise<{ lost: PermitClaim[]; unread?: PermitClaim[] }> {
    const { runtime, timing } = this.options;
    const permits = claims.map((claim) => ({ claim, allocator: this.allocator(claim.semaphore) }));
    const renewals = permits.map(({ claim, allocator }) => allocator.renew(claim));
    const isHeld = await (readMs === undefined
      ? Promise.all(renewals)
      : settleWithin(
          runtime.clock,
          "not read in time",
          Math.min(readMs, timing.leaseMs),
          renewals,
        ));
    // A client's first attempt to acquire also arrives as a renewal, and needs no read.
    const held = permits.filter((_, i) => isHeld[i] === true);
    const stale = new Set(held.map(({ allocator }) => allocator)).values();
    const readers = Array.from({ length: CONCURRENT_REREADS }, async () => {
      for (const allocator of stale) await allocator.reread();
    });
    const waitMs = Math.min(MAX_REREAD_WAIT_MS, timing.renewEveryMs / 4);
    using wait = new Operation(runtime.clock, "renew", {}, waitMs);
    await wait.race(Promise.all(readers)).catch(() => {}); // the next renewal gets the results
    // A permit that was granted meanwhile is not marked as renewed, so the node that has requested it may still withdraw it.
    const lost = permits.filter(({ claim, allocator }, i) =>
      isHeld[i] === true ? !allocator.confirm(claim) : isHeld[i] === false,
    );
    const unread = claims.filter((_, i) => typeof isHeld[i] !== "boolean");
    return { lost: lost.map(({ claim }) => claim), ...(unread.length > 0 && { unread }) };
  }

  /**
   * `withdrawnBy`: node that withdraws its own request; empty if the holder releases the permit. `nextWaitId`: the
   * client's next call, which gets the position of the withdrawn request.
   */
  async release(
    semaphore: string,
    permit: PermitRef,
    withdrawnBy: string,
    nextWaitId?: string,
  ): Promise<void> {
    const allocator = this.allocator(semaphore);
    if (withdrawnBy !== "") {
      if (allocator.state.find(permit) === null) await allocator.open();
      if (allocator.state.mayServeRetry(permit, withdrawnBy)) return;
      if (nextWaitId !== undefined) allocator.reserve(permit, nextWaitId);
    }
    this.#released.set(permit.grant, this.options.runtime.clock.now());
    this.waiters.delete(permit.grant);
    await allocator.release(permit);
  }

  /** Revokes an owner's permit for an operator. Throws `not_found`, `not_supported`, and `conflict` for another `permitId`. */
  async revoke(semaphore: string, owner: string, permitId?: string): Promise<PermitHolder> {
    await this.allocator(semaphore).open();
    const allocator = this.#allocators.get(semaphore);
    const holder = allocator?.state.holderOf(owner) ?? null;
    const what = `permit of ${JSON.stringify(semaphore)}`;
    if (allocator === undefined || holder === null) {
      const message = `${JSON.stringify(owner)} holds no ${what}: see \`hedgerow locks\``;
      throw new HedgerowError("not_found", message);
    }
    const { permit } = holder;
    if (permitId !== undefined && permitId !== permitIdOf(permit)) {
      const problem = `${JSON.stringify(owner)} holds another ${what} now`;
      throw new HedgerowError("conflict", `${problem}: check again with \`hedgerow locks\``);
    }
    if (this.#otherClusters.hold(permit)) {
      const message = `this ${what} belongs to the cluster ${permit.cluster}: revoke it there`;
      throw new HedgerowError("not_supported", message);
    }
    this.#revoked.set(holdKey(semaphore, permit), true);
    await allocator.markRevoked(permit).catch((cause: unknown) => {
      const message = `the ${what} is revoked, but a change of leader would undo that: repeat the call`;
      throw new HedgerowError("outcome_unknown", message, { cause });
    });
    return holder;
  }

  /**
   * Rejects a revoked hold, whose client would otherwise acquire a new permit by its next renewal. Other grants need no
   * check: a node repeats a request only if it never had the permit.
   */
  checkNotRevoked(semaphore: string, permit: PermitRef): void {
    if (!permit.grant.startsWith(LEASE_PREFIX)) return;
    if (this.#revoked.get(holdKey(semaphore, permit)) === undefined) return;
    throw claimLostError(`permit of ${semaphore}`, "it was revoked: stop the work");
  }

  /** Semaphores with holders or waiters, by name. */
  get semaphores(): ReadonlyMap<string, PermitAllocator["state"]> {
    const states = this.#allocators.entries().map(([name, { state }]) => [name, state] as const);
    return new Map(states.filter(([, { taken, waiting }]) => taken + waiting > 0));
  }

  /** Whether an open allocator has a permit from an earlier term that its holder has not renewed in this one. */
  get hasUnrenewedPermit(): boolean {
    const firstExpiry = this.#since + this.options.timing.revokeAfterMs;
    const held = this.#allocators.values().flatMap(({ state }) => state.holders(Infinity));
    return held.some(({ expiresAt }) => expiresAt !== null && expiresAt <= firstExpiry);
  }

  /** Called when a member joins. A new process may run at its address, which frees the permits of the old one. */
  memberJoined(address: string): void {
    const held = this.#allocators.values().flatMap(({ state }) => state.holders(Infinity));
    const isGone = this.#isGoneAt(address);
    if (held.some(({ permit }) => isGone(permit))) void this.#revokeAt(address);
  }

  /**
   * Revokes the permits of former processes at an address. The greater incarnation may belong to an earlier process
   * whose wall clock was ahead. So the leader first exchanges member lists with the current process. That process
   * then takes a greater incarnation, and drops its former permits, before it responds. If no process responds, the
   * permits expire with their leases.
   */
  async #revokeAt(address: string): Promise<void> {
    const asked = this.#syncing.has(address);
    this.#syncing.set(address, asked);
    if (asked) return;
    const { self, syncMembers, logger } = this.options;
    do {
      this.#syncing.set(address, false);
      try {
        if (address !== self) await syncMembers(address);
        const isGone = this.#isGoneAt(address);
        for (const allocator of this.#allocators.values()) allocator.revoke(isGone);
      } catch (error) {
        const fields = { holder: address, ...errorFields(error) };
        logger.debug("cannot exchange members with the permit's holder", fields);
      }
    } while (this.#syncing.get(address) === true);
    this.#syncing.delete(address);
  }

  end(): void {
    this.waiters.end();
    for (const allocator of this.#allocators.values()) allocator.end(notLeadingError(this.options));
    this.#allocators.clear();
  }

  /**
   * Expires permits of this cluster that no holder has renewed in this term. Running holders have renewed theirs by
   * now. Other clusters may wait for these permits, and their leaders do not revoke them.
   */
  async #expireForgotten(): Promise<void> {
    const { runtime, timing, shutdown } = this.options;
    await sleep(runtime.clock, timing.revokeAfterMs, shutdown).catch(() => {}); // the term is then over
    if (this.claim() !== null && !(await this.openAll())) void this.#expireForgotten();
  }

  /** Opens the allocator of each semaphore with a permit of this cluster. Returns false after logging a failure. */
  async openAll(): Promise<boolean> {
    const { cluster, logger } = this.options;
    try {
      for (const name of await this.store.namesOf(cluster)) {
        if (this.claim() === null) break;
        if (!this.#allocators.has(name)) await this.allocator(name).open();
      }
    } catch (error) {
      if (this.claim() === null) return true;
      logger.warn("cannot read the permits of earlier holders", errorFields(error));
      return false;
    }
    return true;
  }

  /** The semaphore's allocator, which is opened at first use. */
  allocator(name: string): PermitAllocator {
    const allocator = this.#allocators.get(name) ?? new PermitAllocator(name, this, this.options);
    this.#allocators.set(name, allocator);
    return allocator;
  }

  isReleased(grant: string): boolean {
    const releasedAt = this.#released.get(grant) ?? Number.NEGATIVE_INFINITY;
    return this.options.runtime.clock.now() - releasedAt < this.options.timing.revokeAfterMs;
  }

  onRead(semaphore: string, permits: readonly Permit[]): Promise<void> {
    for (const permit of permits) {
      if (permit.revoked === true) this.#revoked.set(holdKey(semaphore, permit), true);
    }
    return this.#otherClusters.observe(permits);
  }

  onDeleted(semaphore: string, permit: Permit): void {
    this.#revoked.set(holdKey(semaphore, permit), true);
  }

  onIdle(name: string, allocator: PermitAllocator): void {
    if (this.#allocators.get(name) !== allocator) return;
    this.#allocators.delete(name);
    const now = this.options.runtime.clock.now();
    this.#closedAt.delete(name);
    for (const [former, closedAt] of this.#closedAt) {
      if (now - closedAt < this.options.timing.revokeAfterMs) break;
      this.#closedAt.delete(former);
    }
    this.#closedAt.set(name, now);
  }

  expiryOf(semaphore: string, permit: Permit, readBefore: boolean): number | null {
    if (this.isReleased(permit.grant) && permit.revoked !== true) return -Infinity;
    if (this.#otherClusters.hold(permit))
      return this.#otherClusters.hasEnded(permit) ? -Infinity : null;
    if (this.#seemsGone(permit)) void this.#revokeAt(permit.holder);
    const { runtime, peers, timing } = this.options;
    const now = runtime.clock.now();
    if (isGoPermit(permit)) {
      return now + (peers.speaksHedge === true ? timing.revokeAfterMs : GO_PERMIT_EXPIRY_MS);
    }
    const confirmedAt = readBefore ? now : (this.#closedAt.get(semaphore) ?? this.#since);
    return confirmedAt + timing.revokeAfterMs;
  }

  #isGoneAt(address: string): (permit: Permit) => boolean {
    return (permit) => permit.holder === address && this.#seemsGone(permit);
  }

  /** Whether, by the member list, a newer process runs at the address of the permit's holder. */
  #seemsGone(permit: Permit): boolean {
    const { holder, incarnation, detached } = permit;
    if (detached || this.#otherClusters.hold(permit)) return false;
    const present = this.options.incarnationsAt(holder);
    return !present.includes(incarnation) && present.some((other) => other > incarnation);
  }
}

/** The error of a node that does not lead. */
export function notLeadingError(role: Pick<LeaderRole, "directory" | "self">): HedgerowError {
  return notLeaderError("semaphore: this node does not lead", role);
}

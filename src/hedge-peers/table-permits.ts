import { claimLostError, errorFields } from "../errors.ts";
import { KeyedMutex } from "../concurrency/keyed-mutex.ts";
import {
  type AcquirePermitRequest,
  AcquirePermitResponse_Outcome as Outcome,
  ClaimService,
  type ReleasePermitRequest,
} from "../gen/hedgerow/v1/claims_pb.ts";
import { notLeaderError } from "../leader/call-leader.ts";
import { lockRowName } from "../lease/row-name.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { type PeerRoute, type ServedCall, serve } from "../rpc/port.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { PermitClaim } from "../claims/permits/held-permit.ts";
import { holdKey } from "../claims/permits/lease-grants.ts";
import { isSuperseded } from "../claims/permits/leader/state.ts";
import type { Fence, Permit, PermitChange, SemaphoreRows, SemaphoreStore } from "../store/ports.ts";
import type { HedgeContext } from "./context.ts";

const { acquirePermit, awaitPermits, findPermit, releasePermit, renewPermits } =
  ClaimService.method;

/** Milliseconds between the attempts of a waiter. */
const POLL_MS = 500;
/**
 * Minimum milliseconds between two requests to check the holders of a full semaphore. The Go leader ignores more
 * frequent ones.
 */
const CHECK_EVERY_MS = 5_000;
/** Maximum entries of the lost holds, and of the times of checks. */
const MAX_REMEMBERED = 10_000;

/** A permit that this node manages, with the time of its last renewal. */
interface Managed {
  readonly claim: PermitClaim;
  renewedAt: number;
}

/**
 * This node's permits during one term of a Go leader. The routes replace those of a Hedgerow leader, and work directly
 * in the table, under the Go leader's fencing token. Each node expires the permits whose rows name it as the holder.
 * DESIGN.md shows why the limit holds.
 */
export class TablePermits {
  readonly routes: readonly PeerRoute[] = [
    serve(acquirePermit, (request, call) => this.#acquire(request, call)),
    serve(awaitPermits, async ({ grants }, { signal }) => {
      await sleep(this.context.runtime.clock, POLL_MS, signal);
      return { unknown: grants }; // so each waiter tries again
    }),
    serve(renewPermits, ({ claims }, call) => this.#renewAll(claims, call)),
    serve(releasePermit, (request, call) => this.#release(request, call)),
    serve(findPermit, async ({ semaphore, owner }, call) => {
      return { grant: permitOf(await this.#read(semaphore, call), owner)?.grant ?? "" };
    }),
  ];
  readonly #fence: Fence;
  readonly #warner: RateLimitedWarner;
  /** By `keyOf`. */
  readonly #managed = new Map<string, Managed>();
  readonly #writes = new KeyedMutex("semaphores");
  readonly #checkedAt = new RecentMap<string, number>(MAX_REMEMBERED);
  /** Holds whose rows were deleted or revoked. A client's renewal would otherwise acquire a new permit. */
  readonly #lost = new RecentMap<string, true>(MAX_REMEMBERED);
  #hasListed = false;

  constructor(
    private readonly context: HedgeContext,
    private readonly store: SemaphoreStore,
    private readonly leader: string,
    readonly token: number,
  ) {
    this.#fence = { name: lockRowName(context.lockName), token };
    this.#warner = new RateLimitedWarner(context.runtime.clock, context.logger);
  }

  /** Deletes this node's permits that were not renewed in time. Never rejects. */
  async expire(): Promise<void> {
    const { lockName, timing } = this.context;
    const call = { timeoutMs: timing.callTimeoutMs };
    try {
      // A Go leader keeps a permit while this node responds, even if the owner abandoned the permit in an earlier term.
      for (const name of this.#hasListed ? [] : await this.store.namesOf(lockName, call)) {
        await this.#read(name, call);
      }
      this.#hasListed = true;
      for (const managed of this.#managed.values()) {
        if (this.#isExpired(managed)) await this.#delete(managed, call);
      }
    } catch (error) {
      const problem = "cannot expire permits: they stay taken until the next attempt succeeds";
      this.#warner.warn("expire", problem, errorFields(error));
    }
  }

  async #acquire(request: AcquirePermitRequest, call: ServedCall) {
    const { runtime, timing, lockName: cluster } = this.context;
    const { limit, holder, detached, wait } = request;
    const { semaphore, owner, grant } = request.claim as PermitClaim; // this node's own request
    const incarnation = Number(request.incarnation);
    const wanted = { owner, grant, holder, incarnation, detached, cluster };
    const claim = { semaphore, owner, grant };
    if (this.#lost.has(holdKey(semaphore, claim))) {
      throw claimLostError(`permit of ${semaphore}`, "it was revoked: stop the work");
    }
    using operation = new Operation(runtime.clock, "acquire", call, call.timeoutMs);
    using _ = await this.#writes.take(semaphore, operation);
    const rows = await this.#read(semaphore, call);
    const own = permitOf(rows, owner);
    const others = rows.permits.length - (own === undefined ? 0 : 1);
    const refused = { outcome: wait ? Outcome.WAITING : Outcome.FULL };
    if (own?.revoked === true) return refused;
    if (own !== undefined && own.grant !== grant && !isSuperseded(own, wanted)) {
      return { outcome: Outcome.HELD };
    }
    // Go nodes take the limit from the semaphore's row.
    if (others > 0 && rows.limit !== null && rows.limit !== limit) {
      return { outcome: Outcome.OTHER_LIMIT, limit: rows.limit };
    }
    if (others < limit) {
      this.#markRenewed(claim); // before the write, whose outcome may stay unknown
      const change = { semaphore, limit, release: own ? [own] : [], acquire: [wanted] };
      if (await this.#write(change, call)) {
        return { outcome: Outcome.ACQUIRED, leaseMs: timing.leaseMs };
      }
      this.#managed.delete(keyOf(claim));
    }
    this.#checkHolders(semaphore);
    return refused;
  }

  async #renewAll(claims: readonly PermitClaim[], call: ServedCall) {
    const { locks, timing } = this.context;
    const timely = claims.filter((claim) => this.#extend(claim));
    const bySemaphore = Map.groupBy(timely, ({ semaphore }) => semaphore);
    const [row, ...renewed] = await Promise.all([
      locks.read(this.#fence.name, call),
      ...bySemaphore.entries().map(([name, named]) => this.#renew(name, named, call)),
    ]);
    // A Hedgerow leader would not know of this renewal.
    const isSameTerm = row?.token === this.token && row.isGoTerm === true;
    if (!isSameTerm) throw notLeaderError("renew: the leader has changed");
    const held = new Set(renewed.flat());
    return { lost: claims.filter((claim) => !held.has(claim)), leaseMs: timing.leaseMs };
  }

  /** Returns the claims that are held. A client's permit moves to this node, since its previous node may stop. */
  async #renew(semaphore: string, claims: readonly PermitClaim[], call: ServedCall) {
    const { self: holder } = this.context;
    const { limit, permits } = await this.#read(semaphore, call);
    const byOwner = new Map(permits.map((permit) => [permit.owner, permit]));
    const held: PermitClaim[] = [];
    for (const claim of claims) {
      const permit = byOwner.get(claim.owner);
      if (permit?.grant !== claim.grant || permit.revoked === true) {
        if (this.#managed.has(keyOf(claim))) this.#lost.set(holdKey(semaphore, claim), true);
        continue;
      }
      this.#markRenewed(claim);
      const move = { release: [permit], acquire: [{ ...permit, holder }] };
      const change = { semaphore, limit: limit ?? permits.length, ...move };
      if (permit.holder === holder || (await this.#write(change, call))) held.push(claim);
    }
    return held;
  }

  async #release({ claim, withdrawnBy }: ReleasePermitRequest, call: ServedCall) {
    const { runtime } = this.context;
    const { semaphore, owner, grant } = claim as PermitClaim; // this node's own request
    using operation = new Operation(runtime.clock, "release", call, call.timeoutMs);
    using _ = await this.#writes.take(semaphore, operation);
    const permit = permitOf(await this.#read(semaphore, call), owner);
    if (permit?.grant !== grant) this.#managed.delete(keyOf({ semaphore, owner, grant }));
    if (permit?.grant !== grant || permit.revoked === true) return {};
    // The client has retried its call at another node.
    if (withdrawnBy !== "" && permit.holder !== withdrawnBy && permit.incarnation > 0) return {};
    await this.#remove(semaphore, permit, call);
    this.#managed.delete(keyOf({ semaphore, owner, grant }));
    return {};
  }

  async #delete(managed: Managed, call: CallOptions): Promise<void> {
    const { runtime, self, logger } = this.context;
    const { semaphore, owner, grant } = managed.claim;
    using operation = new Operation(runtime.clock, "expire", call, Infinity);
    using _ = await this.#writes.take(semaphore, operation);
    if (this.#managed.get(keyOf(managed.claim)) !== managed) return; // acquired again, or released
    const permit = permitOf(await this.#read(semaphore, call), owner);
    if (permit?.grant === grant && permit.holder === self) {
      await this.#remove(semaphore, permit, call);
      const why = "its holder did not renew it";
      logger.warn("permit revoked", { semaphore, owner, holder: self, why });
    }
    this.#managed.delete(keyOf(managed.claim));
  }

  /** Counts a renewal. Returns false if the permit has expired, so its row may be deleted at any moment. */
  #extend(claim: PermitClaim): boolean {
    const managed = this.#managed.get(keyOf(claim));
    if (managed === undefined) return true;
    if (this.#isExpired(managed)) return false;
    managed.renewedAt = this.#now();
    return true;
  }

  #markRenewed(claim: PermitClaim): void {
    this.#managed.set(keyOf(claim), { claim, renewedAt: this.#now() });
  }

  #isExpired({ renewedAt }: Managed): boolean {
    return this.#now() - renewedAt >= this.context.timing.revokeAfterMs;
  }

  /** Reads a semaphore. Unknown permits of this node's address count as renewed now. */
  async #read(semaphore: string, call: CallOptions): Promise<SemaphoreRows> {
    const rows = await this.store.read(semaphore, call);
    for (const { owner, grant, holder } of rows.permits) {
      const claim = { semaphore, owner, grant };
      if (holder === this.context.self && !this.#managed.has(keyOf(claim)))
        this.#markRenewed(claim);
    }
    return rows;
  }

  /** Returns whether the change has acquired its permit. Throws `fenced` after the end of the term. */
  async #write(change: PermitChange, call: CallOptions): Promise<boolean> {
    const [outcomes] = await this.store.change(
      [{ ...change, limitRow: "stay" }],
      this.#fence,
      call,
    );
    return outcomes?.[0] === "acquired";
  }

  /** Deletes a permit. Only the leader can safely delete the semaphore's own row after the last one. */
  async #remove(semaphore: string, permit: Permit, call: CallOptions): Promise<void> {
    const { client, logger } = this.context;
    await this.#write({ semaphore, limit: 1, release: [permit], acquire: [] }, call);
    if ((await this.#read(semaphore, call)).limit !== null) return;
    client.endSemaphore(this.leader, semaphore).catch((error: unknown) => {
      logger.debug("the Go leader did not end the semaphore", { semaphore, ...errorFields(error) });
    });
  }

  #checkHolders(semaphore: string): void {
    const { client, logger } = this.context;
    const checkedAt = this.#checkedAt.get(semaphore) ?? Number.NEGATIVE_INFINITY;
    if (this.#now() - checkedAt < CHECK_EVERY_MS) return;
    this.#checkedAt.set(semaphore, this.#now());
    client.checkHolders(this.leader, semaphore).catch((error: unknown) => {
      logger.debug("the Go leader did not check the holders", { semaphore, ...errorFields(error) });
    });
  }

  #now(): number {
    return this.context.runtime.clock.now();
  }
}

/** A client may use one grant for several permits. */
function keyOf({ semaphore, owner, grant }: PermitClaim): string {
  return JSON.stringify([semaphore, owner, grant]);
}

function permitOf({ permits }: SemaphoreRows, owner: string): Permit | undefined {
  return permits.find((permit) => permit.owner === owner);
}

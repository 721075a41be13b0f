import { errorFields, HedgerowError } from "../errors.ts";
import { ClaimService } from "../gen/hedgerow/v1/claims_pb.ts";
import { callNode, notLeaderError } from "../leader/call-leader.ts";
import { sleep } from "../runtime/operation.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import { checkSemaphore, checkSemaphoreName } from "../api/checks/locks.ts";
import type { PermitClaim } from "../claims/permits/held-permit.ts";
import { MAX_CLAIMS, noLogTableError } from "../claims/permits/leader/semaphore-server.ts";
import type { SemaphoreStore } from "../store/ports.ts";
import { type HedgeContext, isOwnMember } from "./context.ts";
import { GO_HOLD_PREFIX, isGoPermit } from "./permit-rows.ts";

const { releasePermit, renewPermits } = ClaimService.method;

/** Milliseconds between the requests of hedge's `Acquire`. A repeated request also waits this long in the queue. */
const POLL_MS = 1_000;
/** Milliseconds after a refusal within which a request counts as repeated. */
const REPEAT_MS = 2_500;
/** Maximum entries of the remembered limits, and of the remembered waiters. */
const MAX_REMEMBERED = 10_000;

/** A refused caller, with the times of its first request and of its last refusal. */
interface Waiter {
  readonly since: number;
  readonly refusedAt: number;
}

/**
 * Permits of Go nodes while this node leads. This class acquires them like a client's permits, so they share the queue
 * and the limit with all others. Go nodes send no renewals, so this node renews the permits of the Go nodes that
 * respond to its pings.
 */
export class GoHolders {
  /** Limits by semaphore, since a semaphore's row may be deleted between a caller's `SEM` and its `SEA`. */
  readonly #limits = new RecentMap<string, number>(MAX_REMEMBERED);
  /** By semaphore and caller. */
  readonly #waiters = new RecentMap<string, Waiter>(MAX_REMEMBERED);
  readonly #pinging = new Set<string>();

  constructor(private readonly context: HedgeContext) {}

  /** Renews permits until the node stops. */
  async run(): Promise<void> {
    const { runtime, timing, shutdown, leadership } = this.context;
    while (!shutdown.aborted) {
      if (leadership.heldLease() !== null) this.#renewAll();
      await sleep(runtime.clock, timing.renewEveryMs, shutdown).catch(() => {}); // the loop checks the signal
    }
  }

  /** Creates the semaphore unless it exists. Throws `other_limit`. */
  async create(semaphore: string, limit: number): Promise<void> {
    checkSemaphore(semaphore, limit);
    let stored = (await this.#store.read(semaphore)).limit;
    if (stored === null) {
      const change = { semaphore, limit, release: [], acquire: [], limitRow: "create" } as const;
      await this.#store.change([change], null);
      stored = (await this.#store.read(semaphore)).limit ?? limit;
    }
    if (stored !== limit) {
      throw new HedgerowError("other_limit", "semaphore already exists with a different limit");
    }
    this.#limits.set(semaphore, limit);
  }

  /** Throws `taken`, `already_held` and `not_found` with hedge's texts, and `not_leader`. */
  async acquire(semaphore: string, caller: string): Promise<void> {
    const { runtime, leadership, semaphores } = this.context;
    const { clock, random } = runtime;
    checkSemaphoreName(semaphore);
    if (leadership.heldLease() === null) throw notLeaderError("this node does not lead");
    const limit = (await this.#store.read(semaphore)).limit ?? this.#limits.get(semaphore);
    if (limit === undefined) throw new HedgerowError("not_found", `${semaphore} not found`);
    // `TryAcquire` sends the same request, so the first one never waits.
    const key = `${semaphore} ${caller}`;
    const waiter = this.#waiters.get(key);
    const isRepeated = waiter !== undefined && clock.now() - waiter.refusedAt < REPEAT_MS;
    const since = isRepeated ? waiter.since : clock.now();
    const wait = { waitMs: isRepeated ? POLL_MS : 0, waitedMs: clock.now() - since };
    const hold = GO_HOLD_PREFIX + random.id();
    this.#waiters.delete(key);
    try {
      await semaphores.leases.acquire({ semaphore, limit, owner: caller, hold, ...wait }, {});
    } catch (error) {
      if (HedgerowError.is(error, "already_held")) {
        throw new HedgerowError("already_held", "already acquired");
      }
      if (!HedgerowError.is(error, "taken", "not_acquired")) throw error;
      this.#waiters.set(key, { since, refusedAt: clock.now() });
      throw new HedgerowError("taken", "hedge/semaphore: semaphore full");
    }
  }

  /** Releases the caller's permit, also if this node no longer leads: a Go node never retries a release. */
  async release(semaphore: string, caller: string): Promise<void> {
    const { self, timing } = this.context;
    checkSemaphoreName(semaphore);
    const { permits } = await this.#store.read(semaphore);
    const permit = permits.find(({ owner }) => owner === caller);
    if (permit === undefined || !isGoPermit(permit)) return;
    const claim = { semaphore, owner: caller, grant: permit.grant };
    try {
      const call = { timeoutMs: timing.callTimeoutMs };
      await callNode(this.context, self, releasePermit, { claim }, call);
    } catch {
      // The leader finds the row missing at its next read.
      const change = { semaphore, limit: 1, release: [permit], acquire: [] };
      await this.#store.change([{ ...change, limitRow: "stay" }], null);
    }
  }

  get #store(): SemaphoreStore {
    if (this.context.permits === null) throw noLogTableError();
    return this.context.permits;
  }

  #renewAll(): void {
    const claims = [...this.context.semaphores.server.semaphores].flatMap(([semaphore, state]) =>
      state
        .holders(Infinity)
        .filter(({ permit }) => isGoPermit(permit))
        .map(({ permit: { owner, grant } }) => ({ semaphore, owner, grant })),
    );
    for (const [holder, held] of Map.groupBy(claims, ({ owner }) => owner)) {
      // A Hedgerow node at the holder's address would respond, too.
      if (this.#pinging.has(holder) || isOwnMember(this.context, holder)) continue;
      this.#pinging.add(holder);
      void this.#renew(holder, held).finally(() => this.#pinging.delete(holder));
    }
  }

  /**
   * A holder that accepts the connection but does not respond keeps its permits, as under a Go leader. The protocol
   * cannot notify a holder of a loss.
   */
  async #renew(holder: string, claims: PermitClaim[]): Promise<void> {
    const { client, self, timing, logger } = this.context;
    const call = { timeoutMs: timing.renewEveryMs };
    if ((await client.ping(holder, call)) === "gone") return;
    try {
      while (claims.length > 0) {
        const request = { claims: claims.splice(0, MAX_CLAIMS) };
        await callNode(this.context, self, renewPermits, request, call);
      }
    } catch (error) {
      logger.debug("cannot renew the permits of a Go node", { holder, ...errorFields(error) });
    }
  }
}

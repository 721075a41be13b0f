import { errorFields, explainedTimeoutError, HedgerowError } from "../../errors.ts";
import {
  AcquirePermitResponse_Outcome as Outcome,
  ClaimService,
  type ReleasePermitRequest,
} from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader, withStoreCause } from "../../leader/call-leader.ts";
import { explainIfTimeout } from "../../portable/claims/held-claim.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { CALL_BOUNDS, CallLimiter } from "../../concurrency/call-limiter.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { checkName, MAX_WAITED_MS } from "../../limits.ts";
import { checkSemaphore } from "../../api/checks/locks.ts";
import type { SemaphoreContext } from "./context.ts";
import { HeldPermit, type PermitClaim, type PermitRequest } from "./held-permit.ts";
import { alreadyHeldError, type LocalPermit, LocalPermits } from "./local-permits.ts";
import { PermitLeases } from "./permit-leases.ts";
import { PermitPoller } from "./permit-poller.ts";
import { noLogTableError, SemaphoreServer } from "./leader/semaphore-server.ts";
import { permitTiming } from "./timing.ts";

const { acquirePermit, awaitPermits, findPermit, releasePermit, renewPermits } =
  ClaimService.method;

/** Timeouts in milliseconds: of a withdrawn acquisition, of a caller's release, and of a node's stop. */
const WITHDRAW_TIMEOUT_MS = 3_000;
const RELEASE_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 1_000;
/** Milliseconds for a withdrawal if the client's wait goes on. A second after its call's wait, a client takes the node for silent. */
const QUICK_WITHDRAW_MS = 500;
/** Milliseconds between the requests of a waiter that the leader does not queue yet: see OUTCOME_OTHER_LIMIT. */
const OTHER_LIMIT_PAUSE_MS = 500;
/** Limits concurrent requests, since a batch of responses blocks the event loop for some milliseconds. */
const REQUEST_BOUNDS = { ...CALL_BOUNDS, running: 128 };

export interface SemaphoresOptions extends Omit<SemaphoreContext, "timing"> {
  /** The lease of all nodes, in milliseconds. */
  readonly leaseMs: number;
  /** false only in the tests' control binary: permits never expire. */
  readonly protections: boolean;
}

export interface AcquirePermitOptions extends CallOptions {
  readonly owner?: string | undefined;
  readonly detached?: boolean | undefined;
}

/** The end of a request that has got no permit. */
type Withdrawal = Pick<ReleasePermitRequest, "withdrawnBy" | "nextWaitId">;

/** A handle for a semaphore. A handle has no state, so it never becomes stale. */
export interface NamedSemaphore {
  readonly name: string;
  readonly limit: number;
  acquire(options?: AcquirePermitOptions): Promise<HeldPermit>;
  tryAcquire(options?: AcquirePermitOptions): Promise<HeldPermit>;
}

/**
 * A node's semaphores: acquires, renews and releases its permits, and serves all nodes while this one leads.
 *
 * An acquisition asks the leader's `SemaphoreServer` for a permit. If none is free, the `PermitPoller` waits for it,
 * with one request for all waiters of this node. `LocalPermits` then renews all held permits together, and the caller
 * gets a `HeldPermit`. `PermitLeases` serves clients that renew their permits themselves.
 */
export class Semaphores {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(acquirePermit, (request) => this.server.serveAcquire(request)),
    serve(awaitPermits, (request, call) => this.server.serveAwait(request, call)),
    serve(releasePermit, (request) => this.server.serveRelease(request)),
    serve(renewPermits, (request) => this.server.serveRenew(request)),
    serve(findPermit, (request) => this.server.serveFind(request)),
  ];
  /** Handles the requests of all nodes while this one leads. */
  readonly server: SemaphoreServer;
  readonly #options: SemaphoreContext;
  readonly #leases: PermitLeases;
  readonly #permits: LocalPermits;
  readonly #poller: PermitPoller;
  readonly #closing = new AbortController();
  readonly #acquisitions: CallLimiter;
  readonly #releases: CallLimiter;

  constructor({ leaseMs, protections, ...context }: SemaphoresOptions) {
    const { logger, shutdown, runtime } = context;
    const timing = permitTiming(leaseMs);
    const options = {
      ...context,
      timing: protections ? timing : { ...timing, heldUntil: () => Infinity },
    };
    const warner = new RateLimitedWarner(runtime.clock, logger);
    this.#options = options;
    this.server = new SemaphoreServer(options);
    this.#leases = new PermitLeases(options, (wanted, call) => this.#acquireOnce(wanted, call));
    this.#permits = new LocalPermits(options, warner);
    this.#poller = new PermitPoller(options, warner);
    this.#acquisitions = new CallLimiter(runtime.clock, shutdown, REQUEST_BOUNDS);
    this.#releases = new CallLimiter(runtime.clock, shutdown, REQUEST_BOUNDS);
  }

  /** Permits of callers without a stream. Throws `not_supported` without a log table. */
  get leases(): PermitLeases {
    if (this.#options.store === null) throw noLogTableError();
    return this.#leases;
  }

  get held(): HeldPermit[] {
    return this.#permits.held;
  }

  /** Number of held permits, and of callers that wait for one. */
  get stats(): { readonly held: number; readonly waiting: number } {
    const { all, held } = this.#permits;
    const waiting = all.filter(({ leaving, permit }) => leaving === null && permit === null);
    return { held: held.length + this.#leases.held, waiting: waiting.length };
  }

  /** Returns the semaphore. Throws `invalid_argument` or `too_large` for an invalid name or limit. */
  semaphore(name: string, limit: number): NamedSemaphore {
    checkSemaphore(name, limit);
    const take = async (waits: boolean, options: AcquirePermitOptions) => {
      const { owner = this.#options.self, detached = false, ...call } = options;
      if (this.#options.store === null) throw noLogTableError();
      checkName(owner, "owner");
      const grant = this.#options.runtime.random.id();
      return this.#acquire({ semaphore: name, owner, grant, limit, detached, waits }, call);
    };
    return {
      name,
      limit,
      acquire: ({ timeoutMs, ...options } = {}) =>
        timeoutMs !== undefined && timeoutMs <= 0
          ? take(false, options)
          : take(true, { ...options, timeoutMs }),
      tryAcquire: (options = {}) => take(false, options),
    };
  }

  /** Called when a member joins with a new process at its address. It may be this node, with a new incarnation. */
  memberJoined(address: string): void {
    if (address === this.#options.self) {
      for (const { permit } of this.#permits.all)
        permit?.lose("this node's incarnation has changed");
    }
    this.server.memberJoined(address);
  }

  /** Called when this node gains or loses the leader's lease. */
  onLeaderChange(leads: boolean): void {
    this.server.onLeaseChange(leads);
  }

  /** Fails waiting and later callers with `stopped`. */
  refuseCallers(): void {
    this.#closing.abort(new HedgerowError("stopped", "the node is stopping"));
  }

  /** Refuses callers, and releases all permits except detached ones. Takes 1 s at most. */
  async stop(): Promise<void> {
    this.refuseCallers();
    for (const { permit, request } of this.#permits.all) {
      permit?.lose("the node is stopping");
      if (!request.detached) void permit?.release();
    }
    // Callers whose signals aborted get this moment to release permits that they hold for clients.
    await sleep(this.#options.runtime.clock, 0);
    const leaving = this.#permits.all.map((local) => local.leaving);
    await this.#within(STOP_TIMEOUT_MS, Promise.all(leaving));
  }

  #acquire(wanted: PermitRequest, call: CallOptions): Promise<HeldPermit> {
    return this.#take(wanted, call, (local, deadline) => {
      const permit = new HeldPermit(wanted, deadline, {
        clock: this.#options.runtime.clock,
        onLost: () => this.#onLost(local),
        onRelease: () => this.#releaseAtLeader(local),
      });
      local.permit = permit;
      void this.#permits.renew();
      return permit;
    });
  }

  /** Acquires a permit that this node does not renew. Returns its deadline by this node's clock. */
  async #acquireOnce(wanted: PermitRequest, call: CallOptions): Promise<number> {
    try {
      return await this.#take(wanted, call, (local, deadline) => {
        this.#permits.delete(local);
        return deadline;
      });
    } catch (error) {
      // Waits for the withdrawal: the owner may retry at another node, and must not conflict with this request.
      const goesOn = wanted.nextWaitId !== undefined && HedgerowError.is(error, "timeout");
      const boundMs = goesOn ? QUICK_WITHDRAW_MS : WITHDRAW_TIMEOUT_MS;
      await this.#within(boundMs, this.#permits.leaving(wanted));
      throw error;
    }
  }

  async #take<T>(
    wanted: PermitRequest,
    call: CallOptions,
    onAcquired: (local: LocalPermit, deadline: number) => T,
  ): Promise<T> {
    const what = `semaphore ${JSON.stringify(wanted.semaphore)}`;
    const defaultMs = wanted.waits ? Infinity : this.#options.timing.callTimeoutMs;
    const { clock } = this.#options.runtime;
    using operation = new Operation(clock, what, call, defaultMs, this.#closing.signal);
    operation.check();
    const taken = this.#permits.take(wanted, operation);
    const local = taken instanceof Promise ? await taken : taken;
    try {
      return onAcquired(local, await this.#askFor(local, operation));
    } catch (thrown) {
      const error = wanted.nextWaitId === undefined ? thrown : asElapsedWait(thrown, operation);
      this.#poller.forget(wanted.grant);
      // These errors prove that the grant is neither held nor queued, or must count until it expires.
      const tookNothing = HedgerowError.is(
        error,
        "taken",
        "already_held",
        "other_limit",
        "claim_lost",
      );
      const nextWaitId = HedgerowError.is(error, "timeout") ? wanted.nextWaitId : undefined;
      if (!local.asked || tookNothing) this.#permits.delete(local);
      else void this.#releaseAtLeader(local, { withdrawnBy: this.#options.self, nextWaitId });
      throw withStoreCause(error, this.#options.leadership);
    }
  }

  /** Requests a permit until it is granted. Returns its deadline by this node's clock. */
  async #askFor(local: LocalPermit, operation: Operation): Promise<number> {
    const wanted = local.request;
    const { runtime, self: holder } = this.#options;
    const { clock } = runtime;
    const { grant, limit, waits: wait, detached, waitId } = wanted;
    const startedAt = clock.now() - (wanted.waitedMs ?? 0);
    for (;;) {
      operation.check();
      const incarnation = this.#options.incarnation();
      const request = () => {
        local.asked = true;
        const waitedMs = Math.min(MAX_WAITED_MS, Math.floor(clock.now() - startedAt));
        const process = { holder, incarnation: BigInt(incarnation), detached };
        return { claim: wanted, limit, wait, waitedMs, waitId, ...process };
      };
      const ask = () => askLeader(this.#options, operation, acquirePermit, request);
      const { reply, sentAt } = await this.#acquisitions.run(operation, 0, ask);
      let deadline: number | null = null;
      if (reply.outcome === Outcome.ACQUIRED) {
        deadline = this.#options.timing.heldUntil(sentAt, reply.leaseMs);
      } else if (reply.outcome === Outcome.WAITING) {
        const granted = operation.race(this.#poller.wait(grant));
        deadline = await granted.catch((error: unknown) => {
          const reason = limit === 1 ? "the one permit is held" : `all ${limit} permits are held`;
          throw explainIfTimeout(error, reason);
        });
      } else if (reply.outcome === Outcome.OTHER_LIMIT && wait) {
        await operation.race(sleep(clock, OTHER_LIMIT_PAUSE_MS));
      } else {
        throw refusalError(wanted, reply.outcome, reply.limit);
      }
      // A permit that came too late, or for an earlier incarnation, is requested again with the same grant.
      const current = incarnation === this.#options.incarnation();
      if (deadline !== null && deadline > clock.now() && current) return deadline;
    }
  }

  #onLost(local: LocalPermit): void {
    const { runtime, timing, logger, shutdown } = this.#options;
    const { semaphore, owner } = local.request;
    if (!this.#closing.signal.aborted) logger.warn("permit lost", { semaphore, owner });
    const forget = () => {
      if (local.leaving === null) this.#permits.delete(local);
    };
    // By then the leader has revoked the permit, even without a release.
    sleep(runtime.clock, timing.revokeAfterMs, shutdown).then(forget, forget);
  }

  /**
   * Releases a permit. Resolves when the leader knows, or after a timeout, while the release continues in the
   * background.
   */
  #releaseAtLeader(local: LocalPermit, withdrawal?: Withdrawal): Promise<void> {
    local.leaving ??= this.#reportRelease(local.request, withdrawal).finally(() =>
      this.#permits.delete(local),
    );
    return this.#within(RELEASE_TIMEOUT_MS, local.leaving);
  }

  /** Reports a release to the leader, until the leader must have revoked the permit by itself. Never rejects. */
  async #reportRelease(claim: PermitClaim, withdrawal?: Withdrawal): Promise<void> {
    const { runtime, timing, logger, shutdown } = this.#options;
    using operation = new Operation(runtime.clock, "release", {}, timing.revokeAfterMs, shutdown);
    try {
      const request = () => ({ claim, ...withdrawal });
      const report = () => askLeader(this.#options, operation, releasePermit, request);
      await this.#releases.run(operation, 0, report);
    } catch (error) {
      const { semaphore, owner } = claim;
      const fields = { semaphore, owner, ...errorFields(error) };
      logger.warn("cannot release the permit: it will expire", fields);
    }
  }

  async #within(boundMs: number, work: Promise<unknown>): Promise<void> {
    using bound = new Operation(this.#options.runtime.clock, "release", {}, boundMs);
    await bound.race(work).catch(() => {}); // the release continues in the background
  }
}

/**
 * A call that has spent its wait without a leader has elapsed like any other. A client would take the leader's
 * `unavailable` for this node's, and give up a wait to which no node seems to respond.
 */
function asElapsedWait(error: unknown, { ended }: Operation): unknown {
  const codes = [
    "unavailable",
    "no_leader",
    "not_leader",
    "outcome_unknown",
    "stopped",
    "fenced",
    "other_cluster",
  ] as const;
  if (ended?.code !== "timeout" || !HedgerowError.is(error, ...codes)) return error;
  return explainedTimeoutError(ended, error.message, error);
}

function refusalError(wanted: PermitRequest, outcome: Outcome, limit: number): HedgerowError {
  switch (outcome) {
    case Outcome.FULL:
      return new HedgerowError("taken", "semaphore full: wait for a permit, or try again later");
    case Outcome.HELD:
      return alreadyHeldError(wanted);
    case Outcome.OTHER_LIMIT:
      return new HedgerowError(
        "other_limit",
        `semaphore ${wanted.semaphore} exists with limit ${limit}: use that limit, or another name`,
      );
    default:
      return new HedgerowError("outcome_unknown", "semaphore: the leader's response is unreadable");
  }
}

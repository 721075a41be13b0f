import { errorFields, HedgerowError } from "../../errors.ts";
import { KeyedMutex } from "../../concurrency/keyed-mutex.ts";
import { endWork } from "../../portable/work/end-work.ts";
import type * as api from "../../api/index.ts";
import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import type { Logger } from "../../observe/logger.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { BLOCKED_FIX } from "../../portable/claims/block-meter.ts";
import type { ProgramWaits } from "../../portable/work/program-waits.ts";
import { withPermitOf } from "../../portable/claims/with-claim.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import {
  checkLockLease,
  checkLockName,
  checkSemaphore,
  DEFAULT_LOCK_LEASE_MS,
} from "../../api/checks/locks.ts";
import type { HedgerowClient } from "../api.ts";
import { withFix } from "../transport/connection.ts";
import { type ClaimCalls, type ClaimClients, lockCalls, permitCalls } from "./claim-calls.ts";
import type { ClientClaim } from "../lease/client-claim.ts";
import { rejectAfterTick } from "../../runtime/reject-after-tick.ts";
import { acquireClaim } from "./acquire-claim.ts";

/** Milliseconds for which a wait outlasts its timeout, since the node's response may be on its way. */
const DEADLINE_GRACE_MS = 250;
/** Minimum milliseconds for a node to respond. So even a very short wait gets a free lock. */
const MIN_RESPONSE_MS = 1_000;

export interface ClientClaimsOptions extends ClaimClients {
  /** For acquisitions that do not wait. It repeats a call until its timeout. */
  readonly trying: HedgerowClient;
  /** Default timeout of a call. */
  readonly timeoutMs: number;
  /** Returns a name for the owner of a permit, another at each call. */
  readonly newOwner: () => string;
  /** Default label of locks. */
  readonly label: string;
  readonly logger: Logger;
  readonly warner: RateLimitedWarner;
  readonly waits: ProgramWaits;
}

/** The lock or semaphore that a caller acquires. */
interface ClaimTarget {
  /** Names the lock or semaphore in errors. */
  readonly what: string;
  /** Callers with the same queue wait one after another. */
  readonly queue: string;
  readonly calls: ClaimCalls;
}

/** The locks and permits of one client: those that it holds, and those that it waits for. */
export class ClientClaims {
  /** The claims that are held or being released, each with the name of its lock; null for a permit. */
  readonly #held = new Map<ClientClaim, string | null>();
  /** Acquisitions in progress, including canceled ones that may still have to release a grant. */
  readonly #acquisitions = new Set<Promise<unknown>>();
  readonly #queues = new KeyedMutex("locks and permits");
  readonly #stopped = new AbortController();
  /** Default owner of the permits of `acquire` and `tryAcquire`. */
  readonly #owner: string;

  constructor(private readonly options: ClientClaimsOptions) {
    this.#owner = options.newOwner();
  }

  /** Throws `invalid_argument` or `too_large`. */
  lock(name: string, options: api.LockOptions = {}) {
    const { leaseMs = DEFAULT_LOCK_LEASE_MS, label = this.options.label } = options;
    checkLockName(name);
    checkLockLease(leaseMs);
    const what = `lock ${JSON.stringify(name)}`;
    const calls = lockCalls({ name, leaseMs: Math.round(leaseMs), label });
    const take = (how: "acquire" | "tryAcquire") => async (call?: CallOptions) => {
      checkArguments(how, {}, call, OPTIONS_OF.call);
      const claim = await this.#acquire(how, { what, queue: what, calls }, name, call);
      return Object.assign(claim, { name, token: claim.id });
    };
    return { name, acquire: take("acquire"), tryAcquire: take("tryAcquire") } satisfies api.Lock;
  }

  /** Throws `invalid_argument` or `too_large`. */
  semaphore(name: string, limit: number): api.ClusterSemaphore {
    checkSemaphore(name, limit);
    const what = `semaphore ${JSON.stringify(name)}`;
    const take = (how: "acquire" | "tryAcquire") => async (call?: api.PermitOptions) => {
      checkArguments(how, {}, call, OPTIONS_OF.acquirePermit);
      const calls = permitCalls({ name, limit, owner: call?.owner ?? this.#owner });
      const claim = await this.#acquire(
        how,
        { what, queue: `${what} ${limit}`, calls },
        null,
        call,
      );
      return Object.assign(claim, { semaphore: name, owner: claim.id });
    };
    const acquire = take("acquire");
    const withPermit = withPermitOf(acquire, this.options.newOwner);
    return { name, limit, withPermit, acquire, tryAcquire: take("tryAcquire") };
  }

  /** Called when the database rejected a write with this fence. */
  invalidate({ name, token }: { readonly name: string; readonly token: string }): void {
    for (const [claim, lock] of this.#held)
      if (lock === name && claim.id === token) claim.lose("another caller has taken it");
  }

  /** Fails waiting and later callers with `reason`, and ends the work under the claims. */
  async endWork(reason: HedgerowError): Promise<void> {
    const { runtime, logger, waits } = this.options;
    this.#stopped.abort(reason);
    const workEnded = endWork(
      { clock: runtime.clock, logger, waits },
      [...this.#held.keys()],
      reason.message,
    );
    await Promise.all([workEnded, Promise.allSettled(this.#acquisitions)]);
  }

  /** Aborts the signals of the remaining claims, and releases them. Call `endWork` first. */
  async releaseAll(reason: HedgerowError): Promise<void> {
    const claims = [...this.#held.keys()];
    for (const claim of claims) claim.lose(reason.message);
    await Promise.all(claims.map((claim) => claim.release()));
  }

  #acquire(how: string, target: ClaimTarget, lock: string | null, call: CallOptions = {}) {
    const waits = how === "acquire" && (call.timeoutMs ?? Infinity) > 0;
    const acquisition = (
      waits
        ? this.options.waits.acquire(call, (limits) => this.#wait(target, limits))
        : this.#try(target, call)
    ).then(async (claim) => {
      if (this.#stopped.signal.aborted) {
        await claim.release(); // `endWork` has missed this claim
        throw this.#stopped.signal.reason;
      }
      this.#held.set(claim, lock);
      void claim.ended.then(() => this.#held.delete(claim));
      return claim;
    });
    return this.#track(acquisition).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted && !this.options.waits.signal.aborted) throw withFix(error);
      return rejectAfterTick(this.options.runtime.clock, withFix(error));
    });
  }

  #track<T>(acquisition: Promise<T>): Promise<T> {
    this.#acquisitions.add(acquisition);
    return acquisition.finally(() => this.#acquisitions.delete(acquisition));
  }

  /** Rejects as soon as the signal aborts. The acquisition then ends in the background, and keeps no claim. */
  #untilAborted(acquisition: Promise<ClientClaim>, signal: AbortSignal): Promise<ClientClaim> {
    return new Promise((resolve, reject) => {
      const unfollow = onAbort(signal, () => reject(signal.reason));
      const acquired = acquisition.then((claim) =>
        signal.aborted ? claim.release() : resolve(claim),
      );
      this.#track(acquired)
        .then(() => reject(signal.reason), reject)
        .finally(unfollow);
    });
  }

  async #try({ what, calls }: ClaimTarget, call: CallOptions): Promise<ClientClaim> {
    const { runtime, trying, timeoutMs } = this.options;
    const limits = {
      signal: call.signal,
      timeoutMs: Math.max(0, call.timeoutMs ?? 0) || timeoutMs,
    };
    using operation = new Operation(runtime.clock, what, limits, timeoutMs, this.#stopped.signal);
    operation.check();
    const clients = { ...this.options, acquiring: trying };
    const { signal } = operation;
    const acquisition = acquireClaim(clients, calls, {
      ...this.#claimOptions(what),
      waitMs: 0,
      connectTimeoutMs: limits.timeoutMs,
      signal,
    });
    return await this.#untilAborted(acquisition, signal);
  }

  async #wait({ what, queue, calls }: ClaimTarget, call: CallOptions = {}): Promise<ClientClaim> {
    const { clock } = this.options.runtime;
    const since = clock.now();
    using operation = new Operation(clock, what, call, Infinity, this.#stopped.signal);
    operation.check();
    // The node ends the wait at the deadline. If it does not respond, the client cancels the wait.
    const limitMs = Math.max(MIN_RESPONSE_MS, operation.remainingMs() + DEADLINE_GRACE_MS);
    const limits = { signal: call.signal, timeoutMs: limitMs };
    using request = new Operation(clock, what, limits, Infinity, this.#stopped.signal);
    const { signal } = request;
    try {
      const mutex = await this.#queues.take(queue, operation);
      const acquisition = acquireClaim(this.options, calls, {
        waitMs: Math.max(1, operation.remainingMs()),
        waitedMs: clock.now() - since,
        connectTimeoutMs: this.options.timeoutMs,
        signal,
        ...this.#claimOptions(what),
      });
      return await this.#untilAborted(
        acquisition.finally(() => mutex[Symbol.dispose]()),
        signal,
      );
    } catch (error) {
      if (HedgerowError.is(signal.reason, "timeout") && !call.signal?.aborted)
        throw waitTimeoutError(what, call, "the node has not responded", error);
      if (signal.aborted) throw signal.reason;
      if (error === operation.ended)
        throw waitTimeoutError(what, call, "another call of this client waits for it", error);
      if (!HedgerowError.is(error, "not_acquired", "taken", "claim_lost")) throw error;
      const why = error.reason === "deadline" ? error.facts?.why : undefined;
      throw waitTimeoutError(what, call, why ?? error.message, error);
    }
  }

  #claimOptions(what: string) {
    const message = `${what} was not released: it is free when its lease expires`;
    const onUnreleased = (error: unknown) => this.options.logger.warn(message, errorFields(error));
    const onBlocked = (blockedMs: number) => {
      const problem = "a lock or permit has expired while this process was blocked";
      const fields = { claim: what, blockedMs: Math.round(blockedMs) };
      this.options.warner.warn("blocked", `${problem}: ${BLOCKED_FIX}`, fields);
    };
    return { what, onUnreleased, onBlocked };
  }
}

function waitTimeoutError(
  what: string,
  { timeoutMs }: CallOptions,
  reason: string,
  cause: unknown,
) {
  const problem = `${what}: not done within ${timeoutMs} ms (${reason})`;
  return new HedgerowError("timeout", `${problem}: try again, or raise timeoutMs`, { cause });
}

import { CALL_BOUNDS, CallLimiter } from "../../concurrency/call-limiter.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import { contendFrom, decideTakeover } from "../../lease/lease-state.ts";
import { namedRowName } from "../../lease/row-name.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import { findTakeover, newTakeoverId, releaseRow } from "../../lease/unknown-outcomes.ts";
import type { Operation } from "../../runtime/operation.ts";
import { timeLeft } from "../../store/calls.ts";
import type { AbandonedLocks } from "./abandoned-locks.ts";
import type { LocksOptions } from "./locks-options.ts";
import type { LockQueueClient } from "./lock-queue-client.ts";

/** Limits concurrent takeovers, since thousands of results at once would block the event loop. */
const BOUNDS = { ...CALL_BOUNDS, running: 256 };

/** A lock's name, a contender's lease, and its text in the lock's row. */
export interface LockTerms {
  readonly name: string;
  readonly timing: LeaseTiming;
  readonly writer: string;
}

/** A committed takeover that nothing renews yet. Times are by the clock's `now`. */
export interface LockGrant {
  readonly token: number;
  readonly sentAt: number;
  readonly deadline: number;
  /** See `LockRow.takeoverId`. */
  readonly takeoverId: number | undefined;
}

/** Turns a grant into the caller's result. Runs in the same step as the last check that the caller still waits. */
export type AcceptGrant<Held> = (grant: LockGrant) => Held;

/** Takes locks that have no row or are released, without a position in the queue and without a `Lease`. */
export class FreeLocks {
  readonly #limiter: CallLimiter;

  constructor(
    private readonly options: LocksOptions,
    private readonly client: LockQueueClient,
    private readonly abandoned: AbandonedLocks,
    stopped: AbortSignal,
  ) {
    this.#limiter = new CallLimiter(options.runtime.clock, stopped, BOUNDS);
  }

  /**
   * Takes a free lock, unless it has waiters. Returns null if the caller must queue, also after a failure of the leader
   * or the store. Throws only `overloaded` and the operation's error.
   */
  async acquire<Held>(
    terms: LockTerms,
    operation: Operation,
    accept: AcceptGrant<Held>,
  ): Promise<Held | null> {
    const { store, logger } = this.options;
    if (store.acquireFree === undefined) return null;
    return await this.#limiter.run(operation, 0, async () => {
      if (await operation.race(this.client.mayHaveWaiters(terms.name))) return null;
      try {
        return await this.#take(terms, operation, accept, true);
      } catch (error) {
        operation.check();
        logger.debug("cannot take a free lock", { name: terms.name, ...errorFields(error) });
        return null;
      }
    });
  }

  /**
   * Takes a free lock, whether it has waiters or not. Throws `taken` if it is held. Returns null if the caller needs a
   * takeover of its own, as for an expired lock.
   */
  async tryAcquire<Held>(
    terms: LockTerms,
    operation: Operation,
    accept: AcceptGrant<Held>,
  ): Promise<Held | null> {
    const {
      store,
      runtime: { clock },
    } = this.options;
    if (store.acquireFree === undefined) return null;
    return await this.#limiter.run(operation, 0, async () => {
      const { name, timing } = terms;
      const row = await operation.race(
        store.read(namedRowName(name), { timeoutMs: timing.leaseMs }),
      );
      if (row === null || row.ageMs === Infinity) return await this.#take(terms, operation, accept);
      const now = clock.now();
      if (decideTakeover(contendFrom(now), row, now, timing).attempt !== null) return null;
      throw lockTakenError(name);
    });
  }

  /** `isRetried`: whether the caller tries again after an unknown outcome. */
  async #take<Held>(
    terms: LockTerms,
    operation: Operation,
    accept: AcceptGrant<Held>,
    isRetried = false,
  ): Promise<Held | null> {
    const { runtime } = this.options;
    const { name, timing } = terms;
    operation.check();
    const sentAt = runtime.clock.now();
    const deadline = sentAt + timing.holdMs;
    const takeoverId = newTakeoverId(runtime);
    // The call outlasts its caller, since only its result allows a release.
    const taking = this.#takeRow(terms, takeoverId, isRetried);
    try {
      const token = await operation.race(taking);
      if (token === null) return null;
      operation.check();
      if (runtime.clock.now() < deadline) return accept({ token, sentAt, deadline, takeoverId });
    } catch (error) {
      if (operation.ended !== null) void this.#releaseLater(name, taking);
      throw error;
    }
    await operation.race(this.#releaseLater(name, taking));
    return null;
  }

  /** Returns the new token; null if the lock is not free. */
  async #takeRow(
    { name, writer, timing: { leaseMs } }: LockTerms,
    takeoverId: number,
    isRetried: boolean,
  ): Promise<number | null> {
    const { store, runtime } = this.options;
    const contender = { name: namedRowName(name), writer, leaseMs, takeoverId };
    const call = { timeoutMs: leaseMs };
    const rest = timeLeft(runtime.clock, call);
    try {
      return (await store.acquireFree?.(contender, { ...call, isRetried })) ?? null;
    } catch (error) {
      return await findTakeover(store, contender, error, rest());
    }
  }

  #releaseLater(name: string, taking: Promise<number | null>): Promise<void> {
    const release = this.#release(name, taking);
    this.abandoned.add(name, release);
    return release;
  }

  async #release(name: string, taking: Promise<number | null>): Promise<void> {
    const { logger } = this.options;
    const token = await taking.catch(() => null); // without a token the lock can only expire
    if (token === null) return;
    try {
      const outcome = await releaseRow(this.options, namedRowName(name), token);
      if (outcome === "released") void this.client.released(name, token, "");
    } catch (error) {
      logger.warn("cannot release the lease: it will expire", { name, ...errorFields(error) });
    }
  }
}

export function lockTakenError(name: string): HedgerowError {
  const message = `lock ${JSON.stringify(name)} is held: wait for it, or try again later`;
  return new HedgerowError("taken", message);
}

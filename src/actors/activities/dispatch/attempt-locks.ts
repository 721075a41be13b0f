import {
  type Contending,
  contendFrom,
  decideTakeover,
  takeOverPassed,
} from "../../../lease/lease-state.ts";
import { namedRowName } from "../../../lease/row-name.ts";
import { type LeaseTiming, leaseTiming } from "../../../lease/timing.ts";
import { findTakeover, newTakeoverId } from "../../../lease/unknown-outcomes.ts";
import type { Runtime } from "../../../runtime/runtime.ts";
import type { LockContender, LockStore } from "../../../store/ports.ts";
import { activityLockOf } from "../stored-activity.ts";
import type { TrackedActivity } from "./tracked-activity.ts";

export interface TakenLock {
  readonly token: string;
  /** Until when the worker may rely on the lock without a renewal, by the monotonic clock. */
  readonly deadline: number;
}

interface AttemptLocksOptions {
  readonly runtime: Runtime;
  readonly lockRows: LockStore;
  /** This node's address. */
  readonly self: string;
  readonly leaseMs: number;
}

/** Takes the locks of activities, by the rules of any lock. They have no waiters, and this node renews none. */
export class AttemptLocks {
  readonly #timing: LeaseTiming;
  /** What this node has seen of the locks that were held. */
  readonly #watched = new WeakMap<TrackedActivity, Contending>();

  constructor(private readonly options: AttemptLocksOptions) {
    this.#timing = leaseTiming(options.leaseMs);
  }

  /** The earliest time at which the activity's lock may be expired, by the monotonic clock. */
  expiresAt(activity: TrackedActivity): number {
    return this.#watched.get(activity)?.attemptAt ?? -Infinity;
  }

  /** Takes a lock that is probably free. Returns null if it is held. Throws the store's errors. */
  async takeFree(activity: TrackedActivity): Promise<TakenLock | null> {
    const { lockRows } = this.options;
    const taken = await this.#take(activity, async (contender) => {
      return (await lockRows.acquireFree?.(contender)) ?? null;
    });
    return taken ?? (await this.takeExpired(activity));
  }

  /** Takes the lock if it is free or has expired. Returns null if it is held. Throws the store's errors. */
  async takeExpired(activity: TrackedActivity): Promise<TakenLock | null> {
    const { lockRows, runtime } = this.options;
    const row = await lockRows.read(rowNameOf(activity));
    const now = runtime.clock.now();
    const watched = this.#watched.get(activity) ?? contendFrom(now);
    const { state, attempt } = decideTakeover(watched, row, now, this.#timing);
    this.#watched.set(activity, state);
    if (attempt === null) return null;
    return await this.#take(activity, async (contender) => {
      const result = await lockRows.acquire({ ...contender, ...attempt });
      return result.kind === "acquired" ? result.token : null;
    });
  }

  /** Frees the lock under a new token, so the attempt's renewals and fenced writes fail. Throws the store's errors. */
  async revoke(activity: TrackedActivity, token: string): Promise<void> {
    const { lockRows, self: writer, leaseMs } = this.options;
    const takeover = { name: rowNameOf(activity), writer, leaseMs, releases: true };
    await lockRows.acquire({ ...takeover, ...takeOverPassed(Number(token)) });
  }

  async #take(
    activity: TrackedActivity,
    takeOver: (contender: LockContender & { takeoverId: number }) => Promise<number | null>,
  ): Promise<TakenLock | null> {
    const { lockRows, runtime, self: writer, leaseMs } = this.options;
    const deadline = runtime.clock.now() + this.#timing.holdMs;
    const takeoverId = newTakeoverId(runtime);
    const contender = { name: rowNameOf(activity), writer, leaseMs, takeoverId };
    const token = await takeOver(contender).catch((error: unknown) =>
      findTakeover(lockRows, contender, error, {}),
    );
    return token === null ? null : { token: String(token), deadline };
  }
}

function rowNameOf({ queue, id }: TrackedActivity): string {
  return namedRowName(activityLockOf(queue.prefix, id));
}

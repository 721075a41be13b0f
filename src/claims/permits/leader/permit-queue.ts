import type { Permit } from "../../../store/ports.ts";

/** Identifies an acquisition within its semaphore. */
export type PermitRef = Pick<Permit, "owner" | "grant">;

/** A waiter for a permit. All times are by the leader's clock, in milliseconds. */
export interface PermitWaiter {
  readonly permit: Permit;
  readonly limit: number;
  /** Whether to queue if no permit is free. */
  readonly waits: boolean;
  /** Start of the wait, which determines the order of the queue. */
  readonly since: number;
  /** Whether two nodes have requested this grant, since a client has retried its call. Default false. */
  readonly isShared?: boolean;
  /** See `WaitIds`. */
  readonly waitId?: string | undefined;
  /** For a reservation, which gets no permit: the withdrawn request whose position it keeps. */
  readonly reservedBy?: PermitWaiter;
}

interface Queued extends PermitWaiter {
  /** Order of entry, for waiters with the same `since`. */
  readonly order: number;
}

/** Waiters for one semaphore in FIFO order. Pure. */
export class PermitQueue {
  /** Sorted by `since` and `order`. */
  #queue: Queued[] = [];
  readonly #byOwner = new Map<string, Queued>();
  /** Number of waiters per limit. */
  readonly #limits = new Map<number, number>();
  #entered = 0;

  get length(): number {
    return this.#queue.length;
  }

  /** The first `count` waiters. */
  first(count: number): PermitWaiter[] {
    return this.#queue.slice(0, Math.max(0, count));
  }

  /**
   * Number of waiters at the head of the queue that can get a permit while `taken` permits are held. Each needs fewer
   * held permits than its limit, and no waiter overtakes another.
   */
  due(taken: number): number {
    const [limit = 0] = this.#limits.keys();
    if (this.#limits.size === 1) return Math.min(this.length, Math.max(0, limit - taken));
    const blocked = this.#queue.findIndex((queued, i) => taken + i >= queued.limit);
    return blocked === -1 ? this.length : blocked;
  }

  ofOwner(owner: string): PermitWaiter | null {
    return this.#byOwner.get(owner) ?? null;
  }

  /** The waiter with this grant; null if it is not queued. */
  find({ owner, grant }: PermitRef): Queued | null {
    const queued = this.#byOwner.get(owner);
    return queued?.permit.grant === grant ? queued : null;
  }

  /** Number of waiters ahead. */
  ahead({ since, order }: Queued): number {
    let [from, to] = [0, this.#queue.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      const queued = this.#queue[middle] as Queued;
      const isBefore = queued.since < since || (queued.since === since && queued.order < order);
      if (isBefore) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  /** Adds a waiter. Its owner must not be queued yet. */
  enter(waiter: PermitWaiter): void {
    const queued = { ...waiter, order: this.#entered++ };
    this.#queue.splice(this.ahead(queued), 0, queued);
    this.#byOwner.set(waiter.permit.owner, queued);
    this.#count(waiter.limit, 1);
  }

  /** Removes a waiter, and returns it; null if it was not queued. */
  leave(ref: PermitRef): PermitWaiter | null {
    const queued = this.find(ref);
    if (queued === null) return null;
    this.#queue.splice(this.ahead(queued), 1);
    this.#byOwner.delete(ref.owner);
    this.#count(queued.limit, -1);
    return queued;
  }

  /** Removes matching waiters, and returns them. */
  removeWhere(matches: (waiter: PermitWaiter) => boolean): PermitWaiter[] {
    const removed = this.#queue.filter(matches);
    for (const { permit } of removed) this.leave(permit);
    return removed;
  }

  #count(limit: number, change: 1 | -1): void {
    const count = (this.#limits.get(limit) ?? 0) + change;
    if (count === 0) this.#limits.delete(limit);
    else this.#limits.set(limit, count);
  }
}

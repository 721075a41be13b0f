import type { Clock, Timer } from "../runtime/runtime.ts";
import type { Share } from "./service-shares.ts";

/** Milliseconds between two checks of all waiters. One timer costs less than a timer and two listeners for each of thousands. */
const CHECK_EVERY_MS = 100;
/** The pause grows by this for each waiter, up to `maxMs`, since checks of thousands would take a tenth of the CPU time. */
const CHECK_PAUSE = { perWaiterMs: 0.25, maxMs: 500 } as const;

/** Work that waits until its share may take an amount. */
export interface ShareWaiter {
  /** Whether it goes before the others of its share, since it has waited before. */
  readonly isResumed: boolean;
  /** The share and the amount may change during the wait. */
  findShare(): Share;
  findAmount(): number;
  hasGivenUp(): boolean;
  /** Called once: with the share that now counts the amount, or with null after `hasGivenUp`. */
  end(share: Share | null): void;
}

interface Waiters {
  readonly resumed: Set<ShareWaiter>;
  readonly others: Set<ShareWaiter>;
}

/** Lets work wait for the shares of one `ServiceShares`. Each share has a FIFO queue, and the shares take turns. */
export class ShareQueue {
  /** The share that has had a turn last is the last one. No entry is empty. */
  readonly #byShare = new Map<Share, Waiters>();
  #nextCheck: Timer | null = null;
  #size = 0;

  constructor(private readonly clock: Clock) {}

  get size(): number {
    return this.#size;
  }

  /** Whether new work may take an amount without waiting. */
  mayPass(share: Share, amount: number): boolean {
    return !this.#byShare.has(share) && share.mayTake(amount);
  }

  add(waiter: ShareWaiter): void {
    const waiters = this.#byShare.getOrInsertComputed(waiter.findShare(), () => ({
      resumed: new Set(),
      others: new Set(),
    }));
    (waiter.isResumed ? waiters.resumed : waiters.others).add(waiter);
    this.#size++;
    this.#nextCheck ??= this.clock.schedule(CHECK_EVERY_MS, () => this.#check());
  }

  /** Call it when a share has released something. */
  admitWaiters(): void {
    // The loop also visits the entries that it moves to the end.
    for (const [share, waiters] of this.#byShare) {
      const [first] = waiters.resumed.size > 0 ? waiters.resumed : waiters.others;
      const amount = first?.findAmount() ?? 0;
      if (first === undefined || !share.mayTake(amount)) continue;
      this.#remove(share, waiters, first);
      if (this.#byShare.delete(share)) this.#byShare.set(share, waiters);
      const isWanted = !first.hasGivenUp();
      if (isWanted) share.add(amount);
      first.end(isWanted ? share : null);
    }
  }

  #check(): void {
    for (const [share, waiters] of [...this.#byShare]) {
      for (const waiter of [...waiters.resumed, ...waiters.others]) {
        const hasGivenUp = waiter.hasGivenUp();
        if (!hasGivenUp && waiter.findShare() === share) continue;
        this.#remove(share, waiters, waiter);
        if (hasGivenUp) waiter.end(null);
        else this.add(waiter);
      }
    }
    this.admitWaiters();
    const { perWaiterMs, maxMs } = CHECK_PAUSE;
    const pauseMs = Math.min(maxMs, Math.max(CHECK_EVERY_MS, perWaiterMs * this.#size));
    this.#nextCheck = this.#size === 0 ? null : this.clock.schedule(pauseMs, () => this.#check());
  }

  #remove(share: Share, { resumed, others }: Waiters, waiter: ShareWaiter): void {
    (waiter.isResumed ? resumed : others).delete(waiter);
    this.#size--;
    if (resumed.size + others.size === 0) this.#byShare.delete(share);
  }
}

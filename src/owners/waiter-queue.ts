import type { CalledMessage } from "./callers.ts";

interface CountedWaiter {
  readonly method: string | null;
  readonly message: Pick<CalledMessage, "callId">;
}

/** The waiters of one key, in FIFO order. It counts them by method and by id, so judging a new call needs no scan. */
export class WaiterQueue<Waiter extends CountedWaiter> {
  /** The ids of the calls that have joined the running chain. Such a call may run although its sender has left. */
  readonly joinedIds = new Set<string>();
  #waiters = new Set<Waiter>();
  readonly #methodCounts = new Map<string | null, number>();
  readonly #idCounts = new Map<string, number>();

  get size(): number {
    return this.#waiters.size;
  }

  /** Number of the waiting calls of this method. */
  countOf(method: string): number {
    return this.#methodCounts.get(method) ?? 0;
  }

  /** Whether a call with this id waits. */
  hasId(id: string): boolean {
    return this.#idCounts.has(id);
  }

  has(waiter: Waiter): boolean {
    return this.#waiters.has(waiter);
  }

  add(waiter: Waiter, position: "first" | "last"): void {
    if (position === "first") this.#waiters = new Set([waiter, ...this.#waiters]);
    else this.#waiters.add(waiter);
    this.#count(waiter, 1);
  }

  /** Returns false if the waiter has left already. */
  delete(waiter: Waiter): boolean {
    if (!this.#waiters.delete(waiter)) return false;
    this.#count(waiter, -1);
    return true;
  }

  values(): SetIterator<Waiter> {
    return this.#waiters.values();
  }

  #count({ method, message: { callId } }: Waiter, change: 1 | -1): void {
    changeCount(this.#methodCounts, method, change);
    if (callId !== undefined) changeCount(this.#idCounts, callId.id, change);
  }
}

function changeCount<Key>(counts: Map<Key, number>, key: Key, change: 1 | -1): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

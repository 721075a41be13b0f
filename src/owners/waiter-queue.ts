/** The waiters of one key, in FIFO order. It counts them by method, so judging a new call needs no scan. */
export class WaiterQueue<Waiter extends { readonly method: string | null }> {
  /** The ids of the calls that have joined the running chain. Such a call may run although its sender has left. */
  readonly joinedIds = new Set<string>();
  #waiters = new Set<Waiter>();
  readonly #counts = new Map<string | null, number>();

  get size(): number {
    return this.#waiters.size;
  }

  /** Number of the waiting calls of this method. */
  countOf(method: string): number {
    return this.#counts.get(method) ?? 0;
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

  #count({ method }: Waiter, change: 1 | -1): void {
    const count = (this.#counts.get(method) ?? 0) + change;
    if (count === 0) this.#counts.delete(method);
    else this.#counts.set(method, count);
  }
}

/** Maximum requests that are remembered. A proxy sends its copy within seconds. */
const MAX_REQUESTS = 10_000;

/**
 * Keeps the leader from serving a second copy of a request, unless all writes of the first were committed. A refusal
 * need not last: a key that existed may be deleted. The copy would then be written, while the sender reports the refusal.
 */
export class RefusedRequests {
  /** Ids of the requests in progress and of those with a refusal, oldest first. */
  readonly #ids = new Set<number>();

  /** Returns false for a copy. The request counts as refused until `markCommitted`. 0 is the id of no request. */
  admit(id: number): boolean {
    if (this.#ids.has(id)) return false;
    if (id !== 0) this.#ids.add(id);
    if (this.#ids.size > MAX_REQUESTS) this.#ids.delete(this.#ids.values().next().value as number);
    return true;
  }

  /** Called when all writes of the request are committed. A copy finds their rows. */
  markCommitted(id: number): void {
    this.#ids.delete(id);
  }
}

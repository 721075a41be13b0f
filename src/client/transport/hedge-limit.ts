/** Milliseconds for which hedges are limited after a useless one. */
const LIMITED_MS = 10_000;
/** Minimum milliseconds between two limited hedges. A single caller's hedges are no closer. */
const LIMITED_INTERVAL_MS = 1_000;

/** Limits a client's hedges while they do not help. A node that is only slow would get each call four times. */
export class HedgeLimit {
  #limitedUntil = Number.NEGATIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;

  /** Whether a hedge may leave now. If so, counts it. */
  admit(now: number): boolean {
    if (now < this.#limitedUntil && now < this.#sentAt + LIMITED_INTERVAL_MS) return false;
    this.#sentAt = now;
    return true;
  }

  /** Records the end of an attempt for which a hedge was due. */
  record(now: number, hasHedgeWon: boolean): void {
    this.#limitedUntil = hasHedgeWon ? now : now + LIMITED_MS;
  }
}

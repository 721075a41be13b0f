import type { Clock } from "../runtime/runtime.ts";
import { permitTiming } from "../semaphore/timing.ts";

/** Milliseconds for the leader to read a semaphore, and to revoke an expired permit. */
const REVOKE_MS = 1_000;
/** Short terms may follow each other for this many times the length of a long term. */
const SHORT_TERMS_RATIO = 10;

/**
 * Makes a term long if a permit must expire while processes keep restarting. Each term gives all permits a new lease,
 * so the permit of a crashed holder expires only in a term that outlasts it.
 */
export class TermPacer {
  readonly #longMs: number;
  #term: { readonly token: number; readonly since: number };
  /** Start of the first term since the last long one. */
  #shortSince: number;

  constructor(
    private readonly clock: Clock,
    leaseMs: number,
    private readonly hasUnrenewedPermit: () => boolean,
  ) {
    this.#longMs = permitTiming(leaseMs).revokeAfterMs + REVOKE_MS;
    this.#shortSince = clock.now();
    this.#term = { token: 0, since: clock.now() };
  }

  /** Whether the current term may end for the sake of a process. */
  get mayEndTerm(): boolean {
    const isLongDue = this.#term.since - this.#shortSince >= SHORT_TERMS_RATIO * this.#longMs;
    return !isLongDue || this.#isLong || !this.hasUnrenewedPermit();
  }

  /** Called with the token of each term, of this node or another. */
  observe(token: number): void {
    if (token === this.#term.token) return;
    const now = this.clock.now();
    if (this.#isLong) this.#shortSince = now;
    this.#term = { token, since: now };
  }

  get #isLong(): boolean {
    return this.clock.now() - this.#term.since >= this.#longMs;
  }
}

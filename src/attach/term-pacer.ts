import type { Clock } from "../runtime/runtime.ts";
import { permitTiming } from "../claims/permits/timing.ts";

/** Milliseconds for the leader to read a semaphore, and to revoke an expired permit. */
const REVOKE_MS = 1_000;
/** Short terms may follow each other for this many times the length of a long term, in which no process may lead. */
const SHORT_TERMS_RATIO = 10;

/** The permits of this cluster, as the leader knows them in its current term. */
export interface TermPermits {
  /** Reads the semaphores that no caller has used in this term. Never rejects. */
  openAll(): Promise<void>;
  /** Whether a permit would expire if the term lasted long enough. */
  readonly hasUnrenewedPermit: boolean;
}

interface Term {
  readonly token: number;
  readonly since: number;
  permits: "unread" | "reading" | "read";
}

/**
 * Makes a term long if a permit must expire while processes keep restarting. Each term gives all permits a new lease,
 * so the permit of a crashed holder expires only in a term that outlasts it.
 */
export class TermPacer {
  readonly #longMs: number;
  #term: Term;
  /** Start of the first term since the last long one. */
  #shortSince: number;

  constructor(
    private readonly clock: Clock,
    leaseMs: number,
    private readonly permits: () => TermPermits,
    private readonly onPermitsRead: () => void,
  ) {
    this.#longMs = permitTiming(leaseMs).revokeAfterMs + REVOKE_MS;
    this.#shortSince = clock.now();
    this.#term = { token: 0, since: clock.now(), permits: "unread" };
  }

  /** Whether the current term may end for the sake of a process. If a long term is due, it first reads the permits. */
  mayEndTerm(): boolean {
    const isLongDue = this.#term.since - this.#shortSince >= SHORT_TERMS_RATIO * this.#longMs;
    if (!isLongDue || this.#isLong) return true;
    if (this.#term.permits === "unread") void this.#readPermits(this.#term);
    return this.#term.permits === "read" && !this.permits().hasUnrenewedPermit;
  }

  /** Called with the token of each term, of this node or another. */
  observe(token: number): void {
    if (token === this.#term.token) return;
    const now = this.clock.now();
    if (this.#isLong) this.#shortSince = now;
    this.#term = { token, since: now, permits: "unread" };
  }

  /** Another cluster may wait for a semaphore that this one no longer uses. */
  async #readPermits(term: Term): Promise<void> {
    term.permits = "reading";
    await this.permits().openAll();
    term.permits = "read";
    this.onPermitsRead();
  }

  get #isLong(): boolean {
    return this.clock.now() - this.#term.since >= this.#longMs;
  }
}

import { HedgerowError } from "../../../errors.ts";
import type { Clock } from "../../../runtime/runtime.ts";

/** Maximum keys whose unstored attempts are remembered. It exceeds the attempts that run at once. */
const MAX_KEYS = 4_096;

/**
 * Tells an attempt that the database has interrupted from one that has crashed. Both leave the same row, since an
 * attempt is stored as a crash in advance, and no correction can be stored during an outage.
 */
export class Outages {
  /** For each key, when this node last failed to store the result of an attempt. Oldest first. */
  readonly #unstoredAt = new Map<string, number>();

  /** `lastOutageAt` returns when this node last found the database down, by the monotonic clock. */
  constructor(
    private readonly clock: Clock,
    private readonly lastOutageAt: () => number,
  ) {}

  /** Call it when `error` has kept the end of an attempt from being stored. */
  onUnstored(key: string, end: { readonly kind: string }, error: unknown): void {
    if (end.kind === "unended" || end.kind === "lost") return;
    if (!HedgerowError.is(error, "unavailable", "timeout", "outcome_unknown")) return;
    this.#unstoredAt.delete(key);
    this.#unstoredAt.set(key, this.clock.now());
    const [oldest = ""] = this.#unstoredAt.keys();
    if (this.#unstoredAt.size > MAX_KEYS) this.#unstoredAt.delete(oldest);
  }

  /** Whether an outage may have interrupted an attempt of this key that began at most `ageMs` ago. */
  haveInterrupted(key: string, ageMs: number): boolean {
    const last = Math.max(this.lastOutageAt(), this.#unstoredAt.get(key) ?? -Infinity);
    return this.clock.now() - last <= ageMs;
  }
}

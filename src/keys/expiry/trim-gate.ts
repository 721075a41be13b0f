import type { LogFields } from "../../observe/logger.ts";
import type { ExpiryTerm } from "./expiry-term.ts";

/** Milliseconds between two warnings. */
const WARN_EVERY_MS = 600_000;

const UNAWARE_WARNING =
  "the history of states is not trimmed, since a member has not confirmed the state prefixes: check that it reaches the leader and the store";
const OVERLAP_WARNING =
  "another cluster has an overlapping state prefix, so its handlers change these keys too: run `hedgerow states remove` in one of them, or delete a retired one's row with state-prefixes/ from the lock table";

/**
 * Decides whether the leader may now trim actors' states, that is, delete their old versions. The leader must wait
 * while a member has not confirmed which prefixes hold states. Such a member could list keys
 * from a snapshot whose versions are deleted, and miss keys without an error. The gate then logs a warning.
 */
export class TrimGate {
  #warnedAt = -Infinity;

  constructor(private readonly term: ExpiryTerm) {}

  /**
   * Whether the keys with this prefix may be trimmed now. First reads from the store which prefixes hold states, since
   * the leader may have missed the message that this prefix was removed from them.
   */
  async allows(rowPrefix: string): Promise<boolean> {
    const { statePrefixes } = this.term.options;
    const [overlap] = await Promise.all([
      statePrefixes.foreign.findOverlap(statePrefixes.all()),
      statePrefixes.refresh(),
    ]);
    if (!statePrefixes.rowPrefixes.includes(rowPrefix)) return false;
    const unaware = statePrefixes.unawareMember;
    if (unaware !== null) this.#warn(UNAWARE_WARNING, { member: unaware });
    else if (overlap !== null) this.#warn(OVERLAP_WARNING, { ...overlap });
    return unaware === null;
  }

  #warn(message: string, fields: LogFields): void {
    const { clock, options } = this.term;
    if (clock.now() - this.#warnedAt < WARN_EVERY_MS) return;
    this.#warnedAt = clock.now();
    options.logger.warn(message, fields);
  }
}

import type { LogFields } from "../../observe/logger.ts";
import type { ExpiryTerm } from "./expiry-term.ts";

/** Milliseconds between two warnings that the history of states grows. */
const WARN_EVERY_MS = 600_000;

const MEMBER_PROBLEMS = {
  older: "a member runs an older release, or did so within the last minute: update or stop it",
  silent:
    "a member has not confirmed the state prefixes: check that it reaches the leader and the store",
} as const;
const CLUSTER_PROBLEM =
  "another cluster uses the same log table: give each cluster its own tables, or delete a retired one's lock";

/** Decides whether the history of states may be trimmed now, and warns while it may not. */
export class TrimGate {
  #warnedAt = -Infinity;

  constructor(private readonly term: ExpiryTerm) {}

  /** Reads the setting again, since the leader may have missed the removal of the prefix. */
  async allows(rowPrefix: string): Promise<boolean> {
    const { statePrefixes, otherLocks } = this.term.options;
    const [[lock]] = await Promise.all([otherLocks(), statePrefixes.refresh()]);
    if (!statePrefixes.rowPrefixes.includes(rowPrefix)) return false;
    const unaware = statePrefixes.unawareMember;
    if (lock !== undefined) this.#warn(CLUSTER_PROBLEM, { lock });
    else if (unaware !== null)
      this.#warn(MEMBER_PROBLEMS[unaware.reason], { member: unaware.member });
    return lock === undefined && unaware === null;
  }

  #warn(problem: string, fields: LogFields): void {
    const { clock, options } = this.term;
    if (clock.now() - this.#warnedAt < WARN_EVERY_MS) return;
    this.#warnedAt = clock.now();
    options.logger.warn(`the history of states is not trimmed, since ${problem}`, fields);
  }
}

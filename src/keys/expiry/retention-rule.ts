import type { KeyHistory, Trim } from "../../store/ports.ts";
import type { Retention } from "../options.ts";
import type { ExpiryTerm } from "./expiry-term.ts";

/**
 * Deletes the old versions of keys that the options `keepVersions` and `keepAge` do not keep. Skips actors' states
 * under a prefix that is set to keep its old versions for longer than the usual minute. Only the `StateTrimmer` may
 * delete those.
 *
 * Each parameter `time` is the timestamp that the database would give a commit now.
 */
export class RetentionRule {
  /** The lock name of the other cluster that `mayDelete` has already warned about. */
  #loggedCluster: string | undefined;

  /** `agedUpTo` returns the greatest timestamp that is at least `ageMs` old at `time`. */
  constructor(
    private readonly term: ExpiryTerm,
    readonly retention: Retention,
    private readonly agedUpTo: (ageMs: number, time: number) => number,
  ) {}

  /** Whether no other cluster uses the log table. Such a cluster may need versions that this one would delete. */
  async mayDelete(): Promise<boolean> {
    const { otherLocks, logger } = this.term.options;
    const [other] = await otherLocks();
    if (other !== undefined && other !== this.#loggedCluster) {
      const message =
        "keepVersions and keepAge delete nothing, since another cluster uses the same log table: give each cluster its own tables, or delete a retired one's lock";
      logger.warn(message, { lock: other });
    }
    this.#loggedCluster = other;
    return other === undefined;
  }

  /**
   * Returns the rows, except those under a prefix that keeps its states' old versions for longer than a minute. Reads
   * that setting from the store, so call it just before a deletion.
   */
  async withoutKeptStates<Row extends { readonly key: string }>(
    rows: readonly Row[],
  ): Promise<readonly Row[]> {
    if (rows.length === 0) return rows;
    const kept = await this.term.options.statePrefixes.readLongHistories();
    return rows.filter(({ key }) => !kept.some((prefix) => key.startsWith(prefix)));
  }

  /** Whether the key may have versions to delete. */
  mayHaveOldVersions({ oldest, newest }: KeyHistory, time: number): boolean {
    return oldest < Math.min(newest, this.#ageBound(time));
  }

  /**
   * Deletes each key's versions that are older than its `before`, except those that `keepVersions` or `keepAge` keeps.
   */
  async trim(keys: readonly Trim[], time: number): Promise<void> {
    const bound = this.#ageBound(time);
    const cleaned = await this.withoutKeptStates(keys);
    const bounded = cleaned.map(({ key, before }) => ({ key, before: Math.min(before, bound) }));
    await this.term.deleteVersions(bounded, this.retention.keepVersions);
  }

  /**
   * Versions before the returned timestamp are older than `keepAge`. Without `keepAge` it is Infinity, since age then
   * protects no version.
   */
  #ageBound(time: number): number {
    const { keepAgeMs } = this.retention;
    if (keepAgeMs === null) return Infinity;
    return this.agedUpTo(keepAgeMs, time) + 1;
  }
}

/** One version of a followed row. */
export interface FollowedRow {
  readonly key: string;
  readonly timestamp: number;
}

/**
 * Maximum keys in `#ahead`. For a key beyond this limit, the watch may replace a newer version of its row by an older
 * one. That is harmless, since the row is read again before anything is done.
 */
const MAX_KEYS = 100_000;

/**
 * Merges two sources of changed rows on the leader: its own commits, and a watch of the store that is seconds
 * behind. No key goes back to an older version.
 */
export class CommittedRows<Row extends FollowedRow> {
  /** The timestamps of the committed rows that the watch has not reached, by their keys. */
  readonly #ahead = new Map<string, number>();

  /** `position` is the timestamp up to which the watch has read. */
  constructor(private position: number) {}

  /**
   * Takes the rows that this node has just committed, and returns those that are still news. It leaves out the rows
   * that a later commit has replaced, and those that the watch has already passed, which can happen before a commit
   * returns.
   */
  takeCommitted(rows: readonly Row[]): Row[] {
    const fresh = rows.filter((row) => row.timestamp > this.position && !this.#isReplaced(row));
    for (const { key, timestamp } of fresh)
      if (this.#ahead.size < MAX_KEYS || this.#ahead.has(key)) this.#ahead.set(key, timestamp);
    return fresh;
  }

  /**
   * Takes a batch of the watch, which ends at `position`. Returns its rows, except those of which this node has
   * committed a newer version.
   */
  takeWatched(rows: readonly Row[], position: number): Row[] {
    const fresh = rows.filter((row) => !this.#isReplaced(row));
    this.position = position;
    for (const [key, timestamp] of this.#ahead) if (timestamp <= position) this.#ahead.delete(key);
    return fresh;
  }

  #isReplaced({ key, timestamp }: Row): boolean {
    return timestamp < (this.#ahead.get(key) ?? 0);
  }
}

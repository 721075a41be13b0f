/** Maximum stores whose segments one append tries to move. If these find no space, others hardly would. */
const MAX_TRIED = 3;

/** A store's appender, as the other stores of its node see it. */
export interface StagingUser {
  /** Bytes of the staging buffer that `evict` would free; 0 if it has none, or is busy. */
  readonly evictableBytes: number;
  /** The moves in progress. They never reject. */
  readonly moves: Iterable<Promise<void>>;
  /** Moves the last segment out of memory, although it is not full. Resolves with whether a tier took it. */
  evict(): Promise<boolean>;
}

/**
 * The staging buffers by which all stores of a node exceed its memory limit. A store keeps its last segment there, also
 * without a writer. So a store that gets no buffer moves the segment of another out.
 */
export class Overdraft {
  readonly users = new Set<StagingUser>();

  /** Frees the largest buffer, or waits for a move in progress. Resolves with false if neither is possible. */
  async reduce(): Promise<boolean> {
    const users = [...this.users];
    const largest = users
      .filter(({ evictableBytes }) => evictableBytes > 0)
      .sort((one, other) => other.evictableBytes - one.evictableBytes)
      .slice(0, MAX_TRIED);
    for (const user of largest) if (await user.evict()) return true;
    const moves = largest.length === 0 ? users.flatMap((user) => [...user.moves]) : [];
    if (moves.length > 0) await Promise.race(moves);
    return moves.length > 0;
  }
}

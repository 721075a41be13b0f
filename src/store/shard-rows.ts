import { SHARD_ROW_PREFIX } from "./reserved-names.ts";

/** Names of the rows of a cluster's shards and sessions in the lock table. No user's lock has such a name. */
export class ShardRowNames {
  /** Prefix of all session rows. */
  readonly sessions: string;
  /** Prefix of all shard rows. */
  readonly shardPrefix: string;

  constructor(lockName: string) {
    // Without the escape, one cluster's prefix could begin another cluster's.
    const cluster = encodeURIComponent(lockName);
    this.sessions = `hedge/spindle/session/${cluster}/`;
    this.shardPrefix = `${SHARD_ROW_PREFIX}${cluster}/`;
  }

  session(id: string): string {
    return `${this.sessions}${id}`;
  }

  sessionId(row: string): string {
    return row.slice(this.sessions.length);
  }

  shard(shard: number): string {
    return `${this.shardPrefix}${shard}`;
  }
}

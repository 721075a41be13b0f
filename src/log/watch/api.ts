import type { HedgerowError } from "../../errors.ts";
import type { LogEntry } from "../entry.ts";

export interface PrefixWatchOptions {
  /** Prefix of the keys; empty: all keys. */
  readonly prefix: string;
  /** `cursor` of a batch or of a `list`, after which the watch continues. Default: starts with a snapshot. */
  readonly cursor?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** One step of a prefix watch. It has all of a transaction's versions within the prefix, or none. */
export interface WatchBatch {
  /** Keys of the snapshot, then changes in the order of their commits. May be empty. */
  readonly entries: readonly LogEntry[];
  /** Position after these entries. A watch of the same prefix on any node can continue there. */
  readonly cursor: string;
  /** Whether the watch has reached the table's end. The entries so far then add up to the table's state. */
  readonly synced: boolean;
  /** Present in one empty batch when the store stops responding. The watch waits, and continues by itself. */
  readonly error?: HedgerowError;
}

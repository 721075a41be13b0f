import type { HedgerowError } from "../errors.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { LogEntry } from "./keys.ts";

export interface WatchOptions {
  /**
   * Starts after the entry with this `id` or `version`, or with the oldest version if it is "". Default: only new
   * versions.
   */
  readonly fromId?: string | undefined;
  /**
   * Begins with the key's current value, and misses no version after it. If the key is absent or deleted, the first entry
   * is its next version. Excludes `fromId`. Default false.
   */
  readonly initial?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface PrefixWatchOptions {
  /** Prefix of the keys, or "" for all keys. */
  readonly prefix: string;
  /** `cursor` of a batch or of a `list`, after which the watch continues. Default: starts with a snapshot. */
  readonly cursor?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** One step of a prefix watch. A batch never splits a transaction's changes within the prefix. */
export interface WatchBatch {
  /** Keys of the snapshot, then changes in the order of their commits. May be empty. */
  readonly entries: readonly LogEntry[];
  /** Position after these entries. A watch of the same prefix on any node can continue there. */
  readonly cursor: string;
  /** Whether the watch has caught up. The entries so far then form a consistent state of the prefix. */
  readonly synced: boolean;
  /** Present in one empty batch when the store stops responding. The watch waits, and continues by itself. */
  readonly error?: HedgerowError;
}

/** A live copy of the keys with a prefix. Its entries always form a consistent snapshot. */
export interface Mirror extends ReadonlyMap<string, LogEntry>, AsyncDisposable {
  /** Whether the copy is in sync: at most 5 s behind the database. If not, it keeps its last entries. */
  readonly synced: boolean;
  /** The reason why the copy is out of sync; null while it is in sync, and after `close`. */
  readonly error: HedgerowError | null;
  /**
   * Stops updating the copy, which keeps its entries. Idempotent.
   *
   * @example
   * const flags = await node.mirror("flags/");
   * await flags.close();
   */
  close(): Promise<void>;
}

/** `timeoutMs` (default 30,000) and `signal` limit only the wait for the first complete copy. */
export interface MirrorOptions extends CallOptions {
  /**
   * Returns the mirror at once. It is empty and not `synced` until its first copy, which `onChange` gets as changes. It
   * outlasts any outage, and reports refusals to `onError`. Excludes `timeoutMs` and `signal`. Default false.
   */
  readonly background?: boolean | undefined;
  /**
   * Called after each update of the mirror, with one change for each key. Not called for the first copy, except
   * with `background`. Calls do not overlap: while an async call runs, the mirror keeps updating, and the next call
   * gets those changes together. If a call throws, its changes come again after a back-off of up to 5 s, merged with
   * newer ones.
   */
  readonly onChange?: ((changes: readonly MirrorChange[]) => void) | undefined;
  /**
   * Called when the mirror loses sync, and with errors that `onChange` throws. The code is `stopped` if its node stops
   * or its client closes. Calls do not overlap each other, but may overlap a call of `onChange`.
   */
  readonly onError?: ((error: HedgerowError) => void) | undefined;
}

export interface MirrorChange {
  readonly key: string;
  /** The new entry, or undefined if the key was deleted. */
  readonly entry: LogEntry | undefined;
  /** The previous entry, or undefined if the key is new. */
  readonly previous: LogEntry | undefined;
}

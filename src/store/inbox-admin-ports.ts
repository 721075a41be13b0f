import type { CallOptions } from "../runtime/runtime.ts";

/** After this many failures an alarm or a queued call is shown as failed, although its attempts may go on. */
export const FAILED_AFTER = 10;

/** An operator's calls on the table of queued calls. Those that read or change calls fail if the database has no such table. */
export interface InboxAdminStore {
  exists(options?: CallOptions): Promise<boolean>;
  /** Counts under each of the `own` prefixes, and outside both lists. Reads a bounded part of a large table. */
  count(
    own: readonly string[],
    foreign: readonly string[],
    options?: CallOptions,
  ): Promise<InboxCounts>;
  /** Lists by key, and each key's waiting calls in their order. Large messages make a page shorter. */
  list(query: CallQuery, options?: CallOptions): Promise<CallPage>;
  /** Retries the call with this id if it has an error. null: all such calls that were not rejected. Returns their number. */
  retry(key: string, id: string | null, options?: CallOptions): Promise<number>;
  /** Reads the next `limit` calls with an error under a prefix, and retries those that were not rejected. */
  retryPage(
    query: Pick<CallQuery, "prefix" | "after" | "limit">,
    options?: CallOptions,
  ): Promise<RetriedCalls>;
  /** Deletes the call with this id. null: all calls of the key. Returns their number. */
  discard(key: string, id: string | null, options?: CallOptions): Promise<number>;
  /** Deletes the calls with these ids whose keys have the prefix. Returns their number. */
  discardAmong(prefix: string, ids: readonly string[], options?: CallOptions): Promise<number>;
  /** Returns those of the ids that are neither in the table, nor were ever imported. */
  findNew(ids: readonly string[], options?: CallOptions): Promise<string[]>;
  /** Queues the new calls in their order, and returns their ids. */
  importCalls(calls: readonly ImportedCall[], options?: CallOptions): Promise<string[]>;
  /** `StatusResponse.inbox_id` of hedgerow.proto describes the result. The table need not exist. */
  readId(options?: CallOptions): Promise<string>;
  /** How the functions and grants differ from this node's flag `--inbox`. Changes nothing. */
  findProblems(options?: CallOptions): Promise<InboxProblem[]>;
  /** Creates the functions of these prefixes, without grants. Logs a failure, and never rejects. */
  addFunctions(prefixes: readonly string[]): Promise<void>;
}

export interface ImportedCall extends Pick<ListedCall, "id" | "key" | "message" | "queuedAt"> {
  /** Set if the call waits for an operator. */
  readonly stopped: { readonly attempts: number; readonly error: string } | null;
}

export interface InboxProblem {
  readonly problem: string;
  readonly fix: string;
  /** Whether all callers of the flag can still queue calls. */
  readonly isWarning: boolean;
}

export interface InboxCounts {
  readonly prefixes: PrefixCalls[];
  readonly unserved: PrefixCalls;
}

/** `QueuedCallCounts` of hedgerow.proto describes the fields. */
export interface PrefixCalls {
  readonly prefix: string;
  readonly waiting: number;
  readonly failed: number;
  readonly stopped: number;
  readonly rejected: number;
  readonly oldestSeconds: number;
  readonly oldestKey: string;
  readonly estimated: boolean;
}

export interface CallQuery {
  readonly prefix: string;
  /** Whether `prefix` is a whole key, so longer keys do not match. */
  readonly isKey: boolean;
  /** Whether to list only the calls that have an error. */
  readonly troubled: boolean;
  /** The last call of the previous page. */
  readonly after: CallPosition | null;
  readonly limit: number;
}

export interface CallPage {
  readonly calls: readonly ListedCall[];
  readonly hasMore: boolean;
}

export interface RetriedCalls {
  readonly retried: number;
  /** `after` for the next page; null after the last one. */
  readonly next: CallPosition | null;
}

export interface CallPosition {
  readonly key: string;
  readonly rejected: boolean;
  /** The call's sequence number, in decimal digits. */
  readonly seq: string;
}

export interface ListedCall extends CallPosition {
  readonly id: string;
  readonly message: string;
  /** Microseconds since the epoch. Like `ageSeconds`, it is by the database's clock. */
  readonly queuedAt: number;
  readonly ageSeconds: number;
  readonly attempts: number;
  readonly stopped: boolean;
  readonly error: string | null;
}

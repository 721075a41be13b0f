import type { CallOptions } from "../runtime/runtime.ts";

/**
 * The table of queued calls, which services fill in their own transactions. A call waits until it has taken effect, or is
 * rejected or discarded. The commit of its step deletes it: see `Commit.queuedCalls`. Errors are those of `Store`.
 */
export interface InboxStore {
  /** Whether an administrator has created the table. Only this call and `erase` work without it. */
  exists(options?: CallOptions): Promise<boolean>;
  /** At most `limit` keys whose calls were committed, or changed by an operator, since the poll that returned `cursor`. */
  poll(cursor: string | null, limit: number): Promise<PolledKeys>;
  /** Reads `limit` keys with a prefix, from the key `start` on. */
  sweep(prefix: string, start: string, limit: number): Promise<SweptKeys>;
  /** The first waiting calls of a key in their order, as of one snapshot. */
  nextCalls(key: string, limit: number): Promise<WaitingCall[]>;
  /** null if the call no longer waits. */
  read(id: string): Promise<StoredCall | null>;
  /** Returns the row's new version; null if it no longer has this one. Only a rejection is certain to survive the server's crash. */
  update(call: Pick<StoredCall, "id" | "version">, progress: CallProgress): Promise<string | null>;
  /** Deletes a call whose step has changed nothing. Returns false if it no longer waited. */
  remove(id: string): Promise<boolean>;
  /** Deletes all calls of a key, also the rejected ones. Returns their number. */
  erase(key: string, options?: CallOptions): Promise<number>;
  /** Deletes at most `limit` calls that were rejected over `ageMs` ago. Returns their number. */
  removeRejected(ageMs: number, limit: number): Promise<number>;
}

/** Characters of a call's error that `restsFor` has. */
export const CAUSE_CHARACTERS = 200;

export interface PolledKeys {
  /** The keys that have a call from a small transaction. At the limit they displace `bulkKeys`. */
  readonly keys: readonly string[];
  /** The keys whose calls all come from large transactions, such as a backfill. */
  readonly bulkKeys: readonly string[];
  readonly cursor: string;
  /** Whether keys may be missing, which only a sweep finds: there were too many, or the cursor was null or another server's. */
  readonly hasGap: boolean;
}

export interface SweptKeys {
  /** The page's keys whose first call is not stopped, each with that call's fields. */
  readonly keys: readonly ({ readonly key: string } & Pick<StoredCall, "dueInMs" | "restsFor">)[];
  /** The start of the next page; null after the last one. */
  readonly next: string | null;
}

/** Times are by the database's clock. */
export interface WaitingCall {
  readonly id: string;
  /** Milliseconds since the call was queued. */
  readonly ageMs: number;
  /** Milliseconds until its next attempt may begin; 0 if it may now. */
  readonly dueInMs: number;
  /** Whether the call gets no further attempt until an operator retries it. */
  readonly stopped: boolean;
}

interface CallAttempts {
  /** Number of failed attempts. */
  readonly attempts: number;
  /** Number of attempts in a row without a result, including one that runs now. */
  readonly unended: number;
  /** The last failure, the rejection, or the reason why the call waits. */
  readonly error: string | null;
}

export interface StoredCall extends WaitingCall, CallAttempts {
  readonly key: string;
  readonly message: string;
  /** Milliseconds since the end of its pause; 0 if it has had none. */
  readonly overdueMs: number;
  /** The beginning of `error` if the call rests, and otherwise null. */
  readonly restsFor: string | null;
  /** Changes with each update of the row, also an operator's. */
  readonly version: string;
}

export interface CallProgress extends CallAttempts {
  readonly dueInMs: number;
  /** Whether the call waits for a change of the service. It is then due, whatever `dueInMs` says. Default false. */
  readonly rests?: boolean;
  /** Default: the call gets a further attempt. */
  readonly end?: "stopped" | "rejected";
}

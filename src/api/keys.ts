import type { CallOptions } from "../runtime/runtime.ts";

/** One version of a key. */
export interface LogEntry extends StoredEntry {
  /** Address of the node that wrote the version. */
  readonly leader: string;
  /** Identifies this version in `ifVersion` and `fromId`. Each write of a key gets a new one, also with `noAppend`. */
  readonly version: string;
  /** Present if the key was deleted or purged, or has expired. The value is then empty. */
  readonly deleted?: true;
  /** Milliseconds from the write until the key expires. Absent without a ttl. */
  readonly ttlMs?: number;
  /** Present if the key is deleted when its node or lock ends. */
  readonly ephemeral?: true;
}

export interface StoredEntry extends Entry {
  /** Time of the write in microseconds since the epoch. It increases with each entry of a key. */
  readonly timestamp: number;
}

export interface Entry {
  readonly key: string;
  /** Id of the write. A `noAppend` put has the id "-", and replaces the key's previous entry with that id. */
  readonly id: string;
  readonly value: string;
  /** Address of the node that wrote the entry. In the database a mark such as `deleted` may follow it. */
  readonly leader: string;
}

/** Id of a key's single row that `noAppend` puts replace. */
export const NO_APPEND_ID = "-";

export interface PutOptions extends DeleteOptions, Lifetime {
  /** Replaces the value, and keeps no history. Versions that were put without `noAppend` are kept. */
  readonly noAppend?: boolean | undefined;
}

/** Makes a key expire. Each put replaces the key's lifetime, so a put without one makes the key permanent. */
export interface Lifetime {
  /** Time to live, 1 s to 3,650 days: a string such as `30s` or `24h`, or milliseconds. */
  readonly ttl?: string | number | undefined;
  /** Deletes the key when the lock in `fence` ends, or without a fence when this node or client ends. */
  readonly ephemeral?: boolean | undefined;
}

export interface PutResult {
  readonly id: string;
  /** The new version, for a later condition. It equals `id`, except after `noAppend`. */
  readonly version: string;
  /** Microseconds since the epoch. */
  readonly timestamp: number;
}

export interface DeleteOptions extends TransactionOptions {
  /**
   * The `version` that the key's newest entry must have, or "" if the key must be absent or deleted. Otherwise the
   * write throws `conflict`, whose `current` names the newest version.
   *
   * If an entry with this id and value exists already, the write succeeds without this check: it counts as a retry
   * after a lost response.
   */
  readonly ifVersion?: string | undefined;
}

/**
 * Returns a key's new value, or undefined to write nothing. `value` is undefined if the key is absent or deleted. The
 * function may be called several times, so it should have no other effect.
 */
export type ValueChange<Value extends string | undefined = string | undefined> = (
  value: string | undefined,
) => Value | Promise<Value>;

/** Without `ttl` and `ephemeral` the key keeps its ttl, which starts again, and an ephemeral key is refused. */
export interface UpdateOptions extends Omit<TransactionOptions, "id">, Lifetime {}

/** A key after an update. */
export interface UpdateResult<Value extends string | undefined = string | undefined> {
  /** Undefined if the key is still absent. */
  readonly value: string | Value;
  /** "" if the key is still absent. */
  readonly version: string;
  /** False if the change returned undefined. */
  readonly changed: boolean;
}

/** Selects the keys to delete or purge: all that begin with `prefix`, which must end with `/` or `:`. */
export interface KeyPrefix {
  readonly prefix: string;
  /** Allows a prefix with any ending. Then `customers/7` includes `customers/70`. */
  readonly partial?: boolean | undefined;
}

/** `timeoutMs` applies to each page of 100 keys. */
export type PrefixDeleteOptions = Omit<TransactionOptions, "id">;

/** Changes that take effect together or not at all. Maximum 100 different keys and 4 MiB. */
export interface Transaction {
  /** The `version` that each key's newest entry must have, or "" if the key must be absent or deleted. */
  readonly if?: readonly { readonly key: string; readonly version: string }[] | undefined;
  readonly put?:
    readonly ({ readonly key: string; readonly value: string } & Lifetime)[] | undefined;
  /** Keys to delete. */
  readonly delete?: readonly string[] | undefined;
}

export interface TransactionOptions extends CallOptions {
  /** Writes to the database directly, bypassing the leader and its fencing token. Conditions are still checked. */
  readonly directWrite?: boolean | undefined;
  /** Id of the new versions. A retry with the same id and values is idempotent. Default: a new ULID. */
  readonly id?: string | undefined;
  /**
   * Makes the write conditional on a held lock: pass the `HeldLock`, or its name and token. The write throws `fenced`
   * unless the lock still has this token. The database checks it in the transaction of the write. For the leader lock,
   * use the name `hedge/spindle/lockname/` plus its lock name, and `node.token`.
   */
  readonly fence?: { readonly name: string; readonly token: string } | undefined;
}

export interface GetOptions extends CallOptions {
  readonly limit?: ReadLimit | undefined;
}

/**
 * Selects the versions to read. A positive n reads the newest n, -1 reads all, and -2 reads only the oldest. Other
 * values, such as 0, read only the newest.
 */
export type ReadLimit = number;

export interface PageOptions extends CallOptions {
  /** Number of versions on all pages together: see {@link ReadLimit}. Default: only the newest version. */
  readonly limit?: ReadLimit | undefined;
  /** `nextPageToken` of the previous page. Default: the first page. */
  readonly pageToken?: string | undefined;
}

/** A page of a key's versions, newest first. */
export interface VersionPage<Entry extends StoredEntry = StoredEntry> {
  readonly entries: readonly Entry[];
  /** Token for the next page; null after the last page. */
  readonly nextPageToken: string | null;
}

export interface KeysOptions extends CallOptions {
  /** Prefix of the keys. Default: all keys. */
  readonly prefix?: string | undefined;
  /** Maximum keys of the page, 1 to 1,000. Default 1,000. */
  readonly limit?: number | undefined;
  /** `nextPageToken` of the previous page, with the same prefix. Default: the first page. */
  readonly pageToken?: string | undefined;
}

/** A page of keys in the store's order. */
export interface KeyPage {
  /** Empty only on the last page, or if skipping deleted keys has taken most of the call's time. */
  readonly keys: readonly KeyHistory[];
  /** Token for the next page; null after the last page. */
  readonly nextPageToken: string | null;
}

/** A key with the times of its oldest and newest version, in microseconds since the epoch. */
export interface KeyHistory {
  readonly key: string;
  readonly oldest: number;
  readonly newest: number;
}

export type ListOptions = KeysOptions;

/** A page of keys with their values, in the store's order. */
export interface ListPage {
  /**
   * Each key's version in the snapshot. Empty only on the last page, or if skipping deleted keys has taken most of the
   * call's time.
   */
  readonly entries: readonly LogEntry[];
  /** Position of the snapshot, the same on all pages. A watch from this cursor yields all later changes. */
  readonly cursor: string;
  /** Token for the next page; null after the last page. */
  readonly nextPageToken: string | null;
}

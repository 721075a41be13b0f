import type { Entry, KeyHistory, ReadLimit, StoredEntry } from "../api/keys.ts";
import type { HedgerowError } from "../errors.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { InboxStore } from "./inbox-ports.ts";
import type { InboxAdminStore } from "./inbox-admin-ports.ts";
import type { ShardStore } from "./shard-ports.ts";
import type { ReadOptions } from "./small-values.ts";

export {
  type Entry,
  type KeyHistory,
  NO_APPEND_ID,
  type ReadLimit,
  type StoredEntry,
} from "../api/keys.ts";

/**
 * The port to the database. Each operation is one transaction, of the kind that suits the adapter best.
 * `test/contract` checks every adapter against these docstrings.
 *
 * Every call ends by its `timeoutMs` (default 10,000). All errors are HedgerowErrors:
 * - `unavailable` (also for a timeout) and `store_failed`: nothing was done.
 * - `outcome_unknown`: a write may or may not have been committed.
 * - `canceled`, or the signal's own HedgerowError: the signal aborted before anything was done.
 * - `stopped`: the store is closed.
 * - `invalid_argument` and `too_large`: no store accepts the input.
 *
 * A write with an unknown outcome may take effect after its call has ended. A fenced one never does so after the same
 * store has responded to a later write of its kind, or a read of its semaphore. The result of a write reports only
 * durable rows, even if the write changed nothing, unless it says `isUnconfirmed`.
 */
export interface Store {
  readonly lock: LockStore;
  readonly settings: SettingStore;
  /** null if no log table is configured. */
  readonly log: LogStore | null;
  /** null if no log table is configured. */
  readonly semaphores: SemaphoreStore | null;
  /** Only on PostgreSQL with a log table. */
  readonly inbox?: InboxStore | undefined;
  /** Shards of the cluster whose lock has this name. */
  shards(lockName: string): ShardStore;
  /**
   * Identifies this database. A copy, a restored backup and another database of the same name have other identities.
   * A copy that has the same identity is distinguished by `servers`. Stores the `RestoreHold` if the tables come from
   * another database.
   */
  identity(options?: CallOptions): Promise<string>;
  /** Only if the database can have an inbox. */
  readonly inboxAdmin?: InboxAdminStore | undefined;
  /** Only if a copy of the database may have the same identity. */
  readonly servers?: ServerHistory | undefined;
  /** Only if the nodes share a limit of connections. Until this call, the node uses as few as possible. */
  readonly shareConnections?: ((position: () => ClusterPosition) => void) | undefined;
  /**
   * Only if a node has opened PostgreSQL's tables of 0.1.0. Gives the log table its order, which may take hours. Until then
   * a commit also starts this migration, and reads by prefix must wait.
   */
  readonly migrate?: ((options: CallOptions) => Promise<void>) | undefined;
  /** Resolves if the store responds. Rejects with the problem and its fix. */
  ping(options?: CallOptions): Promise<void>;
  /** Idempotent. */
  close(): Promise<void>;
}

/** The facts that decide on a node's share of the connections. */
export interface ClusterPosition {
  /** Number of members, including the node. */
  readonly members: number;
  readonly isLeader: boolean;
}

/** The database servers that a node has used. Nodes compare them to notice a copy or a former primary. */
export interface ServerHistory {
  /** The servers as text, which is sent to other nodes. */
  readonly text: string;
  /** The part of the database's identity that every user may read. */
  readonly basicIdentity: string;
  /** Whether this user may read all facts that other nodes may have in their identity and their `text`. */
  readonly isIdentityComplete: boolean;
  /** Resolves to the error of all later calls when another database has taken this one's address. */
  readonly replaced: Promise<HedgerowError>;
  /** Checks that this node's server still runs, if `isOther` depends on that; otherwise returns null. Never rejects. */
  verify(text: string): Promise<void> | null;
  /**
   * Whether the node with this text uses another database. If that node has left this node's server for a promoted
   * replica, this node leaves it, too.
   */
  isOther(text: string): boolean;
}

/** A lock's row as read from the store. */
export interface LockRow {
  /** Fencing token of the last takeover, microseconds since the epoch; 0 if the row has none. */
  readonly token: number;
  /** The node that took over the lock last. It need not lead now. */
  readonly writer: string;
  /** Identifies the heartbeat. Two reads with the same `heartbeatId` saw an unchanged row. */
  readonly heartbeatId: string;
  /**
   * Milliseconds since the heartbeat; Infinity after a release. The time is by the database's clock. On PostgreSQL,
   * whose clock may be changed, it is by the node's own clock since the node first saw the heartbeat.
   *
   * null if the age is unknown: the heartbeat is from another boot (SQLite), or a marker shows that another contender
   * may be about to write the row (Spanner, memory). `heartbeatId` then includes the marker.
   */
  readonly ageMs: number | null;
  /** Lease of the last holder in milliseconds; null if unknown. */
  readonly leaseMs: number | null;
  /** Whether the store has no record of a Hedgerow takeover with this token. Only on tables of Go's hedge. */
  readonly isGoTerm?: boolean;
  /**
   * Equals the contender's `takeoverId` while its claim is valid and was never renewed. Otherwise it is absent or
   * another number. Absent on a store that finds the outcome of a takeover by itself.
   */
  readonly takeoverId?: number;
}

export interface LockContender {
  readonly name: string;
  /** Address of the contender, as `host:port`. */
  readonly writer: string;
  /** The contender's lease in milliseconds, for other nodes to read. */
  readonly leaseMs: number;
  /**
   * A random positive integer. If the outcome of the takeover is unknown, a later `read` of the same store that shows
   * this id proves a durable commit. Only for users' locks.
   */
  readonly takeoverId?: number | undefined;
}

export interface Takeover extends LockContender {
  /** Token of the row that the contender read; null: no row. The takeover fails if the row has another token now. */
  readonly expectedToken: number | null;
  /** Minimum age of the heartbeat in milliseconds. */
  readonly minAgeMs: number;
  /**
   * A `heartbeatId` that the contender saw unchanged for `minAgeMs` on its own clock. If the row still has it,
   * `minAgeMs` counts as reached.
   */
  readonly watchedHeartbeatId?: string | undefined;
  /** Whether the same transaction releases the lock, which then has a new token and no holder. */
  readonly releases?: boolean;
  /**
   * Minimum of the new token, for PostgreSQL: a promoted replica may lack the last tokens, and its clock may be
   * behind. The other stores lose no commit, and ignore it.
   */
  readonly minToken?: number | undefined;
}

export type TakeoverResult =
  | { readonly kind: "acquired"; readonly token: number }
  | { readonly kind: "refused"; readonly row: LockRow | null };

/** A lock's row with its name. */
export interface ListedLock {
  readonly name: string;
  readonly row: LockRow;
}

export interface UnreleasedPage {
  readonly locks: readonly ListedLock[];
  /** Name after which the next page starts; null after the last page. A page may be empty and have a successor. */
  readonly next: string | null;
}

export interface RetriedOptions extends CallOptions {
  /**
   * Whether the caller retries the write after an unknown outcome. The store may then send it on an idle connection
   * without checking that connection first. Default: false.
   */
  readonly isRetried?: boolean | undefined;
}

export interface RenewOptions extends CallOptions {
  /** Whether a caller waits for this renewal. The store then does not delay it to fill a batch. */
  readonly isUrgent?: boolean;
}

/** A lock's result in `renewAll`. `leaseMs` is that of its row. */
export type RenewalOutcome = Pick<LockRow, "leaseMs"> | "lost" | HedgerowError;

export interface LockStore {
  /** Whether no row has the age of its heartbeat, so each node counts from its own first read. Default: false. */
  readonly lacksAges?: boolean | undefined;
  read(name: string, options?: CallOptions): Promise<LockRow | null>;
  /** All lock rows whose names begin with `prefix`, sorted by name. */
  list(prefix: string, options?: CallOptions): Promise<ListedLock[]>;
  /**
   * Users' locks that are not released, at most `limit`, sorted by name. Their leases may have expired. On PostgreSQL
   * their ages are unknown.
   */
  listHeld(limit: number, options?: CallOptions): Promise<ListedLock[]>;
  /**
   * Users' locks after a name (null: from the first) that `read` would not show as released, at most `limit`, sorted by
   * name. With `lacksAges` their ages are null.
   */
  listUnreleased(
    after: string | null,
    limit: number,
    options?: CallOptions,
  ): Promise<UnreleasedPage>;
  /**
   * Takes over the lock in one transaction, which reads the row and checks it by the database's clock. The new token
   * is greater than all earlier ones of this lock, even if the row was deleted meanwhile.
   */
  acquire(takeover: Takeover, options?: CallOptions): Promise<TakeoverResult>;
  /**
   * Takes over a user's lock if it has no row or is released, and returns the new token, as `acquire` does. Concurrent
   * calls may share a transaction. Returns null if nothing was written, which may also happen to a free lock whose row
   * is in use. Absent if a takeover needs a read first, as beside Go's hedge.
   */
  readonly acquireFree?:
    ((contender: LockContender, options?: RetriedOptions) => Promise<number | null>) | undefined;
  /** Sets the heartbeat to now if the row has this token and is not released. Never changes token or writer. */
  renew(name: string, token: number, options?: RenewOptions): Promise<"renewed" | "lost">;
  /**
   * Like `renew` for each of some users' locks, of which one may fail alone. Throws if all fail. Absent if that is no cheaper
   * than single calls.
   */
  readonly renewAll?:
    ((locks: readonly Fence[], options?: CallOptions) => Promise<RenewalOutcome[]>) | undefined;
  /** Releases the lock if the row has this token. Any contender may then take it over at once. */
  release(name: string, token: number, options?: RetriedOptions): Promise<"released" | "lost">;
  /** Released locks of users after a name (null: from the first), at most `limit`, in the store's own order. */
  listReleased(after: string | null, limit: number, options?: CallOptions): Promise<Fence[]>;
  /**
   * Deletes the rows that are released and have these tokens, with their markers. Returns how many it deleted. The
   * next token of each name is still greater. May leave out a row that is in use. On Spanner each lock is one
   * transaction with its own timeout.
   */
  remove(locks: readonly Fence[], options?: CallOptions): Promise<number>;
}

/** Short texts that all nodes on the database share, by name. */
export interface SettingStore {
  /** null if the setting does not exist. */
  read(name: string, options?: CallOptions): Promise<string | null>;
  /** The settings whose names begin with `prefix`, by the rest of their names. The prefix is not empty. */
  list(prefix: string, options?: CallOptions): Promise<Map<string, string>>;
  /**
   * Sets the setting to `to` if it is `from` (null: does not exist), in one transaction. Resolves to its value
   * afterwards.
   */
  change(
    name: string,
    from: string | null,
    to: string,
    options?: CallOptions,
  ): Promise<string | null>;
}

/** A lock's name and token, which the database checks within the write's transaction. */
export interface Fence {
  /** Name of the lock's row. */
  readonly name: string;
  readonly token: number;
}

/** The version that a commit expects to be the newest of a key. */
export interface ExpectedVersion {
  readonly key: string;
  /** Empty: the key has no version. */
  readonly id: string;
  /** Default: any timestamp. */
  readonly timestamp?: number | undefined;
}

/** Rows that a store writes together, and their conditions. The conditions refer to the table before the commit. */
export interface Commit {
  /** In the order of their versions. May be empty. No two have the same key and id, except `-` rows. */
  readonly rows: readonly Entry[];
  /** At most one for each key. The keys need no rows. */
  readonly expected: readonly ExpectedVersion[];
  /** Locks that must have these tokens. */
  readonly fences: readonly Fence[];
  /** Last time at which the commit may take effect, by the clock of `LogStore.time`. Infinity: no limit. */
  readonly validUntil: number;
  /** The commit is refused on any other timeline. Only for a store with a `timeline`, on a table with an order. */
  readonly timeline?: number;
  /** The rows get greater timestamps than this, whatever the database's clock shows. Only with `timeline`. */
  readonly after?: number;
  /** Ids of queued calls that must still wait, and that the commit deletes. Only for a store with an `inbox`. */
  readonly queuedCalls?: readonly string[];
}

export type CommitOutcome =
  /** `timestamps` has one for each row. `time` is the log's time at the commit, and not less than any of them. */
  | {
      readonly kind: "committed";
      readonly timestamps: readonly number[];
      readonly time: number;
      /** Only with `CommitShortcuts`: positions of the parts that were not written. Their rows have no timestamps. */
      readonly omitted?: ReadonlySet<number>;
      /** Only with `omitted`. */
      readonly found?: FoundVersions;
    }
  /** A condition does not hold, or a row's key and id exist. Nothing was written. */
  | {
      readonly kind: "refused";
      /** Only with `CommitShortcuts`: versions that are visible now may not be durable before the next `committed`. */
      readonly isUnconfirmed?: true;
      /** The `queuedCalls` that no longer wait, or whose rows another transaction locks. */
      readonly missingCalls?: ReadonlySet<string>;
      readonly found?: FoundVersions;
    }
  /** The database cannot write these keys: another transaction locks them, or it cannot store a text. Nothing was written. */
  | {
      readonly kind: "failed";
      readonly errors: ReadonlyMap<string, HedgerowError>;
      /** Like `errors`, for fences whose rows are locked, by their names. */
      readonly fenceErrors?: ReadonlyMap<string, HedgerowError>;
    };

export interface CommitOptions extends RetriedOptions {
  readonly shortcuts?: CommitShortcuts | undefined;
}

/** Allows a store to save round trips if a condition fails. A store may ignore it. */
export interface CommitShortcuts {
  /** The data that the caller would look up after a refusal, for the outcome's `found`. null: it expects no refusal. */
  lookup(): Lookup | null;
  /**
   * The commit's rows and expected versions, in their order, as parts that the store may omit if one of their versions
   * is not the newest. Only with a lookup. null: all rows or none.
   */
  parts(): readonly CommitPart[] | null;
}

export type CommitPart = Pick<Commit, "rows" | "expected">;

/** A lookup whose snapshot was taken during the commit's call, before its rows were written. */
export interface FoundVersions {
  readonly lookup: Lookup;
  readonly result: LookupResult;
}

/** Data to read in one snapshot. */
export interface Lookup {
  /** Keys whose newest versions are read. */
  readonly keys: readonly string[];
  /** Versions to read. */
  readonly ids: readonly Pick<Entry, "key" | "id">[];
  /** Rows of the locks whose tokens are read. */
  readonly locks: readonly string[];
}

export interface LookupOptions extends CallOptions {
  /**
   * Whether the lookup reads at once, like any other read. By default PostgreSQL first waits until no commit that this
   * process has abandoned can take effect, for callers that act on the rows that they do not find.
   */
  readonly ignoresAbandonedCommits?: boolean | undefined;
}

/** A version without its value. */
export type VersionHead = Omit<StoredEntry, "value">;

/** The results of a lookup, in the order of its lists. null: none exists. */
export interface LookupResult {
  readonly newest: readonly (VersionHead | null)[];
  /** A row of another program without a valid timestamp has timestamp 0. */
  readonly versions: readonly (StoredEntry | null)[];
  readonly tokens: readonly (number | null)[];
  /** The log's time, read no earlier than the snapshot. */
  readonly time: number;
}

/** A page of versions in the table's order. */
export interface ChangePage {
  readonly entries: readonly StoredEntry[];
  /** Timestamp up to which all matching versions were read. Every later commit has greater timestamps. */
  readonly position: number;
  /** Whether `position` is before the table's end. The page may be empty even so, since each call's work is bounded. */
  readonly more: boolean;
}

/** A page of keys with one version each, in the order of `LogStore.keys`. */
export interface SnapshotPage {
  readonly entries: readonly StoredEntry[];
  /** Key after which the next page starts; null after the last page. A page may be empty and have a successor. */
  readonly next: string | null;
  /** The position of the snapshot. */
  readonly at: number;
}

export interface LogAbilities {
  /** Rows of one key in a commit: one; several with rising ids, since they share a timestamp; or any. */
  readonly versionsPerKey: "one" | "rising-ids" | "any";
  /** Whether `changes` reads all versions under its prefix, however few are new. Default: false. */
  readonly scansForChanges?: boolean;
  /**
   * Rows that add a few milliseconds to a commit. They are the share of expiry in a fast commit. Default: no limit, for a
   * store whose round trips cost more than its rows.
   */
  readonly backgroundRowsPerCommit?: number;
}

export interface ScanOptions extends CallOptions {
  /** Whether no caller waits for the read. A store that scans gives it low priority, and by default minutes. */
  readonly isBackground?: boolean;
}

export interface ReadAfterOptions extends CallOptions {
  /**
   * The read ends with the version at which the values reach this many bytes. A store that escapes characters may count up to
   * twice their UTF-8. Default: no limit.
   */
  readonly untilBytes?: number;
}

export const BACKGROUND: ScanOptions = { isBackground: true };

/** Position of a version. A key's versions are ordered by (timestamp, id). */
export interface LogCursor {
  readonly timestamp: number;
  readonly id: string;
}

/** A key's history, and the column `leader` of its newest version. */
export interface ListedKey extends KeyHistory {
  readonly leader: string;
}

/** The start of a listing: after a key, or from a text that need not be a key; null: at the first key. */
export type KeyStart = string | { readonly from: string } | null;

/** Versions to delete: those of a key before a time, microseconds since the epoch. */
export interface Trim {
  readonly key: string;
  readonly before: number;
}

/** A page of a key's versions, newest first. */
export interface LogPage {
  readonly entries: readonly StoredEntry[];
  /** Whether there are older versions. */
  readonly more: boolean;
}

export interface PageSize {
  readonly count: number;
  /** Maximum bytes of all entries together. The first entry may exceed it. */
  readonly bytes: number;
}

/** The timeline of a database whose replicas were never promoted. */
export const INITIAL_TIMELINE = 1;

/** Counts the promotions of replicas. After a promotion the table may lack its last commits. */
export interface ServerTimeline {
  /** Changes before `end`, `changes`, `newest` or `commit` returns a result of the promoted server. */
  readonly current: number;
  /** Adds a listener, which is called after each change of `current`. */
  onChange(listener: () => void): void;
}

export interface LogStore {
  /** Absent if the database never loses a commit. */
  readonly timeline?: ServerTimeline | undefined;
  /** Constant, and reads no database. */
  abilities(options?: CallOptions): Promise<LogAbilities>;
  /**
   * The log's time, in microseconds since the epoch: the database's clock, or the table's greatest timestamp if that
   * is greater and the table has one order.
   */
  time(options?: CallOptions): Promise<number>;
  /** The bytes that the log takes with its indexes, without a scan; null if the database does not report them. */
  readonly size?: ((options?: CallOptions) => Promise<number | null>) | undefined;
  /**
   * Writes all rows or none. Refuses the commit if a condition does not hold, if a row's key and id exist, or if the
   * log's time is after `validUntil`. A `-` row replaces its predecessor. Throws `too_large` for more than
   * MAX_COMMIT_ENTRIES rows, and `invalid_argument` for a commit beyond the store's abilities.
   *
   * If `versionsPerKey` is `any`, the rows get consecutive timestamps. After `committed`, all versions that were
   * visible before the call are durable, even if the commit has no rows.
   *
   * With a fence, throws `fenced` and writes nothing unless the lock has the fence's token, which the transaction
   * reads. null: a direct write.
   */
  commit(commit: Commit, fence: Fence | null, options?: CommitOptions): Promise<CommitOutcome>;
  /** Reads versions and tokens in one snapshot. Each list has at most MAX_COMMIT_ENTRIES items. */
  lookUp(lookup: Lookup, options?: LookupOptions): Promise<LookupResult>;
  /** The table's end: no version has a greater timestamp, and every later commit has. It never decreases. */
  end(options?: CallOptions): Promise<number>;
  /**
   * Versions of the keys with a prefix whose timestamps are greater than `after`, in the order (timestamp, id, key).
   * A page has all versions of a timestamp or none, even if it then exceeds `size`. Hedgerow's own keys match only a
   * prefix that begins with `__hedgerow/`. If `after` is beyond the table's end, `position` is that end.
   */
  changes(
    prefix: string,
    after: number,
    size: PageSize,
    options?: ScanOptions,
  ): Promise<ChangePage>;
  /**
   * For each key with a prefix after the key `start` (null: from the first), its newest version among those up to the
   * timestamp `at` (null: the table's end) and its `-` row. Skips keys without such a version. The prefix matches as
   * in `changes`.
   */
  newest(
    prefix: string,
    at: number | null,
    start: string | null,
    size: PageSize,
    options?: ScanOptions,
  ): Promise<SnapshotPage>;
  /** Versions of a key in the order (timestamp, id), newest first. Skips rows without a timestamp. */
  read(key: string, limit: ReadLimit, options?: ReadOptions): Promise<StoredEntry[]>;
  /** The last versions of a key before a position (null: the newest), as many as fit into a page, but at least one. */
  readPage(
    key: string,
    before: LogCursor | null,
    size: PageSize,
    options?: CallOptions,
  ): Promise<LogPage>;
  /**
   * The first versions of a key after a position (null: the oldest), at most `limit`, oldest first. A version that is
   * committed later never comes before one that was read.
   */
  readAfter(
    key: string,
    after: LogCursor | null,
    limit: number,
    options?: ReadAfterOptions,
  ): Promise<StoredEntry[]>;
  /** The first keys from a position on, at most `limit`, in the store's own order. */
  keys(start: KeyStart, limit: number, options?: ScanOptions): Promise<ListedKey[]>;
  /**
   * Deletes versions, the oldest of each key first, and at most `limit` in all. Keeps the newest `keep` of each key,
   * and its `-` row. With `keep` 0 it deletes the `-` row too, and nothing remains of a key without versions. Checks the
   * fence like `commit`. Throws `invalid_argument` for Hedgerow's own keys, except those that begin with DUE_PREFIX.
   *
   * Returns the number of versions that it found, even if a concurrent transaction deleted or replaced some of them
   * first. So a number below `limit` proves that none is left.
   */
  trim(
    keys: readonly Trim[],
    keep: number,
    limit: number,
    fence: Fence | null,
    options?: CallOptions,
  ): Promise<number>;
}

/** A semaphore permit. */
export interface Permit {
  /** Name of the owner, by default the node's address. An owner has at most one permit per semaphore. */
  readonly owner: string;
  /** Address of the member that holds the permit. */
  readonly holder: string;
  /** Incarnation of that member; 0 in rows of Go's hedge. */
  readonly incarnation: number;
  /** Unique id of this acquisition, created by the holder; empty in rows of Go's hedge. */
  readonly grant: string;
  /** Whether the permit outlives the member's process, since its work runs elsewhere. */
  readonly detached: boolean;
  /**
   * Lock name of the cluster whose leader manages the permit. Absent in stored data of 0.1.0, and in rows
   * of Go's hedge.
   */
  readonly cluster?: string;
  /** Set if an operator has revoked the permit, which still counts towards the limit. */
  readonly revoked?: true;
}

/** Changes to one semaphore's permits in a transaction. */
export interface PermitChange {
  /** Name of the semaphore. */
  readonly semaphore: string;
  /** Limit of the acquired permits, which becomes the semaphore's limit. */
  readonly limit: number;
  /** Permits to release. Ignores permits that do not exist, or exist with another grant. */
  readonly release: readonly Pick<Permit, "owner" | "grant">[];
  /** Permits to acquire in this order, after the releases. */
  readonly acquire: readonly Permit[];
  /** Permits to mark as `revoked`. Ignores the same permits as `release`. Default: none. */
  readonly revoke?: readonly Pick<Permit, "owner" | "grant">[];
  /**
   * `keep`: the semaphore outlasts its last permit unless it was full, as in Go's hedge. `create`: the same, and the
   * change creates a missing semaphore, also without permits. `stay`: like `keep`, but the change never deletes the
   * semaphore's row. Default: the semaphore ends with its last permit.
   */
  readonly limitRow?: "keep" | "create" | "stay";
}

export type AcquireOutcome =
  /** Acquired now, or present with the same grant. */
  | "acquired"
  /** The owner holds a permit with another grant. */
  | "held"
  /** All permits within the limit are held. */
  | "full";

/** A semaphore's state in the table. */
export interface SemaphoreRows {
  /** Limit of the latest permit; null if the semaphore does not exist. */
  readonly limit: number | null;
  /** In the order of their acquisition. */
  readonly permits: readonly Permit[];
}

/** Permits as rows of the log table, in Go's layout. A semaphore exists from its first permit to its last. */
export interface SemaphoreStore {
  /** Whether programs of other systems may change the rows, as those in Go do on Spanner. */
  readonly hasOtherWriters: boolean;
  /** Reads one semaphore, without reading the rest of the log table. */
  read(name: string, options?: CallOptions): Promise<SemaphoreRows>;
  /** Names of the semaphores with permits that this cluster's leader manages. */
  namesOf(cluster: string, options?: CallOptions): Promise<string[]>;
  /**
   * Reads up to `limit` semaphores after a position (null: from the first), and deletes the rows of those that have long had no
   * permit. Returns the next position; null at the end. Absent if the last release of a semaphore deletes all its rows.
   */
  readonly removeDrained?:
    | ((after: string | null, limit: number, options?: CallOptions) => Promise<string | null>)
    | undefined;
  /**
   * Releases and acquires permits in one transaction, which counts them. Returns the outcomes of each change's
   * acquisitions. Throws `invalid_argument` for two changes of one semaphore. Idempotent. Checks the leader's fence
   * like the log's writes.
   */
  change(
    changes: readonly PermitChange[],
    fence: Fence | null,
    options?: CallOptions,
  ): Promise<AcquireOutcome[][]>;
}

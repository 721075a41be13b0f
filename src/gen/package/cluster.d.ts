/// <reference lib="esnext.disposable" />
/** Options of all calls that wait. */
interface CallOptions {
    /** Milliseconds after which the call fails with `timeout`. */
    readonly timeoutMs?: number | undefined;
    /** Ends the call with `canceled`. */
    readonly signal?: AbortSignal | undefined;
}

/** One version of a key. */
interface LogEntry extends StoredEntry {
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
interface StoredEntry extends Entry {
    /** Time of the write in microseconds since the epoch. It increases with each entry of a key. */
    readonly timestamp: number;
}
interface Entry {
    readonly key: string;
    /** Id of the write. A `noAppend` put has the id "-", and replaces the key's previous entry with that id. */
    readonly id: string;
    readonly value: string;
    /** Address of the node that wrote the entry. In the database a mark such as `deleted` may follow it. */
    readonly leader: string;
}
interface PutOptions extends DeleteOptions, Lifetime {
    /** Replaces the value, and keeps no history. Versions that were put without `noAppend` are kept. */
    readonly noAppend?: boolean | undefined;
}
/** Makes a key expire. Each put replaces the key's lifetime, so a put without one makes the key permanent. */
interface Lifetime {
    /** Time to live, 1 s to 3,650 days: a string such as `30s` or `24h`, or milliseconds. */
    readonly ttl?: string | number | undefined;
    /** Deletes the key when the lock in `fence` ends, or without a fence when this node or client ends. */
    readonly ephemeral?: boolean | undefined;
}
interface PutResult {
    readonly id: string;
    /** The new version, for a later condition. It equals `id`, except after `noAppend`. */
    readonly version: string;
    /** Microseconds since the epoch. */
    readonly timestamp: number;
}
interface DeleteOptions extends TransactionOptions {
    /**
     * The `version` that the key's newest entry must have, or "" if the key must be absent or deleted. Otherwise the
     * write throws `conflict`, whose `current` names the newest version. The version "-" matches any value that was put
     * with `noAppend`.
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
type ValueChange<Value extends string | undefined = string | undefined> = (value: string | undefined) => Value | Promise<Value>;
/** Without `ttl` and `ephemeral` the key keeps its ttl, which starts again, and an ephemeral key is refused. */
interface UpdateOptions extends Omit<TransactionOptions, "id">, Lifetime {
}
/** A key after an update. */
interface UpdateResult<Value extends string | undefined = string | undefined> {
    /** Undefined if the key is still absent. */
    readonly value: string | Value;
    /** "" if the key is still absent. */
    readonly version: string;
    /** False if the change returned undefined. */
    readonly changed: boolean;
}
/** Selects all keys that begin with `prefix`, which must not be empty. */
interface KeyPrefix {
    readonly prefix: string;
}
/** `timeoutMs` applies to each page of 100 keys. */
type PrefixDeleteOptions = Omit<TransactionOptions, "id">;
/** Changes that take effect together or not at all. Maximum 100 different keys and 4 MiB. */
interface Transaction {
    /** The `version` that each key's newest entry must have, or "" if the key must be absent or deleted. */
    readonly if?: readonly {
        readonly key: string;
        readonly version: string;
    }[] | undefined;
    readonly put?: readonly ({
        readonly key: string;
        readonly value: string;
    } & Lifetime)[] | undefined;
    /** Keys to delete. */
    readonly delete?: readonly string[] | undefined;
}
interface TransactionOptions extends CallOptions {
    /** Writes to the database directly, bypassing the leader and its fencing token. Conditions are still checked. */
    readonly directWrite?: boolean | undefined;
    /** Id of the new versions. A retry with the same id and values is idempotent. Default: a new ULID. */
    readonly id?: string | undefined;
    /**
     * Makes the write conditional on a held lock: pass the `HeldLock`, or its name and token. The write throws `fenced`
     * unless the lock still has this token. The database checks it in the transaction of the write. For the leader lock,
     * use the name `hedge/spindle/lockname/` plus its lock name, and `node.token`.
     */
    readonly fence?: {
        readonly name: string;
        readonly token: string;
    } | undefined;
}
interface GetOptions extends CallOptions {
    readonly limit?: ReadLimit | undefined;
}
/**
 * Selects the versions to read. A positive n reads the newest n, -1 reads all, and -2 reads only the oldest. Other
 * values, such as 0, read only the newest.
 */
type ReadLimit = number;
interface PageOptions extends CallOptions {
    /** Number of versions on all pages together: see {@link ReadLimit}. Default: only the newest version. */
    readonly limit?: ReadLimit | undefined;
    /** `nextPageToken` of the previous page. Default: the first page. */
    readonly pageToken?: string | undefined;
}
/** A page of a key's versions, newest first. */
interface VersionPage<Entry extends StoredEntry = StoredEntry> {
    readonly entries: readonly Entry[];
    /** Token for the next page; null after the last page. */
    readonly nextPageToken: string | null;
}
interface KeysOptions extends CallOptions {
    /** Prefix of the keys. Default: all keys. */
    readonly prefix?: string | undefined;
    /** Maximum keys of the page, 1 to 1,000. Default 1,000. */
    readonly limit?: number | undefined;
    /** `nextPageToken` of the previous page, with the same prefix. Default: the first page. */
    readonly pageToken?: string | undefined;
}
/** A page of keys in the store's order. */
interface KeyPage {
    /** Empty only on the last page, or if skipping deleted keys has taken most of the call's time. */
    readonly keys: readonly KeyHistory[];
    /** Token for the next page; null after the last page. */
    readonly nextPageToken: string | null;
}
/** A key with the times of its oldest and newest version, in microseconds since the epoch. */
interface KeyHistory {
    readonly key: string;
    readonly oldest: number;
    readonly newest: number;
}
type ListOptions = KeysOptions;
/** A page of keys with their values, in the store's order. */
interface ListPage {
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

/** A member of the cluster, as sharders need it. */
interface ShardNode {
    /** Unique among the nodes. */
    readonly name: string;
    /** Viewers own nothing. Terminating nodes own keys only in the view for reads. */
    readonly state: "viewer" | "participant" | "terminating";
    /** Share of the keys, relative to other nodes: a whole number. Default 1; 0: the node owns nothing. */
    readonly weight?: number | undefined;
    /**
     * Text that Envoy's algorithms hash. Envoy must use the same: the host's metadata `envoy.lb.hash_key`, or else its
     * `address:port`. Default: the name.
     */
    readonly hashKey?: string | undefined;
}
/** `read`: participants and terminating nodes. `readWrite`: only participants. */
type ShardView = "read" | "readWrite";
/** The data that places a node in a sharder. It stays the same object until a change affects the owners. */
interface Seat {
    /** Small number that identifies the node while it is present. */
    readonly slot: number;
    /** Text to hash. */
    readonly key: string;
    /** Greater than 0. */
    readonly weight: number;
}

interface Lock {
    readonly name: string;
    /**
     * Waits for the lock, in FIFO order. Locks are not reentrant: the call also waits if this program holds the lock.
     * Default timeout: none; with `timeoutMs: 0` it works like `tryAcquire`. Throws `timeout`, `canceled`, `stopped`,
     * `overloaded`.
     *
     * @example
     * await using held = await node.lock("nightly").acquire({ timeoutMs: 60_000 });
     * await node.put("report", "done", { fence: held }); // throws `fenced` if the lock was lost
     */
    acquire(options?: CallOptions): Promise<HeldLock>;
    /**
     * Acquires the lock if it is free now, even before queued callers. Throws `taken` if another caller holds the lock,
     * and the store's errors. After `outcome_unknown` nobody holds the lock, and it is free when the lease has expired.
     * Default timeout: 10 s.
     *
     * @example
     * try {
     *   await using held = await node.lock("nightly").tryAcquire();
     *   console.log("holds token", held.token);
     * } catch (error) {
     *   if (!HedgerowError.is(error, "taken")) throw error;
     * }
     */
    tryAcquire(options?: CallOptions): Promise<HeldLock>;
}
interface LockOptions {
    /** Lease in milliseconds, the same for all users of the lock. Default 10,000, minimum 1,000. */
    readonly leaseMs?: number | undefined;
    /**
     * Name of the holder in `hedgerow locks` and on the dashboard, maximum 200 bytes. Default: `HOST/PID` for `connect`
     * on Node and Bun, else none.
     */
    readonly label?: string | undefined;
}
interface HeldLock extends Claim {
    readonly name: string;
    /**
     * Fencing token: decimal microseconds since the epoch, greater for each new holder. Pass it to other systems, so they
     * can reject the writes of a previous holder.
     */
    readonly token: string;
}
/** The lock that a task of `whileLocked` holds. Pass it to `put` as `fence`. */
interface LockTenure {
    /** Name of the lock. */
    readonly name: string;
    /** Fencing token: decimal microseconds since the epoch, greater for each new holder. */
    readonly token: string;
    /** Aborts before another process can acquire the lock, when the task is ended, and when this attempt throws. */
    readonly signal: AbortSignal;
}
/** A held lock or permit. It ends when it is released, disposed or lost. */
interface Claim extends AsyncDisposable {
    /** Aborts with `claim_lost` before another caller can get the lock or permit. */
    readonly signal: AbortSignal;
    /** Milliseconds until the claim expires unless it is renewed; 0 once it is lost or released. */
    readonly heldForMs: number;
    /**
     * Releases the lock or permit. Idempotent. Disposing does the same.
     *
     * @example
     * const held = await node.lock("nightly").acquire();
     * try {
     *   await node.put("report", "done", { fence: held });
     * } finally {
     *   await held.release();
     * }
     */
    release(): Promise<void>;
}
interface Semaphore {
    readonly name: string;
    readonly limit: number;
    /**
     * Waits in FIFO order until fewer than `limit` permits are held. Default timeout: none; with `timeoutMs: 0` it
     * works like `tryAcquire`. Throws `already_held`, `timeout`, `canceled`, `stopped`, `overloaded`, `not_supported`.
     *
     * @example
     * await using permit = await node.semaphore("exports", 3).acquire({ owner: "orders" });
     * await fetch("http://127.0.0.1:3001/export", { signal: permit.signal }); // aborts if the permit is lost
     */
    acquire(options?: PermitOptions): Promise<HeldPermit>;
    /**
     * Acquires a permit if one is free now. Throws `taken` if none is free, or if other callers wait for the free
     * permits. Default timeout: as for `send`.
     *
     * @example
     * try {
     *   await using permit = await node.semaphore("exports", 3).tryAcquire();
     *   console.log("holds a permit as", permit.owner);
     * } catch (error) {
     *   if (!HedgerowError.is(error, "taken")) throw error;
     * }
     */
    tryAcquire(options?: PermitOptions): Promise<HeldPermit>;
}
interface PermitOptions extends CallOptions {
    /** Name of the permit's owner. Each owner can hold one permit. Default: the node's address. */
    readonly owner?: string | undefined;
    /**
     * Keeps the permit when this process ends, because the work runs elsewhere. The permit is then free when its lease
     * expires. Default false: a restart of this process at its address frees the permit at once.
     */
    readonly detached?: boolean | undefined;
}
interface HeldPermit extends Claim {
    readonly semaphore: string;
    readonly owner: string;
}

/** A hashed key: the halves of its XXH64 (seed 0), as 32-bit integers of either sign. */
interface ShardKey {
    readonly high: number;
    readonly low: number;
}
/**
 * Hashes a key, for repeated lookups, or for keys that are bytes. Text is hashed as UTF-8.
 *
 * @example
 * console.log(sharder.owner(shardKey(new Uint8Array([1, 2, 3]))).name);
 */
declare function shardKey(key: string | Uint8Array): ShardKey;

/** The lookup structure of one algorithm for one set of seats. Immutable. */
interface Placement {
    /** Sorted by key. */
    readonly seats: readonly Seat[];
    /** The same algorithm for these seats, which must be sorted by key. Throws `too_large`. */
    over(seats: readonly Seat[]): Placement;
    /** Slot of the owner of a hashed key; -1 without seats. */
    owner(high: number, low: number): number;
    /** Adds the owners' slots to `picked`, in order of preference, until it is full. There must be enough seats. */
    pick(high: number, low: number, picked: Picked): void;
}
/** Collects the slots of distinct nodes. It is reused, so a lookup allocates nothing. */
declare class Picked {
    #private;
    readonly slots: Int32Array;
    size: number;
    wanted: number;
    constructor(slots: number);
    begin(wanted: number): void;
    get isFull(): boolean;
    /** Adds a slot, unless it was already added in this round. */
    add(slot: number): void;
}

/**
 * Computes which nodes own a key. The result depends only on the known nodes, not on their order or earlier changes.
 * Lookups allocate nothing. Created by `ring`, `rendezvous`, `multiprobe`, `ringHash` and `maglev`.
 */
declare class Sharder<T extends ShardNode = ShardNode> {
    #private;
    /** `keyOfNode` returns the text that is hashed for a node. */
    constructor(algorithm: Placement, keyOfNode: (node: ShardNode) => string);
    /**
     * Replaces the nodes. Pass all nodes each time, including viewers, and after any change: lookups return the objects
     * that were passed. Changes that do not affect owners cost little. If it throws a ShardError, the sharder is
     * unchanged: `duplicate_node`, `invalid_node`, `too_large`.
     *
     * @example
     * sharder.update([
     *   { name: "a", state: "participant" },
     *   { name: "b", state: "participant", weight: 2 },
     * ]);
     */
    update(nodes: readonly T[]): void;
    /**
     * Number of nodes that own keys.
     *
     * @example
     * const replicas = sharder.lookup("tenant-1", Math.min(3, sharder.size()));
     */
    size(view?: ShardView): number;
    /**
     * The owner of a key. Throws `not_enough_nodes` if there is none.
     *
     * @example
     * console.log(sharder.owner("tenant-1").name);
     */
    owner(key: string | ShardKey, view?: ShardView): T;
    /**
     * Returns `count` distinct owners of a key, in order of preference. Writes them to `into`, and sets its length to
     * `count`. Reuse that array for frequent lookups. Throws `not_enough_nodes` if the view has fewer nodes, and
     * `invalid_option` for an invalid count.
     *
     * @example
     * const [primary, backup] = sharder.lookup("tenant-1", 2);
     */
    lookup(key: string | ShardKey, count: number, view?: ShardView, into?: T[]): T[];
}

/**
 * ckit's ring: fast lookups. Each node has `tokens` tokens per unit of weight (default 512). More tokens distribute
 * the keys more evenly, but need 20 to 28 bytes each. Throws `invalid_option`.
 *
 * @example
 * const sharder = ring(256);
 * sharder.update([{ name: "a", state: "participant" }]);
 */
declare function ring<T extends ShardNode = ShardNode>(tokens?: number): Sharder<T>;
/**
 * ckit's rendezvous hashing: the most even distribution, but the time of a lookup grows with the nodes' total weight.
 *
 * @example
 * const sharder = rendezvous();
 * sharder.update([{ name: "a", state: "participant" }]);
 */
declare function rendezvous<T extends ShardNode = ShardNode>(): Sharder<T>;
/**
 * ckit's multi-probe hashing: the least memory. Shares differ by up to a twentieth, and a lookup needs 21 searches.
 *
 * @example
 * const sharder = multiprobe();
 * sharder.update([{ name: "a", state: "participant" }]);
 */
declare function multiprobe<T extends ShardNode = ShardNode>(): Sharder<T>;
interface RingHashOptions {
    /** Envoy's `minimum_ring_size`. Default 1,024. */
    readonly minRingSize?: number | undefined;
    /** Envoy's `maximum_ring_size`. Default and maximum 8,388,608. */
    readonly maxRingSize?: number | undefined;
}
/**
 * Envoy's ring hash of the nodes' hash keys: a gateway and a node name the same owner. With unequal weights, and with
 * some numbers of nodes, one entry of the ring depends on the order of the hosts. This sharder orders them by hash
 * key. `maglev` does not depend on the order. Throws `invalid_option`.
 *
 * @example
 * const sharder = ringHash();
 * sharder.update([{ name: "a", state: "participant", hashKey: "10.0.0.1:3000" }]);
 */
declare function ringHash<T extends ShardNode = ShardNode>(options?: RingHashOptions): Sharder<T>;
interface MaglevOptions {
    /** Envoy's `table_size`: a prime from 2 to 5,000,011. Default 65,537. It is also the maximum number of nodes. */
    readonly tableSize?: number | undefined;
}
/**
 * Envoy's Maglev of the nodes' hash keys: a gateway and a node name the same owner. Throws `invalid_option`.
 *
 * @example
 * const sharder = maglev({ tableSize: 251 });
 * sharder.update([{ name: "a", state: "participant", hashKey: "10.0.0.1:3000" }]);
 */
declare function maglev<T extends ShardNode = ShardNode>(options?: MaglevOptions): Sharder<T>;

interface MemberInfo {
    readonly name: string;
    readonly address: string;
    /** Increases with each start of the member; 0 for a node of Go's hedge. */
    readonly incarnation: number;
    readonly state: PeerStateName;
    /** The member did not respond recently. It is removed unless it refutes the suspicion. */
    readonly suspect: boolean;
    /**
     * The member's release, such as 0.2.0, or `hedge`. Undefined while unknown, and for an older release that reports
     * none.
     */
    readonly release?: string | undefined;
    /** true if the member never leads, owns no keys and gets no broadcasts; else absent. */
    readonly passive?: true | undefined;
}
type PeerStateName = "viewer" | "participant" | "terminating";
type MembersObserver = (members: readonly MemberInfo[]) => unknown;
interface ObserveOptions {
    /** Calls the observer only when the set of participants has changed. Default false. */
    readonly participantsOnly?: boolean | undefined;
}
interface MembersChange {
    readonly joined: readonly MemberInfo[];
    readonly left: readonly MemberInfo[];
}
/**
 * Maps keys to members. Participants own keys; for reads, terminating members do too. Lookups allocate nothing. They
 * return members as of the last join, leave or state change, so call `members()` to see who is suspect now.
 */
interface MemberSharder {
    /**
     * Returns the owner of a key, by default for reading and writing. Throws `not_enough_nodes`.
     *
     * @example
     * const isLocal = node.sharder.owner("tenant-1").address === node.address;
     */
    owner(key: string | ShardKey, view?: ShardView): MemberInfo;
    /**
     * Returns `count` distinct owners of a key, in order of preference, in the array `into` if given. Throws
     * `not_enough_nodes`, and `invalid_argument` for an invalid count.
     *
     * @example
     * const [primary, backup] = node.sharder.lookup("tenant-1", 2);
     */
    lookup(key: string | ShardKey, count: number, view?: ShardView, into?: MemberInfo[]): MemberInfo[];
    /**
     * Number of members that own keys.
     *
     * @example
     * const replicas = node.sharder.lookup("tenant-1", Math.min(3, node.sharder.size()));
     */
    size(view?: ShardView): number;
}
/** A sharding algorithm with its options: those of the functions `ring`, `ringHash` and `maglev`. */
type SharderOptions = {
    readonly algorithm: "ring";
    readonly tokens?: number | undefined;
} | {
    readonly algorithm: "rendezvous";
} | {
    readonly algorithm: "multiprobe";
} | ({
    readonly algorithm: "ringHash";
} & RingHashOptions) | ({
    readonly algorithm: "maglev";
} & MaglevOptions);
type SharderChoice = SharderOptions | SharderOptions["algorithm"];

/** Text is sent as UTF-8. */
type Bytes = Uint8Array | string;
/** Handles one message and returns the reply, at most 4 MiB. */
type MessageHandler = (data: Uint8Array, context: MessageContext) => Bytes | undefined | Promise<Bytes | undefined>;
interface MessageContext {
    /** Aborts when the sender stops waiting, and when the node stops. */
    readonly signal: AbortSignal;
    /** Milliseconds until the sender's timeout. */
    readonly timeoutMs: number;
    /** Id of the message. All attempts of `sendToLeader` and all members of a broadcast see the same id. */
    readonly id: string;
    /**
     * Number of the attempt, starting at 1. If it is greater, a handler on this or another node may have seen the message
     * before.
     */
    readonly attempt: number;
    /** Address of the sending node. */
    readonly from: string;
}
interface SendToLeaderOptions extends CallOptions {
    /**
     * Maximum retries after attempts that may have delivered the message. A negative number retries until the timeout.
     * Default 10.
     */
    readonly retries?: number | undefined;
}
interface BroadcastOptions extends CallOptions {
    readonly skipSelf?: boolean | undefined;
    /** Addresses of the receivers. Unknown addresses are ignored. Default: all members. */
    readonly onlySendTo?: readonly string[] | undefined;
}
type BroadcastReply = {
    readonly node: string;
    readonly data: Uint8Array;
} | {
    readonly node: string;
    readonly error: Error;
};
/** Messages of at most 4 MiB each. Do not reuse a buffer before the next message is requested. */
type StreamInput = AsyncIterable<Bytes> | Iterable<Bytes>;
interface StreamOptions extends CallOptions {
    /** Data for the handler, at most 16 KiB. The node adds an `id` if there is none. */
    readonly metadata?: Readonly<Record<string, string>> | undefined;
}
interface StreamBroadcastOptions extends StreamOptions, BroadcastOptions {
}
/**
 * Handles one stream. `messages` ends when the caller has sent all messages, and throws when the stream fails. The
 * handler returns its replies as an async iterable, as an async generator does. An error of the handler fails only
 * this stream.
 */
type StreamHandler = (messages: AsyncIterableIterator<Uint8Array>, context: StreamContext) => StreamInput | undefined | Promise<StreamInput | undefined>;
interface StreamContext {
    /** The `id` of the metadata. */
    readonly id: string;
    readonly metadata: Readonly<Record<string, string>>;
    /** Address of the node that opened the stream. */
    readonly from: string;
    /** Aborts when the stream has ended, for any reason. */
    readonly signal: AbortSignal;
}

/**
 * The closed set of error codes, each with its Connect code and HTTP status. No other table translates between them.
 * `isOutcomeUnknown` marks the codes of calls that got no response.
 */
declare const ERROR_CODES: {
    /** The caller's input is invalid. The message names the fix. */
    readonly invalid_argument: {
        readonly http: 400;
    };
    /** A key, value, name or message exceeds its limit. */
    readonly too_large: {
        readonly http: 413;
    };
    /** No such route, hold or spill store. */
    readonly not_found: {
        readonly http: 404;
    };
    /** The entry's id exists with another value or lifetime, or the key's newest version is not the expected one. */
    readonly conflict: {
        readonly http: 409;
    };
    /** This node found no leader before the deadline. Nothing was done. */
    readonly no_leader: {
        readonly http: 503;
    };
    /** The node that got the request is not the leader. Nothing was done. */
    readonly not_leader: {
        readonly http: 503;
    };
    /** The node that got the request does not own the key. Nothing was done. */
    readonly moved: {
        readonly http: 503;
    };
    /** The database rejected the write because the lock has another fencing token now. Nothing was written. */
    readonly fenced: {
        readonly http: 503;
    };
    /** The node could not reach a peer or the store. Nothing was done. */
    readonly unavailable: {
        readonly http: 503;
    };
    /** The deadline passed. A write may or may not have taken effect. */
    readonly timeout: {
        readonly http: 504;
        readonly isOutcomeUnknown: true;
    };
    /** The caller canceled. */
    readonly canceled: {
        readonly http: 499;
    };
    /** The connection broke during the call. The call may or may not have taken effect. */
    readonly outcome_unknown: {
        readonly http: 504;
        readonly isOutcomeUnknown: true;
    };
    /** The caller no longer holds the lock or permit. */
    readonly claim_lost: {
        readonly http: 409;
    };
    /** The owner already holds a permit of this semaphore. */
    readonly already_held: {
        readonly http: 409;
    };
    /** Another caller holds the lock, or all permits of the semaphore are held. Nothing was done. */
    readonly taken: {
        readonly http: 409;
    };
    /** The client did not get the lock or permit within its `wait`. Nothing was done. */
    readonly not_acquired: {
        readonly http: 504;
    };
    /**
     * The spill store exists with another limit. Leaders of the older release 0.1.0 (3ca1cb9) also send this code for
     * semaphores. Nothing was done.
     */
    readonly other_limit: {
        readonly http: 409;
    };
    /** No node has free capacity for the record within the spill store's limits. The record was not stored. */
    readonly no_space: {
        readonly http: 507;
    };
    /** Records of a spill store are lost or corrupt. `lost` names them. */
    readonly data_lost: {
        readonly http: 500;
    };
    /**
     * A node that stores records of a spill store does not respond. `lost` names the records, which may become readable
     * again.
     */
    readonly out_of_reach: {
        readonly http: 503;
    };
    /** The next versions of a watch or list may have been deleted, or a write's last valid time has passed. */
    readonly expired: {
        readonly http: 410;
    };
    /** The caller asked for more owners of a key than there are participants. Nothing was done. */
    readonly not_enough_nodes: {
        readonly http: 503;
    };
    /** The feature is switched off, or this version lacks the method. */
    readonly not_supported: {
        readonly http: 501;
    };
    /** The receiving node has no handler for this kind of message. */
    readonly no_handler: {
        readonly http: 501;
    };
    /** The application's handler threw an error. */
    readonly handler_failed: {
        readonly http: 500;
    };
    /** Too many calls are waiting. Nothing was done. */
    readonly overloaded: {
        readonly http: 503;
    };
    /** The node is stopping or stopped. */
    readonly stopped: {
        readonly http: 503;
    };
    /** The other node belongs to another cluster. Nothing was done. */
    readonly other_cluster: {
        readonly http: 409;
    };
    /** This node's settings differ from its cluster's. Nothing was done. */
    readonly wrong_cluster: {
        readonly http: 409;
    };
    /** The attachment belongs to another node. Nothing was done. */
    readonly wrong_node: {
        readonly http: 409;
    };
    /** The store returned an error. Nothing was done. */
    readonly store_failed: {
        readonly http: 503;
    };
    /** The listener requires a token, and the request has no valid one. Nothing was done. */
    readonly unauthenticated: {
        readonly http: 401;
    };
    /** The caller lacks permission: a foreign Host or Origin, or a read-only token. Nothing was done. */
    readonly forbidden: {
        readonly http: 403;
    };
    /** A bug in Hedgerow. */
    readonly internal: {
        readonly http: 500;
    };
};
type ErrorCode = keyof typeof ERROR_CODES;
/** A leader that a node knows. The hint with the greater token is newer. */
interface LeaderHint {
    /** `host:port` of the leader's peer listener. */
    readonly address: string;
    /** Fencing token, microseconds since the epoch. */
    readonly token: number;
    /** The leader has released its lease. */
    readonly released: boolean;
}
interface ErrorExtras {
    readonly cause?: unknown;
    readonly leader?: LeaderHint | undefined;
    /** Minimum milliseconds before a retry can succeed. */
    readonly retryDelayMs?: number | undefined;
    /** For `conflict` of a conditional put: id of the key's newest version; empty if the key has none. */
    readonly current?: string | undefined;
    /** For `conflict`, and for a key that the store cannot write: the affected key. */
    readonly key?: string | undefined;
    /** For `data_lost` and `out_of_reach`: indices of the affected records. */
    readonly lost?: LostRecords | undefined;
}
/** Record indices from `from` up to, but not including, `to`. */
interface LostRecords {
    readonly from: number;
    readonly to: number;
}
/** Hedgerow's only error class. Distinguish errors by `code`, never by message. */
declare class HedgerowError extends Error {
    readonly code: ErrorCode;
    readonly name = "HedgerowError";
    readonly leader: LeaderHint | undefined;
    readonly retryDelayMs: number | undefined;
    readonly current: string | undefined;
    readonly key: string | undefined;
    readonly lost: LostRecords | undefined;
    constructor(code: ErrorCode, message: string, extras?: ErrorExtras);
    /**
     * Whether `error` is a HedgerowError with one of `codes`. Without `codes`, any code counts.
     *
     * @example
     * await node.put("greeting", "hello", { ifVersion: "" }).catch((error) => {
     *   if (!HedgerowError.is(error, "conflict")) throw error;
     * });
     */
    static is(error: unknown, ...codes: ErrorCode[]): error is HedgerowError;
    /**
     * Returns a HedgerowError unchanged, and wraps anything else as the cause of an `internal` error.
     *
     * @example
     * await node.send("hello").catch((error) => console.log(HedgerowError.from(error).code));
     */
    static from(error: unknown): HedgerowError;
}

interface WatchOptions {
    /**
     * Starts after the entry with this `id` or `version`, or with the oldest version if it is "". Default: only new
     * versions.
     */
    readonly fromId?: string | undefined;
    readonly signal?: AbortSignal | undefined;
}
interface PrefixWatchOptions {
    /** Prefix of the keys, or "" for all keys. */
    readonly prefix: string;
    /** `cursor` of a batch or of a `list`, after which the watch continues. Default: starts with a snapshot. */
    readonly cursor?: string | undefined;
    readonly signal?: AbortSignal | undefined;
}
/** One step of a prefix watch. A batch never splits a transaction's changes within the prefix. */
interface WatchBatch {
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
interface Mirror extends ReadonlyMap<string, LogEntry>, AsyncDisposable {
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
interface MirrorOptions extends CallOptions {
    /**
     * Returns the mirror at once. It is empty and not `synced` until its first copy, which `onChange` gets as changes. It
     * outlasts any outage, and reports refusals to `onError`. Excludes `timeoutMs` and `signal`. Default false.
     */
    readonly background?: boolean | undefined;
    /**
     * Called after each update of the mirror, with one change for each key. Not called for the first copy, except
     * with `background`. Calls do not overlap: while an async call runs, the mirror keeps updating, and the next call
     * gets those changes together.
     */
    readonly onChange?: ((changes: readonly MirrorChange[]) => void) | undefined;
    /**
     * Called when the mirror loses sync, and with errors that `onChange` throws. The code is `stopped` if its node stops
     * or its client closes. Calls do not overlap each other, but may overlap a call of `onChange`.
     */
    readonly onError?: ((error: HedgerowError) => void) | undefined;
}
interface MirrorChange {
    readonly key: string;
    /** The new entry, or undefined if the key was deleted. */
    readonly entry: LogEntry | undefined;
    /** The previous entry, or undefined if the key is new. */
    readonly previous: LogEntry | undefined;
}

/** One run of a scheduled job. Pass it to `put` as `fence`. */
interface ScheduledRun {
    /** Scheduled time of the run. For a manual run: the time of the request. */
    readonly time: Date;
    /** Number of the attempt, starting at 1. If it is greater, an earlier attempt was interrupted or has failed. */
    readonly attempt: number;
    /**
     * Aborts before another node may run the job, after `timeoutMs`, `graceMs` after this node begins to stop, and when the
     * job has ended.
     */
    readonly signal: AbortSignal;
    /** Name of the lock that the running node holds. */
    readonly name: string;
    readonly token: string;
}
type ScheduledJob = (run: ScheduledRun) => unknown;
interface ScheduleOptions {
    /** IANA name of the expression's time zone, such as `Europe/Berlin`. Default: the zone of the process. */
    readonly timeZone?: string | undefined;
    /** Number of crashed attempts after which a run is given up. Attempts that a stop ends do not count. Default 3. */
    readonly attempts?: number | undefined;
    /** How often a job that throws or times out is repeated, after 1 s, 2 s, 4 s, up to a minute. Default 0. */
    readonly retries?: number | undefined;
    /** Milliseconds after which an attempt's signal aborts, and its outcome is `timed_out`. Default: no limit. */
    readonly timeoutMs?: number | undefined;
    /** Whether the job catches up on the last missed time. Other missed times are `skipped`. Default true. */
    readonly catchUp?: boolean | undefined;
    /** Milliseconds that a running job may continue after its node begins to stop, before its signal aborts. Default 0. */
    readonly graceMs?: number | undefined;
}
/**
 * - `ok`: the job returned before its signal aborted.
 * - `failed`: the job threw.
 * - `timed_out`: the job took longer than `timeoutMs`.
 * - `interrupted`: its node stopped, crashed or lost the schedule's lock.
 * - `given_up`: `attempts` attempts have crashed, and no further one begins.
 * - `skipped`: the time was missed and is not caught up, or the schedule was paused.
 */
type RunOutcome = "ok" | "failed" | "timed_out" | "interrupted" | "given_up" | "skipped";
/** An entry of a schedule's history: an attempt, or a time that was skipped or given up. */
interface RunInfo {
    /** Scheduled time. For a manual run: the time of the request. */
    readonly time: Date;
    /**
     * Number of the attempt, starting at 1. A `given_up` entry has the number of the last attempt, a `skipped` one has 0.
     */
    readonly attempt: number;
    /** Name of the node or client that ran the attempt or recorded the entry. Empty if unknown. */
    readonly node: string;
    /** Start of the attempt; null for `skipped` and `given_up`, and if the time is unknown. */
    readonly began: Date | null;
    /** End of the attempt, or when another node noticed its crash; null while the attempt runs. */
    readonly ended: Date | null;
    /** null while the attempt runs. */
    readonly outcome: RunOutcome | null;
    /** Reason for an outcome other than `ok`, maximum 500 characters; else null. */
    readonly error: string | null;
    /** Whether `runSchedule` started the run. Such a run has one attempt, whatever `attempts` and `retries` are. */
    readonly manual: boolean;
}
interface ScheduleInfo {
    readonly name: string;
    /** The cron expression. Empty if only nodes of an older release without histories have run the schedule. */
    readonly cron: string;
    readonly timeZone: string;
    /** Time of the next attempt. In the past if no process runs the schedule. null with `pausedAt` or `legacyHolder`. */
    readonly next: Date | null;
    /** When `pauseSchedule` paused the schedule; null unless it is paused. */
    readonly pausedAt: Date | null;
    /** End of the last run with the outcome `ok`; null if there was none. */
    readonly lastSuccess: Date | null;
    /** The last 10 entries of the history, newest first. */
    readonly runs: readonly RunInfo[];
    /**
     * Address of a node of an older release without histories that holds the schedule's lock; else null. That node's
     * expression and rules apply, and its runs are not recorded.
     */
    readonly legacyHolder: string | null;
}

/**
 * The methods that nodes and clients of `connect` have in common. For a client, "this node" is the node that it calls,
 * and the default timeout of a call is its option `timeoutMs`.
 */
interface Cluster extends AsyncDisposable {
    /**
     * Sets the value of `key`, as a new version in the key's history. With `noAppend` it replaces the value, and keeps no
     * history. A put succeeds even while there is no leader, except with `noAppend`. Default timeout: twice the lease,
     * minimum 10 s. Throws `invalid_argument`, `too_large`, `conflict`, `fenced`, `unavailable`, `no_leader`, `timeout`,
     * `outcome_unknown`, `not_supported`.
     *
     * @example
     * const { version } = await cluster.put("greeting", "hello");
     * await cluster.put("greeting", "hello again", { ifVersion: version }); // `conflict` if the key has changed meanwhile
     * await cluster.put("session/7", "active", { ttl: "30s" }); // expires unless it is put again
     */
    put(key: string, value: string, options?: PutOptions): Promise<PutResult>;
    /**
     * Reads `key`, calls `change`, and writes the result unless another write came first. It then starts again, until
     * its timeout, by default that of `put`. The change is applied at most once. Updates of one key through this node or
     * client take turns, so `change` must not wait for another one.
     *
     * Throws the error of `change`, and the errors of `put`. Nothing was written after `conflict` (other writes came
     * first until the timeout) and `overloaded` (no turn in time). After `timeout`, `outcome_unknown`, `canceled` and
     * `stopped` the change may have been applied.
     *
     * @example
     * const { value } = await cluster.update("visits", (count = "0") => `${Number(count) + 1}`);
     */
    update<Value extends string | undefined>(key: string, change: ValueChange<Value>, options?: UpdateOptions): Promise<UpdateResult<Value>>;
    /**
     * Deletes a key by writing a version with `deleted: true`, even if the key does not exist. The key's history is kept.
     * Has the default timeout and the errors of `put`.
     *
     * @example
     * const [entry] = await cluster.get("greeting");
     * if (entry !== undefined) await cluster.delete("greeting", { ifVersion: entry.version });
     */
    delete(key: string, options?: DeleteOptions): Promise<PutResult>;
    /**
     * Deletes all keys with a prefix, and returns their number. It deletes 100 keys at a time, so after an error some
     * keys may remain: call it again.
     *
     * @example
     * const count = await cluster.delete({ prefix: "sessions/" });
     */
    delete(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
    /**
     * Deletes a key and its history. The versions disappear from reads at once, and the leader erases them after a
     * minute.
     *
     * @example
     * await cluster.purge("customers/7");
     */
    purge(key: string, options?: DeleteOptions): Promise<PutResult>;
    /**
     * Purges all keys with a prefix, including deleted keys, and returns their number. Works in steps like `delete`.
     *
     * @example
     * const count = await cluster.purge({ prefix: "customers/7/" });
     */
    purge(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
    /**
     * Puts and deletes several keys atomically, if all conditions hold. All written keys get the same `version`. Throws
     * `conflict` with the `key` whose condition failed, and the errors of `put`.
     *
     * @example
     * await cluster.transaction({
     *   if: [{ key: "users/ada", version: "" }],
     *   put: [{ key: "users/ada", value: "active" }],
     *   delete: ["invitations/ada"],
     * });
     */
    transaction(transaction: Transaction, options?: TransactionOptions): Promise<PutResult>;
    /**
     * Reads versions of `key` from the store, newest first. By default it returns only the newest version, or an empty
     * array if the key is absent or deleted. With a positive `limit` or -1 it returns the history back to the last purge,
     * in which deletions are entries with `deleted`.
     *
     * @example
     * const [newest] = await cluster.get("greeting"); // undefined for an unknown key
     * const lastTen = await cluster.get("greeting", { limit: 10 });
     */
    get(key: string, options?: GetOptions): Promise<LogEntry[]>;
    /**
     * Reads versions of `key` in pages of at most 1 MiB, but at least one version. Use it for keys with long histories.
     * The pages may miss a `noAppend` value that is replaced while they are read.
     *
     * @example
     * let pageToken: string | null = "";
     * while (pageToken !== null) {
     *   const page = await cluster.getPage("orders", { limit: -1, pageToken });
     *   for (const { value } of page.entries) console.log(value);
     *   pageToken = page.nextPageToken;
     * }
     */
    getPage(key: string, options?: PageOptions): Promise<VersionPage<LogEntry>>;
    /**
     * Lists the keys that begin with `prefix`, in pages, with the times of their oldest and newest version. Skips
     * deleted keys. The pages may miss a key that is written while they are read.
     *
     * @example
     * let pageToken: string | null = "";
     * while (pageToken !== null) {
     *   const page = await cluster.keys({ prefix: "orders/", limit: 100, pageToken });
     *   for (const { key } of page.keys) console.log(key);
     *   pageToken = page.nextPageToken;
     * }
     */
    keys(options?: KeysOptions): Promise<KeyPage>;
    /**
     * Reads the keys that begin with `prefix` with their values, in pages of at most 1,000 keys and 1 MiB. All pages show
     * one snapshot, except that `noAppend` keys have their newest value, and purged keys are left out. Throws `expired`
     * if versions of the snapshot may have been deleted, which with `keepVersions` or `keepAge` happens after 50 s.
     * Throws `not_supported` on a PostgreSQL table that still needs `hedgerow schema apply`.
     *
     * @example
     * let pageToken: string | null = "";
     * while (pageToken !== null) {
     *   const page = await cluster.list({ prefix: "flags/", pageToken });
     *   for (const { key, value } of page.entries) console.log(key, value);
     *   pageToken = page.nextPageToken;
     * }
     */
    list(options?: ListOptions): Promise<ListPage>;
    /**
     * Yields each version of `key` once, oldest first, also across leader changes. It yields the versions after `fromId`,
     * then new versions as they are written, including deletions. It skips purged versions. The watch starts with the
     * iteration, so without `fromId` it misses earlier writes. To miss no write, pass the `version` of
     * `get(key, { limit: 1 })`, or "" if the key has none.
     *
     * Each `noAppend` put counts as a new version, but the watch may skip a value that was already replaced. Versions
     * that another cluster or program wrote arrive within the sync interval, maximum 30 s.
     *
     * The watch ends when `signal` aborts. Throws `invalid_argument` if the key has no version `fromId`, `expired` if
     * the next versions may have been deleted, `overloaded`, `stopped`, and the errors of `get`. While the store is
     * unreachable, the watch waits.
     *
     * @example
     * for await (const { id, value } of cluster.watch("settings", { fromId: "" })) {
     *   console.log(id, value); // all stored versions, then each new one
     * }
     */
    watch(key: string, options?: WatchOptions): AsyncIterableIterator<LogEntry>;
    /**
     * Yields the keys that begin with `prefix` as `list` does, then each change in the order of the commits. With a
     * `cursor` it continues after that batch or list, on any node. A batch never splits a transaction, and may be empty.
     *
     * The watch ends when `signal` aborts. Throws `expired` if deletions after the cursor may have been erased,
     * `overloaded`, `stopped`, and the errors of `list`. While the store is unreachable, the watch waits.
     *
     * @example
     * for await (const { entries, cursor, synced } of cluster.watch({ prefix: "orders/" })) {
     *   for (const { key, value, deleted } of entries) console.log(key, deleted ? "was deleted" : value);
     *   if (synced) console.log("up to date at", cursor);
     * }
     */
    watch(options: PrefixWatchOptions): AsyncIterableIterator<WatchBatch>;
    /**
     * Keeps a live copy of the keys that begin with `prefix`, as a read-only map. Resolves when the copy is complete. The
     * map never shows part of a transaction. During an outage it keeps its entries and reports the cause in `error`;
     * afterwards it catches up by itself. Throws `timeout`, `canceled` and the errors of `watch`, except `expired`.
     * With `background` it resolves at once, so a service can start during an outage.
     *
     * @example
     * await using flags = await cluster.mirror("flags/", { onChange: (changes) => console.log(changes) });
     * if (flags.get("flags/dark-mode")?.value === "on") console.log("dark");
     */
    mirror(prefix: string, options?: MirrorOptions): Promise<Mirror>;
    /**
     * Sends a message to the leader's `onSend` and returns the reply. Waits for the next leader if there is none. Never
     * delivers a message twice: throws `outcome_unknown` if the leader crashed after it got the message. Default
     * timeout: twice the lease, minimum 10 s.
     *
     * @example
     * const reply = await cluster.send("hello", { timeoutMs: 5_000 });
     * console.log(new TextDecoder().decode(reply));
     */
    send(data: Bytes, options?: CallOptions): Promise<Uint8Array>;
    /**
     * Sends a message to the `onKey` of the key's owner and returns the reply. Waits while the key has no owner. Never
     * delivers a message twice: throws `outcome_unknown` if the owner crashed after it got the message. Default
     * timeout: twice the lease, minimum 10 s.
     *
     * @example
     * const reply = await cluster.sendToOwner("document-1", "a new line");
     * console.log(new TextDecoder().decode(reply));
     */
    sendToOwner(key: string, data: Bytes, options?: CallOptions): Promise<Uint8Array>;
    /**
     * Sends a message to the `onBroadcast` of all members, including this node. Returns all replies, in no particular
     * order. A member that stops before the message reaches it has no reply.
     *
     * @example
     * for (const reply of await cluster.broadcast("flush", { skipSelf: true })) {
     *   if ("error" in reply) console.log(reply.node, "failed:", reply.error.message);
     * }
     */
    broadcast(data: Bytes, options?: BroadcastOptions): Promise<BroadcastReply[]>;
    /**
     * Returns a named lock, independent of the leader lock. Call `acquire` to get it. Throws `invalid_argument` for a
     * name that begins with `hedge/spindle/`.
     *
     * @example
     * const lock = cluster.lock("nightly", { leaseMs: 30_000 });
     * await using held = await lock.acquire();
     */
    lock(name: string, options?: LockOptions): Lock;
    /**
     * Waits for a lock, calls `work`, and releases the lock when the work has ended. Returns the work's result. Throws
     * the errors of `work` and of `acquire`, and `claim_lost` if the lock was lost before the work returned. `timeoutMs`
     * and `signal` limit only the wait.
     *
     * @example
     * await cluster.withLock("orders", async (held) => {
     *   const [orders] = await cluster.get("orders", { signal: held.signal }); // aborts if the lock is lost
     *   await cluster.put("orders", `${Number(orders?.value ?? 0) + 1}`, { fence: held });
     * });
     */
    withLock<T>(name: string, work: (held: HeldLock) => T | Promise<T>, options?: LockOptions & CallOptions): Promise<T>;
    /**
     * Runs `task` in one process at a time: the one that holds the lock `name`. The process keeps the lock when the task
     * returns. If the task throws, its signal aborts, and it runs again after 1 s, then with back-off up to a minute.
     * After five failures in a row the process releases the lock for other waiters, at most once in five minutes. If the
     * process loses the lock, it waits until the task has ended, and then waits for the lock again.
     *
     * The returned function aborts the task's signal, and releases the lock when the task has ended. A stopping node or
     * closing client waits 5 s for that, then leaves the lock to expire. Throws `invalid_argument`.
     *
     * @example
     * cluster.whileLocked("orders", async (held) => {
     *   const fromId = (await cluster.get("orders-done"))[0]?.value ?? ""; // the position survives a crash
     *   for await (const order of cluster.watch("orders", { fromId, signal: held.signal })) {
     *     console.log(order.value);
     *     await cluster.put("orders-done", order.id, { fence: held });
     *   }
     * });
     */
    whileLocked(name: string, task: (held: LockTenure) => unknown, options?: LockOptions): () => void;
    /**
     * Returns a semaphore with `limit` permits. Call `acquire` to get one. Callers may use different limits, as during a
     * rolling update: a caller gets a permit while fewer than its own limit are held. Throws `invalid_argument` for a
     * name with whitespace.
     *
     * @example
     * const running = cluster.semaphore("exports", 3);
     * await using permit = await running.acquire({ owner: "orders" });
     */
    semaphore(name: string, limit: number): Semaphore;
    /**
     * Runs `job` at the times of a cron expression, once in the whole cluster. If the node that runs the job stops or
     * crashes, another node runs it again, with `attempt` 2. If several scheduled times were missed, only the last one is
     * caught up. A job that throws is logged, and recorded as `failed`.
     *
     * If processes declare different expressions or zones, those of the process that started last apply to all. The
     * schedule uses a lock and a key, both named `schedule/` plus its name, and keys that begin with `__schedule/`. The
     * returned function ends the schedule on this node, as stopping the node would. A second declaration of a name on one
     * node logs a warning, and waits until the first has ended. Throws `invalid_argument`.
     *
     * @example
     * const options = { timeZone: "Europe/Berlin", retries: 2, timeoutMs: 3_600_000 };
     * cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time), options);
     */
    schedule(name: string, cron: string, job: ScheduledJob, options?: ScheduleOptions): () => void;
    /**
     * Lists the schedules of the whole cluster, sorted by name.
     *
     * @example
     * for (const { name, next, runs } of await cluster.schedules()) console.log(name, next, runs[0]?.outcome);
     */
    schedules(options?: CallOptions): Promise<ScheduleInfo[]>;
    /**
     * Returns the last 100 entries of a schedule's history, newest first. Throws `not_found` for an unknown schedule.
     *
     * @example
     * cluster.schedule("report", "30 2 * * *", () => console.log("the report"));
     * for (const { time, attempt, outcome, error } of await cluster.runs("report")) console.log(time, attempt, outcome, error);
     */
    runs(name: string, options?: CallOptions): Promise<RunInfo[]>;
    /**
     * Runs a schedule's job once, now, in any process that declares the schedule. Resolves when the run has begun. The
     * run is not repeated after a failure or a crash, whatever `retries` and `attempts` are. It does not change the
     * schedule's next time.
     *
     * Throws `taken` while the job runs, `not_found` for an unknown schedule, `no_handler` if no process begins the run
     * within 5 s, and `not_supported` if the schedule has a `legacyHolder`.
     *
     * @example
     * for (const { name, runs } of await cluster.schedules()) {
     *   if (runs[0]?.outcome === "failed") await cluster.runSchedule(name);
     * }
     */
    runSchedule(name: string, options?: CallOptions): Promise<RunInfo>;
    /**
     * Pauses a schedule in the whole cluster until `resumeSchedule`, also through restarts. A running attempt continues,
     * but is not retried. Times within the pause are recorded as `skipped`. `runSchedule` still runs the job. Returns the
     * schedule. A second call changes nothing.
     *
     * Throws `not_found` for an unknown schedule, and `not_supported` while a member has a release before 0.5.0.
     *
     * @example
     * for (const { name, runs } of await cluster.schedules()) {
     *   if (runs[0]?.outcome === "failed") await cluster.pauseSchedule(name);
     * }
     */
    pauseSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
    /**
     * Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up, whatever
     * `catchUp` is. Returns the schedule. Throws `not_found` for an unknown schedule.
     *
     * @example
     * for (const { name, pausedAt } of await cluster.schedules()) {
     *   if (pausedAt !== null) await cluster.resumeSchedule(name);
     * }
     */
    resumeSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
    /**
     * Deletes a schedule that no process declares any more, with its history. A later declaration creates it again.
     *
     * Throws `taken` while a node declares the schedule, a client waits for its next run, or its job runs. Throws
     * `not_found` for an unknown schedule, `unavailable` if a member does not respond, and `not_supported` like `delete`.
     *
     * @example
     * for (const { name } of await cluster.schedules()) {
     *   if (name.startsWith("retired/")) await cluster.deleteSchedule(name);
     * }
     */
    deleteSchedule(name: string, options?: CallOptions): Promise<void>;
    /**
     * Returns the members that this node knows, sorted by address. A client reports each suspect member as a participant.
     *
     * @example
     * for (const { address, state, suspect } of await cluster.listMembers()) console.log(address, state, suspect);
     */
    listMembers(options?: CallOptions): Promise<MemberInfo[]>;
}
/** A client of a cluster. Its locks, permits and ephemeral keys last until it closes, even if nodes stop meanwhile. */
interface ClusterClient extends Cluster {
    /**
     * Ends the client's tasks, schedules and watches, and releases its locks, permits and ephemeral keys. The signals of
     * held locks and permits abort, and their work has 5 s to end. Otherwise the lock or permit is left to expire. So
     * such work must not await `close`. Later calls throw `stopped`. Idempotent. Disposing does the same.
     *
     * @example
     * const client = connect("http://127.0.0.1:9090");
     * process.once("SIGTERM", () => client.close());
     */
    close(): Promise<void>;
}

/** One term of this node as leader. Pass it to `put` as `fence`. */
interface LeaderTerm {
    /** Name of the leader lock. */
    readonly name: string;
    /** Fencing token: decimal microseconds since the epoch, greater for each new leader. */
    readonly token: string;
    /** Aborts when the node no longer leads, when the task is ended, and when this attempt of the task throws. */
    readonly signal: AbortSignal;
}
interface StepDownOptions extends CallOptions {
    /**
     * Address or name of the member that should lead next. If this member does not take over within a second, another
     * member does. If it leads already, nothing changes. Default: any other member.
     */
    readonly to?: string | undefined;
    /** Only the leader with this fencing token steps down. Default: the current leader. */
    readonly token?: string | undefined;
}
interface StepDownResult {
    /** Address of the previous leader. */
    readonly former: string;
    /** Address of the node that leads now. */
    readonly leader: string;
    /** Fencing token of that leader. */
    readonly token: string;
}

/**
 * Gives each key one owner, with the option `shards`. Any node accepts a message or request for a key, and the key's
 * owner handles it. Without the option these methods throw `not_supported`.
 */
interface KeyOwners extends Pick<Cluster, "sendToOwner"> {
    /**
     * Returns the member that should own a key; null if none is known. Needs no I/O.
     *
     * @example
     * console.log(node.ownerOf("document-1")?.address ?? "no owner yet");
     */
    ownerOf(key: string): MemberInfo | null;
    /**
     * Returns this node's ownership of a key; null if this node does not own the key now. Needs no I/O. Pass the result
     * to `put` as `fence`: the put fails once another node owns the key. When the node stops, work for its keys has 1 s
     * to finish and can call the node until then.
     *
     * @example
     * const owned = node.owned("document-1");
     * if (owned !== null) await node.put("document-1", "text", { fence: owned });
     */
    owned(key: string): OwnedKey | null;
    /**
     * Calls `observer` when this node gains or loses keys, until you call the returned function.
     *
     * @example
     * const cache = new Map<string, string>();
     * node.observeOwned(({ lost }) => {
     *   for (const key of cache.keys()) if (lost.has(key)) cache.delete(key);
     * });
     */
    observeOwned(observer: OwnedObserver): () => void;
    /**
     * Runs `task` while this node owns the key, again each time the key returns to this node. If the task throws, its
     * signal aborts, and it runs again after 1 s, then with back-off up to a minute. Ends when you call the returned
     * function.
     *
     * @example
     * node.whileOwner("acme", async (owned) => {
     *   const fromId = (await node.get("done/acme"))[0]?.value ?? ""; // the position survives a crash
     *   for await (const order of node.watch("orders/acme", { fromId, signal: owned.signal })) {
     *     console.log(order.value);
     *     await node.put("done/acme", order.id, { fence: owned });
     *   }
     * });
     */
    whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void;
}
/** This node's ownership of a key. Pass it to `put` as `fence`. */
interface OwnedKey {
    readonly key: string;
    /** Name of the lock of the key's shard. */
    readonly name: string;
    /** Fencing token: decimal microseconds since the epoch, greater for each new owner. */
    readonly token: string;
    /** Aborts when this node no longer owns the key. A task's signal also aborts when its attempt throws. */
    readonly signal: AbortSignal;
    /** Milliseconds for which this node owns the key unless it renews its lease; 0 once the key is lost. */
    readonly heldForMs: number;
}
/**
 * A `signal` that the handler reads is valid only until the handler ends. For longer work, such as a timer, use that of
 * `node.owned(key)`.
 */
type KeyHandler = (data: Uint8Array, owned: OwnedKey & MessageContext) => ReturnType<MessageHandler>;
/** The keys of some shards. */
interface KeySet {
    /**
     * Whether the key belongs to one of the shards.
     *
     * @example
     * node.observeOwned(({ gained }) => console.log(gained.has("document-1")));
     */
    has(key: string): boolean;
}
/** Keys that this node has gained or lost. */
interface OwnedChange {
    readonly gained: KeySet;
    readonly lost: KeySet;
}
type OwnedObserver = (change: OwnedChange) => unknown;

/**
 * The methods that the library's nodes and the processes of `attach` have in common. Code that takes this type runs on
 * both. An attached process leads and owns keys in its node's place.
 */
interface ClusterMember extends Cluster, Pick<KeyOwners, "owned" | "observeOwned" | "whileOwner"> {
    /** Name of the node; its address unless the option `name` is set. */
    readonly name: string;
    /** `host:port` of the peer listener, as other nodes reach it. */
    readonly address: string;
    /** Whether this node is the leader now. Needs no I/O. */
    readonly isLeader: boolean;
    /** Address of the leader that this node knows; null if it knows none. */
    readonly leader: string | null;
    /**
     * Runs `task` on the leader while it leads. Retries and ends like `whileOwner`.
     *
     * @example
     * node.whileLeader(async (term) => {
     *   await node.put("leader", node.name, { fence: term }); // `fenced` once another node leads
     * });
     */
    whileLeader(task: (term: LeaderTerm) => unknown): () => void;
    /**
     * Returns the members that this node knows, including itself, sorted by address.
     *
     * @example
     * for (const { address, state, suspect } of node.members()) console.log(address, state, suspect);
     */
    members(): MemberInfo[];
    /**
     * Calls `observer` with all members when a member joins, leaves, changes its state, or starts or stops being suspect.
     * Observers run in the background, in order of registration, and get only the latest state. Observation ends when the
     * observer returns false, or when you call the returned function. Throws `stopped`.
     *
     * @example
     * const stopObserving = node.observe((members) => console.log(members.length, "members"));
     * stopObserving();
     */
    observe(observer: MembersObserver, options?: ObserveOptions): () => void;
}

/** Additional facts of a log line, such as addresses, tokens and durations. Never users' values or messages. */
type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;
/** The logging interface of all of Hedgerow. */
interface Logger {
    debug(message: string, fields?: LogFields): void;
    info(message: string, fields?: LogFields): void;
    warn(message: string, fields?: LogFields): void;
    error(message: string, fields?: LogFields): void;
}
/** Logs nothing, not even errors. */
declare const silentLogger: Logger;

export { HedgerowError as H, silentLogger as a2, ringHash as aA, shardKey as aB, Sharder as as, maglev as aw, multiprobe as ax, rendezvous as ay, ring as az };
export type { VersionPage as $, PermitOptions as A, BroadcastOptions as B, ClusterMember as C, DeleteOptions as D, ErrorCode as E, PrefixWatchOptions as F, GetOptions as G, PutOptions as I, PutResult as J, KeyHandler as K, Logger as L, MessageHandler as M, ScheduleInfo as N, ObserveOptions as O, PageOptions as P, ScheduleOptions as Q, RunInfo as R, ShardView as S, ScheduledJob as T, ScheduledRun as U, Semaphore as V, Transaction as W, TransactionOptions as X, UpdateOptions as Y, UpdateResult as Z, ValueChange as _, ClusterClient as a, WatchBatch as a0, WatchOptions as a1, KeyOwners as a3, PeerStateName as a4, Bytes as a5, SendToLeaderOptions as a6, StreamInput as a7, StreamOptions as a8, StreamBroadcastOptions as a9, StepDownOptions as aa, StepDownResult as ab, MemberSharder as ac, SharderChoice as ad, StreamHandler as ae, MembersChange as af, KeyPrefix as ag, PrefixDeleteOptions as ah, KeyHistory as ai, Lifetime as aj, LogFields as ak, LostRecords as al, MaglevOptions as am, ReadLimit as an, RingHashOptions as ao, RunOutcome as ap, ShardKey as aq, ShardNode as ar, SharderOptions as at, StoredEntry as au, StreamContext as av, CallOptions as b, MemberInfo as c, BroadcastReply as d, Cluster as e, HeldLock as f, HeldPermit as g, KeyPage as h, KeySet as i, KeysOptions as j, LeaderHint as k, LeaderTerm as l, ListOptions as m, ListPage as n, Lock as o, LockOptions as p, LockTenure as q, LogEntry as r, MembersObserver as s, MessageContext as t, Mirror as u, MirrorChange as v, MirrorOptions as w, OwnedChange as x, OwnedKey as y, OwnedObserver as z };

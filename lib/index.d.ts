/// <reference lib="esnext.disposable" />
/** Options of all calls that wait. */
interface CallOptions {
    /** Milliseconds after which the call fails with `timeout`. */
    readonly timeoutMs?: number | undefined;
    /** Ends the call with `canceled`. */
    readonly signal?: AbortSignal | undefined;
}

interface ClaimListOptions extends CallOptions {
    /** Lists only the lock and the semaphore of this name. Default: all. */
    readonly name?: string | undefined;
}
/** The locks and semaphores with holders or waiters. Those with the most waiters come first. */
interface ClaimsInfo {
    /** Maximum 100. */
    readonly locks: readonly ClaimInfo[];
    /** Maximum 100. */
    readonly semaphores: readonly ClaimInfo[];
    /** Number of locks and semaphores that the lists omit; a lower bound. */
    readonly leftOut: number;
}
interface ClaimInfo {
    readonly name: string;
    /** 1 for a lock. */
    readonly limit: number;
    /** Fencing token of a lock's holder; null for a semaphore, and without a holder. */
    readonly token: string | null;
    /** Number of all holders. */
    readonly held: number;
    /** The first 20 holders. */
    readonly holders: readonly HolderInfo[];
    /** Number of all waiters. For a lock it can be a second old. */
    readonly waiting: number;
    /** The first 20 waiters, in the order of the queue. For a lock, only the first waiter of each node. */
    readonly waiters: readonly WaiterInfo[];
}
interface HolderInfo {
    /** Address of the node through which the lock or permit is held. */
    readonly node: string;
    /** Owner of a permit; null for a lock. */
    readonly owner: string | null;
    /** The `label` that a lock's holder gave, or null. */
    readonly label: string | null;
    /** Time of the acquisition; null for a permit that a previous leader granted. */
    readonly since: Date | null;
    /** A revoked lock or permit still counts until its lease has expired. */
    readonly revoked: boolean;
}
interface WaiterInfo extends Pick<HolderInfo, "node" | "owner"> {
    readonly waitedMs: number;
}
interface RevokeLockOptions extends CallOptions {
    /** Revokes the lock only from the holder with this fencing token. Default: from the current holder. */
    readonly token?: string | undefined;
}
interface Revocation {
    /** The previous holder. */
    readonly holder: HolderInfo;
    /** Milliseconds until another caller can acquire the lock or permit. */
    readonly freeInMs: number;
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
/** Selects the keys to delete or purge: all that begin with `prefix`, which must end with `/` or `:`. */
interface KeyPrefix {
    readonly prefix: string;
    /** Allows a prefix with any ending. Then `customers/7` includes `customers/70`. */
    readonly partial?: boolean | undefined;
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
type StreamHandler<Context = StreamContext> = (messages: AsyncIterableIterator<Uint8Array>, context: Context) => StreamInput | undefined | Promise<StreamInput | undefined>;
interface StreamContext {
    /** The `id` of the metadata. */
    readonly id: string;
    readonly metadata: Readonly<Record<string, string>>;
    /** Address of the node that opened the stream. */
    readonly from: string;
    /** Aborts when the stream has ended, for any reason. */
    readonly signal: AbortSignal;
}
/** Options of `sendToOwner`, and of an actor's calls. */
interface SendToOwnerOptions extends CallOptions {
    /**
     * Calls of one key with this id take effect once, and all get the first reply or rejection. The same id with another
     * message is a `conflict`. At most 256 bytes. Needs a key with a state. An id that is
     * given as undefined is refused. A rejection is final for its id: to try again after one, use a new id.
     */
    readonly id?: string;
    /** How long the id is remembered: a text such as "7d", or milliseconds. Default: a day. */
    readonly idTtl?: string | number | undefined;
}

/** The names of an actor's handle, and those that JavaScript gives a meaning. No method can have them. */
type ReservedMethodName = "key" | "state" | "watch" | "with" | "then" | "toJSON" | "onAlarm" | "constructor" | "toString" | "valueOf" | "__proto__";
/** The part of an actor that its callers need. */
interface CallableActor<State extends object = object, Methods = unknown> {
    readonly prefix: string;
    readonly initial: State;
    readonly methods: Methods;
}
/**
 * The methods of an actor, as its callers see them. A call resolves once its step is stored. It throws `rejected` if the
 * method throws `Rejected`, `invalid_argument` for a wrong argument, `no_handler` if the owner lacks the method, and
 * the errors of `sendToOwner`. It throws `outcome_unknown` if the result does not fit a type that the method declares.
 */
type ActorCalls<Methods> = {
    readonly [Name in keyof Methods]: NonNullable<Methods[Name]["~call" & keyof Methods[Name]]>;
};
/** The two arguments of the SQL function that queues a call: the actor's key, and the call as JSON. */
type QueuedCall = [key: string, message: string];
/** The methods of an actor, as `queuedCall` returns them. */
type QueuedCalls<Methods> = {
    readonly [Name in keyof Methods]: ActorCalls<Methods>[Name] extends (...args: infer Args) => unknown ? (...args: Args) => QueuedCall : never;
};
/** One actor, as `cluster.actor` returns it. It holds no resources. */
type ActorHandle<State, Methods> = ActorCalls<Methods> & ActorKey<State, Methods>;
/** One stored actor, as `cluster.listActors` yields it. */
interface ListedActor<State> {
    /** The actor's key without its prefix. */
    readonly id: string;
    readonly state: State;
}
/** The members that each actor's handle has beside its methods. */
interface ActorKey<State, Methods> {
    /** The actor's prefix and id. */
    readonly key: string;
    /**
     * Returns the actor's methods with a timeout or a signal for each call, or with the id of one call.
     *
     * @example
     * await cluster.actor(Counter, "7").with({ timeoutMs: 2_000 }).add(1);
     * await cluster.actor(Counter, "7").with({ id: "event-1" }).add(1); // adds once, however often it is called
     */
    with(options: SendToOwnerOptions): ActorCalls<Methods>;
    /**
     * Reads the stored state without a step; the initial state if the key is absent or deleted. Throws `no_handler` for a
     * state of a newer version, `handler_failed` for one that does not fit, and the errors of `getEntry`.
     *
     * @example
     * const { count } = await cluster.actor(Counter, "7").state();
     */
    state(options?: CallOptions): Promise<State>;
    /**
     * Like `state`, but returns undefined if the key is absent or deleted. An actor's own method of this name replaces it.
     *
     * @example
     * if ((await cluster.actor(Counter, "7").findState()) === undefined) console.log("no such counter");
     */
    findState(options?: CallOptions): Promise<State | undefined>;
    /**
     * Yields the current state, then each change. A slow loop may skip states. The watch ends when `signal` aborts. Throws
     * the errors of `state` and of a key's watch, but never `expired`: it continues with the current state.
     *
     * @example
     * for await (const { count } of cluster.actor(Counter, "7").watch()) console.log(count);
     */
    watch(options?: {
        readonly signal?: AbortSignal | undefined;
    }): AsyncIterableIterator<State>;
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
    /** Lease in milliseconds. A takeover waits for the holder's lease, or for this one if it is longer. Default 10,000, minimum 1,000. */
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
/** The result of `semaphore(name, limit)`. */
interface ClusterSemaphore extends Semaphore {
    /**
     * Waits for a permit, calls `work`, and releases the permit when the work has ended. Returns the work's result. Each
     * call has an owner of its own unless you give one, so one process can hold several permits. Throws the errors of
     * `work` and of `acquire`, and `claim_lost` if the permit was lost before the work returned. `timeoutMs` and `signal`
     * limit only the wait.
     *
     * @example
     * await cluster.semaphore("exports", 3).withPermit(async ({ signal }) => {
     *   await fetch("http://127.0.0.1:3001/export", { signal }); // aborts if the permit is lost
     * });
     */
    withPermit<T>(work: (permit: HeldPermit) => T | Promise<T>, options?: PermitOptions): Promise<T>;
}
interface PermitOptions extends CallOptions {
    /**
     * Name of the permit's owner. Each owner can hold one permit. Default: a new name for each call of `withPermit`; else
     * the node's address, or one name for all calls of a client.
     */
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
/** Collects the slots of distinct nodes. It is reused, which saves an array in each lookup. */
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
 * Created by `ring`, `rendezvous`, `multiprobe`, `ringHash` and `maglev`.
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
    /** The member's release, such as 0.12.0, or `hedge`. Undefined while unknown. */
    readonly release?: string | undefined;
    /** true if the member never leads, owns no keys and gets no broadcasts; else absent. */
    readonly passive?: true | undefined;
}
type PeerStateName = "viewer" | "participant" | "terminating";
type MembersObserver = (members: readonly MemberInfo[]) => unknown;
interface ObserveOptions {
    /** Calls the observer only when the set of participants has changed. Default false. */
    readonly participantsOnly?: boolean | undefined;
    /**
     * Also calls the observer with the present members, directly after `observe` has returned. A process that has not
     * attached yet gets that call with its first list of members. Default false.
     */
    readonly initial?: boolean | undefined;
}
interface MembersChange {
    readonly joined: readonly MemberInfo[];
    readonly left: readonly MemberInfo[];
}
/**
 * Maps keys to members. Participants own keys; for reads, terminating members do too. Lookups return members as of
 * the last join, leave or state change, so call `members()` to see who is suspect now.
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

/** An element of a subscription: a message, or a gap. */
interface TopicMessage {
    /** Whether this element is a gap: earlier messages may be missing. Load your state again. */
    readonly gap: boolean;
    /** The message, which no other subscription shares. Empty in a gap. */
    readonly data: Uint8Array;
}
/**
 * The messages of one topic, from the confirmation of the subscription on. Up to 4 MiB wait for the loop, also before it
 * begins. A slower loop gets a gap. Leaving the loop closes the subscription. A loop that begins after the close throws
 * `invalid_argument`, unless the signal has aborted. Two loops at once split the messages: subscribe once for each.
 */
interface Subscription extends AsyncIterable<TopicMessage>, AsyncDisposable {
    /**
     * Ends the subscription, and its loop without an error. Drops the unread messages. Idempotent, never throws.
     *
     * @example
     * const messages = await cluster.subscribe("room/7");
     * await messages.close();
     */
    close(): Promise<void>;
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
    /** The spill store exists with another limit. Nothing was done. */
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
    /** The application's handler has refused the message, which was not done. `rejection` has its code and text. */
    readonly rejected: {
        readonly http: 409;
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
    /** For `conflict` of a conditional put: the key's newest version; empty if the key has none. */
    readonly current?: string | undefined;
    /** For `conflict`, and for a key that the store cannot write: that key. For `forbidden`: the name that the scope lacks. For `listActors`: the first unreadable key. */
    readonly key?: string | undefined;
    /** For `data_lost` and `out_of_reach`: indices of the affected records. */
    readonly lost?: LostRecords | undefined;
    /** For `rejected`: the handler's code and text. */
    readonly rejection?: Rejection | undefined;
}
/** A handler's refusal of a message. */
interface Rejection {
    /** The handler's own code, such as `not_your_turn`. */
    readonly code: string;
    /** The handler's text for people; empty if it gave none. */
    readonly text: string;
}
/** Record indices from `from` up to, but not including, `to`. */
interface LostRecords {
    readonly from: number;
    readonly to: number;
}
/** The class of all errors of Hedgerow's calls. Distinguish errors by `code`, never by message. */
declare class HedgerowError extends Error {
    readonly code: ErrorCode;
    readonly name = "HedgerowError";
    readonly leader: LeaderHint | undefined;
    readonly retryDelayMs: number | undefined;
    readonly current: string | undefined;
    readonly key: string | undefined;
    readonly lost: LostRecords | undefined;
    readonly rejection?: Rejection | undefined;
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
/**
 * Throw this in `onKey`, `onSend` or a state's `onMessage` to refuse the message. The sender gets a HedgerowError with
 * the code `rejected`, whose `rejection` has this `code` and `text`. Logs and alerts do not count it as a failure.
 * A queued call has no such sender, so its rejection is logged as a warning.
 *
 * `code` has 1 to 64 letters, digits, `_`, `-` and `.`; another one throws `invalid_argument`. `text` is cut to 500
 * characters.
 *
 * @example
 * throw new Rejected("not_your_turn", "wait for the other player");
 */
declare class Rejected extends Error implements Rejection {
    readonly name = "Rejected";
    readonly code: string;
    readonly text: string;
    constructor(code: string, text?: string);
}

interface WatchOptions {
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
interface MirrorChange {
    readonly key: string;
    /** The new entry, or undefined if the key was deleted. */
    readonly entry: LogEntry | undefined;
    /** The previous entry, or undefined if the key is new. */
    readonly previous: LogEntry | undefined;
}

/** One run of a scheduled job. Pass it to `put` as `fence`. */
interface ScheduledRun {
    /** Scheduled time of the run. For a manual run: the time of the request, or the past time that an operator repeats. */
    readonly time: Date;
    /** Number of the attempt, starting at 1. If it is greater, an earlier attempt may have done some or all of the work. */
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
/** A declared schedule. Calling it ends the schedule in this process, and signals its job after `graceMs`. */
interface DeclaredSchedule {
    (): void;
    /**
     * Rejects if a node refuses the schedule, which is also logged. Resolves when a node has accepted it, or when it has
     * ended before that. It waits through an outage.
     */
    readonly accepted: Promise<void>;
}
interface ScheduleOptions {
    /** IANA name of the expression's time zone, such as `Europe/Berlin`. `@every` has none. Default: the schedule's stored zone, or else the process's. */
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
    /** Scheduled time. For a manual run: the time of the request, or the past time that an operator repeats. */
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
    /** Whether an operator or `runSchedule` started the run. Such a run has one attempt, whatever `attempts` and `retries` are. */
    readonly manual: boolean;
    /**
     * Present if the run repeats a time after which the schedule had reached a later one. Its outcome then changes neither
     * `lastSuccess` nor an alert.
     */
    readonly superseded?: true;
}
interface ScheduleInfo {
    readonly name: string;
    /** The cron expression. */
    readonly cron: string;
    readonly timeZone: string;
    /** Time of the next attempt. In the past if no process runs the schedule. null with `pausedAt`. */
    readonly next: Date | null;
    /** When `pauseSchedule` paused the schedule; null unless it is paused. */
    readonly pausedAt: Date | null;
    /** End of the last run with the outcome `ok`; null if there was none. */
    readonly lastSuccess: Date | null;
    /** The last 10 entries of the history, newest first. */
    readonly runs: readonly RunInfo[];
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
     * client run one at a time, so `change` must not wait for another one.
     *
     * Throws the error of `change`, and the errors of `put`. Nothing was written after `conflict` (other writes came
     * first until the timeout) and `overloaded` (earlier updates took too long). After `timeout`, `outcome_unknown`, `canceled` and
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
     * const entry = await cluster.getEntry("greeting");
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
     * Reads the newest version of `key`; undefined if the key is absent or deleted. Throws `invalid_argument`,
     * `too_large`, `unavailable`, `timeout`, `canceled`, `stopped`.
     *
     * @example
     * const greeting = (await cluster.getEntry("greeting"))?.value ?? "hello";
     */
    getEntry(key: string, options?: CallOptions): Promise<LogEntry | undefined>;
    /**
     * Yields the entries whose keys begin with `prefix`, from all pages of `list`. It reads a page when the loop needs it,
     * and `timeoutMs` applies to each page. Throws the errors of `list`: a slow loop may get `expired`.
     *
     * @example
     * for await (const { key, value } of cluster.scan("flags/")) console.log(key, value);
     */
    scan(prefix: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
    /**
     * Yields the keys that begin with `prefix`, from all pages of `keys`. It may miss a key that is written meanwhile.
     * `timeoutMs` applies to each page. Throws the errors of `getEntry`.
     *
     * @example
     * for await (const key of cluster.scanKeys("orders/")) console.log(key);
     */
    scanKeys(prefix: string, options?: CallOptions): AsyncIterableIterator<string>;
    /**
     * Yields the versions of `key` back to its last purge, newest first, from all pages of `getPage`. Deletions are
     * entries with `deleted`. `timeoutMs` applies to each page. Throws the errors of `getEntry`.
     *
     * @example
     * for await (const { value, deleted } of cluster.history("greeting")) console.log(deleted ? "deleted" : value);
     */
    history(key: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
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
     * Reads versions of `key` in pages of at most 1 MiB, but at least one version. `history` reads all pages.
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
     * if versions of the snapshot may have been deleted, which with `keepVersions` or `keepAge` happens after 50 s, and
     * under a state prefix after a minute. Throws `not_supported` on a PostgreSQL table that still needs
     * `hedgerow schema apply`.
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
     * then new versions as they are written, including deletions. It skips purged versions. The watch starts at this call,
     * so it yields your later writes, even if its loop begins after them. With `initial` it yields the current value first.
     *
     * Each `noAppend` put counts as a new version, but the watch may skip a value that was already replaced. Versions
     * that another cluster or program wrote arrive within the sync interval, maximum 30 s. Under a state prefix a
     * watch that is a minute late skips the trimmed versions, also `fromId`, and continues with those that are left.
     *
     * The watch ends when `signal` aborts. Throws `invalid_argument` if the key has no version `fromId`, `expired` if
     * the next versions may have been deleted, `overloaded`, `stopped`, and the errors of `get`. While the store is
     * unreachable, the watch waits. Only the start of a watch without `fromId` or `initial` then fails.
     *
     * @example
     * for await (const { id, value } of cluster.watch("settings", { initial: true })) {
     *   console.log(id, value); // the current value, then each new version
     * }
     */
    watch(key: string, options?: WatchOptions): AsyncIterableIterator<LogEntry>;
    /**
     * Yields the keys that begin with `prefix` as of this call, then each change in the order of the commits. With a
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
     * console.log(textOf(reply));
     */
    send(data: Bytes, options?: CallOptions): Promise<Uint8Array>;
    /**
     * Sends a message to the `onKey` of the key's owner and returns the reply. Waits while the key has no owner. Without an `id`,
     * never delivers a message twice: throws `outcome_unknown` if the owner crashed after it got the message. Default
     * timeout: twice the lease, minimum 10 s.
     *
     * @example
     * const reply = await cluster.sendToOwner("document-1", "a new line");
     * console.log(textOf(reply));
     */
    sendToOwner(key: string, data: Bytes, options?: SendToOwnerOptions): Promise<Uint8Array>;
    /**
     * Returns the handle of the actor with this id: its methods, its state and a watch. Needs no I/O. The calls go to the
     * key's owner, which has the declaration in its option `actors`. Throws `invalid_argument` and `too_large`.
     *
     * @example
     * const count = await cluster.actor(Counter, "7").add(1);
     */
    actor<State extends object, Methods>(declaration: CallableActor<State, Methods>, id: string): ActorHandle<State, Methods>;
    /**
     * Yields each stored actor of this kind once, in the order of the keys, with its state in the current version. It runs
     * no step, and reads a page when the loop needs it. `timeoutMs` applies to each page. Throws the errors of `list`. A loop
     * that outlasts its snapshot continues after its last key in a newer one.
     *
     * If a state does not fit, the loop first yields all other actors. It then throws the error of a handle's `state`, which
     * names the first 20 such keys and counts the rest. A loop that ends early logs that text as a warning.
     *
     * @example
     * for await (const { id, state } of cluster.listActors(Counter)) console.log(id, state.count);
     */
    listActors<State extends object>(declaration: CallableActor<State>, options?: CallOptions): AsyncIterableIterator<ListedActor<State>>;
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
     * Sends a message of at most 256 KiB to the current subscribers of `topic`, on all nodes. Resolves when this node has
     * the message. It stores nothing, waits for no subscriber, and needs no database or leader. The messages of one node
     * or client arrive in the order of its calls, and never twice.
     *
     * Throws `invalid_argument`, `too_large`, `canceled`, `stopped`. A client also throws `unavailable`, `overloaded`,
     * and `timeout` or `outcome_unknown` if the message may have been sent.
     *
     * @example
     * await cluster.publish("room/7", "hello");
     */
    publish(topic: string, data: Bytes, options?: CallOptions): Promise<void>;
    /**
     * Subscribes to `topic`, and resolves when a node has confirmed that. The loop then gets each message that is
     * published, or a gap after it. Load your state after this call, and again after each gap.
     *
     * `timeoutMs` limits only the wait for the confirmation. `signal` ends that wait with `canceled`, and the loop without
     * an error. Throws `invalid_argument`, `too_large`, `timeout`, `stopped`. A client also throws `unavailable` and
     * `overloaded`. The loop outlasts any outage, and throws `stopped` when
     * its node stops or its client closes.
     *
     * @example
     * await using messages = await cluster.subscribe("room/7");
     * await cluster.publish("room/7", "hello");
     * for await (const { gap, data } of messages) {
     *   console.log(gap ? "messages may be missing" : textOf(data));
     *   break;
     * }
     */
    subscribe(topic: string, options?: CallOptions): Promise<Subscription>;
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
     *   const orders = await cluster.getEntry("orders", { signal: held.signal }); // aborts if the lock is lost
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
     *   const fromId = (await cluster.getEntry("orders-done"))?.value ?? ""; // the position survives a crash
     *   for await (const order of cluster.watch("orders", { fromId, signal: held.signal })) {
     *     console.log(order.value);
     *     await cluster.put("orders-done", order.id, { fence: held });
     *   }
     * });
     */
    whileLocked(name: string, task: (held: LockTenure) => unknown, options?: LockOptions): () => void;
    /**
     * Returns a semaphore with `limit` permits. Call `withPermit` or `acquire` to get one. Callers may use different
     * limits, as during a rolling update: a caller gets a permit while fewer than its own limit are held. Throws
     * `invalid_argument` for a name with whitespace.
     *
     * @example
     * await cluster.semaphore("exports", 3).withPermit(() => console.log("one of at most three"));
     */
    semaphore(name: string, limit: number): ClusterSemaphore;
    /**
     * Runs `job` at the times of a cron expression, once in the whole cluster. If the node that runs the job stops or
     * crashes, another node runs it again, with `attempt` 2. If several scheduled times were missed, only the last one is
     * caught up. A job that throws is logged, and recorded as `failed`.
     *
     * If processes declare different expressions or zones, those of the process that started last apply to all, until
     * no process has declared them for 20 s. The schedule uses a lock and a key, both named `schedule/` plus its name, and
     * keys that begin with `__schedule/`. The returned function ends the schedule here, and signals its job after `graceMs`.
     * Throws `invalid_argument`, also for a name that the same node or client still runs. A misleading expression, as with
     * a step of 90 minutes, is refused unless the schedule has it already: `accepted` then rejects, and the schedule ends.
     *
     * `cron` has five fields, where the day `L` is a month's last, or is an interval such as `@every 30s`.
     *
     * @example
     * const options = { timeZone: "Europe/Berlin", retries: 2, timeoutMs: 3_600_000 };
     * await cluster.schedule("report", "30 2 * * *", ({ time }) => console.log("report of", time), options).accepted;
     */
    schedule(name: string, cron: string, job: ScheduledJob, options?: ScheduleOptions): DeclaredSchedule;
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
     * within 5 s.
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
     * Throws `not_found` for an unknown schedule.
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
    observeOwned(observer: OwnedObserver, options?: ObserveOwnedOptions): () => void;
    /**
     * Runs `task` while this node owns the key, again each time the key returns to this node. If the task throws, its
     * signal aborts, and it runs again after 1 s, then with back-off up to a minute. Ends when you call the returned
     * function.
     *
     * @example
     * node.whileOwner("acme", async (owned) => {
     *   const fromId = (await node.getEntry("done/acme"))?.value ?? ""; // the position survives a crash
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
interface ObserveOwnedOptions {
    /**
     * First calls the observer with the keys that this node owns already as `gained`, directly after `observeOwned` has
     * returned. There is no such call if the node owns none. Default false.
     */
    readonly initial?: boolean | undefined;
}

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

/** A reply of at most 4 MiB. A handler that returns nothing gives an empty reply. */
type HandlerReply = Bytes | undefined | void;
/** Handles one message and returns the reply. If it throws, the sender gets `handler_failed`, or `rejected` after `Rejected`. */
type Handler<Context = HandlerContext> = (data: Uint8Array, context: Context) => HandlerReply | Promise<HandlerReply>;
/** The context of `onBroadcast`, and the common part of all handlers' contexts. */
interface HandlerContext<Node = ClusterMember> extends MessageContext {
    /**
     * The result of `Hedgerow.start` or `attach`, whose handler runs. It is not enumerable, so a logged or spread context
     * leaves it out.
     */
    readonly node: Node;
}
/** The context of `onSend`. Pass it to `put` as `fence`: the put fails once another node leads. */
interface SendContext<Node = ClusterMember> extends HandlerContext<Node> {
    /** Name of the leader lock. */
    readonly name: string;
    /** Fencing token of the term in which the handler began. */
    readonly token: string;
}
/**
 * The context of `onKey`. Pass it to `put` as `fence`: the put fails once another node owns the key. Its `signal` is valid
 * only until the handler ends. For longer work, such as a timer, use that of `node.owned(key)`.
 */
type KeyContext<Node = ClusterMember> = OwnedKey & HandlerContext<Node>;

/**
 * Returns the text of a message or reply. Bytes that are not UTF-8 become U+FFFD. Throws `invalid_argument` if `data` is
 * neither bytes nor a string.
 *
 * @example
 * console.log(textOf(await cluster.send("hello")));
 */
declare function textOf(data: Bytes): string;
/**
 * Returns the value of a message or reply in JSON. `T` is not checked at run time. Throws `invalid_argument` if `data` is
 * not JSON, as an empty reply is not.
 *
 * @example
 * const { total } = jsonOf<{ total: number }>(await cluster.send(JSON.stringify({ add: 1 })));
 */
declare function jsonOf<T = unknown>(data: Bytes): T;

/** One actor as an operator sees it. */
interface ActorInfo {
    readonly key: string;
    /** The stored JSON; null if the key has no state. */
    readonly state: string | null;
    /** Address of the node that owns the key; null if it has no owner. */
    readonly owner: string | null;
    /** The alarm without a name first. */
    readonly alarms: readonly AlarmInfo[];
    /** The unfinished activities, oldest first. */
    readonly activities: readonly ActivityInfo[];
    /** Up to 100 calls: those that wait in their order, and then the rejected ones. */
    readonly queuedCalls: readonly QueuedCallInfo[];
    readonly hasMoreQueuedCalls: boolean;
    /** Oldest first. There are several only if a handler has outlasted its step. */
    readonly running: readonly StepInfo[];
    /** Addresses of the nodes that have not said which steps they run. `running` may lack those. */
    readonly unreportedNodes: readonly string[];
}
interface AlarmInfo {
    /** Empty for the alarm without a name. */
    readonly name: string;
    /** `retrying` after two failures. `failed` after ten, or once the alarm has stopped. `late` if it has been due for 10 s. */
    readonly phase: "pending" | "running" | "late" | "retrying" | "failed";
    /** Time of the next attempt; null if the alarm has stopped. */
    readonly time: Date | null;
    /** Number of attempts that have begun. */
    readonly attempts: number;
    /** The error of the last failed attempt, or null. */
    readonly error: string | null;
}
interface ActivityInfo {
    readonly id: string;
    readonly name: string;
    /**
     * `waiting` for its first attempt, `running`, `retrying`, `ending` until its `done` or `failed` is stored, or `failed`. Later
     * releases may add phases.
     */
    readonly phase: string;
    /** Time of the step that has started it. */
    readonly startedAt: Date;
    /** While it runs, the start of the attempt. Otherwise the time of the next attempt or step; null if there is none. */
    readonly time: Date | null;
    /** Number of attempts that have begun. */
    readonly attempts: number;
    /** The error of the last failed attempt, or of its `done` or `failed`; null if there is none. */
    readonly error: string | null;
    /** Whether its cancellation was requested. */
    readonly isCanceled: boolean;
    /** Name of the process that runs the attempt; null if none runs, and for a scope that may not write the key. */
    readonly worker: string | null;
}
interface QueuedCallInfo {
    readonly id: string;
    /** The JSON with the method and its arguments. */
    readonly message: string;
    /** `waiting`, `running`, `late` after 10 s, `retrying` after a failure, `failed` after ten, `stopped` after crashes, or `rejected`. */
    readonly phase: string;
    readonly queuedAt: Date;
    /** Number of failed attempts. */
    readonly attempts: number;
    /** The last error or the rejection, or null. */
    readonly error: string | null;
}
/** A step that has begun, and has not ended. */
interface StepInfo {
    /** `call`, `alarm`, `queued_call` or `activity_end`. Later releases may add kinds. */
    readonly kind: string;
    /** The method, or the alarm's name. Empty if it has none, or if that is not known yet. */
    readonly name: string;
    /** `handler` while it runs. Otherwise it waits for a `worker`, a `slot`, `memory` or the `database`. */
    readonly stage: string;
    /** Name of the process; null while none has the step, and for a scope that may not write the key. */
    readonly worker: string | null;
    readonly ageMs: number;
    /** Number of direct calls that wait for the step's end. */
    readonly waitingCalls: number;
    /** Whether the handler goes on although its signal has aborted. */
    readonly isAbandoned: boolean;
}
/** The calls for an admin page, which each client and the library's node have. They take an actor's whole key. */
interface ActorInspector {
    /**
     * Returns an actor's state, alarms, activities, queued calls and running steps. It calls no handler, and waits for none. A token
     * with a scope needs `ro` for the key. Throws `invalid_argument` for a key that is no actor.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * const { alarms, queuedCalls, running } = await client.inspectActor("games/7");
     */
    inspectActor(key: string, options?: CallOptions): Promise<ActorInfo>;
    /**
     * Ends the pause of an alarm that awaits a retry, and gives a failed alarm new attempts. Resolves to false if the alarm
     * has not failed, and so keeps its time. `name` is empty for the alarm without a name. The call waits for the actor's
     * running handler, so that handler must not await it. A scope needs `rw` for the key. Throws `not_found` without such an
     * alarm.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * for (const { name, error } of (await client.inspectActor("games/7")).alarms) {
     *   if (error !== null) await client.retryAlarm("games/7", name);
     * }
     */
    retryAlarm(key: string, name?: string, options?: CallOptions): Promise<boolean>;
    /**
     * Ends the pause of an activity that awaits a retry, and gives a failed activity new attempts. If its result is stored, only
     * `done` is retried. Resolves to false if that changes nothing, as while it runs. A scope needs `rw` for the key. Throws
     * `not_found` without such an activity.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * for (const { id, phase } of (await client.inspectActor("games/7")).activities) {
     *   if (phase === "failed") await client.retryActivity("games/7", id);
     * }
     */
    retryActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;
    /**
     * Cancels an activity as `step.cancel` does, so its `done` or `failed` follows. Resolves to false if it was canceled before, or
     * has a result. A scope needs `rw` for the key. Throws `not_found` without such an activity.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * for (const { id } of (await client.inspectActor("games/7")).activities) {
     *   await client.cancelActivity("games/7", id);
     * }
     */
    cancelActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;
    /**
     * Gives a queued call that has an error new attempts at once. A rejected call is queued again, with a new id. Resolves to
     * false if the key has no such call with an error. A scope needs `rw` for the key.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * for (const { id, phase } of (await client.inspectActor("games/7")).queuedCalls) {
     *   if (phase === "stopped") await client.retryQueuedCall("games/7", id);
     * }
     */
    retryQueuedCall(key: string, id: string, options?: CallOptions): Promise<boolean>;
}

/** The part of a [Standard Schema](https://standardschema.dev) that actors use. zod, valibot and ArkType have it. */
interface ParameterSchema<Input = unknown, Output = Input> {
    readonly "~standard": {
        readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
        readonly types?: {
            readonly input: Input;
            readonly output: Output;
        } | undefined;
    };
}
type SchemaResult<Output> = {
    readonly value: Output;
    readonly issues?: undefined;
} | {
    readonly issues: readonly SchemaIssue[];
};
interface SchemaIssue {
    readonly message: string;
    readonly path?: readonly (PropertyKey | {
        readonly key: PropertyKey;
    })[] | undefined;
}
/** The type of a parameter or the result of an actor's method: `String`, `Number`, `Integer`, `Boolean`, or a Standard Schema. */
type ActorParameter = StringConstructor | NumberConstructor | BooleanConstructor | ParameterSchema;
/** The type of an argument or result before (`input`) or after (`output`) its check. */
type ValueOf<Parameter, Side extends "input" | "output"> = Parameter extends ParameterSchema ? NonNullable<Parameter["~standard"]["types"]>[Side] : Parameter extends StringConstructor ? string : Parameter extends NumberConstructor ? number : boolean;
/** The arguments that a method gets. */
type MethodArguments<Parameters extends readonly unknown[]> = {
    -readonly [Index in keyof Parameters]: ValueOf<Parameters[Index], "output">;
};
/** The arguments that a caller gives. It may omit the last ones, if their schemas accept undefined. */
type CallArguments<Parameters extends readonly unknown[]> = Parameters extends readonly [
    ...infer Before,
    infer Last
] ? undefined extends ValueOf<Last, "input"> ? CallArguments<Before> | Inputs<Parameters> : Inputs<Parameters> : Inputs<Parameters>;
type Inputs<Parameters extends readonly unknown[]> = {
    -readonly [Index in keyof Parameters]: ValueOf<Parameters[Index], "input">;
};

/** The handlers of states, by the prefix of their keys. */
type KeyStates<Node = ClusterMember> = Readonly<Record<string, KeyState<any, Node>>>;
/**
 * The handlers for the keys under one prefix. Each key has a state and alarms. A handler changes `state` in place.
 * The node stores the state and the alarms together before it replies. If the handler throws, nothing changes.
 */
interface KeyState<State extends object, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> {
    /**
     * The state of a key that has none, as plain JSON. It also fills in the fields that a stored state lacks. All keys of a
     * process get the same values, so make ids and times in a step.
     */
    readonly initial: State;
    /** Handles a message of `sendToOwner`, and returns the reply. Throw `Rejected` to refuse the message. */
    readonly onMessage: (state: State, data: Uint8Array, step: KeyStep<Node, NoInfer<AlarmName>>) => HandlerReply | Promise<HandlerReply>;
    /** Handles the key's alarm, at least once. After a throw it runs again, until its 10th attempt has failed. */
    readonly onAlarm?: AlarmHandler<State, Node, NoInfer<AlarmName>, Start> | undefined;
    /**
     * Up to 16 further alarms of each key, each with its own time and attempts. A name has up to 64 letters, digits, `_` and
     * `-`, and begins with a letter.
     *
     * A pending alarm waits while its name has no handler. To rename an alarm, keep the old name with a handler that sets the
     * new one, and cancel the old name wherever you set or cancel the new one. An empty handler drops the pending work.
     *
     * @example
     * keyState({
     *   initial: { months: 0 },
     *   onMessage: (_plan, _data, step) => step.setAlarm(60_000, "renew"),
     *   alarms: { renew: { longestPauseMs: 3_600_000, run: (plan) => plan.months++ } },
     * });
     */
    readonly alarms?: {
        readonly [Name in AlarmName]: AlarmHandler<NoInfer<State>, Node, NoInfer<AlarmName>, Start> | NamedAlarm<NoInfer<State>, Node, NoInfer<AlarmName>, Start>;
    } | undefined;
    /** Milliseconds after which the signal of `onAlarm` aborts, and the attempt has failed. Default 30,000. */
    readonly alarmTimeoutMs?: number | undefined;
    /**
     * Maximum alarms and queued calls of the prefix that run at once in this process, from 1 to 192. Default: 192 of each.
     * If an alarm awaits a call to a key whose alarm is due, that alarm may run beyond the limit.
     */
    readonly maxConcurrentAlarms?: number | undefined;
    /**
     * Version of the state's type, up to 999,999,999. Raise it when you rename or change a field. Code of an older
     * version never gets a state of this one. Above 1 it needs `migrate`. Default 1.
     */
    readonly version?: number | undefined;
    /**
     * Turns a stored state of the older version `from` into one of `version`, in one call. It must have no other effect, since
     * reads and watches call it too. The result is stored with the next change, or by the next step if a second call
     * gives another result, as with a new id. Fields that it lacks get their initial values.
     *
     * @example
     * keyState({
     *   initial: { takings: 0 },
     *   version: 2,
     *   migrate: ({ revenue, ...others }) => ({ ...others, takings: revenue }),
     *   onMessage: (show) => String(show.takings),
     * });
     */
    readonly migrate?: ((json: Record<string, any>, from: number) => object) | undefined;
    /**
     * Names of the fields, at any depth, that the state's type no longer has and that a step may lose. Without a name here, a
     * step fails if the stored state has that field and lacks one of `initial`, since that looks like a rename. A step also
     * fails if it would lose the field by replacing the object around it.
     */
    readonly droppedFields?: readonly string[] | undefined;
    /**
     * Declares that the methods, or `onMessage`, have no effect outside the step. The calls that wait for one key then share a
     * commit, so a busy key handles many times more. Such a call may see a state that is never stored, and `step.node` throws
     * in it. Replies still wait for the commit. Do outside work in activities and alarms. Default false.
     *
     * @example
     * keyState({ pure: true, initial: { count: 0 }, onMessage: (hits) => String(++hits.count) });
     */
    readonly pure?: boolean | undefined;
}
/** Handles an alarm, at least once. After a throw nothing is stored, and the alarm is retried. */
type AlarmHandler<State, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> = (state: State, step: KeyStep<Node, AlarmName, Start>) => unknown;
/** A named alarm with its retry policy. The policy is not stored, so a rollout changes it for pending alarms too. */
interface NamedAlarm<State, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> {
    readonly run: AlarmHandler<State, Node, AlarmName, Start>;
    /**
     * Maximum attempts, including the first. Default: no limit. After ten the alarm is shown as failed, even if it goes on.
     * An attempt whose process crashes is retried even beyond this limit, and three crashes in a row fail the alarm.
     */
    readonly attempts?: number | undefined;
    /** Milliseconds after the first failed attempt. The pause doubles, and has a random part of up to a half. Default 1,000. */
    readonly firstPauseMs?: number | undefined;
    /** Maximum of that pause. Default: 10 minutes, or `firstPauseMs` if that is longer. */
    readonly longestPauseMs?: number | undefined;
    /** Milliseconds after which the step's signal aborts, and the attempt has failed. Default 30,000. */
    readonly timeoutMs?: number | undefined;
}
/** The arguments of `step.start`. */
type ActivityStart = [name: string, input?: unknown];
/**
 * One call of a handler of states. Its methods take effect with the step's commit, and the last call counts. They throw
 * once the handler has ended.
 */
interface KeyStep<Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> {
    readonly key: string;
    /** Number of the attempt of this message or alarm, from 1. */
    readonly attempt: number;
    /**
     * Aborts when the sender leaves, the alarm's time is over, or the key moves. The step then changes nothing. Calls that
     * have waited for the key together may share the signal of the first.
     */
    readonly signal: AbortSignal;
    /** Start of the step by the node's clock. In `onAlarm` it is not before the alarm's time. Tests can set it. */
    readonly time: Date;
    /** Time of the alarm that was pending when the step began; null if there was none, and in `onAlarm`. */
    readonly alarmTime: Date | null;
    /** The result of `Hedgerow.start` or `attach`, whose handler runs. Reading it throws in a method of a `pure` actor. */
    readonly node: Node;
    /**
     * Time of the named alarm that was pending when the step began; null if there was none, and in its own handler.
     *
     * @example
     * if (step.alarmTimeOf("renew") === null) step.setAlarm(60_000, "renew");
     */
    alarmTimeOf(name: AlarmName): Date | null;
    /**
     * Calls `onAlarm`, or the handler of `name`, in `delayMs` milliseconds, in place of that alarm's pending time. Throws
     * `invalid_argument` without such a handler. A delay of 0 also ends the pause before a failing alarm's retry, which
     * `setAlarmAt` with a past time keeps.
     *
     * @example
     * step.setAlarm(20_000);
     */
    setAlarm(delayMs: number, name?: AlarmName): void;
    /**
     * Like `setAlarm`, for a point in time; at once if the time has passed. Also throws `invalid_argument` for an invalid
     * Date, and for one over 50 years ahead.
     *
     * @example
     * step.setAlarmAt(new Date("2030-01-01T00:00:00Z"));
     */
    setAlarmAt(time: Date, name?: AlarmName): void;
    /**
     * Removes the alarm of `onAlarm`, or that of `name`.
     *
     * @example
     * step.cancelAlarm();
     */
    cancelAlarm(name?: AlarmName): void;
    /**
     * Starts one of the actor's `activities`, and returns its new id. An omitted input is null. Throws `invalid_argument` for an
     * unknown name or a wrong input, and `too_large` for an input over 64 KiB. An actor has at most 1,000 unfinished activities.
     *
     * @example
     * const id = step.start("reply", "Hello");
     */
    start(...activity: Start): string;
    /**
     * Asks an activity to end: no further attempt begins, and a running one gets its signal. `failed` follows, or `done` if the
     * attempt returns all the same. An unknown or empty id is ignored.
     *
     * @example
     * step.cancel(step.start("reply", "Hello"));
     */
    cancel(id: string): void;
    /**
     * Deletes the key's state and alarms, and cancels its activities without `done` or `failed`. The next message begins with the
     * initial state. So let an activity finish your cleanup first, and call this in its `done`.
     *
     * @example
     * step.delete();
     */
    delete(): void;
}

/** One attempt of an activity, as `run` gets it. */
interface Activity {
    /** A UUID that is the same in all attempts, and is never used again. Use it as an idempotency key, or as a call's id. */
    readonly id: string;
    /** The key of the actor that has started the activity. */
    readonly key: string;
    readonly name: string;
    /** Number of the attempt, from 1. An attempt that a stop or an outage has ended does not count. */
    readonly attempt: number;
    /** Aborts at a cancellation, at the timeout, when the attempt's lock is lost, when the grace of a close ends, and after `run`. */
    readonly signal: AbortSignal;
    /** The attempt's lock, for the option `fence` of a write. Each attempt has a greater token. */
    readonly fence: {
        readonly name: string;
        readonly token: string;
    };
    /** The result of `Hedgerow.start` or `attach`, whose handler runs. */
    readonly node: ClusterMember;
}
/** The activity that `done` or `failed` ends. */
interface FinishedActivity<Input = unknown> {
    /** The result of `step.start`. */
    readonly id: string;
    readonly name: string;
    readonly input: Input;
}
/** Why an activity has ended without a result. */
interface ActivityFailure {
    /** `rejected` if `run` has thrown `Rejected`, and `exhausted` after the last attempt. */
    readonly reason: "canceled" | "rejected" | "exhausted";
    /** The error of the last attempt, or the text of its rejection. It may be empty after a cancellation. */
    readonly message: string;
    /** The code of the rejection. Empty for other reasons. */
    readonly code: string;
    /** False: no attempt has begun, so the activity has had no effect. */
    readonly hasBegun: boolean;
    /** Number of the attempts that have counted. */
    readonly attempts: number;
}
/**
 * Slow work that a step starts with `step.start`, and that runs beside the actor. Its input and its result are plain JSON of
 * up to 64 KiB each. The options are not stored, so a rollout changes them for unfinished activities too.
 */
interface ActivityDeclaration<State, Declared = unknown, Step = KeyStep> {
    /** The type of the input, as of a method's parameter. It is checked in `step.start`, and before each attempt. */
    readonly input?: ActorParameter | undefined;
    /** The type of the result. It is checked after `run`, and before `done`. */
    readonly result?: ActorParameter | undefined;
    /**
     * Does the work, at least once and one attempt at a time. It holds no key, and gets no state. After a throw it is retried.
     * Throw `Rejected` to end the activity without a retry.
     */
    readonly run: (activity: Activity, input: InputOf<Declared, "output">) => ResultOf<Declared, "input"> | Promise<ResultOf<Declared, "input">>;
    /**
     * The step that follows a result, even after a cancellation. It takes effect once. After a throw it is retried with the
     * stored result.
     */
    readonly done?: ((state: State, step: Step, result: ResultOf<Declared, "output">, activity: FinishedActivity<InputOf<Declared, "output">>) => unknown) | undefined;
    /**
     * The step that follows a cancellation, a rejection or the last attempt. Without it, an activity that was not canceled stays
     * listed for an operator.
     */
    readonly failed?: ((state: State, step: Step, failure: ActivityFailure, activity: FinishedActivity<InputOf<Declared, "output">>) => unknown) | undefined;
    /** Maximum attempts, including the first. Default: no limit. After ten the activity is shown as failed, even if it goes on. */
    readonly attempts?: number | undefined;
    /** Milliseconds after the first failed attempt. The pause doubles, and has a random part of up to a half. Default 1,000. */
    readonly firstPauseMs?: number | undefined;
    /** Maximum of that pause. Default: 10 minutes, or `firstPauseMs` if that is longer. */
    readonly longestPauseMs?: number | undefined;
    /** Milliseconds after which the attempt's signal aborts, and the attempt has failed. Default 10 minutes, maximum a day. */
    readonly timeoutMs?: number | undefined;
    /** Maximum attempts of this name that run at once in this process, up to 100,000. Default 100. */
    readonly maxConcurrent?: number | undefined;
}
/** The arguments of `step.start` for these activities. `Declared` has the parts of each that are known before its handlers. */
type StartOf<Name extends string, Declared> = string extends Name ? ActivityStart : {
    [Each in Name]: StartWith<Each, InputOf<FieldOf<Declared, Each>, "input">>;
}[Name];
/** `Declared` is `never` while the type checker has inferred nothing for it. */
type FieldOf<Declared, Name> = [Declared] extends [never] ? unknown : Name extends keyof Declared ? Declared[Name] : unknown;
/** JSON has no undefined, so an omitted input is null. */
type StartWith<Name, Input> = null extends Input ? [name: Name, input?: Input] : [name: Name, input: Input];
type Undeclared = any;
/** The type checker knows the types of `run` in time only if all its parameters have annotations. */
type InputOf<Declared, Side extends "input" | "output"> = Declared extends {
    readonly input: infer Type extends ActorParameter;
} ? ValueOf<Type, Side> : Declared extends {
    readonly run: (activity: never, input: infer Input) => unknown;
} ? Input : Undeclared;
type ResultOf<Declared, Side extends "input" | "output"> = Declared extends {
    readonly result: infer Type extends ActorParameter;
} ? ValueOf<Type, Side> : Declared extends {
    readonly run: (...args: never) => infer Result;
} ? Side extends "input" ? Awaited<Result> : NullIfVoid<Awaited<Result>> : Undeclared;
type NullIfVoid<Result> = Result extends void ? null : Result;

/**
 * The result of `method`. It must stay an alias of a function's type: only then does the type checker infer the actor's
 * state before it checks the calls of `method`.
 */
type ActorMethod<State, Parameters extends readonly ActorParameter[], Result, Received = Reply<Awaited<Result>>, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> = {
    (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>): Result;
    readonly parameters: Parameters;
    readonly result?: ActorParameter | undefined;
    /** Only a type: the method as its callers see it. Its own field keeps the types of both npm packages compatible. */
    readonly "~call"?: (...args: CallArguments<Parameters>) => Promise<Received>;
};
/** JSON has no undefined, so a method that returns nothing replies with null. */
type Reply<Result> = Result extends void ? null : Result;
/** The methods of an actor, by name. */
interface ActorMethods<State, AlarmName extends string = string, Start extends ActivityStart = ActivityStart> {
    readonly [name: string]: {
        (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: any): unknown;
        readonly parameters: readonly ActorParameter[];
        readonly result?: ActorParameter | undefined;
    };
}
/** A kind of actor, as `actor` declares it. Each id has a state and alarms, and runs one method at a time. */
interface Actor<State extends object, Methods = ActorMethods<State>, AlarmName extends string = string, ActivityName extends string = string, Declared = unknown> extends Omit<KeyState<State, ClusterMember, AlarmName, NoInfer<StartOf<ActivityName, Declared>>>, "onMessage"> {
    /** The state prefix, such as `auctions/`. An actor's key is this prefix and its id. */
    readonly prefix: string;
    /** The methods that callers can use, each declared with `method`. */
    readonly methods: Methods;
    /**
     * Up to 64 kinds of slow work, such as calls to other systems, which steps start with `step.start`. A name has up to 64
     * letters, digits, `_` and `-`, and begins with a letter. An unfinished activity waits while its name has no handler.
     *
     * @example
     * actor({
     *   prefix: "pages/",
     *   initial: { status: 0 },
     *   methods: { check: method([String], (_page, step, url) => step.start("load", url)) },
     *   activities: {
     *     load: {
     *       input: String,
     *       result: Integer,
     *       run: async ({ signal }, url) => (await fetch(url, { signal })).status,
     *       done: (page, _step, status) => void (page.status = status),
     *     },
     *   },
     * });
     */
    readonly activities?: {
        readonly [Name in ActivityName]: NoInfer<ActivityDeclaration<State, FieldOf<Declared, Name>, KeyStep<ClusterMember, AlarmName, StartOf<ActivityName, Declared>>>>;
    } | undefined;
}
/** The value of the option `actors`. */
type Actors = readonly Actor<any>[];
/** The rows that an erasure of an actor has found and purged. */
interface ErasedActor {
    /**
     * False: nothing is stored for the key, so check its spelling. An erased key is still found for an hour, so a retry has
     * the same result. Hedgerow always sets this field.
     */
    readonly found?: boolean;
    /** Whether the key had a state. The history of a deleted state is erased too. */
    readonly hadState: boolean;
    /** Number of erased alarms. */
    readonly alarms: number;
    /** Number of erased results of calls with an id. */
    readonly ids: number;
    /** Number of deleted queued calls. Absent if there were none. */
    readonly queuedCalls?: number;
    /** Number of erased activities that were unfinished. Absent if there were none. */
    readonly activities?: number;
}

/** No value has this type. Its text appears in the type checker's error. */
interface NotJson<Problem extends string> {
    readonly notJson: Problem;
}
/**
 * A type that `Value` fits only if JSON returns it as it is. Each other part becomes a `NotJson`. `any` and `unknown`
 * pass, and so does a class that has only public data. The step checks these at run time.
 */
type PlainJson<Value> = unknown extends Value ? unknown : Value extends string | number | boolean | null | undefined | void ? Value : Value extends readonly unknown[] ? readonly PlainJson<Value[number]>[] : Value extends bigint | symbol ? NotJson<"a bigint or symbol is not JSON: use a number or a string"> : Value extends Date ? NotJson<"a Date is not JSON: use its toISOString()"> : Value extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> ? NotJson<"a Map or Set is not JSON: use a Record or an array"> : Value extends (...args: never) => unknown ? NotJson<"a function or a class with methods is not JSON: use plain data"> : {
    [Name in keyof Value]: Value[Name];
} extends Value ? {
    [Name in keyof Value]: PlainJson<Value[Name]>;
} : NotJson<"an instance of a class is not JSON: use plain data">;

/**
 * Makes a method with a reserved name a type error. Names such as `toString` are left out, since every object has
 * them. Those are refused only at run time.
 */
type WithoutReservedNames = {
    readonly [Name in Exclude<ReservedMethodName, keyof typeof Object.prototype>]?: `the name ${Name} is reserved: rename the method`;
};
type JsonState<State> = [State] extends [PlainJson<State>] ? unknown : {
    readonly initial: PlainJson<State>;
};
type JsonResult<Result> = [Awaited<Result>] extends [PlainJson<Awaited<Result>>] ? unknown : "the result is not JSON: return no Date, Map, Set, bigint, function or instance of a class";
type JsonParameters<Parameters extends readonly unknown[]> = CallArguments<Parameters> extends PlainJson<CallArguments<Parameters>> ? unknown : "a parameter's input is not JSON: use no Date, Map, Set, bigint, function or class";
/** Infers the fields of each activity that need no context, such as `input`, before any handler is checked. */
type DeclaredActivities<Declared> = {
    readonly activities?: {
        readonly [Name in keyof Declared]: {
            readonly [Field in keyof Declared[Name]]: Declared[Name][Field];
        };
    } | undefined;
};
/**
 * Declares a kind of actor, for the option `actors` and for `cluster.actor`. Throws `invalid_argument`.
 *
 * The type of the state is that of `initial`. If a field starts as null or empty, name its type, as in
 * `bids: [] as Bid[]`. The state follows the rules of `keyState`, and `initial` must have each top-level field.
 *
 * @example
 * const Counter = actor({
 *   prefix: "counters/",
 *   initial: { count: 0 },
 *   methods: {
 *     add: method([Integer], (counter, step, amount) => {
 *       step.setAlarm(60_000);
 *       return (counter.count += amount);
 *     }),
 *   },
 *   onAlarm: (_counter, step) => step.delete(),
 * });
 * await attach("http://127.0.0.1:9090", { actors: [Counter] });
 */
declare function actor<State extends object, Methods extends ActorMethods<State, AlarmName, StartOf<ActivityName, Declared>> & WithoutReservedNames, AlarmName extends string = string, ActivityName extends string = string, Declared = unknown>(declaration: Actor<State, Methods, AlarmName, ActivityName, Declared> & JsonState<State> & DeclaredActivities<Declared>): Actor<State, Methods>;
/**
 * Declares a method of an `actor`. `parameters` has the type of each argument: `String`, `Number`, `Integer`, `Boolean`, or
 * a Standard Schema, as of zod or valibot. The owner checks each call against them before `run` begins. A caller may omit
 * the last arguments if their schemas accept undefined. The call is refused if a schema drops a field that is not null.
 * To take unknown fields, use a schema that keeps them, such as `z.looseObject`. To find dropped fields, a schema may run again.
 *
 * `run` changes the state in place, and returns plain JSON or nothing. If it throws, nothing changes. Throw `Rejected`
 * to refuse the call.
 *
 * @example
 * const Guests = actor({
 *   prefix: "guests/",
 *   initial: { names: [] as string[] },
 *   methods: { add: method([String], (guests, _step, name) => guests.names.push(name)) },
 * });
 */
declare function method<State, const Parameters extends readonly ActorParameter[], Result, AlarmName extends string = string, Start extends ActivityStart = ActivityStart>(parameters: Parameters & NoInfer<JsonParameters<Parameters>>, run: ((state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>) => Result) & NoInfer<JsonResult<Result>>): ActorMethod<State, Parameters, Result, Reply<Awaited<Result>>, AlarmName, Start>;
/**
 * Declares a method with the type of its result, as in `parameters`. The owner checks the result before the step is stored.
 * The caller checks it again, and warns once of each field that its schema drops. So declare the type if another program
 * serves the actor.
 *
 * @example
 * const count = method([], Integer, (guests: { names: string[] }) => guests.names.length);
 */
declare function method<State, const Parameters extends readonly ActorParameter[], Result extends ActorParameter, AlarmName extends string = string, Start extends ActivityStart = ActivityStart>(parameters: Parameters & NoInfer<JsonParameters<Parameters>>, result: Result & NoInfer<JsonResult<ValueOf<Result, "input">>>, run: (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>) => NoInfer<ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>>): ActorMethod<State, Parameters, ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>, ValueOf<Result, "output">, AlarmName, Start>;
/**
 * Declares a method without parameters.
 *
 * @example
 * const reset = method((counter: { count: number }) => void (counter.count = 0));
 */
declare function method<State, Result, AlarmName extends string = string, Start extends ActivityStart = ActivityStart>(run: ((state: State, step: KeyStep<ClusterMember, AlarmName, Start>) => Result) & NoInfer<JsonResult<Result>>): ActorMethod<State, [], Result, Reply<Awaited<Result>>, AlarmName, Start>;

/**
 * Returns the name of the SQL function that the nodes create for a prefix of actors, without its schema. The name needs no
 * quotes. Throws `invalid_argument` unless the prefix ends in `/` or `:`.
 *
 * @example
 * const sql = `SELECT hedgerow.${queueFunctionName("counters/")}($1, $2)`; // queue_counters
 */
declare function queueFunctionName(prefix: string): string;

/**
 * Returns the actor's methods as functions that only encode a call, and send nothing. To queue the call, pass their result
 * to the SQL function that `queueFunctionName` names, inside your own transaction. The call then runs only if that
 * transaction commits. Throws `invalid_argument` for an empty id or a wrong argument.
 *
 * @example
 * const [key, message] = queuedCall(Counter, "7").add(1); // for SELECT hedgerow.queue_counters($1, $2)
 */
declare function queuedCall<State extends object, Methods>(declaration: CallableActor<State, Methods>, id: string): QueuedCalls<Methods>;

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

/**
 * The type of a method's parameter that is a whole number, at most 2^53 - 1 in size.
 *
 * @example
 * const add = method([Integer], (counter: { count: number }, _step, amount) => (counter.count += amount));
 */
declare const Integer: ParameterSchema<number>;

/**
 * Declares the handlers for the keys under a prefix, for the option `keyStates`. It returns its argument, and only infers
 * the type of the state from `initial`. Name the type, as in `keyState<Game>`, if a field starts as null or empty.
 *
 * A step fails, with an error that names the field, if the state breaks one of these rules:
 * - It is plain JSON, without a `Map`, `Set`, `Date`, other class instance, bytes, `bigint` or `NaN`.
 * - Each top-level field of `initial` stays and keeps its kind, such as number or array. Any field may become null, and a
 *   field that starts as null takes any kind. Give an optional field the initial value undefined.
 * - It does not both lack a field of `initial` and have an unknown one, as after a rename without a new `version`.
 * - An object that the step replaces loses no field that `initial` lacks there. See `droppedFields`.
 * - It has no stored integer that JavaScript would round. Programs in other languages must store such ids as strings.
 *
 * @example
 * const counters = keyState({
 *   initial: { count: 0 },
 *   onMessage(counter, _data, step) {
 *     step.setAlarm(60_000);
 *     return String(++counter.count);
 *   },
 *   onAlarm: (_counter, step) => step.delete(),
 * });
 */
declare function keyState<State extends object, Node = ClusterMember, AlarmName extends string = string>(handlers: KeyState<State, Node, AlarmName>): KeyState<State, Node>;

/** The four tiers of records, in the order in which they are filled. */
declare const TIERS: readonly ["localMemory", "localDisk", "remoteMemory", "remoteDisk"];
type Tier = (typeof TIERS)[number];
/** Limits of a spill store. */
interface SpillLimits {
    /** Maximum bytes of memory on each node. Default: the node's own limit. */
    readonly memoryBytes?: number | undefined;
    /** Maximum bytes of disk on each node. Default: the node's own limit. */
    readonly diskBytes?: number | undefined;
    /** Milliseconds that the store lives after its last use, 100 to one day. Default 30,000. */
    readonly expiryMs?: number | undefined;
}
/**
 * Records in the memory and on the disks of the cluster, in the order of their appends.
 *
 * The store lives while a writer is open or an iteration is in progress, and for `expiryMs` afterwards. `close` frees
 * it at once. After that all methods throw `not_found`, except `stats` and `count`, which return zeros, and the name
 * can be used again. When the node stops, the methods throw `stopped`.
 */
interface SpillStore extends AsyncDisposable {
    readonly name: string;
    /**
     * Names this store in the whole cluster, and no later store of the same name. With it a client writes and reads the
     * store through any node.
     */
    readonly handle: string;
    /** Number of appended records. */
    readonly count: number;
    /** Maximum bytes of a record: the largest power of two up to a sixteenth of the larger limit, 4 KiB to 8 MiB. */
    readonly maxRecordBytes: number;
    /**
     * Creates a writer. Several writers can append at the same time. Records are in the order of the calls.
     *
     * @example
     * await using writer = store.writer();
     * await writer.append("order 1");
     */
    writer(): SpillWriter;
    /**
     * Creates a reader, which starts at record `from`.
     *
     * @example
     * for await (const record of store.reader({ from: 100 })) console.log(record.length);
     */
    reader(options?: SpillReadOptions): SpillReader;
    /**
     * Returns a copy of record `index`. Use it for single records; for consecutive ones a reader is faster.
     *
     * A record on disk takes about 0.4 ms, since its whole segment is verified each time. For a record on another node
     * the segment is fetched, which takes tens of milliseconds or more. It is kept for a second after its last use, for
     * records nearby.
     *
     * Default timeout: 30 s. Throws `invalid_argument` if there is no such record, `data_lost`, `out_of_reach`,
     * `not_found` if the store is closed, `timeout`, `canceled`.
     *
     * @example
     * const last = await store.at(store.count - 1);
     */
    at(index: number, options?: CallOptions): Promise<Uint8Array>;
    /**
     * Yields each segment as the bytes of an Arrow file with one Binary column, `record`. Written to files, other
     * programs can read them. The bytes are a view that is valid until the next step. Throws the errors of a reader's
     * iterations.
     *
     * @example
     * let segment = 0;
     * for await (const file of store.arrowFiles()) await Bun.write(`orders-${segment++}.arrow`, file);
     */
    arrowFiles(options?: Pick<SpillReadOptions, "signal">): AsyncIterableIterator<Uint8Array>;
    /**
     * Returns the store's size, tiers, losses and limits. Needs no I/O.
     *
     * @example
     * const { records, tiers } = store.stats();
     * console.log(tiers.localMemory.records, "of", records, "records are in this node's memory");
     */
    stats(): SpillStats;
    /**
     * Frees all records, on this and other nodes, even if they are in use. Idempotent. Disposing does the same.
     *
     * @example
     * await node.findSpill("orders").close();
     */
    close(): Promise<void>;
}
interface SpillWriter extends AsyncDisposable {
    /**
     * Appends one record. Text is stored as UTF-8. Returns `undefined` if the record was stored at once. Otherwise
     * returns a promise that resolves when the record is stored. Await the promise before you append again or change the
     * bytes. A stored record can be read.
     *
     * Throws directly or through the promise:
     * - `too_large`: the record exceeds `maxRecordBytes`.
     * - `no_space`: no node has capacity. A later record may succeed.
     * - `data_lost`: a node with records of this store is gone. Close the store and start again.
     * - `out_of_reach`: such a node does not respond. A later record may succeed.
     * - `overloaded`: this writer's previous promise was not awaited.
     * - `not_found`: the writer or the store is closed.
     * - `invalid_argument`: the record is neither bytes nor text.
     *
     * @example
     * await using writer = store.writer();
     * for (let i = 0; i < 1_000_000; i++) {
     *   const pending = writer.append(`order ${i}`);
     *   if (pending !== undefined) await pending; // faster than an `await` for each record
     * }
     */
    append(record: Uint8Array | string): Promise<void> | undefined;
    /**
     * Appends all records, and awaits promises where necessary.
     *
     * @example
     * await using writer = store.writer();
     * await writer.appendAll(["order 1", new Uint8Array([2])]);
     */
    appendAll(records: Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>): Promise<void>;
    /**
     * Closes the writer. Idempotent.
     *
     * @example
     * const writer = store.writer();
     * await writer.append("order 1");
     * await writer.close(); // without other references, the store expires after `expiryMs`
     */
    close(): Promise<void>;
}
interface SpillReadOptions {
    /** Index of the first record to read. Default 0. */
    readonly from?: number | undefined;
    readonly signal?: AbortSignal | undefined;
}
/**
 * Reads records. Each iteration covers the records that exist when it begins, and you can iterate repeatedly. Yielded
 * records are views: copy what you keep, and do not write to them. A view is valid until the next step.
 *
 * If a node does not respond, an iteration waits up to 10 s, or up to the store's expiry if that is shorter.
 * Iterations throw:
 * - `data_lost` with the range of lost records. Continue after them with `from`.
 * - `out_of_reach` with the range of records on a node that does not respond. A later iteration may find them.
 * - `not_found` if the store is closed.
 * - `canceled`, or the HedgerowError with which the signal aborts.
 *
 * Leaving an iteration (`return`) also ends a step in progress.
 */
interface SpillReader extends AsyncIterable<Uint8Array> {
    /**
     * Yields many records at a time. Several times as fast as single records.
     *
     * @example
     * let bytes = 0;
     * for await (const batch of store.reader().batches()) {
     *   for (const record of batch) bytes += record.length;
     * }
     */
    batches(): AsyncIterableIterator<SpillBatch>;
}
/**
 * Consecutive records, as views of their memory: copy what you keep, and do not write to them. Valid until the next
 * step of the iteration.
 */
interface SpillBatch extends Iterable<Uint8Array> {
    /** Index of the first record in the store. */
    readonly first: number;
    readonly length: number;
    /** `length + 1` offsets: record `i` is `values` from `offsets[i]` to `offsets[i + 1]`. */
    readonly offsets: Int32Array;
    readonly values: Uint8Array;
    /**
     * A view of record `i` of the batch, from 0 to `length - 1`.
     *
     * @example
     * for await (const batch of store.reader().batches()) console.log(batch.first, batch.at(0));
     */
    at(i: number): Uint8Array;
}
interface SpillStats {
    readonly records: number;
    /** Total bytes of the records. */
    readonly bytes: number;
    readonly tiers: Readonly<Record<Tier, TierStats>>;
    /** Number of records on nodes that are known to be gone, or not to respond. Reading may reveal more. */
    readonly lost: number;
    readonly outOfReach: number;
    /** Memory and disk of this node that the store uses, in bytes. */
    readonly memoryUsed: number;
    readonly diskUsed: number;
    /** The store's limits, including defaults. */
    readonly limits: {
        readonly [Limit in keyof SpillLimits]-?: number;
    };
    /** Number of open writers and iterations in progress. */
    readonly references: number;
}
interface TierStats {
    readonly segments: number;
    readonly records: number;
    /** Total bytes of the records. */
    readonly bytes: number;
}

/** A node of the cluster. */
interface HedgerowNode extends ClusterMember, KeyOwners, ClusterTasks {
    /** Fencing token of that leader: decimal microseconds since the epoch; null if this node knows no leader. */
    readonly token: string | null;
    /** State that this node announced last. Other nodes may still see an older state. */
    readonly state: PeerStateName;
    /** True from the end of `start` until `stop`. */
    readonly running: boolean;
    /**
     * Like `send`, but retries with back-off, even if the leader crashed after it got the message. So the handler may
     * see a message twice. Never retries an error of the handler. Default timeout: twice the lease, minimum 30 s.
     *
     * @example
     * await node.sendToLeader("rebuild the index", { retries: 3 });
     */
    sendToLeader(data: Bytes, options?: SendToLeaderOptions): Promise<Uint8Array>;
    /**
     * Like `broadcast`, but yields each reply as it arrives.
     *
     * @example
     * for await (const reply of node.broadcastStream("who has user-1?")) {
     *   if ("data" in reply && reply.data.length > 0) break; // the first hit is enough
     * }
     */
    broadcastStream(data: Bytes, options?: BroadcastOptions): AsyncIterable<BroadcastReply>;
    /**
     * Opens a stream to the leader's `onStream` and yields the replies. The stream is full duplex, with back-pressure in
     * both directions. The stream opens at once; the node reads `input` once the leader has accepted the stream.
     *
     * The replies end when the handler ends. If the stream fails, the replies that arrived come first, then the error:
     * - `no_leader`, `no_handler`, `handler_failed`, `too_large`, `overloaded`, `canceled`, `stopped`.
     * - `not_leader`: another node leads now. A stream never moves to a new leader.
     * - `outcome_unknown`: the connection broke, or the leader sent nothing for 1.5 s.
     *
     * Leaving the loop early ends the stream on both sides. The default timeout of `send` applies until the leader
     * accepts the stream. Afterwards there is none.
     *
     * @example
     * for await (const reply of node.streamToLeader(["one", "two"])) {
     *   console.log(textOf(reply));
     * }
     */
    streamToLeader(input: StreamInput, options?: StreamOptions): AsyncIterableIterator<Uint8Array>;
    /**
     * Opens a stream to the `onStreamBroadcast` of all members, including this node. Each member gets all of `input`,
     * and each reply names its member. If the stream of one member fails, its last reply carries the error, and the
     * other members continue.
     *
     * The slowest member and the reader of the replies set the pace. A member that reads nothing for 30 s while other
     * members wait for it fails with `timeout`.
     *
     * @example
     * for await (const reply of node.streamBroadcast(["one", "two"])) {
     *   console.log(reply.node, "data" in reply ? reply.data.length : reply.error.message);
     * }
     */
    streamBroadcast(input: StreamInput, options?: StreamBroadcastOptions): AsyncIterableIterator<BroadcastReply>;
    /**
     * Lists the locks and semaphores of the cluster, with their holders and waiters. Without `name` the holders of locks
     * may be a second old. Throws `no_leader`.
     *
     * @example
     * for (const { name, holders, waiting } of (await node.locks()).locks) console.log(name, holders[0]?.since, waiting);
     */
    locks(options?: ClaimListOptions): Promise<ClaimsInfo>;
    /**
     * Revokes a lock. The holder's fenced writes fail at once, and its signal aborts at its next renewal. Another caller
     * can acquire the lock only when the lease has expired, so there are never two holders. Throws `not_found` if nobody
     * holds the lock, and `conflict` if its holder has another `token`.
     *
     * @example
     * const [lock] = (await node.locks({ name: "billing" })).locks;
     * if (lock?.token) await node.revokeLock("billing", { token: lock.token });
     */
    revokeLock(name: string, options?: RevokeLockOptions): Promise<Revocation>;
    /**
     * Revokes a permit. Its owner's signal aborts at the next renewal. The permit counts against the limit until its
     * lease has expired. A change of leader restarts that lease. Throws `not_found` if the owner holds none.
     *
     * @example
     * await using permit = await node.semaphore("exports", 3).acquire({ owner: "orders" });
     * const { freeInMs } = await node.revokePermit("exports", "orders");
     */
    revokePermit(name: string, owner: string, options?: CallOptions): Promise<Revocation>;
    /**
     * Makes the cluster's leader step down, and resolves when another node leads. The previous leader first ends its
     * `whileLeader` tasks, and keeps its locks, permits and keys. Throws `not_enough_nodes` if no other member may lead,
     * and `conflict` if the leader has another `token`.
     *
     * @example
     * if (node.isLeader && node.members().length > 1) console.log((await node.stepDown()).leader);
     */
    stepDown(options?: StepDownOptions): Promise<StepDownResult>;
    /**
     * Returns this node's spill store of this name, and creates it if necessary. Later calls return the same object
     * until the store is closed. Throws `other_limit` if the store exists with limits other than the given ones,
     * `invalid_argument`, `stopped`.
     *
     * @example
     * await using store = node.spill("orders", { memoryBytes: 2 ** 26 });
     * await using writer = store.writer();
     * await writer.append("order 1");
     */
    spill(name: string, limits?: SpillLimits): SpillStore;
    /**
     * Returns this node's spill store of this name or handle. Throws `not_found` if it does not exist or belongs to
     * another node, and `stopped`.
     *
     * @example
     * console.log(node.findSpill("orders").count, "records");
     */
    findSpill(name: string): SpillStore;
    /**
     * Returns this node's spill stores, sorted by name. Throws `stopped`.
     *
     * @example
     * for (const store of node.spillStores()) console.log(store.name, store.count);
     */
    spillStores(): SpillStore[];
    /**
     * Returns the handler for requests from other nodes, for use in your own server. With `listen: false` the node
     * opens no port of its own. Mount the handler first, then call `join`. In a
     * `new Hono<{ Bindings: Bun.Server<undefined> }>()`, mount it by `app.all(route, (c) => fetch(c.req.raw, c.env))`.
     *
     * Bun.serve ends streams after `maxRequestBodySize` bytes, by default 128 MiB.
     *
     * Your server decides who can reach the node, and it handles TLS:
     * - With `tls` files, the server must present the certificate of the same files and require client certificates:
     *   `http2: true` and `tls: { key, cert, ca, requestCert: true, rejectUnauthorized: true }`. This holds for all
     *   routes of the server.
     * - With `tls: "none"`, anyone who can reach the server can talk to the node like a member, since the label is no
     *   secret. Limit access to the server.
     *
     * After the node stops, the handler responds with `stopped`.
     *
     * @example
     * const { route, fetch } = node.handler();
     * Bun.serve({ port: 3000, idleTimeout: 120, routes: { [route]: fetch, "/": new Response("hello") } });
     * await node.join(["10.0.0.2:3000"]);
     */
    handler(): NodeHandler;
    /**
     * Maps keys to members, by the algorithm of the option `sharder`. Nodes that know the same members name the same
     * owners. The sharder is updated before observers are called. It is created at first use. Throws `stopped`.
     */
    readonly sharder: MemberSharder;
    /**
     * Joins the cluster through these addresses (`host:port`, maximum 256). Resolves when all addresses have responded or
     * failed, within 2 s.
     *
     * If no other node responds, the node retries in the background: after 1 s, then with back-off up to a minute. It
     * contacts addresses that responded again every ten minutes, unless they are members.
     *
     * Throws `wrong_cluster` if this node's settings differ from the cluster's, `invalid_argument` for an invalid
     * address or if another member has this node's name, `too_large`, `stopped`.
     *
     * @example
     * await node.join(["hedgerow-peers:8080", "10.0.0.2:8080"]);
     */
    join(addresses: readonly string[]): Promise<void>;
    /**
     * Changes this node's own state, in the order viewer, participant, terminating. Resolves when the cluster knows the
     * new state. Default timeout: 10 s. Throws `invalid_argument` for any other transition, `timeout`, `canceled`,
     * `stopped`.
     *
     * @example
     * await node.changeState("participant"); // of a node that started with `state: "viewer"`
     */
    changeState(state: PeerStateName, options?: CallOptions): Promise<void>;
    /**
     * Returns this node's view of the cluster. Needs no I/O.
     *
     * @example
     * const { leader, members } = node.status();
     * console.log(leader, "leads", members.length, "members");
     */
    status(): NodeStatus;
    /**
     * Returns this node's metrics in Prometheus text format: docs/reference/metrics.md. All names begin with `hedgerow_`.
     * Process metrics are left to your application.
     *
     * @example
     * Bun.serve({ routes: { "/metrics": async () => new Response(await node.metrics()) } });
     */
    metrics(options?: MetricsOptions): Promise<string>;
    /**
     * Checks whether the node is ready to serve, without waiting for it to become ready. Rejects if the node has not
     * joined, is stopping, or cannot reach its store. A node without a store has joined when it has met another node, or
     * if it has no addresses to join through. Default timeout: 2 s.
     *
     * @example
     * const isReady = await node.ready({ timeoutMs: 900 }).then(
     *   () => true,
     *   () => false,
     * );
     */
    ready(options?: CallOptions): Promise<void>;
    /**
     * Checks whether your service should get requests: use it for your pod's readiness probe. Rejects until the node has
     * joined for the first time, while it stops, and while `route.health` fails. Unlike `ready`, it ignores later outages
     * of the store, which would take all pods out of their Service at once. Needs no I/O.
     *
     * @example
     * const isServing = await node.serving().then(
     *   () => true,
     *   () => false,
     * );
     */
    serving(): Promise<void>;
    /**
     * Leaves the cluster, releases the lease, ends calls and closes all resources. All calls of `stop` resolve at the end
     * of the same stop.
     *
     * The node renews a lock or permit for up to 5 s while its work ends. Work is a function of `withLock` or `whileLocked`,
     * and any claim that has `await using` or whose `signal` you have read, until its release. Work may still call the node,
     * but acquires no further claim. A job, task or handler that awaits `stop` continues at once, and other such work must
     * not await it.
     *
     * Each open mirror's `onError` gets `stopped`. The stop waits for no callback of a mirror.
     *
     * @example
     * await node.stop(); // other nodes take over at once
     * process.exit(0);
     */
    stop(): Promise<void>;
}
/** Work that exactly one node of the cluster does. Call these methods on all nodes. */
interface ClusterTasks extends Pick<ClusterMember, "whileLeader" | "whileLocked" | "schedule" | "schedules" | "runs" | "runSchedule" | "pauseSchedule" | "resumeSchedule" | "deleteSchedule"> {
}
interface NodeStatus {
    /** `host:port` of the peer listener. */
    readonly node: string;
    readonly name: string;
    readonly leader: string | null;
    readonly isLeader: boolean;
    readonly token: string | null;
    /** Only while a process of Go's hedge or spindle leads: its address or id. Calls that need a leader then fail. */
    readonly goLeader?: string;
    readonly members: readonly MemberInfo[];
    /** Lease of the leader lock in milliseconds; 0 without a store. */
    readonly leaseMs: number;
    /** Iterations of the lock loop since the start. */
    readonly iterations: number;
}
interface NodeHandler {
    /** Route for `fetch`: `/hedgerow/peer/*`. */
    readonly route: string;
    /**
     * Handles a request. Pass the `server` that Bun.serve gives you. Without it, quiet connections end after the
     * server's `idleTimeout`, even while a call waits.
     */
    readonly fetch: (request: Request, server?: {
        timeout(request: Request, seconds: number): void;
    }) => Response | Promise<Response>;
}
interface MetricsOptions {
    /**
     * Returns OpenMetrics text, with an exemplar in each histogram bucket if calls are traced. A page ends with the line
     * `# EOF`, which your application adds. Default false: Prometheus text.
     */
    readonly openMetrics?: boolean | undefined;
}

/**
 * Time constants of failure detection, the same on all nodes of a cluster. They are those of SWIM and Lifeguard as in
 * hashicorp/memberlist, and a faster set. Names ending in `Ms` are in milliseconds.
 */
interface GossipTiming {
    /** Interval between probes. */
    readonly probeIntervalMs: number;
    /** Time without a response after which other members are asked to probe. */
    readonly probeTimeoutMs: number;
    /** Number of other members to ask. */
    readonly indirectProbes: number;
    /** Interval between messages while there are updates to send. */
    readonly gossipIntervalMs: number;
    /** Number of members that get such a message. */
    readonly gossipFanout: number;
    /** A suspect has at least `factor * max(1, log10(n)) * probeIntervalMs` to refute. */
    readonly suspicionFactor: number;
    /** Factor for that time if only one member suspects it. */
    readonly suspicionMaxFactor: number;
    /** Number of further members whose suspicion reduces the time to the minimum. */
    readonly confirmations: number;
    /** Each node sends a record in `factor * ceil(log10(n + 1))` messages. */
    readonly retransmitFactor: number;
    /** Maximum of the local health score. A node with problems multiplies its timeouts by up to this plus one. */
    readonly maxHealthScore: number;
    /** How long gone members are remembered, so outdated lists do not bring them back. Dead ones are retried. */
    readonly tombstoneMs: number;
    /** Interval between full comparisons with a random member. Longer in large clusters. */
    readonly syncIntervalMs: number;
}

/**
 * How shards are assigned to nodes. rendezvous: evenly with the fewest moves. maglev: as an Envoy gateway assigns
 * requests to its hosts.
 */
declare const PLACEMENTS: readonly ["rendezvous", "maglev"];
type PlacementName = (typeof PLACEMENTS)[number];

/** Paths of PEM files that another program manages, such as cert-manager. */
interface TlsFiles {
    /** This node's certificate for the DNS name `hedgerow`, as server and client. Its chain may follow. */
    readonly cert: string;
    readonly key: string;
    /** One or more authorities whose certificates the node accepts. */
    readonly ca: string;
}

/** Made by `memoryNetwork`. */
interface MemoryNetwork {
    /** Addresses at which nodes listen now. */
    readonly addresses: readonly string[];
}
/**
 * Creates a network within this process, for the option `network`. Nodes with the same network reach each other, and no
 * other nodes. Their messages are the same as between machines, but need no sockets and no TLS.
 *
 * @example
 * const network = memoryNetwork();
 * await using one = await Hedgerow.start({ store: "none", network });
 * await using other = await Hedgerow.start({ store: "none", network, join: [one.address] });
 */
declare function memoryNetwork(): MemoryNetwork;

/** Compression of segments that are sent to other nodes and stored there. */
declare const COMPRESSIONS: readonly ["none", "zstd"];
type Compression = (typeof COMPRESSIONS)[number];

type GossipPace = "fast" | "lan" | "wan";
/** The listener for the dashboard, the client API, probes and metrics. */
interface HttpOptions {
    /** `host:port`, or `:port` for all interfaces. An address that other machines can reach needs tokens or `open`. */
    readonly listen: string;
    /** File of client tokens, one per line: `rw TOKEN`, `ro TOKEN` or `scope shop TOKEN rw:shop/*`. Reloaded on change. */
    readonly tokenFile?: string | undefined;
    /** Client tokens in place of that file, for example from a variable: `rw TOKEN,ro TOKEN`. Probes need no token. */
    readonly tokens?: string | undefined;
    /** true: anyone who reaches the address may read and write, without a token. Default false. */
    readonly open?: boolean | undefined;
    /**
     * Host names by which clients call, such as those of a Service: an array, or names joined by commas. The listener also
     * accepts its own address, `localhost` and the machine's name.
     */
    readonly hosts?: string | readonly string[] | undefined;
    /** Web origins whose pages may call the listener, such as `https://app.example`. */
    readonly corsOrigins?: readonly string[] | undefined;
    /** Addresses and networks of proxies, such as `10.0.0.0/8`, whose `X-Forwarded-For` names the client. */
    readonly trustedProxies?: readonly string[] | undefined;
    /** Milliseconds for which a stopping node still serves, and asks clients to leave. Give 6,000 behind a Service. Default 200. */
    readonly shutdownDelayMs?: number | undefined;
    /** PEM files of a certificate with its chain, and of its key. Reloaded on change. Default: plain text. */
    readonly tls?: {
        readonly cert: string;
        readonly key: string;
    } | undefined;
}
/** Options of `Hedgerow.start`. All are optional. */
interface HedgerowOptions {
    /**
     * Shared database, the same on all nodes: `sqlite:PATH`, `postgres://USER@HOST:PORT/DATABASE`,
     * `spanner:projects/P/instances/I/databases/D`, or `none`. Without a store, members, broadcasts, sharders and spill
     * stores work; features that need a leader throw `not_supported`. Default `sqlite:./hedgerow.db`. In
     * Kubernetes there is no default, except on a `network` in memory.
     */
    readonly store?: string | undefined;
    /**
     * Returns the PostgreSQL password, for example a token that expires. Called for each new connection, and up to four
     * times a second while the database refuses the password. Default: the URL's password.
     */
    readonly storePassword?: (() => string | Promise<string>) | undefined;
    /**
     * true: if the database is down or refuses the node, `start` logs why and retries, until its `signal` or `timeoutMs`
     * ends it. Meanwhile the listener of `http` is live but not ready. Default false: `start` throws the store's error.
     */
    readonly waitForStore?: boolean | undefined;
    /** true: accept a SQLite file on a network share, which only one machine may then use. Default false. */
    readonly sqliteOnShare?: boolean | undefined;
    /** `host:port` of the peer listener. `:port` and "" use this machine's IP address. Default `:8080`. */
    readonly address?: string | undefined;
    /**
     * false: the node opens no port. Mount `node.handler()` on your own server, which other nodes reach at `address`.
     * That server then handles TLS, so `tls` must be files or "none". Default true.
     */
    readonly listen?: boolean | undefined;
    /**
     * Network made by `memoryNetwork()`. The node reaches only nodes of this process with the same network, without
     * sockets, ports and TLS. `address` can be any `host:port`. Default address: `memory:1`, `memory:2` and so on.
     */
    readonly network?: MemoryNetwork | undefined;
    /**
     * Serves the dashboard, the client API, the probes and `/metrics`, as `hedgerow serve` does: an address such as
     * "127.0.0.1:9090", or an address with tokens and host names. Default: no listener for clients.
     */
    readonly http?: string | HttpOptions | undefined;
    /** Name of the node, unique in the cluster. Default: the address. */
    readonly name?: string | undefined;
    /** Label that keeps clusters apart. Default: `lockTable/lockName`. */
    readonly label?: string | undefined;
    readonly lockTable?: string | undefined;
    readonly lockName?: string | undefined;
    /** Table of the log. "": no log; put, get and semaphores throw `not_supported`. */
    readonly logTable?: string | undefined;
    /**
     * How long a crashed leader still counts as leader: milliseconds, or a duration such as "30s"; minimum 2 s.
     * Default: the running cluster's lease, or 5 s for a new cluster. A lease other than the running cluster's is
     * rejected.
     */
    readonly lease?: number | string | undefined;
    /** How often nodes compare their whole member lists: milliseconds or a duration. Default 30 s, minimum 2 s. */
    readonly syncInterval?: number | string | undefined;
    /**
     * Pace of failure detection, the same on all nodes. "fast" (default): all nodes know of a crash within seconds.
     * "lan" and "wan": the paces of hashicorp/memberlist. You can also override single constants of a pace.
     */
    readonly gossip?: GossipPace | (Partial<GossipTiming> & {
        readonly profile?: GossipPace;
    }) | undefined;
    /**
     * State of the node after it has started and joined. Until then the node is a viewer and owns no keys.
     * `changeState` changes it later. Default "participant".
     */
    readonly state?: "viewer" | "participant" | undefined;
    /**
     * true: a node for tools. It never leads, owns no keys, keeps no spilled records of other nodes, and gets no
     * broadcasts. It can make all calls. Default false.
     */
    readonly passive?: boolean | undefined;
    /**
     * Number of newest versions to keep per key, 1 to 10,000. The leader deletes older versions, at the earliest a
     * minute after they were written. With `keepAge` it deletes only versions that are also older than that. The same
     * on all nodes. Default: keep all.
     */
    readonly keepVersions?: number | undefined;
    /**
     * Minimum age of versions to delete: milliseconds or a duration, minimum one minute. The leader deletes older
     * versions, except the newest `keepVersions` of each key (default 1). The same on all nodes. Default: keep all.
     */
    readonly keepAge?: number | string | undefined;
    /**
     * Directory for spill files, which are unnamed. The log warns if the directory is in memory (tmpfs). Default: the
     * system's temp directory.
     */
    readonly spillDir?: string | undefined;
    /**
     * Memory for spilled records of this and other nodes: bytes, or a size such as "256MB" or "1GiB". Default: half of
     * the free memory at start.
     *
     * Records move to disk and to other nodes in segments of `maxRecordBytes`, and a store buffers up to three segments. If
     * these exceed the limit, all stores together use up to 64 MiB more, and dozens of stores up to 128 MiB. A reader of
     * remote records needs two segments, `at` up to five, and compression some memory.
     */
    readonly spillMemory?: number | string | undefined;
    /** Disk space for spilled records of this and other nodes. Default 1 GiB. */
    readonly spillDisk?: number | string | undefined;
    /**
     * "zstd" compresses records that this node sends to other nodes, where it saves at least a tenth. Use it for links
     * slower than about 400 MB/s of records, or to save space on the other nodes. May differ per node. Default "none".
     */
    readonly spillCompression?: Compression | undefined;
    /**
     * Maximum size of a message, its reply and a stream message on this node: bytes, or a size such as "4MiB"; 1 KiB to
     * 64 MiB. Larger messages fail with `too_large`. Default 4 MiB.
     */
    readonly maxMessage?: number | string | undefined;
    /** Maximum open streams of each kind per other node. More fail with `overloaded`. Default 4,096. */
    readonly maxStreams?: number | undefined;
    /**
     * Memory at which this process is killed: bytes, or a size such as "512MiB". The budget for clients follows from it.
     * Default: the limit of its cgroup. Give it where the process cannot see that limit.
     */
    readonly memoryLimit?: number | string | undefined;
    /** Maximum concurrent writes from other nodes, and as many messages. More fail with `overloaded`. Default 10,000. */
    readonly maxCalls?: number | undefined;
    /** Addresses of nodes to join through, in addition to the leader that the lock names. See HedgerowNode.join. */
    readonly join?: readonly string[] | undefined;
    /**
     * Number of shards that keys fall into, a prime: 251 for up to 25 nodes, 1021 for up to 100, 4093 for up to 400.
     * Gives each key one owner, for `sendToOwner`, `owned` and `whileOwner`. The same on all nodes; it cannot change
     * while nodes run. Default: with state prefixes the cluster's number, or 251 for a new cluster; else keys have no owners.
     */
    readonly shards?: number | undefined;
    /**
     * How nodes share the shards, the same on all nodes. "rendezvous" moves the fewest shards when nodes come and go.
     * "maglev" agrees with an Envoy gateway whose table size is `shards`. Default "rendezvous".
     */
    readonly placement?: PlacementName | undefined;
    /**
     * Prefixes whose keys have a state and an alarm, and keep their older versions only for a minute. The cluster stores
     * them until `hedgerow states remove`. They imply `shards`. The start fails with `conflict` if a new prefix has keys
     * already, and with `invalid_argument` if it overlaps another.
     */
    readonly statePrefixes?: readonly string[] | undefined;
    /**
     * The roles of PostgreSQL that may queue calls for a prefix of actors, each as `PREFIX=ROLE`. With `["subs/=billing"]` the
     * node creates the SQL function `queue_subs`, and grants it to `billing`. It logs a missing role or right, and still starts.
     */
    readonly inbox?: readonly string[] | undefined;
    /**
     * Sends HTTP requests to the owner of their key. Clients connect to `listen` of any node, and the owner's
     * application gets the request at `to`. Addresses are `host:port`. Without a host, `listen` uses all interfaces, and
     * `to` this machine. Needs `shards`.
     */
    readonly route?: {
        readonly listen: string;
        readonly to: string;
        /**
         * Where a request has its key: `header:NAME`, `query:NAME`, `cookie:NAME`, or a path such as `/rooms/:key`. Join
         * several sources by commas: the first with a key counts.
         */
        readonly key?: string | undefined;
        /** Instead of `key`: the name of both a header and a query parameter. Default `x-shard-key`. */
        readonly header?: string | undefined;
        /**
         * Path at `to`, such as `/healthz`. The node owns keys and is ready only while it returns 2xx, so its handler
         * must not call `ready()` or `serving()`. Default: the application only has to accept connections.
         */
        readonly health?: string | undefined;
        /**
         * How long requests may finish when their key moves or the node stops: milliseconds, or text such as "30s".
         * The next owner waits at most 1 s. Default 1 s.
         */
        readonly drain?: number | string | undefined;
    } | undefined;
    /**
     * Algorithm of `node.sharder`, the same on all nodes. Default "ring" with 512 tokens per node. "ringHash" and
     * "maglev" are Envoy's algorithms and hash the members' addresses, as Envoy does.
     */
    readonly sharder?: SharderChoice | undefined;
    /**
     * TLS between nodes. "auto" (default): mutual TLS with the cluster's own CA, which is stored in the log table.
     * Files: a certificate for the DNS name `hedgerow`, its key, and the accepted CAs, all PEM, reloaded on change.
     * "none": plain text.
     */
    readonly tls?: "auto" | "none" | TlsFiles | undefined;
    /**
     * true: forms one cluster with nodes of Go's hedge on the same Spanner tables, for a rolling update from or to hedge.
     * The peer port then also speaks hedge's protocol, which has no encryption and does not check who calls. Default false.
     */
    readonly hedgePeers?: boolean | undefined;
    /**
     * URL of an OpenTelemetry collector, which gets traces by OTLP over HTTP, such as `http://127.0.0.1:4318`. Default: the
     * program's own OpenTelemetry SDK, or else the URL in OTEL_EXPORTER_OTLP_ENDPOINT. Without any, nothing is traced.
     */
    readonly otlpEndpoint?: string | undefined;
    /**
     * The schedules that metrics name. With `"problems"` only the leader names any: up to 100 each that are failed, skipped,
     * paused, overdue or overrun. The same on all nodes. Default `"all"`, which gives each schedule up to 12 series.
     */
    readonly scheduleMetrics?: "all" | "problems" | undefined;
    /**
     * Gets the log lines of all levels; `silentLogger` drops them. The first line names the store. Default: warnings and
     * errors go to stderr, except those about `tls: "none"` and a spill directory in memory. A healthy start and stop then
     * print nothing.
     */
    readonly logger?: Logger | undefined;
    /** Handles messages of `send` while this node leads. Its context is the leader's fence. */
    readonly onSend?: Handler<SendContext<HedgerowNode>> | undefined;
    /** Handles messages of `broadcast`. */
    readonly onBroadcast?: Handler<HandlerContext<HedgerowNode>> | undefined;
    /** Handles streams of `streamToLeader` while this node leads. */
    readonly onStream?: StreamHandler | undefined;
    /** Handles streams of `streamBroadcast`. */
    readonly onStreamBroadcast?: StreamHandler | undefined;
    /**
     * Handles messages of `sendToOwner` for the keys that this node owns. A key's next message waits until the handler
     * has ended, even if its sender has left.
     */
    readonly onKey?: Handler<KeyContext<HedgerowNode>> | undefined;
    /**
     * Handlers for keys with a state and an alarm, by the prefix of their keys, as in `{ "games/": keyState(…) }`. The node
     * adds these prefixes as `statePrefixes` does, and their keys never reach `onKey`. The same on all nodes that own keys.
     */
    readonly keyStates?: KeyStates<HedgerowNode> | undefined;
    /** The actors that this node serves, each declared with `actor`. The rules of `keyStates` apply to their prefixes. */
    readonly actors?: Actors | undefined;
    /**
     * Milliseconds that `stop` gives running activities before it aborts their signals. An attempt that ends so does not count,
     * and runs again elsewhere. Default 20,000, which fits the 30 s of Kubernetes.
     */
    readonly activityGraceMs?: number | undefined;
    /** Called once per change, also when the lease expires and when the node stops. */
    readonly onLeaderChange?: ((isLeader: boolean) => unknown) | undefined;
    readonly onMembersChanged?: ((change: MembersChange) => unknown) | undefined;
    /**
     * Called when this node has lost the lock of its ephemeral keys, as after a long pause or an outage of the database.
     * The leader deletes those keys, so put them again here. If the call throws or rejects, it is repeated.
     */
    readonly onEphemeralLost?: (() => unknown) | undefined;
    /**
     * Called when this node's settings differ from the cluster's, or another PostgreSQL database has taken the address of
     * its store. The node has been stopped.
     */
    readonly onFatal?: ((error: Error) => unknown) | undefined;
}

/** A node on this machine. Checks the arguments of each call, counts the call, and passes it to its part of `Core`. */
declare class Hedgerow implements HedgerowNode, ActorInspector {
    #private;
    private readonly parts;
    private constructor();
    /**
     * Starts a node. If it throws, nothing stays open: `invalid_argument` for options, `unavailable` for an address in
     * use, `wrong_cluster` for a lease other than the cluster's, and the store's errors. See docs/reference/library.md.
     *
     * @example
     * await using node = await Hedgerow.start({
     *   store: "postgres://hedgerow@db.example/hedgerow",
     *   onSend: (data) => `the leader got ${data.length} bytes`,
     * });
     */
    static start(options?: HedgerowOptions, call?: CallOptions): Promise<Hedgerow>;
    get name(): string;
    get address(): string;
    /** URL of the option `http`, with the bound port, such as `http://127.0.0.1:9090`; null without the option. */
    get httpUrl(): string | null;
    get isLeader(): boolean;
    get leader(): string | null;
    get token(): string | null;
    get state(): PeerStateName;
    get running(): boolean;
    put(key: string, value: string, options?: PutOptions): Promise<PutResult>;
    update<Value extends string | undefined>(key: string, change: ValueChange<Value>, options?: UpdateOptions): Promise<UpdateResult<Value>>;
    /**
     * Deletes a key, and keeps its history. See HedgerowNode.delete.
     *
     * @example
     * await node.delete("greeting");
     */
    delete(key: string, options?: DeleteOptions): Promise<PutResult>;
    /**
     * Deletes the keys that have a prefix, and returns their number.
     *
     * @example
     * await node.delete({ prefix: "sessions/" });
     */
    delete(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
    /**
     * Deletes a key with its history. See HedgerowNode.purge.
     *
     * @example
     * await node.purge("customers/7");
     */
    purge(key: string, options?: DeleteOptions): Promise<PutResult>;
    /**
     * Purges the keys that have a prefix, and returns their number.
     *
     * @example
     * await node.purge({ prefix: "customers/7/" });
     */
    purge(keys: KeyPrefix, options?: PrefixDeleteOptions): Promise<number>;
    transaction(transaction: Transaction, options?: TransactionOptions): Promise<PutResult>;
    get(key: string, options?: GetOptions): Promise<LogEntry[]>;
    getEntry(key: string, options?: CallOptions): Promise<LogEntry | undefined>;
    scan(prefix: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
    scanKeys(prefix: string, options?: CallOptions): AsyncIterableIterator<string>;
    history(key: string, options?: CallOptions): AsyncIterableIterator<LogEntry>;
    getPage(key: string, options?: PageOptions): Promise<VersionPage<LogEntry>>;
    keys(options?: KeysOptions): Promise<KeyPage>;
    list(options?: ListOptions): Promise<ListPage>;
    /**
     * Yields each version of `key` once, oldest first. See {@link HedgerowNode.watch}.
     *
     * @example
     * for await (const { value } of node.watch("settings", { fromId: "" })) console.log(value);
     */
    watch(key: string, options?: WatchOptions): AsyncIterableIterator<LogEntry>;
    /**
     * Yields the keys that begin with `prefix`, then each change. See {@link HedgerowNode.watch}.
     *
     * @example
     * for await (const { entries, synced } of node.watch({ prefix: "orders/" })) console.log(entries, synced);
     */
    watch(options: PrefixWatchOptions): AsyncIterableIterator<WatchBatch>;
    mirror(prefix: string, options?: MirrorOptions): Promise<Mirror>;
    send(data: Bytes, options?: CallOptions): Promise<Uint8Array>;
    sendToLeader(data: Bytes, options?: SendToLeaderOptions): Promise<Uint8Array>;
    broadcast(data: Bytes, options?: BroadcastOptions): Promise<BroadcastReply[]>;
    broadcastStream(data: Bytes, options?: BroadcastOptions): AsyncIterable<BroadcastReply>;
    publish(topic: string, data: Bytes, options?: CallOptions): Promise<void>;
    subscribe(topic: string, options?: CallOptions): Promise<Subscription>;
    /** A stop ends the stream without waiting for it. */
    streamToLeader(input: StreamInput, options?: StreamOptions): AsyncIterableIterator<Uint8Array>;
    /** A stop ends the stream without waiting for it. */
    streamBroadcast(input: StreamInput, options?: StreamBroadcastOptions): AsyncIterableIterator<BroadcastReply>;
    lock(name: string, options?: LockOptions): Lock;
    withLock<T>(name: string, work: (held: HeldLock) => T | Promise<T>, options?: LockOptions & CallOptions): Promise<T>;
    whileLocked(name: string, task: (held: LockTenure) => unknown, options?: LockOptions): () => void;
    semaphore(name: string, limit: number): ClusterSemaphore;
    locks(options?: ClaimListOptions): Promise<ClaimsInfo>;
    revokeLock(name: string, options?: RevokeLockOptions): Promise<Revocation>;
    revokePermit(name: string, owner: string, options?: CallOptions): Promise<Revocation>;
    /**
     * Erases one actor for good: its state with the history, its alarms and activities, and the results of its calls with
     * an id. It waits for the key's running handler, by default for up to 30 s, and fires no alarm. A later call
     * creates the actor again, even the retry of a call with an id, so stop its callers first. After an error, call it again.
     * Throws `invalid_argument` for a key that is no actor.
     *
     * @example
     * await using node = await Hedgerow.start({ keyStates: { "subs/": keyState({ initial: {}, onMessage() {} }) } });
     * const { hadState, alarms, ids } = await node.eraseActor("subs/1");
     */
    eraseActor(key: string, options?: CallOptions): Promise<ErasedActor>;
    inspectActor(key: string, options?: CallOptions): Promise<ActorInfo>;
    retryAlarm(key: string, name?: string, options?: CallOptions): Promise<boolean>;
    retryActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;
    cancelActivity(key: string, id: string, options?: CallOptions): Promise<boolean>;
    retryQueuedCall(key: string, id: string, options?: CallOptions): Promise<boolean>;
    stepDown(options?: StepDownOptions): Promise<StepDownResult>;
    spill(name: string, limits?: SpillLimits): SpillStore;
    findSpill(name: string): SpillStore;
    spillStores(): SpillStore[];
    members(): MemberInfo[];
    listMembers(options?: CallOptions): Promise<MemberInfo[]>;
    observe(observer: MembersObserver, options?: ObserveOptions): () => void;
    sendToOwner(key: string, data: Bytes, options?: SendToOwnerOptions): Promise<Uint8Array>;
    actor<State extends object, Methods>(declaration: CallableActor<State, Methods>, id: string): ActorHandle<State, Methods>;
    listActors<State extends object>(declaration: CallableActor<State>, options?: CallOptions): AsyncIterableIterator<ListedActor<State>>;
    ownerOf(key: string): MemberInfo | null;
    owned(key: string): OwnedKey | null;
    observeOwned(observer: OwnedObserver, options?: ObserveOwnedOptions): () => void;
    whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void;
    whileLeader(task: (term: LeaderTerm) => unknown): () => void;
    schedule(name: string, cron: string, job: ScheduledJob, options?: ScheduleOptions): DeclaredSchedule;
    schedules(options?: CallOptions): Promise<ScheduleInfo[]>;
    runs(name: string, options?: CallOptions): Promise<RunInfo[]>;
    runSchedule(name: string, options?: CallOptions): Promise<RunInfo>;
    pauseSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
    resumeSchedule(name: string, options?: CallOptions): Promise<ScheduleInfo>;
    deleteSchedule(name: string, options?: CallOptions): Promise<void>;
    handler(): NodeHandler;
    get sharder(): MemberSharder;
    join(addresses: readonly string[]): Promise<void>;
    changeState(state: PeerStateName, options?: CallOptions): Promise<void>;
    status(): NodeStatus;
    metrics(options?: MetricsOptions): Promise<string>;
    ready(options?: CallOptions): Promise<void>;
    serving(): Promise<void>;
    /**
     * Releases the lease first, then waits up to 2 s for calls in progress. With `http` the node serves for 0.2 s more before
     * that, and asks its clients to close their connections. Running activities get their grace before all this.
     */
    stop(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}

type ShardErrorCode = 
/** A node's name, hash key or weight is invalid. */
"invalid_node"
/** Two nodes have the same name or hash key. */
 | "duplicate_node"
/** An option of a sharder, or a number of owners, is out of range. */
 | "invalid_option"
/** There are more nodes or tokens than a sharder can hold. */
 | "too_large"
/** The view has fewer nodes than the requested owners. */
 | "not_enough_nodes";
/**
 * The error of all sharders. Distinguish errors by `code`. It is not a HedgerowError, since this folder imports
 * nothing. An API of the cluster that uses a sharder must translate the error.
 */
declare class ShardError extends Error {
    readonly code: ShardErrorCode;
    readonly name = "ShardError";
    constructor(code: ShardErrorCode, message: string);
}

export { Hedgerow, HedgerowError, Integer, Rejected, ShardError, Sharder, actor, jsonOf, keyState, maglev, memoryNetwork, method, multiprobe, queueFunctionName, queuedCall, rendezvous, ring, ringHash, shardKey, silentLogger, textOf };
export type { Activity, ActivityDeclaration, ActivityFailure, ActivityInfo, Actor, ActorCalls, ActorHandle, ActorInfo, ActorInspector, ActorKey, ActorMethod, ActorParameter, Actors, AlarmHandler, AlarmInfo, BroadcastOptions, BroadcastReply, Bytes, CallOptions, ClaimInfo, ClaimListOptions, ClaimsInfo, Cluster, ClusterMember, ClusterSemaphore, ClusterTasks, DeclaredSchedule, DeleteOptions, ErasedActor, ErrorCode, FinishedActivity, GetOptions, Handler, HandlerContext, HandlerReply, HedgerowNode, HedgerowOptions, HeldLock, HeldPermit, HolderInfo, HttpOptions, KeyContext, KeyHandler, KeyHistory, KeyOwners, KeyPage, KeyPrefix, KeySet, KeyState, KeyStates, KeyStep, KeysOptions, LeaderHint, LeaderTerm, Lifetime, ListOptions, ListPage, ListedActor, Lock, LockOptions, LockTenure, LogEntry, LogFields, Logger, LostRecords, MaglevOptions, MemberInfo, MemberSharder, MembersChange, MembersObserver, MemoryNetwork, MessageContext, MessageHandler, MetricsOptions, Mirror, MirrorChange, MirrorOptions, NamedAlarm, NodeHandler, NodeStatus, ObserveOptions, ObserveOwnedOptions, OwnedChange, OwnedKey, OwnedObserver, PageOptions, PeerStateName, PermitOptions, PrefixDeleteOptions, PrefixWatchOptions, PutOptions, PutResult, QueuedCall, QueuedCallInfo, QueuedCalls, ReadLimit, Rejection, Revocation, RevokeLockOptions, RingHashOptions, RunInfo, RunOutcome, ScheduleInfo, ScheduleOptions, ScheduledJob, ScheduledRun, Semaphore, SendContext, SendToLeaderOptions, SendToOwnerOptions, ShardErrorCode, ShardKey, ShardNode, ShardView, SharderChoice, SharderOptions, SpillBatch, SpillLimits, SpillReadOptions, SpillReader, SpillStats, SpillStore, SpillWriter, StepDownOptions, StepDownResult, StepInfo, StoredEntry, StreamBroadcastOptions, StreamContext, StreamHandler, StreamInput, StreamOptions, Subscription, Tier, TierStats, TopicMessage, Transaction, TransactionOptions, UpdateOptions, UpdateResult, ValueChange, VersionPage, WaiterInfo, WatchBatch, WatchOptions };

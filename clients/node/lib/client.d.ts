/// <reference lib="esnext.disposable" />
import { Interceptor, Client } from '@connectrpc/connect';
export { CallOptions } from '@connectrpc/connect';
import { GenMessage, GenEnum, GenService, GenFile } from '@bufbuild/protobuf/codegenv2';
import { Duration, Timestamp } from '@bufbuild/protobuf/wkt';
import { Message } from '@bufbuild/protobuf';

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
interface StoredEntry extends Entry$1 {
    /** Time of the write in microseconds since the epoch. It increases with each entry of a key. */
    readonly timestamp: number;
}
interface Entry$1 {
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

/** `read`: participants and terminating nodes. `readWrite`: only participants. */
type ShardView = "read" | "readWrite";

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

/** An element of a subscription: a message, or a gap. */
interface TopicMessage$1 {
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
interface Subscription extends AsyncIterable<TopicMessage$1>, AsyncDisposable {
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
    readonly lost?: LostRecords$1 | undefined;
    /** For `rejected`: the handler's code and text. */
    readonly rejection?: Rejection$1 | undefined;
}
/** A handler's refusal of a message. */
interface Rejection$1 {
    /** The handler's own code, such as `not_your_turn`. */
    readonly code: string;
    /** The handler's text for people; empty if it gave none. */
    readonly text: string;
}
/** Record indices from `from` up to, but not including, `to`. */
interface LostRecords$1 {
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
    readonly lost: LostRecords$1 | undefined;
    readonly rejection?: Rejection$1 | undefined;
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
declare class Rejected extends Error implements Rejection$1 {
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

/** The handlers of states, by the prefix of their keys. */
type KeyStates<Node = ClusterMember> = Readonly<Record<string, KeyState<any, Node>>>;
/**
 * The handlers for the keys under one prefix. Each key has a state and alarms. A handler changes `state` in place.
 * The node stores the state and the alarms together before it replies. If the handler throws, nothing changes.
 */
interface KeyState<State extends object, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> {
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
type AlarmHandler<State, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> = (state: State, step: KeyStep<Node, AlarmName, Start>) => unknown;
/** A named alarm with its retry policy. The policy is not stored, so a rollout changes it for pending alarms too. */
interface NamedAlarm<State, Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> {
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
type ActivityStart$1 = [name: string, input?: unknown];
/**
 * One call of a handler of states. Its methods take effect with the step's commit, and the last call counts. They throw
 * once the handler has ended.
 */
interface KeyStep<Node = ClusterMember, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> {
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
interface ActivityFailure$1 {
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
    readonly failed?: ((state: State, step: Step, failure: ActivityFailure$1, activity: FinishedActivity<InputOf<Declared, "output">>) => unknown) | undefined;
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
type StartOf<Name extends string, Declared> = string extends Name ? ActivityStart$1 : {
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
type ActorMethod<State, Parameters extends readonly ActorParameter[], Result, Received = Reply<Awaited<Result>>, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> = {
    (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>): Result;
    readonly parameters: Parameters;
    readonly result?: ActorParameter | undefined;
    /** Only a type: the method as its callers see it. Its own field keeps the types of both npm packages compatible. */
    readonly "~call"?: (...args: CallArguments<Parameters>) => Promise<Received>;
};
/** JSON has no undefined, so a method that returns nothing replies with null. */
type Reply<Result> = Result extends void ? null : Result;
/** The methods of an actor, by name. */
interface ActorMethods<State, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1> {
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

/** The erasure of actors, which each client has. */
interface ActorEraser {
    /**
     * Erases one actor for good: its state with the history, its alarms, and the results of its calls with an id. It waits
     * for the key's running handler, and fires no alarm. A later call creates the actor again, even the retry of a call
     * with an id, so stop its callers first. A handler that awaits its own key's erasure gets `conflict`.
     *
     * Throws `invalid_argument` for a key that is no actor. After any other error the actor may be partly erased: call it
     * again. The result counts only the rows that the last attempt has found.
     *
     * @example
     * await using client = connect("http://127.0.0.1:9090");
     * const { found } = await client.eraseActor("games/7"); // false after a typing mistake
     */
    eraseActor(key: string, options?: CallOptions): Promise<ErasedActor>;
}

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

/** The four tiers of records, in the order in which they are filled. */
declare const TIERS: readonly ["localMemory", "localDisk", "remoteMemory", "remoteDisk"];
type Tier = (typeof TIERS)[number];
/** Limits of a spill store. */
interface SpillLimits$1 {
    /** Maximum bytes of memory on each node. Default: the node's own limit. */
    readonly memoryBytes?: number | undefined;
    /** Maximum bytes of disk on each node. Default: the node's own limit. */
    readonly diskBytes?: number | undefined;
    /** Milliseconds that the store lives after its last use, 100 to one day. Default 30,000. */
    readonly expiryMs?: number | undefined;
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
        readonly [Limit in keyof SpillLimits$1]-?: number;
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

/**
 * A client's view of a spill store: records in the memory and on the disks of the cluster.
 *
 * The store lives while a writer is open or an iteration is in progress, and for `expiryMs` after its last use. It ends
 * with the node that created it. Its calls then throw `not_found`.
 */
interface ClientSpillStore extends AsyncDisposable {
    readonly name: string;
    /** Names this store for `findSpill`, at any node and in any process. */
    readonly handle: string;
    /** Maximum bytes of a record. */
    readonly maxRecordBytes: number;
    /**
     * Creates a writer. Several writers can append at the same time, and the records of each keep their order.
     *
     * @example
     * await using writer = clientStore.writer();
     * await writer.append("order 1");
     */
    writer(): ClientSpillWriter;
    /**
     * Creates a reader, which starts at record `from`. Each iteration first flushes the open writers of this object. Its
     * records and batches stay valid, but a record that you keep holds the memory of its whole batch, up to 1 MiB.
     *
     * @example
     * for await (const record of clientStore.reader({ from: 100 })) console.log(record.length);
     */
    reader(options?: SpillReadOptions): SpillReader;
    /**
     * Flushes the open writers of this object, and returns the store's size, tiers, losses and limits, even if a flush fails.
     *
     * @example
     * const { records, bytes } = await clientStore.stats();
     */
    stats(options?: CallOptions): Promise<SpillStats>;
    /**
     * Frees all records, even if other processes use them, and drops the records that its writers have buffered.
     * Idempotent. Disposing does the same.
     *
     * @example
     * await clientStore.close();
     */
    close(): Promise<void>;
}
/**
 * A writer that sends its records in batches of up to 1 MB. After a failed call it keeps them, and the next call sends them
 * again, so no record is lost or stored twice. Close it, or its last records may be missing.
 */
interface ClientSpillWriter extends SpillWriter {
    /**
     * Copies one record into the writer's buffer. Text is stored as UTF-8. Returns a promise while both buffers are full, and
     * when the event loop needs to run. Await it before you append again or change the bytes. If the call fails, it has not
     * taken its record.
     *
     * Throws directly or through the promise:
     * - `too_large`: the record exceeds `maxRecordBytes`.
     * - `overloaded`: this writer's previous promise was not awaited.
     * - `not_found`: the writer or the store is closed.
     * - `invalid_argument`: the record is neither bytes nor text.
     * - The errors of `flush`, for earlier records.
     *
     * @example
     * await using writer = clientStore.writer();
     * for (let i = 0; i < 1_000_000; i++) {
     *   const pending = writer.append(`order ${i}`);
     *   if (pending !== undefined) await pending; // faster than an `await` for each record
     * }
     */
    append(record: Uint8Array | string): Promise<void> | undefined;
    /**
     * Resolves when the store has all appended records, so other processes can read them. Throws `no_space`, `data_lost`,
     * `out_of_reach`, `not_found`, `unavailable`, `timeout`, `outcome_unknown`, `stopped`.
     *
     * @example
     * await using writer = clientStore.writer();
     * await writer.append("order 1");
     * await writer.flush();
     */
    flush(): Promise<void>;
    /**
     * Flushes and closes the writer. If the flush fails, the writer is closed too, and the error says how many records may be
     * missing. Idempotent. Disposing does the same.
     *
     * @example
     * const writer = clientStore.writer();
     * await writer.append("order 1");
     * await writer.close();
     */
    close(): Promise<void>;
}

/** The result of `connect`. Its locks, permits and ephemeral keys last until it closes, even if nodes stop meanwhile. */
interface ConnectedClient extends Cluster, ActorEraser, ActorInspector {
    /**
     * Like `broadcast`, but yields each reply as it arrives. The message leaves when the loop begins.
     *
     * @example
     * for await (const reply of connected.broadcastStream("who has user-1?")) {
     *   if ("data" in reply && reply.data.length > 0) break; // the first hit is enough
     * }
     */
    broadcastStream(data: Bytes, options?: BroadcastOptions): AsyncIterableIterator<BroadcastReply>;
    /**
     * Opens a stream to the leader's `onStream` and yields the replies. The stream opens at once, and is full duplex, with
     * back-pressure in both directions. It has no default timeout. Leaving the loop ends it on both sides.
     *
     * The replies end when the handler ends. If the stream fails, the replies that arrived come first, then the error:
     * - `no_leader`, `no_handler`, `handler_failed`, `overloaded`, `timeout`, `canceled`, `stopped`, or the error of `input`.
     * - `not_leader`: another node or process leads now. A stream never moves to a new leader.
     * - `outcome_unknown`: the stream was cut. A crash of a node or of the handler's process gives this code or `not_leader`.
     *   After both, messages may have taken effect.
     * - `too_large`: a message exceeds 4 MiB. Or 16 MiB of unread replies have blocked `input` for 2 s, or for 30 s once you
     *   have read a reply.
     *
     * @example
     * for await (const reply of connected.streamToLeader(["one", "two"])) console.log(textOf(reply));
     */
    streamToLeader(input: StreamInput, options?: StreamOptions): AsyncIterableIterator<Uint8Array>;
    /**
     * Like `streamToLeader`, but to the `onStreamBroadcast` of all members. Each member gets all of `input`, and each reply
     * names its member. If the stream of one member fails, its last reply carries the error, and the other members continue.
     * The slowest member sets the pace.
     *
     * @example
     * for await (const reply of connected.streamBroadcast(["one", "two"])) {
     *   console.log(reply.node, "data" in reply ? reply.data.length : reply.error.message);
     * }
     */
    streamBroadcast(input: StreamInput, options?: StreamBroadcastOptions): AsyncIterableIterator<BroadcastReply>;
    /**
     * Opens the called node's spill store of this name, and creates it if necessary. Behind a Service each call may reach
     * another node, so give other processes the store's `handle`, not its name. Throws `other_limit` if the store exists
     * with limits other than the given ones, and `invalid_argument`.
     *
     * @example
     * await using store = await connected.spill("orders", { memoryBytes: 2 ** 26 });
     * await using writer = store.writer();
     * await writer.append("order 1");
     */
    spill(name: string, limits?: SpillLimits$1): Promise<ClientSpillStore>;
    /**
     * Opens an existing spill store: by its `handle` at any node, or by its name at the called node. Throws `not_found`.
     *
     * @example
     * const { handle } = await connected.spill("orders");
     * const store = await connected.findSpill(handle); // in any process
     */
    findSpill(nameOrHandle: string, options?: CallOptions): Promise<ClientSpillStore>;
    /**
     * Ends the client's tasks, schedules and watches, and releases its locks, permits and ephemeral keys. The signals of
     * held locks and permits abort, and their work has 5 s to end. Otherwise the lock or permit is left to expire. A job,
     * task or handler that awaits `close` continues at once, and other such work must not await it. Later calls
     * throw `stopped`. Idempotent. Disposing does the same.
     *
     * @example
     * const client = connect("http://127.0.0.1:9090");
     * await client.put("greeting", "hello");
     * await client.close();
     */
    close(): Promise<void>;
}

/**
 * A process that `attach` has attached to its node. `name` and `address` are the node's, and empty before the first
 * attachment. The process can lead while it has `onSend`, `onStream` or a `whileLeader` task. It can own keys while it has
 * `onKey`, `actors`, `keyStates`, a `whileOwner` task or an `observeOwned` observer. Of several such processes at one node, one is
 * active and the others stand by.
 *
 * `close` gives running handlers half a second. Then it gives up the leadership and the keys, and waits up to 5 s for
 * handlers and tasks.
 */
interface AttachedClient extends ClusterMember, ConnectedClient {
    /**
     * Asks the node which member should own a key; null if it knows none. Throws `not_supported` without `--shards`.
     *
     * @example
     * console.log((await attached.ownerOf("document-1"))?.address ?? "no owner yet");
     */
    ownerOf(key: string, options?: CallOptions): Promise<MemberInfo | null>;
    /** Maps keys to members, by the node's `--sharder`. Needs no store, and gives no lock. */
    readonly sharder: AttachedSharder;
    /**
     * Whether the node has once accepted all work of this process, such as each actor's prefix. It then stays true, also
     * in an outage. With `background`, use it for the readiness probe.
     *
     * @example
     * const status = attached.isReady ? 200 : 503;
     */
    readonly isReady: boolean;
}
/** The context of `onStreamBroadcast` in an attached process. */
interface AttachedStreamContext extends StreamContext, Pick<HandlerContext<AttachedClient>, "node"> {
}
/** The context of `onStream` in an attached process. Pass it to `put` as `fence`: the put fails once another process leads. */
interface LeaderStreamContext extends AttachedStreamContext, Pick<SendContext, "name" | "token"> {
}
/** Asks the node's sharder. Participants own keys; for the view `read`, terminating members do too. */
interface AttachedSharder {
    /**
     * Returns the owner of a key, by default for reading and writing. Throws `not_enough_nodes`.
     *
     * @example
     * const isLocal = (await attached.sharder.owner("tenant-1")).address === attached.address;
     */
    owner(key: string, view?: ShardView, options?: CallOptions): Promise<MemberInfo>;
    /**
     * Returns `count` distinct owners of a key, in order of preference. Throws `not_enough_nodes`, and `invalid_argument`
     * for an invalid count.
     *
     * @example
     * const [primary, backup] = await attached.sharder.lookup("tenant-1", 2);
     */
    lookup(key: string, count: number, view?: ShardView, options?: CallOptions): Promise<MemberInfo[]>;
}
/** The handlers of an attached process. If one throws, the message's sender gets `handler_failed`, or `rejected` after `Rejected`. */
interface AttachHandlers {
    /** Handles `send` while this process leads. Its context is the leader's fence. */
    readonly onSend?: Handler<SendContext<AttachedClient>> | undefined;
    /** Handles `broadcast`, in every process that has this handler. */
    readonly onBroadcast?: Handler<HandlerContext<AttachedClient>> | undefined;
    /** Handles `streamToLeader` while this process leads. Its context is the leader's fence. */
    readonly onStream?: StreamHandler<LeaderStreamContext> | undefined;
    /**
     * Handles `streamBroadcast`, in every process that has this handler. Of several at one node, the oldest one's replies
     * count.
     */
    readonly onStreamBroadcast?: StreamHandler<AttachedStreamContext> | undefined;
    /** Handles `sendToOwner` for the keys that this process owns, one message of a key at a time. */
    readonly onKey?: Handler<KeyContext<AttachedClient>> | undefined;
    /**
     * Handles `sendToOwner` and the alarms for the keys under these prefixes, in place of `onKey`. Each prefix must be a
     * state prefix of the cluster, as by a node's `--state-prefix`.
     */
    readonly keyStates?: KeyStates<AttachedClient> | undefined;
    /** Serves the calls and alarms of these actors, as `keyStates` does for its prefixes. No two prefixes may overlap. */
    readonly actors?: Actors | undefined;
    /** Called when this process may have missed a broadcast. Drop your caches here. */
    readonly onGap?: (() => unknown) | undefined;
}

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
declare function method<State, const Parameters extends readonly ActorParameter[], Result, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1>(parameters: Parameters & NoInfer<JsonParameters<Parameters>>, run: ((state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>) => Result) & NoInfer<JsonResult<Result>>): ActorMethod<State, Parameters, Result, Reply<Awaited<Result>>, AlarmName, Start>;
/**
 * Declares a method with the type of its result, as in `parameters`. The owner checks the result before the step is stored.
 * The caller checks it again, and warns once of each field that its schema drops. So declare the type if another program
 * serves the actor.
 *
 * @example
 * const count = method([], Integer, (guests: { names: string[] }) => guests.names.length);
 */
declare function method<State, const Parameters extends readonly ActorParameter[], Result extends ActorParameter, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1>(parameters: Parameters & NoInfer<JsonParameters<Parameters>>, result: Result & NoInfer<JsonResult<ValueOf<Result, "input">>>, run: (state: State, step: KeyStep<ClusterMember, AlarmName, Start>, ...args: MethodArguments<Parameters>) => NoInfer<ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>>): ActorMethod<State, Parameters, ValueOf<Result, "input"> | Promise<ValueOf<Result, "input">>, ValueOf<Result, "output">, AlarmName, Start>;
/**
 * Declares a method without parameters.
 *
 * @example
 * const reset = method((counter: { count: number }) => void (counter.count = 0));
 */
declare function method<State, Result, AlarmName extends string = string, Start extends ActivityStart$1 = ActivityStart$1>(run: ((state: State, step: KeyStep<ClusterMember, AlarmName, Start>) => Result) & NoInfer<JsonResult<Result>>): ActorMethod<State, [], Result, Reply<Awaited<Result>>, AlarmName, Start>;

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

/**
 * Describes the file hedgerow/v1/hedgerow.proto.
 */
declare const file_hedgerow_v1_hedgerow: GenFile;
/**
 * @generated from message hedgerow.v1.StatusRequest
 */
type StatusRequest = Message<"hedgerow.v1.StatusRequest"> & {
    /**
     * Also asks all other members for their condition, which fills `StatusResponse.cluster`. Takes up to 4 seconds.
     *
     * @generated from field: bool ask_members = 1;
     */
    askMembers: boolean;
    /**
     * Fills `StatusResponse.log_time`, for which the node may read the database.
     *
     * @generated from field: optional bool ask_log_time = 2;
     */
    askLogTime?: boolean | undefined;
    /**
     * Fills `StatusResponse.problem`, for which the node pings the database. Takes up to a second.
     *
     * @generated from field: optional bool ask_readiness = 3;
     */
    askReadiness?: boolean | undefined;
    /**
     * Adds the other members to `StatusResponse.attach`, and fills `handler_gaps`. Takes up to a second.
     *
     * @generated from field: optional bool ask_processes = 4;
     */
    askProcesses?: boolean | undefined;
    /**
     * Fills `StatusResponse.inbox_id`, for which the node may read the database.
     *
     * @generated from field: optional bool ask_inbox = 5;
     */
    askInbox?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.StatusRequest.
 * Use `create(StatusRequestSchema)` to create a new message.
 */
declare const StatusRequestSchema: GenMessage<StatusRequest>;
/**
 * @generated from message hedgerow.v1.StatusResponse
 */
type StatusResponse = Message<"hedgerow.v1.StatusResponse"> & {
    /**
     * `host:port` of this node's peer listener.
     *
     * @generated from field: string node = 1;
     */
    node: string;
    /**
     * `host:port` of the leader's peer listener. Empty if the node knows no leader.
     *
     * @generated from field: string leader = 2;
     */
    leader: string;
    /**
     * Whether this node leads.
     *
     * @generated from field: bool is_leader = 3;
     */
    isLeader: boolean;
    /**
     * The leader's fencing token: decimal microseconds since the epoch. Empty if the node knows no leader.
     *
     * @generated from field: string token = 4;
     */
    token: string;
    /**
     * All members that the node knows, including itself, sorted by address.
     *
     * @generated from field: repeated hedgerow.v1.MemberStatus members = 5;
     */
    members: MemberStatus[];
    /**
     * @generated from field: hedgerow.v1.NodeSettings settings = 6;
     */
    settings?: NodeSettings | undefined;
    /**
     * Absent without `ask_members`.
     *
     * @generated from field: hedgerow.v1.ClusterReport cluster = 7;
     */
    cluster?: ClusterReport | undefined;
    /**
     * Format in which the node writes the log: 2 has deletes, expiry and transactions, and 1 does not. 0 without a log,
     * and on nodes that have only format 1.
     *
     * @generated from field: uint32 log_format = 8;
     */
    logFormat: number;
    /**
     * Address or id of the leader, if it is a process of Go's hedge or spindle. Calls that need a leader then fail.
     *
     * @generated from field: string go_leader = 9;
     */
    goLeader: string;
    /**
     * A time that the log's clock has reached, for `PutRequest.valid_until`. Absent without `ask_log_time`, without a
     * log.
     *
     * @generated from field: google.protobuf.Timestamp log_time = 10;
     */
    logTime?: Timestamp | undefined;
    /**
     * Reason why the node is not ready, as `/readyz` gives it. Absent if the node is ready, without `ask_readiness`.
     *
     * @generated from field: optional string problem = 11;
     */
    problem?: string | undefined;
    /**
     * This node's attached processes, and with `ask_processes` those of all members. Absent if none of these nodes is
     * known to run with `--attach`.
     *
     * @generated from field: optional hedgerow.v1.AttachReport attach = 12;
     */
    attach?: AttachReport | undefined;
    /**
     * The handlers that only some processes of the cluster have, the worst first. Maximum 5. Members that do not respond
     * are not compared. Empty without `ask_processes`.
     *
     * @generated from field: repeated hedgerow.v1.HandlerGap handler_gaps = 13;
     */
    handlerGaps: HandlerGap[];
    /**
     * Name of the scope of the caller's token; absent if it has none. With a scope, the response has no `token`, `cluster`,
     * `attach` and `handler_gaps`, and its `settings` have only the lease.
     *
     * @generated from field: optional string scope = 14;
     */
    scope?: string | undefined;
    /**
     * This node's workers, and with `ask_processes` those of all members that respond. Absent if none of these nodes runs
     * with `--workers`. A scope sees only the prefixes that it may read or call, and no cut links.
     *
     * @generated from field: optional hedgerow.v1.WorkerReport workers = 15;
     */
    workers?: WorkerReport | undefined;
    /**
     * Identifies the table in which this node looks for queued calls, until the database's server restarts. It is the
     * SHA-256, in hex, of `timestamptz_send(pg_postmaster_start_time())` and a text such as
     * `shop.hedgerow."logtable_inbox"`. Empty if the store has no queued calls. Absent without `ask_inbox`.
     *
     * @generated from field: optional string inbox_id = 16;
     */
    inboxId?: string | undefined;
    /**
     * Whether the database is a restored backup or a copy, so alarms, activities, queued calls and cron jobs wait for
     * `hedgerow restore release`.
     *
     * @generated from field: bool restore_hold = 17;
     */
    restoreHold: boolean;
};
/**
 * Describes the message hedgerow.v1.StatusResponse.
 * Use `create(StatusResponseSchema)` to create a new message.
 */
declare const StatusResponseSchema: GenMessage<StatusResponse>;
/**
 * The workers of nodes with `--workers`.
 *
 * @generated from message hedgerow.v1.WorkerReport
 */
type WorkerReport = Message<"hedgerow.v1.WorkerReport"> & {
    /**
     * All state prefixes, sorted.
     *
     * @generated from field: repeated hedgerow.v1.PrefixWorkers prefixes = 1;
     */
    prefixes: PrefixWorkers[];
    /**
     * @generated from field: repeated hedgerow.v1.CutLink cut_links = 2;
     */
    cutLinks: CutLink[];
};
/**
 * Describes the message hedgerow.v1.WorkerReport.
 * Use `create(WorkerReportSchema)` to create a new message.
 */
declare const WorkerReportSchema: GenMessage<WorkerReport>;
/**
 * The workers of one state prefix.
 *
 * @generated from message hedgerow.v1.PrefixWorkers
 */
type PrefixWorkers = Message<"hedgerow.v1.PrefixWorkers"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Lowest version first. Empty if the prefix has no worker.
     *
     * @generated from field: repeated hedgerow.v1.VersionWorkers versions = 2;
     */
    versions: VersionWorkers[];
    /**
     * Whether a process of a node without `--workers` serves the prefix.
     *
     * @generated from field: bool has_sidecars = 3;
     */
    hasSidecars: boolean;
};
/**
 * Describes the message hedgerow.v1.PrefixWorkers.
 * Use `create(PrefixWorkersSchema)` to create a new message.
 */
declare const PrefixWorkersSchema: GenMessage<PrefixWorkers>;
/**
 * The workers of a prefix that have one version of its states.
 *
 * @generated from message hedgerow.v1.VersionWorkers
 */
type VersionWorkers = Message<"hedgerow.v1.VersionWorkers"> & {
    /**
     * @generated from field: uint32 version = 1;
     */
    version: number;
    /**
     * @generated from field: uint32 count = 2;
     */
    count: number;
    /**
     * The first three names from `AttachRequest.process`. Empty for a scope that may not write the prefix.
     *
     * @generated from field: repeated string names = 3;
     */
    names: string[];
};
/**
 * Describes the message hedgerow.v1.VersionWorkers.
 * Use `create(VersionWorkersSchema)` to create a new message.
 */
declare const VersionWorkersSchema: GenMessage<VersionWorkers>;
/**
 * Two nodes, of which the first cannot send steps to the workers of the second.
 *
 * @generated from message hedgerow.v1.CutLink
 */
type CutLink = Message<"hedgerow.v1.CutLink"> & {
    /**
     * `host:port` of the first node's peer listener.
     *
     * @generated from field: string owner = 1;
     */
    owner: string;
    /**
     * `host:port` of the second node's peer listener.
     *
     * @generated from field: string home = 2;
     */
    home: string;
};
/**
 * Describes the message hedgerow.v1.CutLink.
 * Use `create(CutLinkSchema)` to create a new message.
 */
declare const CutLinkSchema: GenMessage<CutLink>;
/**
 * Handlers that some processes lack, although they have the same role as others that have them.
 *
 * @generated from message hedgerow.v1.HandlerGap
 */
type HandlerGap = Message<"hedgerow.v1.HandlerGap"> & {
    /**
     * `keys`, `leadership` or `broadcasts`.
     *
     * @generated from field: string role = 1;
     */
    role: string;
    /**
     * The likely cause. `services`: two services share the cluster. `rollout`: the processes have differed for less than
     * 15 minutes. `lasting`: they have differed for longer. `prefix`: processes have a handler, and the cluster lacks
     * its state prefix.
     *
     * @generated from field: string cause = 2;
     */
    cause: string;
    /**
     * Says which processes lack what. It names the first few, and counts the rest.
     *
     * @generated from field: string problem = 3;
     */
    problem: string;
    /**
     * @generated from field: string fix = 4;
     */
    fix: string;
};
/**
 * Describes the message hedgerow.v1.HandlerGap.
 * Use `create(HandlerGapSchema)` to create a new message.
 */
declare const HandlerGapSchema: GenMessage<HandlerGap>;
/**
 * The processes that are attached to nodes.
 *
 * @generated from message hedgerow.v1.AttachReport
 */
type AttachReport = Message<"hedgerow.v1.AttachReport"> & {
    /**
     * The nodes with `--attach`, and the members that did not respond, sorted by address.
     *
     * @generated from field: repeated hedgerow.v1.NodeProcesses nodes = 1;
     */
    nodes: NodeProcesses[];
    /**
     * Number of shards for which the called node knows no owner. 0 without `--shards`.
     *
     * @generated from field: uint32 shards_without_owner = 2;
     */
    shardsWithoutOwner: number;
    /**
     * Whether the cluster has a state prefix.
     *
     * @generated from field: optional bool has_state_prefixes = 3;
     */
    hasStatePrefixes?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AttachReport.
 * Use `create(AttachReportSchema)` to create a new message.
 */
declare const AttachReportSchema: GenMessage<AttachReport>;
/**
 * @generated from message hedgerow.v1.NodeProcesses
 */
type NodeProcesses = Message<"hedgerow.v1.NodeProcesses"> & {
    /**
     * `host:port` of the node's peer listener.
     *
     * @generated from field: string address = 1;
     */
    address: string;
    /**
     * Oldest first.
     *
     * @generated from field: repeated hedgerow.v1.ProcessStatus processes = 2;
     */
    processes: ProcessStatus[];
    /**
     * Error code if the member did not respond.
     *
     * @generated from field: string error = 3;
     */
    error: string;
    /**
     * Absent if no handler has failed since the node's start.
     *
     * @generated from field: optional hedgerow.v1.HandlerFailure last_handler_failure = 4;
     */
    lastHandlerFailure?: HandlerFailure | undefined;
    /**
     * Absent without `--workers`. With it, `processes` are the node's workers.
     *
     * @generated from field: optional hedgerow.v1.WorkerReport workers = 5;
     */
    workers?: WorkerReport | undefined;
};
/**
 * Describes the message hedgerow.v1.NodeProcesses.
 * Use `create(NodeProcessesSchema)` to create a new message.
 */
declare const NodeProcessesSchema: GenMessage<NodeProcesses>;
/**
 * A message whose handler in an attached process has failed.
 *
 * @generated from message hedgerow.v1.HandlerFailure
 */
type HandlerFailure = Message<"hedgerow.v1.HandlerFailure"> & {
    /**
     * `send`, `key`, `broadcast`, `stream` or `stream_broadcast`.
     *
     * @generated from field: string kind = 1;
     */
    kind: string;
    /**
     * The name from `AttachRequest.process`.
     *
     * @generated from field: string process = 2;
     */
    process: string;
    /**
     * The handler's error.
     *
     * @generated from field: string error = 3;
     */
    error: string;
    /**
     * Time since the failure.
     *
     * @generated from field: google.protobuf.Duration age = 4;
     */
    age?: Duration | undefined;
    /**
     * Number of failed handlers of this kind at this node, since the node's start.
     *
     * @generated from field: uint64 count = 5;
     */
    count: bigint;
    /**
     * The key, if the kind is `key`.
     *
     * @generated from field: optional string key = 6;
     */
    key?: string | undefined;
    /**
     * Whether the handler has run a step of the key's state, for a message or an alarm.
     *
     * @generated from field: optional bool is_step = 7;
     */
    isStep?: boolean | undefined;
    /**
     * Name of the alarm. Empty: the alarm without a name. Absent: the handler had a message.
     *
     * @generated from field: optional string alarm = 8;
     */
    alarm?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.HandlerFailure.
 * Use `create(HandlerFailureSchema)` to create a new message.
 */
declare const HandlerFailureSchema: GenMessage<HandlerFailure>;
/**
 * An attached process. Its roles are `leadership`, `keys` and `broadcasts`.
 *
 * @generated from message hedgerow.v1.ProcessStatus
 */
type ProcessStatus = Message<"hedgerow.v1.ProcessStatus"> & {
    /**
     * The name from `AttachRequest.process`.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Roles for which it is its node's active process. With `leadership` it leads while its node does.
     *
     * @generated from field: repeated string active = 2;
     */
    active: string[];
    /**
     * Roles that it offers while another process of its node is active.
     *
     * @generated from field: repeated string standby = 3;
     */
    standby: string[];
};
/**
 * Describes the message hedgerow.v1.ProcessStatus.
 * Use `create(ProcessStatusSchema)` to create a new message.
 */
declare const ProcessStatusSchema: GenMessage<ProcessStatus>;
/**
 * Conditions of all nodes, for troubleshooting. `hedgerow doctor` shows them.
 *
 * @generated from message hedgerow.v1.ClusterReport
 */
type ClusterReport = Message<"hedgerow.v1.ClusterReport"> & {
    /**
     * This node first, then the other members.
     *
     * @generated from field: repeated hedgerow.v1.NodeReport nodes = 1;
     */
    nodes: NodeReport[];
};
/**
 * Describes the message hedgerow.v1.ClusterReport.
 * Use `create(ClusterReportSchema)` to create a new message.
 */
declare const ClusterReportSchema: GenMessage<ClusterReport>;
/**
 * One member's response to the node that you called.
 *
 * @generated from message hedgerow.v1.NodeReport
 */
type NodeReport = Message<"hedgerow.v1.NodeReport"> & {
    /**
     * `host:port` of the member's peer listener.
     *
     * @generated from field: string address = 1;
     */
    address: string;
    /**
     * Absent if the member did not respond.
     *
     * @generated from field: hedgerow.v1.NodeCondition condition = 2;
     */
    condition?: NodeCondition | undefined;
    /**
     * Error code if the member did not respond.
     *
     * @generated from field: string error = 3;
     */
    error: string;
    /**
     * If the member did not respond: addresses of the other members that can reach it.
     *
     * @generated from field: repeated string reached_by = 4;
     */
    reachedBy: string[];
    /**
     * Minimum milliseconds by which the member's wall clock is ahead of the called node's. Negative: behind. 0: no
     * difference is certain.
     *
     * @generated from field: double clock_ahead_ms = 5;
     */
    clockAheadMs: number;
};
/**
 * Describes the message hedgerow.v1.NodeReport.
 * Use `create(NodeReportSchema)` to create a new message.
 */
declare const NodeReportSchema: GenMessage<NodeReport>;
/**
 * A node's condition, as the node itself reports it.
 *
 * @generated from message hedgerow.v1.NodeCondition
 */
type NodeCondition = Message<"hedgerow.v1.NodeCondition"> & {
    /**
     * Release that the node runs, such as `0.12.0`.
     *
     * @generated from field: string release = 1;
     */
    release: string;
    /**
     * Address of the leader that the node knows. Empty if the node knows no leader.
     *
     * @generated from field: string leader = 2;
     */
    leader: string;
    /**
     * Addresses of the members that the node knows. Suspect members are left out.
     *
     * @generated from field: repeated string members = 3;
     */
    members: string[];
    /**
     * Reason why the node is not ready. Empty if the node is ready.
     *
     * @generated from field: string problem = 4;
     */
    problem: string;
    /**
     * Settings that all nodes should share, by name, such as `keepAge`. An empty value means that the setting is not set.
     *
     * @generated from field: map<string, string> settings = 5;
     */
    settings: {
        [key: string]: string;
    };
    /**
     * @generated from field: hedgerow.v1.ProcessLimits limits = 6;
     */
    limits?: ProcessLimits | undefined;
    /**
     * The node's wall clock, in microseconds since the epoch.
     *
     * @generated from field: double wall_micros = 7;
     */
    wallMicros: number;
    /**
     * @generated from field: hedgerow.v1.NodeRole role = 8;
     */
    role?: NodeRole | undefined;
    /**
     * Reason why the node's token file is invalid. Empty if it is valid.
     *
     * @generated from field: string token_problem = 9;
     */
    tokenProblem: string;
    /**
     * Number of the scopes among the node's client tokens.
     *
     * @generated from field: uint32 scopes = 10;
     */
    scopes: number;
};
/**
 * Describes the message hedgerow.v1.NodeCondition.
 * Use `create(NodeConditionSchema)` to create a new message.
 */
declare const NodeConditionSchema: GenMessage<NodeCondition>;
/**
 * The work that a node can do.
 *
 * @generated from message hedgerow.v1.NodeRole
 */
type NodeRole = Message<"hedgerow.v1.NodeRole"> & {
    /**
     * Whether the node runs with `--passive`.
     *
     * @generated from field: bool passive = 1;
     */
    passive: boolean;
    /**
     * The program's handlers that run only on the leader: `onSend`, `onStream`, `whileLeader`. The demo's handlers of
     * `hedgerow serve` do not count.
     *
     * @generated from field: repeated string leader_handlers = 2;
     */
    leaderHandlers: string[];
};
/**
 * Describes the message hedgerow.v1.NodeRole.
 * Use `create(NodeRoleSchema)` to create a new message.
 */
declare const NodeRoleSchema: GenMessage<NodeRole>;
/**
 * Resources of a node's process. 0 means unknown.
 *
 * @generated from message hedgerow.v1.ProcessLimits
 */
type ProcessLimits = Message<"hedgerow.v1.ProcessLimits"> & {
    /**
     * Memory limit of the container. Without a container: memory of the machine.
     *
     * @generated from field: uint64 memory_limit_bytes = 1;
     */
    memoryLimitBytes: bigint;
    /**
     * Memory in use.
     *
     * @generated from field: uint64 memory_bytes = 2;
     */
    memoryBytes: bigint;
    /**
     * Number of processors that the process may use. A container with the limit `500m` has 0.5.
     *
     * @generated from field: double processors = 3;
     */
    processors: number;
    /**
     * Share of the container's time slices, 0 to 1, in which the CPU limit made the process wait.
     *
     * @generated from field: double throttled = 4;
     */
    throttled: number;
    /**
     * @generated from field: uint32 max_open_files = 5;
     */
    maxOpenFiles: number;
    /**
     * @generated from field: uint32 open_files = 6;
     */
    openFiles: number;
};
/**
 * Describes the message hedgerow.v1.ProcessLimits.
 * Use `create(ProcessLimitsSchema)` to create a new message.
 */
declare const ProcessLimitsSchema: GenMessage<ProcessLimits>;
/**
 * Settings by which a node finds its cluster.
 *
 * @generated from message hedgerow.v1.NodeSettings
 */
type NodeSettings = Message<"hedgerow.v1.NodeSettings"> & {
    /**
     * The option `--store`. The path of a SQLite file is absolute.
     *
     * @generated from field: string store = 1;
     */
    store: string;
    /**
     * @generated from field: string lock_table = 2;
     */
    lockTable: string;
    /**
     * @generated from field: string lock_name = 3;
     */
    lockName: string;
    /**
     * Empty if the node has no log, and so no Put and Get.
     *
     * @generated from field: string log_table = 4;
     */
    logTable: string;
    /**
     * Time for which a crashed leader still counts as leader. Absent without a store.
     *
     * @generated from field: google.protobuf.Duration lease = 5;
     */
    lease?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.NodeSettings.
 * Use `create(NodeSettingsSchema)` to create a new message.
 */
declare const NodeSettingsSchema: GenMessage<NodeSettings>;
/**
 * @generated from message hedgerow.v1.MemberStatus
 */
type MemberStatus = Message<"hedgerow.v1.MemberStatus"> & {
    /**
     * `host:port` of the member's peer listener.
     *
     * @generated from field: string address = 1;
     */
    address: string;
    /**
     * `viewer`, `participant`, `terminating` or `suspect`. A suspect member did not respond recently.
     *
     * @generated from field: string state = 2;
     */
    state: string;
    /**
     * Grows with each start of the member's process.
     *
     * @generated from field: uint64 incarnation = 3;
     */
    incarnation: bigint;
    /**
     * The member's name. Equals the address unless the member was started with a name.
     *
     * @generated from field: string name = 4;
     */
    name: string;
    /**
     * Release that the member runs, such as `0.12.0`.
     *
     * @generated from field: string release = 5;
     */
    release: string;
    /**
     * Whether the member runs with `--passive`. It never leads, owns no keys, and gets no broadcasts.
     *
     * @generated from field: bool passive = 6;
     */
    passive: boolean;
};
/**
 * Describes the message hedgerow.v1.MemberStatus.
 * Use `create(MemberStatusSchema)` to create a new message.
 */
declare const MemberStatusSchema: GenMessage<MemberStatus>;
/**
 * @generated from message hedgerow.v1.WatchMembersRequest
 */
type WatchMembersRequest = Message<"hedgerow.v1.WatchMembersRequest"> & {
    /**
     * Sends a new list only when the set of participants has changed.
     *
     * @generated from field: bool participants_only = 1;
     */
    participantsOnly: boolean;
    /**
     * Repeats the last list after 8 seconds without a change. Set this behind a proxy, which may end idle streams.
     *
     * @generated from field: bool heartbeats = 2;
     */
    heartbeats: boolean;
};
/**
 * Describes the message hedgerow.v1.WatchMembersRequest.
 * Use `create(WatchMembersRequestSchema)` to create a new message.
 */
declare const WatchMembersRequestSchema: GenMessage<WatchMembersRequest>;
/**
 * @generated from message hedgerow.v1.WatchMembersResponse
 */
type WatchMembersResponse = Message<"hedgerow.v1.WatchMembersResponse"> & {
    /**
     * All members, sorted by address.
     *
     * @generated from field: repeated hedgerow.v1.MemberStatus members = 1;
     */
    members: MemberStatus[];
};
/**
 * Describes the message hedgerow.v1.WatchMembersResponse.
 * Use `create(WatchMembersResponseSchema)` to create a new message.
 */
declare const WatchMembersResponseSchema: GenMessage<WatchMembersResponse>;
/**
 * @generated from message hedgerow.v1.PutRequest
 */
type PutRequest = Message<"hedgerow.v1.PutRequest"> & {
    /**
     * 1 to 4,096 bytes. Keys that begin with `__hedge/`, `__hedgerow/` or `__caller=` are reserved.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Maximum 2 MiB.
     *
     * @generated from field: string value = 2;
     */
    value: string;
    /**
     * Replaces the value of the last Put with `no_append`, and keeps no history of it. This version has the id `-`. Omit
     * `id`. A repeated call may overwrite a newer value.
     *
     * @generated from field: bool no_append = 3;
     */
    noAppend: boolean;
    /**
     * Writes from the called node instead of through the leader. `if_version` and `fence` are still checked. Watchers may
     * get the version up to 30 seconds later.
     *
     * @generated from field: bool direct_write = 4;
     */
    directWrite: boolean;
    /**
     * Your id for the version, 1 to 128 bytes. If you repeat a call with the same id and value, the version is written
     * once. Empty: the node creates an id.
     *
     * @generated from field: string id = 5;
     */
    id: string;
    /**
     * The `version` that the key's newest entry must have. Empty: the key must be absent or deleted. Unset: no condition.
     * If the condition is not met, the call fails with `conflict`, and `ErrorDetail.current` is the newest version.
     *
     * If a version with the same `id` and `value` exists already, the call succeeds without this check, since it repeats
     * an earlier call.
     *
     * @generated from field: optional string if_version = 6;
     */
    ifVersion?: string | undefined;
    /**
     * Writes only if the lock has this token. If not, the call fails with `fenced`.
     *
     * @generated from field: hedgerow.v1.Fence fence = 7;
     */
    fence?: Fence | undefined;
    /**
     * Deadline for the write to take effect, by the log's clock. Give 45 seconds after a recent `StatusResponse.log_time`
     * or `timestamp` of a write, and the same time in each repetition. A delayed request, such as one in the socket of a
     * suspended node, then cannot restore a purged value. Unset: the time counts only from when the node reads the
     * request.
     *
     * @generated from field: google.protobuf.Timestamp valid_until = 8;
     */
    validUntil?: Timestamp | undefined;
};
/**
 * Describes the message hedgerow.v1.PutRequest.
 * Use `create(PutRequestSchema)` to create a new message.
 */
declare const PutRequestSchema: GenMessage<PutRequest>;
/**
 * A lock with the token of its holder.
 *
 * @generated from message hedgerow.v1.Fence
 */
type Fence = Message<"hedgerow.v1.Fence"> & {
    /**
     * Name of the lock, as in AcquireLock. For the leader lock: `hedge/spindle/lockname/` plus NodeSettings.lock_name.
     * For the owner of a key: OwnerResponse.lock.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Fencing token that you got with the lock.
     *
     * @generated from field: string token = 2;
     */
    token: string;
};
/**
 * Describes the message hedgerow.v1.Fence.
 * Use `create(FenceSchema)` to create a new message.
 */
declare const FenceSchema: GenMessage<Fence>;
/**
 * @generated from message hedgerow.v1.PutResponse
 */
type PutResponse = Message<"hedgerow.v1.PutResponse"> & {
    /**
     * Id of the version. `-` after `no_append`.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * Time of the commit, exact to the microsecond.
     *
     * @generated from field: google.protobuf.Timestamp timestamp = 2;
     */
    timestamp?: Timestamp | undefined;
    /**
     * The new version, as in Entry.
     *
     * @generated from field: string version = 3;
     */
    version: string;
};
/**
 * Describes the message hedgerow.v1.PutResponse.
 * Use `create(PutResponseSchema)` to create a new message.
 */
declare const PutResponseSchema: GenMessage<PutResponse>;
/**
 * @generated from message hedgerow.v1.TransactRequest
 */
type TransactRequest = Message<"hedgerow.v1.TransactRequest"> & {
    /**
     * Conditions that must all hold, at most one for each key. If the transaction's `id` exists with the same values, the
     * call succeeds without this check, since it repeats an earlier call.
     *
     * @generated from field: repeated hedgerow.v1.KeyCondition conditions = 1;
     */
    conditions: KeyCondition[];
    /**
     * New values. `puts` and `deletes` together need at least one key, and may name each key once.
     *
     * @generated from field: repeated hedgerow.v1.KeyPut puts = 2;
     */
    puts: KeyPut[];
    /**
     * Keys to delete.
     *
     * @generated from field: repeated string deletes = 3;
     */
    deletes: string[];
    /**
     * Your id for all new versions, as in PutRequest.
     *
     * @generated from field: string id = 4;
     */
    id: string;
    /**
     * Writes only if the lock has this token, as in PutRequest. The lock also owns the `ephemeral` keys.
     *
     * @generated from field: hedgerow.v1.Fence fence = 5;
     */
    fence?: Fence | undefined;
    /**
     * As in PutRequest.
     *
     * @generated from field: bool direct_write = 6;
     */
    directWrite: boolean;
    /**
     * As in PutRequest. Only for one put, with no `deletes` and no condition on another key.
     *
     * @generated from field: bool no_append = 7;
     */
    noAppend: boolean;
    /**
     * As in PutRequest.
     *
     * @generated from field: google.protobuf.Timestamp valid_until = 8;
     */
    validUntil?: Timestamp | undefined;
    /**
     * For imports: stores the values under state prefixes as they are, even if they are no valid states. A token with a
     * scope must not set it.
     *
     * @generated from field: optional bool restores = 9;
     */
    restores?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.TransactRequest.
 * Use `create(TransactRequestSchema)` to create a new message.
 */
declare const TransactRequestSchema: GenMessage<TransactRequest>;
/**
 * @generated from message hedgerow.v1.KeyCondition
 */
type KeyCondition = Message<"hedgerow.v1.KeyCondition"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * The `version` that the key's newest entry must have. Empty: the key must be absent or deleted.
     *
     * @generated from field: string version = 2;
     */
    version: string;
};
/**
 * Describes the message hedgerow.v1.KeyCondition.
 * Use `create(KeyConditionSchema)` to create a new message.
 */
declare const KeyConditionSchema: GenMessage<KeyCondition>;
/**
 * @generated from message hedgerow.v1.KeyPut
 */
type KeyPut = Message<"hedgerow.v1.KeyPut"> & {
    /**
     * As in PutRequest.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Maximum 2 MiB.
     *
     * @generated from field: string value = 2;
     */
    value: string;
    /**
     * Time after which the key is purged, 1 second to 3,650 days. A later put replaces the `ttl`, or removes it if that
     * put has none. Unset: the key stays.
     *
     * @generated from field: google.protobuf.Duration ttl = 3;
     */
    ttl?: Duration | undefined;
    /**
     * Purges the key when the lock in `TransactRequest.fence` is released or lost. Excludes `ttl`.
     *
     * Without a fence the key belongs to the called node, not to you. It then outlives your process, and is purged when
     * that node stops or loses its lease. To tie a key to your process, hold a lock and name it in `fence`.
     *
     * @generated from field: bool ephemeral = 4;
     */
    ephemeral: boolean;
};
/**
 * Describes the message hedgerow.v1.KeyPut.
 * Use `create(KeyPutSchema)` to create a new message.
 */
declare const KeyPutSchema: GenMessage<KeyPut>;
/**
 * @generated from message hedgerow.v1.TransactResponse
 */
type TransactResponse = Message<"hedgerow.v1.TransactResponse"> & {
    /**
     * Id of all new versions. `-` after `no_append`.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * Time of the commit, exact to the microsecond.
     *
     * @generated from field: google.protobuf.Timestamp timestamp = 2;
     */
    timestamp?: Timestamp | undefined;
    /**
     * The new version of each written key, as in Entry.
     *
     * @generated from field: string version = 3;
     */
    version: string;
};
/**
 * Describes the message hedgerow.v1.TransactResponse.
 * Use `create(TransactResponseSchema)` to create a new message.
 */
declare const TransactResponseSchema: GenMessage<TransactResponse>;
/**
 * @generated from message hedgerow.v1.DeleteRequest
 */
type DeleteRequest = Message<"hedgerow.v1.DeleteRequest"> & {
    /**
     * The key to delete. Give either `key` or `prefix`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Deletes all keys that begin with this prefix, which must end with `/` or `:`. Excludes `key`, `id` and `if_version`.
     *
     * @generated from field: string prefix = 2;
     */
    prefix: string;
    /**
     * Your id for the deletion, as in PutRequest. A repeated call with the same id does not delete a newer value.
     *
     * @generated from field: string id = 3;
     */
    id: string;
    /**
     * As in PutRequest.
     *
     * @generated from field: optional string if_version = 4;
     */
    ifVersion?: string | undefined;
    /**
     * As in PutRequest.
     *
     * @generated from field: hedgerow.v1.Fence fence = 5;
     */
    fence?: Fence | undefined;
    /**
     * As in PutRequest.
     *
     * @generated from field: bool direct_write = 6;
     */
    directWrite: boolean;
    /**
     * As in PutRequest. For a prefix it limits the first step.
     *
     * @generated from field: google.protobuf.Timestamp valid_until = 7;
     */
    validUntil?: Timestamp | undefined;
    /**
     * Allows a `prefix` with any ending. Then `customers/7` includes `customers/70`.
     *
     * @generated from field: optional bool partial = 8;
     */
    partial?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.DeleteRequest.
 * Use `create(DeleteRequestSchema)` to create a new message.
 */
declare const DeleteRequestSchema: GenMessage<DeleteRequest>;
/**
 * @generated from message hedgerow.v1.DeleteResponse
 */
type DeleteResponse = Message<"hedgerow.v1.DeleteResponse"> & {
    /**
     * Id of the deletion. Empty for a prefix.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * Time of the commit, exact to the microsecond. Absent for a prefix.
     *
     * @generated from field: google.protobuf.Timestamp timestamp = 2;
     */
    timestamp?: Timestamp | undefined;
    /**
     * Version of the deletion, as in Entry. Empty for a prefix.
     *
     * @generated from field: string version = 3;
     */
    version: string;
    /**
     * Number of keys that this call deleted by prefix. Absent for a key.
     *
     * @generated from field: optional uint32 count = 4;
     */
    count?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.DeleteResponse.
 * Use `create(DeleteResponseSchema)` to create a new message.
 */
declare const DeleteResponseSchema: GenMessage<DeleteResponse>;
/**
 * The fields are those of DeleteRequest.
 *
 * @generated from message hedgerow.v1.PurgeRequest
 */
type PurgeRequest = Message<"hedgerow.v1.PurgeRequest"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: string prefix = 2;
     */
    prefix: string;
    /**
     * @generated from field: string id = 3;
     */
    id: string;
    /**
     * @generated from field: optional string if_version = 4;
     */
    ifVersion?: string | undefined;
    /**
     * @generated from field: hedgerow.v1.Fence fence = 5;
     */
    fence?: Fence | undefined;
    /**
     * @generated from field: bool direct_write = 6;
     */
    directWrite: boolean;
    /**
     * @generated from field: google.protobuf.Timestamp valid_until = 7;
     */
    validUntil?: Timestamp | undefined;
    /**
     * @generated from field: optional bool partial = 8;
     */
    partial?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.PurgeRequest.
 * Use `create(PurgeRequestSchema)` to create a new message.
 */
declare const PurgeRequestSchema: GenMessage<PurgeRequest>;
/**
 * The fields are those of DeleteResponse. `count` includes deleted keys that still had a history.
 *
 * @generated from message hedgerow.v1.PurgeResponse
 */
type PurgeResponse = Message<"hedgerow.v1.PurgeResponse"> & {
    /**
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * @generated from field: google.protobuf.Timestamp timestamp = 2;
     */
    timestamp?: Timestamp | undefined;
    /**
     * @generated from field: string version = 3;
     */
    version: string;
    /**
     * @generated from field: optional uint32 count = 4;
     */
    count?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.PurgeResponse.
 * Use `create(PurgeResponseSchema)` to create a new message.
 */
declare const PurgeResponseSchema: GenMessage<PurgeResponse>;
/**
 * @generated from message hedgerow.v1.GetRequest
 */
type GetRequest = Message<"hedgerow.v1.GetRequest"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * 0: the newest version, or none if the key is deleted. N > 0: the newest N versions. -1: all versions. -2: the oldest
     * version. Any other value: as 0. With N and -1, deletions count as versions and have `deleted`.
     *
     * @generated from field: int64 limit = 2;
     */
    limit: bigint;
    /**
     * Unset: returns all requested versions in one response, maximum 12 MiB. Set: returns a page of at most 1 MiB, or one
     * version. Send an empty token for the first page. Then send `next_page_token` of the last response, with the same
     * `key` and `limit`.
     *
     * The pages may miss a version that a Put with `no_append` replaces while you read them.
     *
     * @generated from field: optional string page_token = 3;
     */
    pageToken?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.GetRequest.
 * Use `create(GetRequestSchema)` to create a new message.
 */
declare const GetRequestSchema: GenMessage<GetRequest>;
/**
 * @generated from message hedgerow.v1.GetResponse
 */
type GetResponse = Message<"hedgerow.v1.GetResponse"> & {
    /**
     * @generated from field: repeated hedgerow.v1.Entry entries = 1;
     */
    entries: Entry[];
    /**
     * Token for the next page. Empty after the last page. Absent if the request has no `page_token`.
     *
     * @generated from field: optional string next_page_token = 2;
     */
    nextPageToken?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.GetResponse.
 * Use `create(GetResponseSchema)` to create a new message.
 */
declare const GetResponseSchema: GenMessage<GetResponse>;
/**
 * One version of a key.
 *
 * @generated from message hedgerow.v1.Entry
 */
type Entry = Message<"hedgerow.v1.Entry"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: string value = 2;
     */
    value: string;
    /**
     * Time of the commit, exact to the microsecond.
     *
     * @generated from field: google.protobuf.Timestamp timestamp = 3;
     */
    timestamp?: Timestamp | undefined;
    /**
     * Id of the version. `-` for the version that Puts with `no_append` replace.
     *
     * @generated from field: string id = 4;
     */
    id: string;
    /**
     * Address of the node that wrote the version.
     *
     * @generated from field: string leader = 5;
     */
    leader: string;
    /**
     * The text for conditions such as `if_version`. It differs for each write of a key, also with `no_append`. It is then
     * `id`, or for the id `-`: `-@` and `timestamp` in microseconds since the epoch. `-` alone would match every value.
     *
     * @generated from field: string version = 6;
     */
    version: string;
    /**
     * Whether this version marks a deletion, a purge or an expiry. The value is then empty.
     *
     * @generated from field: bool deleted = 7;
     */
    deleted: boolean;
    /**
     * Time from `timestamp` until the key expires. Absent if the version has no ttl.
     *
     * @generated from field: google.protobuf.Duration ttl = 8;
     */
    ttl?: Duration | undefined;
    /**
     * Whether the key ends with its lock or node.
     *
     * @generated from field: bool ephemeral = 9;
     */
    ephemeral: boolean;
};
/**
 * Describes the message hedgerow.v1.Entry.
 * Use `create(EntrySchema)` to create a new message.
 */
declare const EntrySchema: GenMessage<Entry>;
/**
 * @generated from message hedgerow.v1.ListRequest
 */
type ListRequest = Message<"hedgerow.v1.ListRequest"> & {
    /**
     * Returns only keys that begin with this prefix. Empty: all keys.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Maximum entries in the response, 1 to 1,000. 0: 1,000.
     *
     * @generated from field: uint32 limit = 2;
     */
    limit: number;
    /**
     * Empty for the first page. Then `next_page_token` of the last response, with the same `prefix`.
     *
     * @generated from field: string page_token = 3;
     */
    pageToken: string;
    /**
     * If the snapshot of `page_token` has expired, continues after the same key in a new snapshot. No key comes twice,
     * but the pages are then of several moments, and have different cursors.
     *
     * @generated from field: optional bool renew_snapshot = 4;
     */
    renewSnapshot?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.ListRequest.
 * Use `create(ListRequestSchema)` to create a new message.
 */
declare const ListRequestSchema: GenMessage<ListRequest>;
/**
 * @generated from message hedgerow.v1.ListResponse
 */
type ListResponse = Message<"hedgerow.v1.ListResponse"> & {
    /**
     * One version of each key, in the database's own order. Any page may have fewer entries than `limit`. A page is empty
     * only at the end, or if skipping deleted keys has taken most of the call's time.
     *
     * @generated from field: repeated hedgerow.v1.Entry entries = 1;
     */
    entries: Entry[];
    /**
     * Position of the snapshot that all pages are from. WatchPrefix with this cursor sends all later changes.
     *
     * @generated from field: string cursor = 2;
     */
    cursor: string;
    /**
     * Token for the next page. Empty after the last page.
     *
     * @generated from field: string next_page_token = 3;
     */
    nextPageToken: string;
};
/**
 * Describes the message hedgerow.v1.ListResponse.
 * Use `create(ListResponseSchema)` to create a new message.
 */
declare const ListResponseSchema: GenMessage<ListResponse>;
/**
 * @generated from message hedgerow.v1.KeysRequest
 */
type KeysRequest = Message<"hedgerow.v1.KeysRequest"> & {
    /**
     * Returns only keys that begin with this prefix. Empty: all keys.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Maximum keys in the response, 1 to 1,000. 0: 1,000.
     *
     * @generated from field: uint32 limit = 2;
     */
    limit: number;
    /**
     * Empty for the first page. Then `next_page_token` of the last response, with the same `prefix`.
     *
     * @generated from field: string page_token = 3;
     */
    pageToken: string;
};
/**
 * Describes the message hedgerow.v1.KeysRequest.
 * Use `create(KeysRequestSchema)` to create a new message.
 */
declare const KeysRequestSchema: GenMessage<KeysRequest>;
/**
 * @generated from message hedgerow.v1.KeysResponse
 */
type KeysResponse = Message<"hedgerow.v1.KeysResponse"> & {
    /**
     * Keys in the database's own order. A page may be short or empty, as in ListResponse.
     *
     * @generated from field: repeated hedgerow.v1.KeyInfo keys = 1;
     */
    keys: KeyInfo[];
    /**
     * Token for the next page. Empty after the last page.
     *
     * @generated from field: string next_page_token = 2;
     */
    nextPageToken: string;
};
/**
 * Describes the message hedgerow.v1.KeysResponse.
 * Use `create(KeysResponseSchema)` to create a new message.
 */
declare const KeysResponseSchema: GenMessage<KeysResponse>;
/**
 * @generated from message hedgerow.v1.KeyInfo
 */
type KeyInfo = Message<"hedgerow.v1.KeyInfo"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Time of the key's oldest version that still exists.
     *
     * @generated from field: google.protobuf.Timestamp oldest = 2;
     */
    oldest?: Timestamp | undefined;
    /**
     * Time of the key's newest version.
     *
     * @generated from field: google.protobuf.Timestamp newest = 3;
     */
    newest?: Timestamp | undefined;
};
/**
 * Describes the message hedgerow.v1.KeyInfo.
 * Use `create(KeyInfoSchema)` to create a new message.
 */
declare const KeyInfoSchema: GenMessage<KeyInfo>;
/**
 * @generated from message hedgerow.v1.SendRequest
 */
type SendRequest = Message<"hedgerow.v1.SendRequest"> & {
    /**
     * The message. Maximum 4 MiB, or the nodes' `--max-message`.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.SendRequest.
 * Use `create(SendRequestSchema)` to create a new message.
 */
declare const SendRequestSchema: GenMessage<SendRequest>;
/**
 * @generated from message hedgerow.v1.SendResponse
 */
type SendResponse = Message<"hedgerow.v1.SendResponse"> & {
    /**
     * The handler's reply.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.SendResponse.
 * Use `create(SendResponseSchema)` to create a new message.
 */
declare const SendResponseSchema: GenMessage<SendResponse>;
/**
 * @generated from message hedgerow.v1.OwnerRequest
 */
type OwnerRequest = Message<"hedgerow.v1.OwnerRequest"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
};
/**
 * Describes the message hedgerow.v1.OwnerRequest.
 * Use `create(OwnerRequestSchema)` to create a new message.
 */
declare const OwnerRequestSchema: GenMessage<OwnerRequest>;
/**
 * @generated from message hedgerow.v1.OwnerResponse
 */
type OwnerResponse = Message<"hedgerow.v1.OwnerResponse"> & {
    /**
     * Address of the member that should own the key. Empty if the node knows no owner.
     *
     * @generated from field: string owner = 1;
     */
    owner: string;
    /**
     * Number of the key's shard, from 0.
     *
     * @generated from field: uint32 shard = 2;
     */
    shard: number;
    /**
     * Number of shards in the cluster.
     *
     * @generated from field: uint32 shards = 3;
     */
    shards: number;
    /**
     * Name of the shard's lock. The holder of this lock owns the key. Use the name in PutRequest.fence.
     *
     * @generated from field: string lock = 4;
     */
    lock: string;
    /**
     * Fencing token with which the called node holds the lock: decimal microseconds since the epoch. Empty if the called
     * node does not own the key.
     *
     * @generated from field: string token = 5;
     */
    token: string;
    /**
     * Address of the member to which an Envoy gateway with the Maglev policy sends the key. This holds if the gateway
     * hashes only the key, and its table size equals `shards`.
     *
     * @generated from field: string maglev_owner = 6;
     */
    maglevOwner: string;
};
/**
 * Describes the message hedgerow.v1.OwnerResponse.
 * Use `create(OwnerResponseSchema)` to create a new message.
 */
declare const OwnerResponseSchema: GenMessage<OwnerResponse>;
/**
 * @generated from message hedgerow.v1.SendToOwnerRequest
 */
type SendToOwnerRequest = Message<"hedgerow.v1.SendToOwnerRequest"> & {
    /**
     * The key whose owner gets the message.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * The message. Maximum 4 MiB, or the nodes' `--max-message`.
     *
     * @generated from field: bytes data = 2;
     */
    data: Uint8Array;
    /**
     * Delivery.callers of the message whose handler makes this call. The node finds cycles with them.
     *
     * @generated from field: optional string callers = 3;
     */
    callers?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.SendToOwnerRequest.
 * Use `create(SendToOwnerRequestSchema)` to create a new message.
 */
declare const SendToOwnerRequestSchema: GenMessage<SendToOwnerRequest>;
/**
 * @generated from message hedgerow.v1.SendToOwnerResponse
 */
type SendToOwnerResponse = Message<"hedgerow.v1.SendToOwnerResponse"> & {
    /**
     * The handler's reply.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.SendToOwnerResponse.
 * Use `create(SendToOwnerResponseSchema)` to create a new message.
 */
declare const SendToOwnerResponseSchema: GenMessage<SendToOwnerResponse>;
/**
 * @generated from message hedgerow.v1.SendToOwnerOnceRequest
 */
type SendToOwnerOnceRequest = Message<"hedgerow.v1.SendToOwnerOnceRequest"> & {
    /**
     * As in SendToOwnerRequest.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: bytes data = 2;
     */
    data: Uint8Array;
    /**
     * @generated from field: optional string callers = 3;
     */
    callers?: string | undefined;
    /**
     * The call's id, of 1 to 256 bytes. It belongs to the key.
     *
     * @generated from field: string id = 4;
     */
    id: string;
    /**
     * How long the result is kept, from 1 s to 3,650 days. Absent: a day.
     *
     * @generated from field: google.protobuf.Duration id_ttl = 5;
     */
    idTtl?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.SendToOwnerOnceRequest.
 * Use `create(SendToOwnerOnceRequestSchema)` to create a new message.
 */
declare const SendToOwnerOnceRequestSchema: GenMessage<SendToOwnerOnceRequest>;
/**
 * @generated from message hedgerow.v1.SendToOwnerOnceResponse
 */
type SendToOwnerOnceResponse = Message<"hedgerow.v1.SendToOwnerOnceResponse"> & {
    /**
     * The handler's reply to the first call with this id.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.SendToOwnerOnceResponse.
 * Use `create(SendToOwnerOnceResponseSchema)` to create a new message.
 */
declare const SendToOwnerOnceResponseSchema: GenMessage<SendToOwnerOnceResponse>;
/**
 * @generated from message hedgerow.v1.BroadcastRequest
 */
type BroadcastRequest = Message<"hedgerow.v1.BroadcastRequest"> & {
    /**
     * The message. Maximum 4 MiB, or the nodes' `--max-message`.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
    /**
     * Leaves out the called node.
     *
     * @generated from field: bool skip_self = 2;
     */
    skipSelf: boolean;
    /**
     * Addresses of the members that get the message. Addresses of unknown members are ignored. Empty: all members.
     *
     * @generated from field: repeated string only_send_to = 3;
     */
    onlySendTo: string[];
};
/**
 * Describes the message hedgerow.v1.BroadcastRequest.
 * Use `create(BroadcastRequestSchema)` to create a new message.
 */
declare const BroadcastRequestSchema: GenMessage<BroadcastRequest>;
/**
 * @generated from message hedgerow.v1.BroadcastResponse
 */
type BroadcastResponse = Message<"hedgerow.v1.BroadcastResponse"> & {
    /**
     * Address of the member that sent the reply, or that failed.
     *
     * @generated from field: string node = 1;
     */
    node: string;
    /**
     * @generated from oneof hedgerow.v1.BroadcastResponse.outcome
     */
    outcome: {
        /**
         * The handler's reply.
         *
         * @generated from field: bytes data = 2;
         */
        value: Uint8Array;
        case: "data";
    } | {
        /**
         * Error message of the member that failed. The member may have handled the message.
         *
         * @generated from field: string error = 3;
         */
        value: string;
        case: "error";
    } | {
        case: undefined;
        value?: undefined;
    };
    /**
     * With `error`: Hedgerow's error code, such as `handler_failed`.
     *
     * @generated from field: optional string error_code = 4;
     */
    errorCode?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.BroadcastResponse.
 * Use `create(BroadcastResponseSchema)` to create a new message.
 */
declare const BroadcastResponseSchema: GenMessage<BroadcastResponse>;
/**
 * @generated from message hedgerow.v1.StreamToLeaderRequest
 */
type StreamToLeaderRequest = Message<"hedgerow.v1.StreamToLeaderRequest"> & {
    /**
     * @generated from oneof hedgerow.v1.StreamToLeaderRequest.part
     */
    part: {
        /**
         * A message for the handler. Maximum 4 MiB, or the nodes' `--max-message`.
         *
         * @generated from field: bytes data = 1;
         */
        value: Uint8Array;
        case: "data";
    } | {
        /**
         * Options of the stream. Only the first request may have them. The node opens the stream when it gets the first
         * request, or the end of your requests.
         *
         * @generated from field: hedgerow.v1.StreamToLeaderOpen open = 2;
         */
        value: StreamToLeaderOpen;
        case: "open";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.StreamToLeaderRequest.
 * Use `create(StreamToLeaderRequestSchema)` to create a new message.
 */
declare const StreamToLeaderRequestSchema: GenMessage<StreamToLeaderRequest>;
/**
 * @generated from message hedgerow.v1.StreamToLeaderOpen
 */
type StreamToLeaderOpen = Message<"hedgerow.v1.StreamToLeaderOpen"> & {
    /**
     * Data for the handler, maximum 16 KiB. The node adds an `id` if there is none.
     *
     * @generated from field: map<string, string> metadata = 1;
     */
    metadata: {
        [key: string]: string;
    };
};
/**
 * Describes the message hedgerow.v1.StreamToLeaderOpen.
 * Use `create(StreamToLeaderOpenSchema)` to create a new message.
 */
declare const StreamToLeaderOpenSchema: GenMessage<StreamToLeaderOpen>;
/**
 * @generated from message hedgerow.v1.StreamToLeaderResponse
 */
type StreamToLeaderResponse = Message<"hedgerow.v1.StreamToLeaderResponse"> & {
    /**
     * A message of the handler.
     *
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.StreamToLeaderResponse.
 * Use `create(StreamToLeaderResponseSchema)` to create a new message.
 */
declare const StreamToLeaderResponseSchema: GenMessage<StreamToLeaderResponse>;
/**
 * @generated from message hedgerow.v1.StreamBroadcastRequest
 */
type StreamBroadcastRequest = Message<"hedgerow.v1.StreamBroadcastRequest"> & {
    /**
     * @generated from oneof hedgerow.v1.StreamBroadcastRequest.part
     */
    part: {
        /**
         * A message for the handlers. Maximum 4 MiB, or the nodes' `--max-message`.
         *
         * @generated from field: bytes data = 1;
         */
        value: Uint8Array;
        case: "data";
    } | {
        /**
         * Options of the stream. Only the first request may have them. The node opens the streams when it gets the first
         * request, or the end of your requests.
         *
         * @generated from field: hedgerow.v1.StreamBroadcastOpen open = 2;
         */
        value: StreamBroadcastOpen;
        case: "open";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.StreamBroadcastRequest.
 * Use `create(StreamBroadcastRequestSchema)` to create a new message.
 */
declare const StreamBroadcastRequestSchema: GenMessage<StreamBroadcastRequest>;
/**
 * @generated from message hedgerow.v1.StreamBroadcastOpen
 */
type StreamBroadcastOpen = Message<"hedgerow.v1.StreamBroadcastOpen"> & {
    /**
     * Data for the handlers, maximum 16 KiB. The node adds an `id` if there is none.
     *
     * @generated from field: map<string, string> metadata = 1;
     */
    metadata: {
        [key: string]: string;
    };
    /**
     * Leaves out the called node.
     *
     * @generated from field: bool skip_self = 2;
     */
    skipSelf: boolean;
    /**
     * Addresses of the members that get the stream. Addresses of unknown members are ignored. Empty: all members.
     *
     * @generated from field: repeated string only_send_to = 3;
     */
    onlySendTo: string[];
};
/**
 * Describes the message hedgerow.v1.StreamBroadcastOpen.
 * Use `create(StreamBroadcastOpenSchema)` to create a new message.
 */
declare const StreamBroadcastOpenSchema: GenMessage<StreamBroadcastOpen>;
/**
 * @generated from message hedgerow.v1.StreamBroadcastResponse
 */
type StreamBroadcastResponse = Message<"hedgerow.v1.StreamBroadcastResponse"> & {
    /**
     * Address of the member that sent the message, or whose stream failed.
     *
     * @generated from field: string node = 1;
     */
    node: string;
    /**
     * @generated from oneof hedgerow.v1.StreamBroadcastResponse.outcome
     */
    outcome: {
        /**
         * A message of the member's handler.
         *
         * @generated from field: bytes data = 2;
         */
        value: Uint8Array;
        case: "data";
    } | {
        /**
         * Reason why the member's stream failed. This is the last response of the member.
         *
         * @generated from field: hedgerow.v1.StreamFailure failure = 3;
         */
        value: StreamFailure;
        case: "failure";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.StreamBroadcastResponse.
 * Use `create(StreamBroadcastResponseSchema)` to create a new message.
 */
declare const StreamBroadcastResponseSchema: GenMessage<StreamBroadcastResponse>;
/**
 * @generated from message hedgerow.v1.StreamFailure
 */
type StreamFailure = Message<"hedgerow.v1.StreamFailure"> & {
    /**
     * Hedgerow's error code, such as `handler_failed`.
     *
     * @generated from field: string code = 1;
     */
    code: string;
    /**
     * @generated from field: string message = 2;
     */
    message: string;
};
/**
 * Describes the message hedgerow.v1.StreamFailure.
 * Use `create(StreamFailureSchema)` to create a new message.
 */
declare const StreamFailureSchema: GenMessage<StreamFailure>;
/**
 * Messages or records, in the layout of an Arrow Binary column. An absent batch is empty.
 *
 * @generated from message hedgerow.v1.ByteBatch
 */
type ByteBatch = Message<"hedgerow.v1.ByteBatch"> & {
    /**
     * The bytes of all items, one after another.
     *
     * @generated from field: bytes values = 1;
     */
    values: Uint8Array;
    /**
     * One more than there are items, as 32-bit little-endian integers: item `i` is `values` from offset `i` to offset
     * `i + 1`. The first is 0, and the last is the length of `values`. Empty if there are no items.
     *
     * @generated from field: bytes offsets = 2;
     */
    offsets: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.ByteBatch.
 * Use `create(ByteBatchSchema)` to create a new message.
 */
declare const ByteBatchSchema: GenMessage<ByteBatch>;
/**
 * @generated from message hedgerow.v1.OpenStreamRequest
 */
type OpenStreamRequest = Message<"hedgerow.v1.OpenStreamRequest"> & {
    /**
     * Data for the handlers, maximum 16 KiB. The node adds an `id` if there is none.
     *
     * @generated from field: map<string, string> metadata = 1;
     */
    metadata: {
        [key: string]: string;
    };
    /**
     * Present: the stream goes to all members. Absent: to the leader.
     *
     * @generated from field: hedgerow.v1.StreamMembers members = 2;
     */
    members?: StreamMembers | undefined;
    /**
     * Maximum time for which a stream to the leader waits for a leader and its handler. It does not limit the open
     * stream. Unset: two leases of the leader, and at least 10 seconds.
     *
     * @generated from field: google.protobuf.Duration accept_timeout = 3;
     */
    acceptTimeout?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.OpenStreamRequest.
 * Use `create(OpenStreamRequestSchema)` to create a new message.
 */
declare const OpenStreamRequestSchema: GenMessage<OpenStreamRequest>;
/**
 * The members that get a stream.
 *
 * @generated from message hedgerow.v1.StreamMembers
 */
type StreamMembers = Message<"hedgerow.v1.StreamMembers"> & {
    /**
     * Leaves out the called node.
     *
     * @generated from field: bool skip_self = 1;
     */
    skipSelf: boolean;
    /**
     * Addresses of the members. Addresses of unknown members are ignored. Empty: all members.
     *
     * @generated from field: repeated string only_send_to = 2;
     */
    onlySendTo: string[];
};
/**
 * Describes the message hedgerow.v1.StreamMembers.
 * Use `create(StreamMembersSchema)` to create a new message.
 */
declare const StreamMembersSchema: GenMessage<StreamMembers>;
/**
 * @generated from message hedgerow.v1.OpenStreamResponse
 */
type OpenStreamResponse = Message<"hedgerow.v1.OpenStreamResponse"> & {
    /**
     * Id of the stream, for its other calls.
     *
     * @generated from field: string stream = 1;
     */
    stream: string;
    /**
     * Maximum bytes of a message.
     *
     * @generated from field: uint32 max_message_bytes = 2;
     */
    maxMessageBytes: number;
    /**
     * See WriteStreamResponse.batch_bytes.
     *
     * @generated from field: uint32 batch_bytes = 3;
     */
    batchBytes: number;
};
/**
 * Describes the message hedgerow.v1.OpenStreamResponse.
 * Use `create(OpenStreamResponseSchema)` to create a new message.
 */
declare const OpenStreamResponseSchema: GenMessage<OpenStreamResponse>;
/**
 * @generated from message hedgerow.v1.WriteStreamRequest
 */
type WriteStreamRequest = Message<"hedgerow.v1.WriteStreamRequest"> & {
    /**
     * OpenStreamResponse.stream, or DeliveredStream.id.
     *
     * @generated from field: string stream = 1;
     */
    stream: string;
    /**
     * Number of this batch: 1 for the first, and one more after each that was accepted.
     *
     * @generated from field: uint64 sequence = 2;
     */
    sequence: bigint;
    /**
     * Values and offsets together have at most 1 MiB, unless there is only one message.
     *
     * @generated from field: hedgerow.v1.ByteBatch messages = 3;
     */
    messages?: ByteBatch | undefined;
    /**
     * Whether these are the last messages. A handler does not set this: its DeliveryResult ends the stream.
     *
     * @generated from field: bool end = 4;
     */
    end: boolean;
    /**
     * Whether you follow `full` with ReadStreamRequest.offered_bytes. The node may then respond with `full` at once.
     *
     * @generated from field: optional bool offers = 5;
     */
    offers?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.WriteStreamRequest.
 * Use `create(WriteStreamRequestSchema)` to create a new message.
 */
declare const WriteStreamRequestSchema: GenMessage<WriteStreamRequest>;
/**
 * @generated from message hedgerow.v1.WriteStreamResponse
 */
type WriteStreamResponse = Message<"hedgerow.v1.WriteStreamResponse"> & {
    /**
     * Whether the node has the batch. If neither this nor `closed` is set, send the same request again.
     *
     * @generated from field: bool accepted = 1;
     */
    accepted: boolean;
    /**
     * Whether the other side takes no more messages. ReadStream has the reason.
     *
     * @generated from field: bool closed = 2;
     */
    closed: boolean;
    /**
     * Whether the node cannot take the batch yet. To send it less often, first wait with ReadStreamRequest.offered_bytes.
     *
     * @generated from field: bool full = 3;
     */
    full: boolean;
    /**
     * Advice for later batches of several messages: the node takes up to these bytes in one piece, even while it is short
     * of memory. 0: any batch.
     *
     * @generated from field: uint32 batch_bytes = 4;
     */
    batchBytes: number;
};
/**
 * Describes the message hedgerow.v1.WriteStreamResponse.
 * Use `create(WriteStreamResponseSchema)` to create a new message.
 */
declare const WriteStreamResponseSchema: GenMessage<WriteStreamResponse>;
/**
 * @generated from message hedgerow.v1.ReadStreamRequest
 */
type ReadStreamRequest = Message<"hedgerow.v1.ReadStreamRequest"> & {
    /**
     * OpenStreamResponse.stream, or DeliveredStream.id.
     *
     * @generated from field: string stream = 1;
     */
    stream: string;
    /**
     * Number of the response: 1 for the first, and one more after each that you have received, even an empty one.
     * 0 reads nothing, but keeps the stream alive.
     *
     * @generated from field: uint64 sequence = 2;
     */
    sequence: bigint;
    /**
     * With `sequence` 0: number of a response that you have, and which the node may drop.
     *
     * @generated from field: optional uint64 received = 3;
     */
    received?: bigint | undefined;
    /**
     * With `sequence` 0: size of the first message of a batch that is large or got `full`, at least 1. The call then
     * waits up to 2 seconds until the node can take that batch.
     *
     * @generated from field: optional uint32 offered_bytes = 4;
     */
    offeredBytes?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.ReadStreamRequest.
 * Use `create(ReadStreamRequestSchema)` to create a new message.
 */
declare const ReadStreamRequestSchema: GenMessage<ReadStreamRequest>;
/**
 * @generated from message hedgerow.v1.ReadStreamResponse
 */
type ReadStreamResponse = Message<"hedgerow.v1.ReadStreamResponse"> & {
    /**
     * The messages: together at most 1 MiB and one more message. Empty if none came in time.
     *
     * @generated from field: repeated hedgerow.v1.StreamPart parts = 1;
     */
    parts: StreamPart[];
    /**
     * Whether nothing follows these parts. Without `failure`, you have all messages of the other side.
     *
     * @generated from field: bool end = 2;
     */
    end: boolean;
    /**
     * With `end`: why the stream failed.
     *
     * @generated from field: hedgerow.v1.StreamFailure failure = 3;
     */
    failure?: StreamFailure | undefined;
    /**
     * Whether no message came in time, and the stream's node serves AwaitStreams.
     *
     * @generated from field: bool idle = 4;
     */
    idle: boolean;
    /**
     * Whether the node is short of memory. Unless you ask for the next response at once, confirm this one with `received`.
     *
     * @generated from field: bool wants_receipt = 5;
     */
    wantsReceipt: boolean;
    /**
     * After `offered_bytes`: whether the node still cannot take the batch. Offer it again.
     *
     * @generated from field: bool full = 6;
     */
    full: boolean;
};
/**
 * Describes the message hedgerow.v1.ReadStreamResponse.
 * Use `create(ReadStreamResponseSchema)` to create a new message.
 */
declare const ReadStreamResponseSchema: GenMessage<ReadStreamResponse>;
/**
 * @generated from message hedgerow.v1.AwaitStreamsRequest
 */
type AwaitStreamsRequest = Message<"hedgerow.v1.AwaitStreamsRequest"> & {
    /**
     * 1 to 1,024 ids that have the same text after their `@`.
     *
     * @generated from field: repeated string streams = 1;
     */
    streams: string[];
};
/**
 * Describes the message hedgerow.v1.AwaitStreamsRequest.
 * Use `create(AwaitStreamsRequestSchema)` to create a new message.
 */
declare const AwaitStreamsRequestSchema: GenMessage<AwaitStreamsRequest>;
/**
 * @generated from message hedgerow.v1.AwaitStreamsResponse
 */
type AwaitStreamsResponse = Message<"hedgerow.v1.AwaitStreamsResponse"> & {
    /**
     * The ids of the streams that have messages, have ended, or are unknown.
     *
     * @generated from field: repeated string ready = 1;
     */
    ready: string[];
};
/**
 * Describes the message hedgerow.v1.AwaitStreamsResponse.
 * Use `create(AwaitStreamsResponseSchema)` to create a new message.
 */
declare const AwaitStreamsResponseSchema: GenMessage<AwaitStreamsResponse>;
/**
 * Consecutive messages of one sender.
 *
 * @generated from message hedgerow.v1.StreamPart
 */
type StreamPart = Message<"hedgerow.v1.StreamPart"> & {
    /**
     * In the replies to a stream to all members: the address of the member. Otherwise empty.
     *
     * @generated from field: string node = 1;
     */
    node: string;
    /**
     * @generated from field: hedgerow.v1.ByteBatch messages = 2;
     */
    messages?: ByteBatch | undefined;
    /**
     * Why this member's stream failed after these messages. The other members continue.
     *
     * @generated from field: hedgerow.v1.StreamFailure failure = 3;
     */
    failure?: StreamFailure | undefined;
};
/**
 * Describes the message hedgerow.v1.StreamPart.
 * Use `create(StreamPartSchema)` to create a new message.
 */
declare const StreamPartSchema: GenMessage<StreamPart>;
/**
 * @generated from message hedgerow.v1.CloseStreamRequest
 */
type CloseStreamRequest = Message<"hedgerow.v1.CloseStreamRequest"> & {
    /**
     * OpenStreamResponse.stream.
     *
     * @generated from field: string stream = 1;
     */
    stream: string;
};
/**
 * Describes the message hedgerow.v1.CloseStreamRequest.
 * Use `create(CloseStreamRequestSchema)` to create a new message.
 */
declare const CloseStreamRequestSchema: GenMessage<CloseStreamRequest>;
/**
 * @generated from message hedgerow.v1.CloseStreamResponse
 */
type CloseStreamResponse = Message<"hedgerow.v1.CloseStreamResponse"> & {};
/**
 * Describes the message hedgerow.v1.CloseStreamResponse.
 * Use `create(CloseStreamResponseSchema)` to create a new message.
 */
declare const CloseStreamResponseSchema: GenMessage<CloseStreamResponse>;
/**
 * @generated from message hedgerow.v1.WatchLogRequest
 */
type WatchLogRequest = Message<"hedgerow.v1.WatchLogRequest"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Starts after the version with this id. Empty: starts with the oldest version. Unset: sends only new versions.
     *
     * @generated from field: optional string from_id = 2;
     */
    fromId?: string | undefined;
    /**
     * Sends a response without an entry after 8 seconds without a version. Set this behind a proxy, which may end idle
     * streams.
     *
     * @generated from field: bool heartbeats = 3;
     */
    heartbeats: boolean;
    /**
     * The `version` of the last entry that the watcher has seen, if that is a `no_append` version after `from_id`. The watch
     * fails with `expired` if a failover or restore has lost it, and no version follows. Nodes before 0.12.0 ignore this.
     *
     * @generated from field: optional string last_version = 4;
     */
    lastVersion?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.WatchLogRequest.
 * Use `create(WatchLogRequestSchema)` to create a new message.
 */
declare const WatchLogRequestSchema: GenMessage<WatchLogRequest>;
/**
 * @generated from message hedgerow.v1.WatchLogResponse
 */
type WatchLogResponse = Message<"hedgerow.v1.WatchLogResponse"> & {
    /**
     * Absent in a heartbeat.
     *
     * @generated from field: hedgerow.v1.Entry entry = 1;
     */
    entry?: Entry | undefined;
};
/**
 * Describes the message hedgerow.v1.WatchLogResponse.
 * Use `create(WatchLogResponseSchema)` to create a new message.
 */
declare const WatchLogResponseSchema: GenMessage<WatchLogResponse>;
/**
 * @generated from message hedgerow.v1.WatchPrefixRequest
 */
type WatchPrefixRequest = Message<"hedgerow.v1.WatchPrefixRequest"> & {
    /**
     * Sends only keys that begin with this prefix. Empty: all keys.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Continues after the response or List with this cursor. Empty: first sends the keys that exist.
     *
     * @generated from field: string cursor = 2;
     */
    cursor: string;
    /**
     * Repeats the last response without its entries after 8 idle seconds. Set this behind a proxy, which may end idle
     * streams.
     *
     * @generated from field: bool heartbeats = 3;
     */
    heartbeats: boolean;
    /**
     * Sets `elapsed` in each response, and sends a heartbeat after 2 idle seconds.
     *
     * @generated from field: optional bool timed = 4;
     */
    timed?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.WatchPrefixRequest.
 * Use `create(WatchPrefixRequestSchema)` to create a new message.
 */
declare const WatchPrefixRequestSchema: GenMessage<WatchPrefixRequest>;
/**
 * A batch of versions. It has all of a transaction's versions within the prefix, or none.
 *
 * @generated from message hedgerow.v1.WatchPrefixResponse
 */
type WatchPrefixResponse = Message<"hedgerow.v1.WatchPrefixResponse"> & {
    /**
     * Keys that exist, then changes in the order of their commits. May be empty. Maximum 1 MiB, or one entry.
     *
     * @generated from field: repeated hedgerow.v1.Entry entries = 1;
     */
    entries: Entry[];
    /**
     * Position after the last complete batch, for a new stream with the same prefix.
     *
     * @generated from field: string cursor = 2;
     */
    cursor: string;
    /**
     * Whether the watch has reached the end of the log. The entries so far then form a consistent snapshot.
     *
     * @generated from field: bool synced = 3;
     */
    synced: boolean;
    /**
     * Whether the batch exceeds 1 MiB and continues in the next response. Collect the entries until a response is not
     * `partial`.
     *
     * @generated from field: bool partial = 4;
     */
    partial: boolean;
    /**
     * Present while the node cannot read the database. The stream stays open, and continues by itself.
     *
     * @generated from field: hedgerow.v1.StreamFailure outage = 5;
     */
    outage?: StreamFailure | undefined;
    /**
     * With `timed`: time from the start of the stream until the node sent this response. If it grows more slowly than
     * the client's clock, the client is falling behind.
     *
     * @generated from field: google.protobuf.Duration elapsed = 6;
     */
    elapsed?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.WatchPrefixResponse.
 * Use `create(WatchPrefixResponseSchema)` to create a new message.
 */
declare const WatchPrefixResponseSchema: GenMessage<WatchPrefixResponse>;
/**
 * @generated from message hedgerow.v1.PublishRequest
 */
type PublishRequest = Message<"hedgerow.v1.PublishRequest"> & {
    /**
     * Maximum 1,000 messages, whose topics and data add up to at most 1 MiB.
     *
     * @generated from field: repeated hedgerow.v1.TopicMessage messages = 1;
     */
    messages: TopicMessage[];
    /**
     * A random id of the client, maximum 64 bytes. Subscribers get a publisher's requests in the order of `sequence`, even
     * if each request goes to another node. Empty: only requests to the same node keep their order.
     *
     * @generated from field: string publisher = 2;
     */
    publisher: string;
    /**
     * With `publisher`: 1 in the first request, and one more after each request that succeeded or has an unknown outcome.
     * Send one request at a time.
     *
     * A request that certainly had no effect leaves its number to the next, since a skipped number causes a gap.
     *
     * @generated from field: uint64 sequence = 3;
     */
    sequence: bigint;
};
/**
 * Describes the message hedgerow.v1.PublishRequest.
 * Use `create(PublishRequestSchema)` to create a new message.
 */
declare const PublishRequestSchema: GenMessage<PublishRequest>;
/**
 * @generated from message hedgerow.v1.TopicMessage
 */
type TopicMessage = Message<"hedgerow.v1.TopicMessage"> & {
    /**
     * 1 to 1,024 bytes.
     *
     * @generated from field: string topic = 1;
     */
    topic: string;
    /**
     * Maximum 256 KiB.
     *
     * @generated from field: bytes data = 2;
     */
    data: Uint8Array;
};
/**
 * Describes the message hedgerow.v1.TopicMessage.
 * Use `create(TopicMessageSchema)` to create a new message.
 */
declare const TopicMessageSchema: GenMessage<TopicMessage>;
/**
 * @generated from message hedgerow.v1.PublishResponse
 */
type PublishResponse = Message<"hedgerow.v1.PublishResponse"> & {};
/**
 * Describes the message hedgerow.v1.PublishResponse.
 * Use `create(PublishResponseSchema)` to create a new message.
 */
declare const PublishResponseSchema: GenMessage<PublishResponse>;
/**
 * @generated from message hedgerow.v1.SubscribeRequest
 */
type SubscribeRequest = Message<"hedgerow.v1.SubscribeRequest"> & {
    /**
     * @generated from field: string topic = 1;
     */
    topic: string;
    /**
     * Sends an empty response after 8 idle seconds. Set this behind a proxy, which may end idle streams.
     *
     * @generated from field: bool heartbeats = 2;
     */
    heartbeats: boolean;
    /**
     * Asks for a `resume_token` if the node stops as planned.
     *
     * @generated from field: optional bool resumable = 3;
     */
    resumable?: boolean | undefined;
    /**
     * From the last response of the previous stream. Any node accepts it for 10 seconds.
     *
     * @generated from field: optional string resume_token = 4;
     */
    resumeToken?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.SubscribeRequest.
 * Use `create(SubscribeRequestSchema)` to create a new message.
 */
declare const SubscribeRequestSchema: GenMessage<SubscribeRequest>;
/**
 * @generated from message hedgerow.v1.SubscribeResponse
 */
type SubscribeResponse = Message<"hedgerow.v1.SubscribeResponse"> & {
    /**
     * Whether messages before those of this response may be missing.
     *
     * @generated from field: bool gap = 1;
     */
    gap: boolean;
    /**
     * The data of each message. Maximum 1 MiB in all. May be empty.
     *
     * @generated from field: repeated bytes data = 2;
     */
    data: Uint8Array[];
    /**
     * Only in the last response of a stopping node. Give it to the next stream, if you have read all responses before it.
     *
     * @generated from field: optional string resume_token = 3;
     */
    resumeToken?: string | undefined;
    /**
     * Only in the first response: this stream continues exactly at the request's `resume_token`.
     *
     * @generated from field: optional bool resumed = 4;
     */
    resumed?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.SubscribeResponse.
 * Use `create(SubscribeResponseSchema)` to create a new message.
 */
declare const SubscribeResponseSchema: GenMessage<SubscribeResponse>;
/**
 * @generated from message hedgerow.v1.WatchFeedRequest
 */
type WatchFeedRequest = Message<"hedgerow.v1.WatchFeedRequest"> & {
    /**
     * The first items, with the limits of `ChangeFeedRequest.add`.
     *
     * @generated from field: repeated hedgerow.v1.FeedItem add = 1;
     */
    add: FeedItem[];
};
/**
 * Describes the message hedgerow.v1.WatchFeedRequest.
 * Use `create(WatchFeedRequestSchema)` to create a new message.
 */
declare const WatchFeedRequestSchema: GenMessage<WatchFeedRequest>;
/**
 * A response without `event` is a heartbeat for all items. It follows 8 idle seconds.
 *
 * @generated from message hedgerow.v1.WatchFeedResponse
 */
type WatchFeedResponse = Message<"hedgerow.v1.WatchFeedResponse"> & {
    /**
     * The items that get this event. Ignore those that you have removed.
     *
     * @generated from field: repeated uint32 ids = 1;
     */
    ids: number[];
    /**
     * @generated from oneof hedgerow.v1.WatchFeedResponse.event
     */
    event: {
        /**
         * The id of the feed, in the first response. Do not parse it.
         *
         * @generated from field: string feed = 2;
         */
        value: string;
        case: "feed";
    } | {
        /**
         * The node has started these items, as the headers of a stream would say. It precedes their responses.
         *
         * It may come before or after the response of ChangeFeed. It does not fix the position of a key's watch: to get
         * every version after a read, give that read's id as `from_id`.
         *
         * @generated from field: hedgerow.v1.FeedItemsOpened opened = 3;
         */
        value: FeedItemsOpened;
        case: "opened";
    } | {
        /**
         * @generated from field: hedgerow.v1.WatchLogResponse log = 4;
         */
        value: WatchLogResponse;
        case: "log";
    } | {
        /**
         * @generated from field: hedgerow.v1.WatchPrefixResponse prefix = 5;
         */
        value: WatchPrefixResponse;
        case: "prefix";
    } | {
        /**
         * @generated from field: hedgerow.v1.SubscribeResponse topic = 6;
         */
        value: SubscribeResponse;
        case: "topic";
    } | {
        /**
         * These items have ended, or were refused. A refused item gets no `opened`.
         *
         * @generated from field: hedgerow.v1.FeedFailure failure = 7;
         */
        value: FeedFailure;
        case: "failure";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.WatchFeedResponse.
 * Use `create(WatchFeedResponseSchema)` to create a new message.
 */
declare const WatchFeedResponseSchema: GenMessage<WatchFeedResponse>;
/**
 * @generated from message hedgerow.v1.FeedItemsOpened
 */
type FeedItemsOpened = Message<"hedgerow.v1.FeedItemsOpened"> & {};
/**
 * Describes the message hedgerow.v1.FeedItemsOpened.
 * Use `create(FeedItemsOpenedSchema)` to create a new message.
 */
declare const FeedItemsOpenedSchema: GenMessage<FeedItemsOpened>;
/**
 * The error with which an item's own stream would have ended.
 *
 * @generated from message hedgerow.v1.FeedFailure
 */
type FeedFailure = Message<"hedgerow.v1.FeedFailure"> & {
    /**
     * @generated from field: string message = 1;
     */
    message: string;
    /**
     * @generated from field: hedgerow.v1.ErrorDetail detail = 2;
     */
    detail?: ErrorDetail | undefined;
};
/**
 * Describes the message hedgerow.v1.FeedFailure.
 * Use `create(FeedFailureSchema)` to create a new message.
 */
declare const FeedFailureSchema: GenMessage<FeedFailure>;
/**
 * @generated from message hedgerow.v1.FeedItem
 */
type FeedItem = Message<"hedgerow.v1.FeedItem"> & {
    /**
     * Greater than 0, and than all earlier ids of this feed. The node ignores any other item as a repetition.
     *
     * @generated from field: uint32 id = 1;
     */
    id: number;
    /**
     * `heartbeats` has no effect in these requests, since the feed has its own. `timed` has its usual effect.
     *
     * A `timed` item has its own heartbeats. Its `elapsed` counts from the start of the feed, so even its first response
     * can show a backlog. Any other prefix repeats an `outage` every 8 seconds.
     *
     * @generated from oneof hedgerow.v1.FeedItem.request
     */
    request: {
        /**
         * @generated from field: hedgerow.v1.WatchLogRequest log = 2;
         */
        value: WatchLogRequest;
        case: "log";
    } | {
        /**
         * @generated from field: hedgerow.v1.WatchPrefixRequest prefix = 3;
         */
        value: WatchPrefixRequest;
        case: "prefix";
    } | {
        /**
         * @generated from field: hedgerow.v1.SubscribeRequest topic = 4;
         */
        value: SubscribeRequest;
        case: "topic";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.FeedItem.
 * Use `create(FeedItemSchema)` to create a new message.
 */
declare const FeedItemSchema: GenMessage<FeedItem>;
/**
 * @generated from message hedgerow.v1.ChangeFeedRequest
 */
type ChangeFeedRequest = Message<"hedgerow.v1.ChangeFeedRequest"> & {
    /**
     * From the feed's first response.
     *
     * @generated from field: string feed = 1;
     */
    feed: string;
    /**
     * Maximum 1,000 items.
     *
     * @generated from field: repeated hedgerow.v1.FeedItem add = 2;
     */
    add: FeedItem[];
    /**
     * Ids of items to end, which the node does before it adds any. Maximum 10,000. Unknown ids are ignored.
     *
     * @generated from field: repeated uint32 remove = 3;
     */
    remove: number[];
};
/**
 * Describes the message hedgerow.v1.ChangeFeedRequest.
 * Use `create(ChangeFeedRequestSchema)` to create a new message.
 */
declare const ChangeFeedRequestSchema: GenMessage<ChangeFeedRequest>;
/**
 * @generated from message hedgerow.v1.ChangeFeedResponse
 */
type ChangeFeedResponse = Message<"hedgerow.v1.ChangeFeedResponse"> & {};
/**
 * Describes the message hedgerow.v1.ChangeFeedResponse.
 * Use `create(ChangeFeedResponseSchema)` to create a new message.
 */
declare const ChangeFeedResponseSchema: GenMessage<ChangeFeedResponse>;
/**
 * @generated from message hedgerow.v1.AcquireLockRequest
 */
type AcquireLockRequest = Message<"hedgerow.v1.AcquireLockRequest"> & {
    /**
     * 1 to 1,024 bytes. Names that begin with `hedge/spindle/` are reserved.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Time in milliseconds for which the lock stays locked without a renewal. 0: 10 seconds. Minimum 1 second. All users
     * of a lock must give the same lease. Send the same lease in renewals too: a longer one extends the lock only by the
     * first lease.
     *
     * @generated from field: uint32 lease_ms = 2;
     */
    leaseMs: number;
    /**
     * Maximum time to wait for the lock. 0: try once. Unset: wait until the call's deadline.
     *
     * @generated from field: google.protobuf.Duration wait = 3;
     */
    wait?: Duration | undefined;
    /**
     * Empty: acquires the lock. Else the `token` of the response with which you got the lock: renews the lock.
     *
     * @generated from field: string token = 4;
     */
    token: string;
    /**
     * Time that you have already waited in earlier calls. The node restores your position in the queue.
     *
     * @generated from field: google.protobuf.Duration waited = 5;
     */
    waited?: Duration | undefined;
    /**
     * Your name in Claims, such as a host and a process, maximum 200 bytes. Ignored in renewals.
     *
     * @generated from field: optional string label = 6;
     */
    label?: string | undefined;
    /**
     * A new UUID for this call, with which CancelWait ends its wait. Maximum 64 characters.
     *
     * @generated from field: optional string wait_id = 7;
     */
    waitId?: string | undefined;
    /**
     * A new UUID for this acquisition, 16 to 64 characters. Send it in each call until one returns a token, and never
     * again: two callers with the same id could both get the lock. Ignored in renewals.
     *
     * @generated from field: optional string acquisition_id = 8;
     */
    acquisitionId?: string | undefined;
    /**
     * If you will call again when `wait` has elapsed: the `wait_id` of that call. Later waiters then do not overtake you
     * between the two calls, for up to half a second.
     *
     * @generated from field: optional string next_wait_id = 9;
     */
    nextWaitId?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireLockRequest.
 * Use `create(AcquireLockRequestSchema)` to create a new message.
 */
declare const AcquireLockRequestSchema: GenMessage<AcquireLockRequest>;
/**
 * @generated from message hedgerow.v1.AcquireLockResponse
 */
type AcquireLockResponse = Message<"hedgerow.v1.AcquireLockResponse"> & {
    /**
     * Fencing token: decimal microseconds since the epoch, greater for each new holder. A renewal returns the same token.
     * Use the token in PutRequest.fence, or let another system reject tokens smaller than the greatest that it has seen.
     *
     * @generated from field: string token = 1;
     */
    token: string;
    /**
     * You hold the lock for this long from when you sent the request. Measure with a monotonic clock. If the call had to
     * wait for the lock, renew the lock before you start your work.
     *
     * @generated from field: google.protobuf.Duration lease = 2;
     */
    lease?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireLockResponse.
 * Use `create(AcquireLockResponseSchema)` to create a new message.
 */
declare const AcquireLockResponseSchema: GenMessage<AcquireLockResponse>;
/**
 * @generated from message hedgerow.v1.ReleaseLockRequest
 */
type ReleaseLockRequest = Message<"hedgerow.v1.ReleaseLockRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `token` of the response with which you got the lock.
     *
     * @generated from field: string token = 2;
     */
    token: string;
};
/**
 * Describes the message hedgerow.v1.ReleaseLockRequest.
 * Use `create(ReleaseLockRequestSchema)` to create a new message.
 */
declare const ReleaseLockRequestSchema: GenMessage<ReleaseLockRequest>;
/**
 * @generated from message hedgerow.v1.ReleaseLockResponse
 */
type ReleaseLockResponse = Message<"hedgerow.v1.ReleaseLockResponse"> & {
    /**
     * Whether the lock still had this token. False: another caller has taken the lock since, or it was released long ago.
     *
     * @generated from field: bool released = 1;
     */
    released: boolean;
};
/**
 * Describes the message hedgerow.v1.ReleaseLockResponse.
 * Use `create(ReleaseLockResponseSchema)` to create a new message.
 */
declare const ReleaseLockResponseSchema: GenMessage<ReleaseLockResponse>;
/**
 * @generated from message hedgerow.v1.AcquireSemaphoreRequest
 */
type AcquireSemaphoreRequest = Message<"hedgerow.v1.AcquireSemaphoreRequest"> & {
    /**
     * 1 to 1,024 bytes without whitespace.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Number of permits, minimum 1. If callers give different limits, each gets a permit only while fewer permits than
     * its own limit are held.
     *
     * @generated from field: uint32 limit = 2;
     */
    limit: number;
    /**
     * Name of the permit's owner. An owner can have one permit of a semaphore. May be empty in the first call if `hold`
     * is set. In renewals, send the `owner` of the response.
     *
     * @generated from field: string owner = 3;
     */
    owner: string;
    /**
     * Maximum time to wait for a permit. 0: try once. Unset: wait until the call's deadline. Send 0 in renewals: if your
     * permit has expired, the call acquires a new permit.
     *
     * @generated from field: google.protobuf.Duration wait = 4;
     */
    wait?: Duration | undefined;
    /**
     * A UUID for this permit, maximum 58 characters. Send the same `hold` in renewals. Callers with the same `owner` and
     * another `hold` fail with `already_held`. Empty: all callers with the same `owner` share its permit.
     *
     * Without a `hold`, the renewal of a revoked permit counts as a new request.
     *
     * @generated from field: string hold = 5;
     */
    hold: string;
    /**
     * Time that you have already waited in earlier calls. The node restores your position in the queue.
     *
     * @generated from field: google.protobuf.Duration waited = 6;
     */
    waited?: Duration | undefined;
    /**
     * A new UUID for this call, with which CancelWait ends its wait. Maximum 64 characters.
     *
     * @generated from field: optional string wait_id = 7;
     */
    waitId?: string | undefined;
    /**
     * See AcquireLockRequest.
     *
     * @generated from field: optional string next_wait_id = 8;
     */
    nextWaitId?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireSemaphoreRequest.
 * Use `create(AcquireSemaphoreRequestSchema)` to create a new message.
 */
declare const AcquireSemaphoreRequestSchema: GenMessage<AcquireSemaphoreRequest>;
/**
 * @generated from message hedgerow.v1.AcquireSemaphoreResponse
 */
type AcquireSemaphoreResponse = Message<"hedgerow.v1.AcquireSemaphoreResponse"> & {
    /**
     * Name of the permit's owner, for renewals and ReleaseSemaphore.
     *
     * @generated from field: string owner = 1;
     */
    owner: string;
    /**
     * You hold the permit for this long from when you sent the request. Measure with a monotonic clock. If the call had
     * to wait for the permit, renew the permit before you start your work.
     *
     * @generated from field: google.protobuf.Duration lease = 2;
     */
    lease?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireSemaphoreResponse.
 * Use `create(AcquireSemaphoreResponseSchema)` to create a new message.
 */
declare const AcquireSemaphoreResponseSchema: GenMessage<AcquireSemaphoreResponse>;
/**
 * @generated from message hedgerow.v1.ReleaseSemaphoreRequest
 */
type ReleaseSemaphoreRequest = Message<"hedgerow.v1.ReleaseSemaphoreRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `owner` of the response with which you got the permit.
     *
     * @generated from field: string owner = 2;
     */
    owner: string;
    /**
     * The `hold` with which you got the permit. A late release then does not affect the owner's next permit. Unset:
     * releases any permit of the owner.
     *
     * @generated from field: optional string hold = 3;
     */
    hold?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.ReleaseSemaphoreRequest.
 * Use `create(ReleaseSemaphoreRequestSchema)` to create a new message.
 */
declare const ReleaseSemaphoreRequestSchema: GenMessage<ReleaseSemaphoreRequest>;
/**
 * @generated from message hedgerow.v1.ReleaseSemaphoreResponse
 */
type ReleaseSemaphoreResponse = Message<"hedgerow.v1.ReleaseSemaphoreResponse"> & {
    /**
     * False if the owner has no permit of AcquireSemaphore.
     *
     * @generated from field: bool released = 1;
     */
    released: boolean;
};
/**
 * Describes the message hedgerow.v1.ReleaseSemaphoreResponse.
 * Use `create(ReleaseSemaphoreResponseSchema)` to create a new message.
 */
declare const ReleaseSemaphoreResponseSchema: GenMessage<ReleaseSemaphoreResponse>;
/**
 * @generated from message hedgerow.v1.CancelWaitRequest
 */
type CancelWaitRequest = Message<"hedgerow.v1.CancelWaitRequest"> & {
    /**
     * The `wait_id` of the waiting call.
     *
     * @generated from field: string wait_id = 1;
     */
    waitId: string;
};
/**
 * Describes the message hedgerow.v1.CancelWaitRequest.
 * Use `create(CancelWaitRequestSchema)` to create a new message.
 */
declare const CancelWaitRequestSchema: GenMessage<CancelWaitRequest>;
/**
 * @generated from message hedgerow.v1.CancelWaitResponse
 */
type CancelWaitResponse = Message<"hedgerow.v1.CancelWaitResponse"> & {};
/**
 * Describes the message hedgerow.v1.CancelWaitResponse.
 * Use `create(CancelWaitResponseSchema)` to create a new message.
 */
declare const CancelWaitResponseSchema: GenMessage<CancelWaitResponse>;
/**
 * @generated from message hedgerow.v1.ClaimsRequest
 */
type ClaimsRequest = Message<"hedgerow.v1.ClaimsRequest"> & {
    /**
     * Lists only the lock and the semaphore of this name. Empty: all.
     *
     * @generated from field: optional string name = 1;
     */
    name?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.ClaimsRequest.
 * Use `create(ClaimsRequestSchema)` to create a new message.
 */
declare const ClaimsRequestSchema: GenMessage<ClaimsRequest>;
/**
 * @generated from message hedgerow.v1.ClaimsResponse
 */
type ClaimsResponse = Message<"hedgerow.v1.ClaimsResponse"> & {
    /**
     * Time until the leader's lease ends, unless the leader renews it.
     *
     * @generated from field: google.protobuf.Duration lease_left = 1;
     */
    leaseLeft?: Duration | undefined;
    /**
     * Locks with a holder or waiters, maximum 100. Locks with the most waiters come first.
     *
     * @generated from field: repeated hedgerow.v1.ClaimStatus locks = 2;
     */
    locks: ClaimStatus[];
    /**
     * Semaphores with holders or waiters, maximum 100. Semaphores with the most waiters come first.
     *
     * @generated from field: repeated hedgerow.v1.ClaimStatus semaphores = 3;
     */
    semaphores: ClaimStatus[];
    /**
     * Minimum number of locks and semaphores that the lists leave out.
     *
     * @generated from field: uint32 left_out = 4;
     */
    leftOut: number;
};
/**
 * Describes the message hedgerow.v1.ClaimsResponse.
 * Use `create(ClaimsResponseSchema)` to create a new message.
 */
declare const ClaimsResponseSchema: GenMessage<ClaimsResponse>;
/**
 * Holders and waiters of a lock or semaphore.
 *
 * @generated from message hedgerow.v1.ClaimStatus
 */
type ClaimStatus = Message<"hedgerow.v1.ClaimStatus"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Number of the semaphore's permits, as its latest holder gave it. 1 for a lock.
     *
     * @generated from field: uint32 limit = 2;
     */
    limit: number;
    /**
     * The first 20 holders.
     *
     * @generated from field: repeated hedgerow.v1.Claimant holders = 3;
     */
    holders: Claimant[];
    /**
     * Number of all holders.
     *
     * @generated from field: uint32 held = 4;
     */
    held: number;
    /**
     * The first 20 waiters, in the order of the queue. For a lock, only the first waiter of each node.
     *
     * @generated from field: repeated hedgerow.v1.Claimant waiters = 5;
     */
    waiters: Claimant[];
    /**
     * Number of all waiters.
     *
     * @generated from field: uint32 waiting = 6;
     */
    waiting: number;
    /**
     * Fencing token of the lock's holder. Empty for a semaphore.
     *
     * @generated from field: string token = 7;
     */
    token: string;
    /**
     * Time until another caller may take the lock, unless its holder renews it. Absent for a semaphore, and if the lease
     * is unknown.
     *
     * @generated from field: google.protobuf.Duration lease_left = 8;
     */
    leaseLeft?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.ClaimStatus.
 * Use `create(ClaimStatusSchema)` to create a new message.
 */
declare const ClaimStatusSchema: GenMessage<ClaimStatus>;
/**
 * A holder or waiter of a lock or semaphore.
 *
 * @generated from message hedgerow.v1.Claimant
 */
type Claimant = Message<"hedgerow.v1.Claimant"> & {
    /**
     * Address of the node through which the caller holds or waits.
     *
     * @generated from field: string node = 1;
     */
    node: string;
    /**
     * Owner of the permit. Empty for a lock.
     *
     * @generated from field: string owner = 2;
     */
    owner: string;
    /**
     * Time since the caller started to wait. Absent for a holder.
     *
     * @generated from field: google.protobuf.Duration waited = 3;
     */
    waited?: Duration | undefined;
    /**
     * The `label` that the holder of a lock gave. Empty for a waiter and for a permit.
     *
     * @generated from field: string label = 4;
     */
    label: string;
    /**
     * Time of the acquisition. Absent for a waiter, and for a permit that an earlier leader granted.
     *
     * @generated from field: google.protobuf.Timestamp since = 5;
     */
    since?: Timestamp | undefined;
    /**
     * Whether the lock or permit was revoked. It still counts until its lease has expired.
     *
     * @generated from field: bool revoked = 6;
     */
    revoked: boolean;
    /**
     * Tells this permit from the owner's next one. Absent for a lock and a waiter, and if the leader runs 0.11.0.
     *
     * @generated from field: optional string permit_id = 7;
     */
    permitId?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.Claimant.
 * Use `create(ClaimantSchema)` to create a new message.
 */
declare const ClaimantSchema: GenMessage<Claimant>;
/**
 * @generated from message hedgerow.v1.RevokeLockRequest
 */
type RevokeLockRequest = Message<"hedgerow.v1.RevokeLockRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `token` that Claims showed. Empty: revokes the lock of its current holder.
     *
     * @generated from field: string token = 2;
     */
    token: string;
};
/**
 * Describes the message hedgerow.v1.RevokeLockRequest.
 * Use `create(RevokeLockRequestSchema)` to create a new message.
 */
declare const RevokeLockRequestSchema: GenMessage<RevokeLockRequest>;
/**
 * @generated from message hedgerow.v1.RevokeLockResponse
 */
type RevokeLockResponse = Message<"hedgerow.v1.RevokeLockResponse"> & {
    /**
     * The former holder.
     *
     * @generated from field: hedgerow.v1.Claimant holder = 1;
     */
    holder?: Claimant | undefined;
    /**
     * Time until the next holder can start.
     *
     * @generated from field: google.protobuf.Duration free_in = 2;
     */
    freeIn?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.RevokeLockResponse.
 * Use `create(RevokeLockResponseSchema)` to create a new message.
 */
declare const RevokeLockResponseSchema: GenMessage<RevokeLockResponse>;
/**
 * @generated from message hedgerow.v1.RevokePermitRequest
 */
type RevokePermitRequest = Message<"hedgerow.v1.RevokePermitRequest"> & {
    /**
     * Name of the semaphore.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `owner` that Claims showed.
     *
     * @generated from field: string owner = 2;
     */
    owner: string;
    /**
     * The `permit_id` that Claims showed. If the owner has another permit now, the call fails with `conflict`. Unset:
     * revokes the owner's current permit.
     *
     * @generated from field: optional string permit_id = 3;
     */
    permitId?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.RevokePermitRequest.
 * Use `create(RevokePermitRequestSchema)` to create a new message.
 */
declare const RevokePermitRequestSchema: GenMessage<RevokePermitRequest>;
/**
 * @generated from message hedgerow.v1.RevokePermitResponse
 */
type RevokePermitResponse = Message<"hedgerow.v1.RevokePermitResponse"> & {
    /**
     * The former holder.
     *
     * @generated from field: hedgerow.v1.Claimant holder = 1;
     */
    holder?: Claimant | undefined;
    /**
     * Time until the next holder can start.
     *
     * @generated from field: google.protobuf.Duration free_in = 2;
     */
    freeIn?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.RevokePermitResponse.
 * Use `create(RevokePermitResponseSchema)` to create a new message.
 */
declare const RevokePermitResponseSchema: GenMessage<RevokePermitResponse>;
/**
 * @generated from message hedgerow.v1.StepDownRequest
 */
type StepDownRequest = Message<"hedgerow.v1.StepDownRequest"> & {
    /**
     * Address or name of the member that should lead next. Another member leads if that one does not take over within a
     * second. If that member leads already, nothing changes. Empty: any other member.
     *
     * @generated from field: string to = 1;
     */
    to: string;
    /**
     * The leader's `token` that Status showed. Empty: the current leader steps down.
     *
     * @generated from field: string token = 2;
     */
    token: string;
};
/**
 * Describes the message hedgerow.v1.StepDownRequest.
 * Use `create(StepDownRequestSchema)` to create a new message.
 */
declare const StepDownRequestSchema: GenMessage<StepDownRequest>;
/**
 * @generated from message hedgerow.v1.StepDownResponse
 */
type StepDownResponse = Message<"hedgerow.v1.StepDownResponse"> & {
    /**
     * Address of the node that led before.
     *
     * @generated from field: string former = 1;
     */
    former: string;
    /**
     * Address of the node that leads now.
     *
     * @generated from field: string leader = 2;
     */
    leader: string;
    /**
     * Fencing token of that leader.
     *
     * @generated from field: string token = 3;
     */
    token: string;
};
/**
 * Describes the message hedgerow.v1.StepDownResponse.
 * Use `create(StepDownResponseSchema)` to create a new message.
 */
declare const StepDownResponseSchema: GenMessage<StepDownResponse>;
/**
 * @generated from message hedgerow.v1.ShardsRequest
 */
type ShardsRequest = Message<"hedgerow.v1.ShardsRequest"> & {};
/**
 * Describes the message hedgerow.v1.ShardsRequest.
 * Use `create(ShardsRequestSchema)` to create a new message.
 */
declare const ShardsRequestSchema: GenMessage<ShardsRequest>;
/**
 * @generated from message hedgerow.v1.ShardsResponse
 */
type ShardsResponse = Message<"hedgerow.v1.ShardsResponse"> & {
    /**
     * Number of the cluster's shards.
     *
     * @generated from field: uint32 shards = 1;
     */
    shards: number;
    /**
     * Nodes with shards, sorted by address. A shard that no node lists has no owner.
     *
     * @generated from field: repeated hedgerow.v1.ShardOwner owners = 2;
     */
    owners: ShardOwner[];
};
/**
 * Describes the message hedgerow.v1.ShardsResponse.
 * Use `create(ShardsResponseSchema)` to create a new message.
 */
declare const ShardsResponseSchema: GenMessage<ShardsResponse>;
/**
 * @generated from message hedgerow.v1.ShardOwner
 */
type ShardOwner = Message<"hedgerow.v1.ShardOwner"> & {
    /**
     * `host:port` of the node's peer listener.
     *
     * @generated from field: string address = 1;
     */
    address: string;
    /**
     * Numbers of the shards that the node should own, from 0, ascending. The node acquires a shard shortly after it
     * moves.
     *
     * @generated from field: repeated uint32 shards = 2;
     */
    shards: number[];
};
/**
 * Describes the message hedgerow.v1.ShardOwner.
 * Use `create(ShardOwnerSchema)` to create a new message.
 */
declare const ShardOwnerSchema: GenMessage<ShardOwner>;
/**
 * @generated from message hedgerow.v1.StatePrefixesRequest
 */
type StatePrefixesRequest = Message<"hedgerow.v1.StatePrefixesRequest"> & {};
/**
 * Describes the message hedgerow.v1.StatePrefixesRequest.
 * Use `create(StatePrefixesRequestSchema)` to create a new message.
 */
declare const StatePrefixesRequestSchema: GenMessage<StatePrefixesRequest>;
/**
 * @generated from message hedgerow.v1.StatePrefixesResponse
 */
type StatePrefixesResponse = Message<"hedgerow.v1.StatePrefixesResponse"> & {
    /**
     * The prefixes, sorted.
     *
     * @generated from field: repeated string prefixes = 1;
     */
    prefixes: string[];
    /**
     * @generated from field: optional hedgerow.v1.StateHistoryTimes history = 2;
     */
    history?: StateHistoryTimes | undefined;
};
/**
 * Describes the message hedgerow.v1.StatePrefixesResponse.
 * Use `create(StatePrefixesResponseSchema)` to create a new message.
 */
declare const StatePrefixesResponseSchema: GenMessage<StatePrefixesResponse>;
/**
 * @generated from message hedgerow.v1.StateHistoryTimes
 */
type StateHistoryTimes = Message<"hedgerow.v1.StateHistoryTimes"> & {
    /**
     * Milliseconds for which each state prefix keeps a replaced or deleted state.
     *
     * @generated from field: map<string, double> ms_by_prefix = 1;
     */
    msByPrefix: {
        [key: string]: number;
    };
};
/**
 * Describes the message hedgerow.v1.StateHistoryTimes.
 * Use `create(StateHistoryTimesSchema)` to create a new message.
 */
declare const StateHistoryTimesSchema: GenMessage<StateHistoryTimes>;
/**
 * @generated from message hedgerow.v1.AddStatePrefixRequest
 */
type AddStatePrefixRequest = Message<"hedgerow.v1.AddStatePrefixRequest"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Confirms that the older versions of existing keys may be deleted.
     *
     * @generated from field: bool trim_history = 2;
     */
    trimHistory: boolean;
    /**
     * Milliseconds for which the prefix keeps a replaced or deleted state, from a minute to 3,650 days. Also applies to a
     * prefix that exists. Absent: no change, which is a minute for a new prefix.
     *
     * @generated from field: optional double keep_history_ms = 3;
     */
    keepHistoryMs?: number | undefined;
    /**
     * Allows `trim_history` for a new prefix that does not end with `/` or `:`. Then `orders/1` includes `orders/10`.
     *
     * @generated from field: optional bool partial = 4;
     */
    partial?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AddStatePrefixRequest.
 * Use `create(AddStatePrefixRequestSchema)` to create a new message.
 */
declare const AddStatePrefixRequestSchema: GenMessage<AddStatePrefixRequest>;
/**
 * @generated from message hedgerow.v1.AddStatePrefixResponse
 */
type AddStatePrefixResponse = Message<"hedgerow.v1.AddStatePrefixResponse"> & {
    /**
     * False if the prefix existed already.
     *
     * @generated from field: bool added = 1;
     */
    added: boolean;
    /**
     * The request's `keep_history_ms`, once it is stored. Absent if the request had none, or the node has ignored it.
     *
     * @generated from field: optional double keep_history_ms = 2;
     */
    keepHistoryMs?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.AddStatePrefixResponse.
 * Use `create(AddStatePrefixResponseSchema)` to create a new message.
 */
declare const AddStatePrefixResponseSchema: GenMessage<AddStatePrefixResponse>;
/**
 * @generated from message hedgerow.v1.RemoveStatePrefixRequest
 */
type RemoveStatePrefixRequest = Message<"hedgerow.v1.RemoveStatePrefixRequest"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
};
/**
 * Describes the message hedgerow.v1.RemoveStatePrefixRequest.
 * Use `create(RemoveStatePrefixRequestSchema)` to create a new message.
 */
declare const RemoveStatePrefixRequestSchema: GenMessage<RemoveStatePrefixRequest>;
/**
 * @generated from message hedgerow.v1.RemoveStatePrefixResponse
 */
type RemoveStatePrefixResponse = Message<"hedgerow.v1.RemoveStatePrefixResponse"> & {};
/**
 * Describes the message hedgerow.v1.RemoveStatePrefixResponse.
 * Use `create(RemoveStatePrefixResponseSchema)` to create a new message.
 */
declare const RemoveStatePrefixResponseSchema: GenMessage<RemoveStatePrefixResponse>;
/**
 * @generated from message hedgerow.v1.AlarmCountsRequest
 */
type AlarmCountsRequest = Message<"hedgerow.v1.AlarmCountsRequest"> & {};
/**
 * Describes the message hedgerow.v1.AlarmCountsRequest.
 * Use `create(AlarmCountsRequestSchema)` to create a new message.
 */
declare const AlarmCountsRequestSchema: GenMessage<AlarmCountsRequest>;
/**
 * @generated from message hedgerow.v1.AlarmCountsResponse
 */
type AlarmCountsResponse = Message<"hedgerow.v1.AlarmCountsResponse"> & {
    /**
     * One element for each state prefix, sorted.
     *
     * @generated from field: repeated hedgerow.v1.PrefixAlarms prefixes = 1;
     */
    prefixes: PrefixAlarms[];
    /**
     * Whether the counts are inexact: the leader still reads the alarms, or has too many to keep all in memory.
     *
     * @generated from field: bool partial = 2;
     */
    partial: boolean;
};
/**
 * Describes the message hedgerow.v1.AlarmCountsResponse.
 * Use `create(AlarmCountsResponseSchema)` to create a new message.
 */
declare const AlarmCountsResponseSchema: GenMessage<AlarmCountsResponse>;
/**
 * The alarms under one state prefix.
 *
 * @generated from message hedgerow.v1.PrefixAlarms
 */
type PrefixAlarms = Message<"hedgerow.v1.PrefixAlarms"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Number of alarms that will fire, including the late ones.
     *
     * @generated from field: uint32 pending = 2;
     */
    pending: number;
    /**
     * Number of alarms that have been due for over 10 seconds, and whose handlers do not run.
     *
     * @generated from field: uint32 late = 3;
     */
    late: number;
    /**
     * Number of alarms in ALARM_PHASE_FAILED.
     *
     * @generated from field: uint32 failed = 4;
     */
    failed: number;
    /**
     * Why alarms are late, the most frequent cause first. Alarms whose owner has not been asked yet have no cause.
     *
     * @generated from field: repeated hedgerow.v1.LateAlarmCause late_causes = 5;
     */
    lateCauses: LateAlarmCause[];
    /**
     * Number of pending alarms that have failed twice or more.
     *
     * @generated from field: optional uint32 retrying = 6;
     */
    retrying?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.PrefixAlarms.
 * Use `create(PrefixAlarmsSchema)` to create a new message.
 */
declare const PrefixAlarmsSchema: GenMessage<PrefixAlarms>;
/**
 * The late alarms of a prefix that have the same cause.
 *
 * @generated from message hedgerow.v1.LateAlarmCause
 */
type LateAlarmCause = Message<"hedgerow.v1.LateAlarmCause"> & {
    /**
     * The cause and its fix, as in the leader's log.
     *
     * @generated from field: string text = 1;
     */
    text: string;
    /**
     * @generated from field: uint32 count = 2;
     */
    count: number;
    /**
     * The key of one of these alarms.
     *
     * @generated from field: string key = 3;
     */
    key: string;
    /**
     * The error that this key's owner has reported, if any.
     *
     * @generated from field: string error = 4;
     */
    error: string;
};
/**
 * Describes the message hedgerow.v1.LateAlarmCause.
 * Use `create(LateAlarmCauseSchema)` to create a new message.
 */
declare const LateAlarmCauseSchema: GenMessage<LateAlarmCause>;
/**
 * @generated from message hedgerow.v1.AlarmsRequest
 */
type AlarmsRequest = Message<"hedgerow.v1.AlarmsRequest"> & {
    /**
     * Only the alarms of keys that begin with this text. Empty: all.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Only the alarms in one of these phases. Empty: all.
     *
     * @generated from field: repeated hedgerow.v1.AlarmPhase phases = 2;
     */
    phases: AlarmPhase[];
    /**
     * `next` of the previous page. Empty: the first page.
     *
     * @generated from field: string after = 3;
     */
    after: string;
    /**
     * Maximum alarms in the response, at most 1,000. 0: 100. A page exceeds it by the further alarms of its last key.
     *
     * @generated from field: uint32 limit = 4;
     */
    limit: number;
    /**
     * True selects the retrying alarms too, or only these if `phases` is empty.
     *
     * @generated from field: optional bool retrying = 5;
     */
    retrying?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AlarmsRequest.
 * Use `create(AlarmsRequestSchema)` to create a new message.
 */
declare const AlarmsRequestSchema: GenMessage<AlarmsRequest>;
/**
 * @generated from message hedgerow.v1.AlarmsResponse
 */
type AlarmsResponse = Message<"hedgerow.v1.AlarmsResponse"> & {
    /**
     * The alarms. A page may be short or empty although more pages follow.
     *
     * @generated from field: repeated hedgerow.v1.AlarmStatus alarms = 1;
     */
    alarms: AlarmStatus[];
    /**
     * Pass this as `after` for the next page. Empty: this is the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
};
/**
 * Describes the message hedgerow.v1.AlarmsResponse.
 * Use `create(AlarmsResponseSchema)` to create a new message.
 */
declare const AlarmsResponseSchema: GenMessage<AlarmsResponse>;
/**
 * One alarm of a key.
 *
 * @generated from message hedgerow.v1.AlarmStatus
 */
type AlarmStatus = Message<"hedgerow.v1.AlarmStatus"> & {
    /**
     * The key of the state.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: hedgerow.v1.AlarmPhase phase = 2;
     */
    phase: AlarmPhase;
    /**
     * Time of the next attempt. Absent if there is none.
     *
     * @generated from field: google.protobuf.Timestamp time = 3;
     */
    time?: Timestamp | undefined;
    /**
     * Number of attempts that have begun.
     *
     * @generated from field: uint32 attempts = 4;
     */
    attempts: number;
    /**
     * The error of the last failed attempt. Empty: none.
     *
     * @generated from field: string error = 5;
     */
    error: string;
    /**
     * Absent or empty: the alarm without a name.
     *
     * @generated from field: optional string name = 6;
     */
    name?: string | undefined;
    /**
     * Whether the alarm has failed twice or more, and is not yet in ALARM_PHASE_FAILED.
     *
     * @generated from field: optional bool retrying = 7;
     */
    retrying?: boolean | undefined;
    /**
     * The attempt that runs now, whatever the `phase`. Show such an alarm as running. Since 0.12.0.
     *
     * @generated from field: optional hedgerow.v1.RunningStep running = 8;
     */
    running?: RunningStep | undefined;
};
/**
 * Describes the message hedgerow.v1.AlarmStatus.
 * Use `create(AlarmStatusSchema)` to create a new message.
 */
declare const AlarmStatusSchema: GenMessage<AlarmStatus>;
/**
 * @generated from message hedgerow.v1.RetryAlarmsRequest
 */
type RetryAlarmsRequest = Message<"hedgerow.v1.RetryAlarmsRequest"> & {
    /**
     * Only the alarms of keys that begin with this text, which must end with `/` or `:`, or be a state prefix. Empty: all.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * `next` of the previous page. Empty: the first page.
     *
     * @generated from field: string after = 2;
     */
    after: string;
    /**
     * Allows a `prefix` with any ending. Then `orders/1` includes `orders/10`.
     *
     * @generated from field: optional bool partial = 3;
     */
    partial?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.RetryAlarmsRequest.
 * Use `create(RetryAlarmsRequestSchema)` to create a new message.
 */
declare const RetryAlarmsRequestSchema: GenMessage<RetryAlarmsRequest>;
/**
 * @generated from message hedgerow.v1.RetryAlarmsResponse
 */
type RetryAlarmsResponse = Message<"hedgerow.v1.RetryAlarmsResponse"> & {
    /**
     * Number of alarms that this call has made due.
     *
     * @generated from field: uint32 retried = 1;
     */
    retried: number;
    /**
     * Pass this as `after` for the next page. Empty: this is the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
    /**
     * The keys of this page whose alarms may not have been retried. Absent if there are none.
     *
     * @generated from field: optional hedgerow.v1.SkippedKeys skipped = 3;
     */
    skipped?: SkippedKeys | undefined;
};
/**
 * Describes the message hedgerow.v1.RetryAlarmsResponse.
 * Use `create(RetryAlarmsResponseSchema)` to create a new message.
 */
declare const RetryAlarmsResponseSchema: GenMessage<RetryAlarmsResponse>;
/**
 * Keys that RetryAlarms has had to skip, usually since their handlers did not end in time.
 *
 * @generated from message hedgerow.v1.SkippedKeys
 */
type SkippedKeys = Message<"hedgerow.v1.SkippedKeys"> & {
    /**
     * @generated from field: repeated string keys = 1;
     */
    keys: string[];
    /**
     * Why the first of them was skipped, and the fix.
     *
     * @generated from field: string error = 2;
     */
    error: string;
};
/**
 * Describes the message hedgerow.v1.SkippedKeys.
 * Use `create(SkippedKeysSchema)` to create a new message.
 */
declare const SkippedKeysSchema: GenMessage<SkippedKeys>;
/**
 * @generated from message hedgerow.v1.GetActorRequest
 */
type GetActorRequest = Message<"hedgerow.v1.GetActorRequest"> & {
    /**
     * The actor's whole key, such as `subs/1`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
};
/**
 * Describes the message hedgerow.v1.GetActorRequest.
 * Use `create(GetActorRequestSchema)` to create a new message.
 */
declare const GetActorRequestSchema: GenMessage<GetActorRequest>;
/**
 * @generated from message hedgerow.v1.GetActorResponse
 */
type GetActorResponse = Message<"hedgerow.v1.GetActorResponse"> & {
    /**
     * The newest version of the state. Absent if the key has no state.
     *
     * @generated from field: hedgerow.v1.Entry state = 1;
     */
    state?: Entry | undefined;
    /**
     * The alarm without a name first, then the named alarms.
     *
     * @generated from field: repeated hedgerow.v1.AlarmStatus alarms = 2;
     */
    alarms: AlarmStatus[];
    /**
     * Address of the key's owner, as the called node knows it. Empty if the key has no owner.
     *
     * @generated from field: string owner = 3;
     */
    owner: string;
    /**
     * Absent if the key has no owner, or if its owner has not responded quickly.
     *
     * @generated from field: optional hedgerow.v1.DeclaredAlarms declared = 4;
     */
    declared?: DeclaredAlarms | undefined;
    /**
     * Oldest first. A key has several only if a handler has outlasted its step, as after a move of the key. Since 0.12.0.
     *
     * @generated from field: repeated hedgerow.v1.RunningStep running = 5;
     */
    running: RunningStep[];
    /**
     * The asked nodes whose steps are missing in `running`.
     *
     * @generated from field: repeated hedgerow.v1.UnreportedNode unreported = 6;
     */
    unreported: UnreportedNode[];
    /**
     * What is wrong with these steps and nodes.
     *
     * @generated from field: repeated hedgerow.v1.StepProblem problems = 7;
     */
    problems: StepProblem[];
    /**
     * The unfinished activities, oldest first. Since 0.12.0.
     *
     * @generated from field: repeated hedgerow.v1.ActivityStatus activities = 8;
     */
    activities: ActivityStatus[];
};
/**
 * Describes the message hedgerow.v1.GetActorResponse.
 * Use `create(GetActorResponseSchema)` to create a new message.
 */
declare const GetActorResponseSchema: GenMessage<GetActorResponse>;
/**
 * An activity that its actor has started, and that has not ended.
 *
 * @generated from message hedgerow.v1.ActivityStatus
 */
type ActivityStatus = Message<"hedgerow.v1.ActivityStatus"> & {
    /**
     * The actor's key.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: string id = 2;
     */
    id: string;
    /**
     * @generated from field: string name = 3;
     */
    name: string;
    /**
     * `waiting`: for its first attempt. `running`. `retrying`: it waits for a further attempt. `ending`: its result or
     * failure is stored, and waits for `done` or `failed`. `failed`: it waits for an operator. Later releases may add phases.
     *
     * @generated from field: string phase = 4;
     */
    phase: string;
    /**
     * Time of the step that has started it.
     *
     * @generated from field: google.protobuf.Timestamp start_time = 5;
     */
    startTime?: Timestamp | undefined;
    /**
     * While it runs, the start of the attempt. Otherwise the time of the next attempt or step. Absent if there is none.
     *
     * @generated from field: google.protobuf.Timestamp time = 6;
     */
    time?: Timestamp | undefined;
    /**
     * Number of attempts that have begun.
     *
     * @generated from field: uint32 attempts = 7;
     */
    attempts: number;
    /**
     * The error of the last failed attempt, or of its `done` or `failed`. Empty: none.
     *
     * @generated from field: string error = 8;
     */
    error: string;
    /**
     * Whether its cancellation was requested.
     *
     * @generated from field: bool is_canceled = 9;
     */
    isCanceled: boolean;
    /**
     * Name of the process that runs the attempt. Empty if none runs, and for a scope that may not write the key.
     *
     * @generated from field: string worker = 10;
     */
    worker: string;
    /**
     * Whether its next attempt or step has been due for over 10 seconds.
     *
     * @generated from field: bool is_late = 11;
     */
    isLate: boolean;
    /**
     * How its attempts have ended, while it waits for its step. `result`: that step is `done`. Otherwise the `reason` that
     * `failed` gets. Empty if no step is pending.
     *
     * @generated from field: string outcome = 12;
     */
    outcome: string;
    /**
     * Why the phase is `failed`; otherwise empty. `attempts`: ten have failed, and they go on. `crashes`: its attempts kept
     * killing their workers. `unhandled`: it was rejected or has had its last attempt, and declares no `failed`. `step`: its
     * `done` or `failed` keeps failing. `invalid`: its row is damaged, or that of its input is missing.
     *
     * @generated from field: string cause = 13;
     */
    cause: string;
};
/**
 * Describes the message hedgerow.v1.ActivityStatus.
 * Use `create(ActivityStatusSchema)` to create a new message.
 */
declare const ActivityStatusSchema: GenMessage<ActivityStatus>;
/**
 * @generated from message hedgerow.v1.CountActivitiesRequest
 */
type CountActivitiesRequest = Message<"hedgerow.v1.CountActivitiesRequest"> & {};
/**
 * Describes the message hedgerow.v1.CountActivitiesRequest.
 * Use `create(CountActivitiesRequestSchema)` to create a new message.
 */
declare const CountActivitiesRequestSchema: GenMessage<CountActivitiesRequest>;
/**
 * @generated from message hedgerow.v1.CountActivitiesResponse
 */
type CountActivitiesResponse = Message<"hedgerow.v1.CountActivitiesResponse"> & {
    /**
     * One element for each name that has activities or workers, sorted by prefix and name.
     *
     * @generated from field: repeated hedgerow.v1.ActivityCounts names = 1;
     */
    names: ActivityCounts[];
    /**
     * Whether the counts are too low, since the leader has not read all activities.
     *
     * @generated from field: bool partial = 2;
     */
    partial: boolean;
};
/**
 * Describes the message hedgerow.v1.CountActivitiesResponse.
 * Use `create(CountActivitiesResponseSchema)` to create a new message.
 */
declare const CountActivitiesResponseSchema: GenMessage<CountActivitiesResponse>;
/**
 * The unfinished activities of one name under one state prefix.
 *
 * @generated from message hedgerow.v1.ActivityCounts
 */
type ActivityCounts = Message<"hedgerow.v1.ActivityCounts"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * These five count the phases of ActivityStatus.
     *
     * @generated from field: uint32 waiting = 3;
     */
    waiting: number;
    /**
     * @generated from field: uint32 running = 4;
     */
    running: number;
    /**
     * @generated from field: uint32 retrying = 5;
     */
    retrying: number;
    /**
     * @generated from field: uint32 ending = 6;
     */
    ending: number;
    /**
     * @generated from field: uint32 failed = 7;
     */
    failed: number;
    /**
     * Number of activities whose attempt has been due for over 10 seconds.
     *
     * @generated from field: uint32 late = 8;
     */
    late: number;
    /**
     * Number of activities whose `done` or `failed` has been due for over 10 seconds.
     *
     * @generated from field: uint32 late_ending = 9;
     */
    lateEnding: number;
    /**
     * Number of processes that declare the name.
     *
     * @generated from field: uint32 workers = 10;
     */
    workers: number;
    /**
     * The longest time for which an attempt has been due. Absent if none is due.
     *
     * @generated from field: google.protobuf.Duration longest_wait = 11;
     */
    longestWait?: Duration | undefined;
    /**
     * The cause of `late`, and its fix. Empty if that is 0.
     *
     * @generated from field: string late_cause = 12;
     */
    lateCause: string;
    /**
     * The same for `late_ending`.
     *
     * @generated from field: string late_ending_cause = 13;
     */
    lateEndingCause: string;
};
/**
 * Describes the message hedgerow.v1.ActivityCounts.
 * Use `create(ActivityCountsSchema)` to create a new message.
 */
declare const ActivityCountsSchema: GenMessage<ActivityCounts>;
/**
 * @generated from message hedgerow.v1.ListActivitiesRequest
 */
type ListActivitiesRequest = Message<"hedgerow.v1.ListActivitiesRequest"> & {
    /**
     * Only the activities of keys that begin with this text. Empty: all.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Only the activities of this name. Empty: all.
     *
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * Only the activities in one of these phases of ActivityStatus. `late` selects those with `is_late`, and `retrying` also
     * those whose `done` or `failed` waits for a further attempt. Empty: all.
     *
     * @generated from field: repeated string phases = 3;
     */
    phases: string[];
    /**
     * `next` of the previous page. Empty: the first page.
     *
     * @generated from field: string after = 4;
     */
    after: string;
    /**
     * Maximum activities in the response, at most 1,000. 0: 100.
     *
     * @generated from field: uint32 limit = 5;
     */
    limit: number;
};
/**
 * Describes the message hedgerow.v1.ListActivitiesRequest.
 * Use `create(ListActivitiesRequestSchema)` to create a new message.
 */
declare const ListActivitiesRequestSchema: GenMessage<ListActivitiesRequest>;
/**
 * @generated from message hedgerow.v1.ListActivitiesResponse
 */
type ListActivitiesResponse = Message<"hedgerow.v1.ListActivitiesResponse"> & {
    /**
     * A page may be short or empty although more pages follow.
     *
     * @generated from field: repeated hedgerow.v1.ActivityStatus activities = 1;
     */
    activities: ActivityStatus[];
    /**
     * Pass this as `after` for the next page. Empty: this is the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
};
/**
 * Describes the message hedgerow.v1.ListActivitiesResponse.
 * Use `create(ListActivitiesResponseSchema)` to create a new message.
 */
declare const ListActivitiesResponseSchema: GenMessage<ListActivitiesResponse>;
/**
 * @generated from message hedgerow.v1.RetryActivitiesRequest
 */
type RetryActivitiesRequest = Message<"hedgerow.v1.RetryActivitiesRequest"> & {
    /**
     * Only the activities of keys that begin with this text, which must end with `/` or `:`, or be a state prefix. Empty: all.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Only the activities of this name. Empty: all.
     *
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * `next` of the previous page. Empty: the first page.
     *
     * @generated from field: string after = 3;
     */
    after: string;
    /**
     * Allows a `prefix` with any ending. Then `orders/1` includes `orders/10`.
     *
     * @generated from field: bool partial = 4;
     */
    partial: boolean;
};
/**
 * Describes the message hedgerow.v1.RetryActivitiesRequest.
 * Use `create(RetryActivitiesRequestSchema)` to create a new message.
 */
declare const RetryActivitiesRequestSchema: GenMessage<RetryActivitiesRequest>;
/**
 * @generated from message hedgerow.v1.RetryActivitiesResponse
 */
type RetryActivitiesResponse = Message<"hedgerow.v1.RetryActivitiesResponse"> & {
    /**
     * Number of activities that this call has made due.
     *
     * @generated from field: uint32 retried = 1;
     */
    retried: number;
    /**
     * Pass this as `after` for the next page. Empty: this is the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
};
/**
 * Describes the message hedgerow.v1.RetryActivitiesResponse.
 * Use `create(RetryActivitiesResponseSchema)` to create a new message.
 */
declare const RetryActivitiesResponseSchema: GenMessage<RetryActivitiesResponse>;
/**
 * @generated from message hedgerow.v1.ChangeActivityRequest
 */
type ChangeActivityRequest = Message<"hedgerow.v1.ChangeActivityRequest"> & {
    /**
     * The actor's whole key.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * @generated from field: string id = 2;
     */
    id: string;
    /**
     * @generated from field: hedgerow.v1.ActivityAction action = 3;
     */
    action: ActivityAction;
};
/**
 * Describes the message hedgerow.v1.ChangeActivityRequest.
 * Use `create(ChangeActivityRequestSchema)` to create a new message.
 */
declare const ChangeActivityRequestSchema: GenMessage<ChangeActivityRequest>;
/**
 * @generated from message hedgerow.v1.ChangeActivityResponse
 */
type ChangeActivityResponse = Message<"hedgerow.v1.ChangeActivityResponse"> & {
    /**
     * False: the action does not apply, as a retry of a running activity.
     *
     * @generated from field: bool changed = 1;
     */
    changed: boolean;
    /**
     * The activity after the change. Absent after a discard.
     *
     * @generated from field: hedgerow.v1.ActivityStatus activity = 2;
     */
    activity?: ActivityStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.ChangeActivityResponse.
 * Use `create(ChangeActivityResponseSchema)` to create a new message.
 */
declare const ChangeActivityResponseSchema: GenMessage<ChangeActivityResponse>;
/**
 * @generated from message hedgerow.v1.AcquireActivitiesRequest
 */
type AcquireActivitiesRequest = Message<"hedgerow.v1.AcquireActivitiesRequest"> & {
    /**
     * A random id that the process keeps for its life, of at most 64 bytes.
     *
     * @generated from field: string worker = 1;
     */
    worker: string;
    /**
     * Name of the process for operators, such as its host and process id. Maximum 256 bytes.
     *
     * @generated from field: string process = 2;
     */
    process: string;
    /**
     * Greater for each call of this `worker`, from 1.
     *
     * @generated from field: uint32 sequence = 3;
     */
    sequence: number;
    /**
     * The `sequence` of the newest calls that have failed within the last minute, at most 64. Their attempts are taken back.
     *
     * @generated from field: repeated uint32 failed_sequences = 4;
     */
    failedSequences: number[];
    /**
     * All activities that the process declares, also those without capacity. At most 4,096.
     *
     * @generated from field: repeated hedgerow.v1.ActivityOffer offers = 5;
     */
    offers: ActivityOffer[];
    /**
     * `canceled` of the previous response. The call waits until there is another.
     *
     * @generated from field: repeated string known_canceled = 6;
     */
    knownCanceled: string[];
    /**
     * At most 5 s. The call's deadline must be later.
     *
     * @generated from field: google.protobuf.Duration wait = 7;
     */
    wait?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireActivitiesRequest.
 * Use `create(AcquireActivitiesRequestSchema)` to create a new message.
 */
declare const AcquireActivitiesRequestSchema: GenMessage<AcquireActivitiesRequest>;
/**
 * @generated from message hedgerow.v1.ActivityOffer
 */
type ActivityOffer = Message<"hedgerow.v1.ActivityOffer"> & {
    /**
     * The state prefix.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * The activity's name and retries, as for a named alarm. But the timeout is 600,000 ms if absent, and at most a day.
     *
     * @generated from field: hedgerow.v1.NamedAlarmHandler handler = 2;
     */
    handler?: NamedAlarmHandler | undefined;
    /**
     * Number of further attempts that the process can begin at once. 0 while it closes.
     *
     * @generated from field: uint32 capacity = 3;
     */
    capacity: number;
};
/**
 * Describes the message hedgerow.v1.ActivityOffer.
 * Use `create(ActivityOfferSchema)` to create a new message.
 */
declare const ActivityOfferSchema: GenMessage<ActivityOffer>;
/**
 * @generated from message hedgerow.v1.AcquireActivitiesResponse
 */
type AcquireActivitiesResponse = Message<"hedgerow.v1.AcquireActivitiesResponse"> & {
    /**
     * Report the end of each with FinishActivities.
     *
     * @generated from field: repeated hedgerow.v1.ActivityAttempt attempts = 1;
     */
    attempts: ActivityAttempt[];
    /**
     * Lock tokens and ids of this worker's attempts that are canceled, as `TOKEN ID`. Signal those that still run.
     *
     * @generated from field: repeated string canceled = 2;
     */
    canceled: string[];
    /**
     * The lease of the attempts' locks, for their renewals by RenewClaims or AcquireLock.
     *
     * @generated from field: google.protobuf.Duration lease = 3;
     */
    lease?: Duration | undefined;
    /**
     * You hold the locks for this long from when you sent the request. It includes the call's wait, so it may exceed `lease`.
     *
     * @generated from field: google.protobuf.Duration held_for = 4;
     */
    heldFor?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireActivitiesResponse.
 * Use `create(AcquireActivitiesResponseSchema)` to create a new message.
 */
declare const AcquireActivitiesResponseSchema: GenMessage<AcquireActivitiesResponse>;
/**
 * @generated from message hedgerow.v1.ActivityAttempt
 */
type ActivityAttempt = Message<"hedgerow.v1.ActivityAttempt"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * The actor's key.
     *
     * @generated from field: string key = 2;
     */
    key: string;
    /**
     * The same in all attempts of the activity.
     *
     * @generated from field: string id = 3;
     */
    id: string;
    /**
     * @generated from field: string name = 4;
     */
    name: string;
    /**
     * JSON.
     *
     * @generated from field: string input = 5;
     */
    input: string;
    /**
     * From 1. An attempt that does not count has the same number as the next.
     *
     * @generated from field: uint32 attempt = 6;
     */
    attempt: number;
    /**
     * The lock that holds the attempt, and its fencing token.
     *
     * @generated from field: hedgerow.v1.Fence fence = 7;
     */
    fence?: Fence | undefined;
    /**
     * W3C trace context of the step that has started the activity. Empty if that was not traced.
     *
     * @generated from field: string traceparent = 8;
     */
    traceparent: string;
};
/**
 * Describes the message hedgerow.v1.ActivityAttempt.
 * Use `create(ActivityAttemptSchema)` to create a new message.
 */
declare const ActivityAttemptSchema: GenMessage<ActivityAttempt>;
/**
 * @generated from message hedgerow.v1.FinishActivitiesRequest
 */
type FinishActivitiesRequest = Message<"hedgerow.v1.FinishActivitiesRequest"> & {
    /**
     * At most 256.
     *
     * @generated from field: repeated hedgerow.v1.FinishedAttempt attempts = 1;
     */
    attempts: FinishedAttempt[];
};
/**
 * Describes the message hedgerow.v1.FinishActivitiesRequest.
 * Use `create(FinishActivitiesRequestSchema)` to create a new message.
 */
declare const FinishActivitiesRequestSchema: GenMessage<FinishActivitiesRequest>;
/**
 * @generated from message hedgerow.v1.FinishedAttempt
 */
type FinishedAttempt = Message<"hedgerow.v1.FinishedAttempt"> & {
    /**
     * These four are those of the ActivityAttempt.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * @generated from field: string key = 2;
     */
    key: string;
    /**
     * @generated from field: string id = 3;
     */
    id: string;
    /**
     * @generated from field: string token = 4;
     */
    token: string;
    /**
     * @generated from oneof hedgerow.v1.FinishedAttempt.outcome
     */
    outcome: {
        /**
         * JSON of at most 64 KiB. A larger or invalid one counts as a failure.
         *
         * @generated from field: string result = 5;
         */
        value: string;
        case: "result";
    } | {
        /**
         * The message of the handler's error, or of its timeout.
         *
         * @generated from field: string failure = 6;
         */
        value: string;
        case: "failure";
    } | {
        /**
         * The handler has thrown `Rejected`, so no further attempt follows.
         *
         * @generated from field: hedgerow.v1.Rejection rejection = 7;
         */
        value: Rejection;
        case: "rejection";
    } | {
        /**
         * The process has ended the handler, since it closes or has lost the lock. The attempt does not count.
         *
         * @generated from field: bool interrupted = 8;
         */
        value: boolean;
        case: "interrupted";
    } | {
        /**
         * The handler was not called. The attempt does not count.
         *
         * @generated from field: bool refused = 9;
         */
        value: boolean;
        case: "refused";
    } | {
        /**
         * The handler has asked its process to exit, or the process has lost the lock since it was blocked. It counts as a crash.
         *
         * @generated from field: bool crashed = 10;
         */
        value: boolean;
        case: "crashed";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.FinishedAttempt.
 * Use `create(FinishedAttemptSchema)` to create a new message.
 */
declare const FinishedAttemptSchema: GenMessage<FinishedAttempt>;
/**
 * @generated from message hedgerow.v1.FinishActivitiesResponse
 */
type FinishActivitiesResponse = Message<"hedgerow.v1.FinishActivitiesResponse"> & {};
/**
 * Describes the message hedgerow.v1.FinishActivitiesResponse.
 * Use `create(FinishActivitiesResponseSchema)` to create a new message.
 */
declare const FinishActivitiesResponseSchema: GenMessage<FinishActivitiesResponse>;
/**
 * A step of an actor that has begun, and has not ended.
 *
 * @generated from message hedgerow.v1.RunningStep
 */
type RunningStep = Message<"hedgerow.v1.RunningStep"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * `call`, `alarm`, `queued_call`, or `activity_end` for `done` and `failed`. Later releases may add kinds.
     *
     * @generated from field: string kind = 2;
     */
    kind: string;
    /**
     * The method, or the alarm's name. Empty for a message without a method, for the alarm without a name, and while the
     * owner has not read it yet.
     *
     * @generated from field: string name = 3;
     */
    name: string;
    /**
     * `handler`: it runs in its handler. `worker`: it waits for a worker, or for a free thread. `slot`: it waits for a
     * limit of its owner, as on concurrent alarms. `memory`: it waits for its owner's memory. `database`: it waits for
     * a read or a commit.
     *
     * @generated from field: string stage = 4;
     */
    stage: string;
    /**
     * Name of the process that has the step, by default its host and process id. Empty while no process has it, and for a
     * scope that may not write the key.
     *
     * @generated from field: string worker = 5;
     */
    worker: string;
    /**
     * Address of the key's owner. Empty if no owner reports the step, as after a move of the key.
     *
     * @generated from field: string owner = 6;
     */
    owner: string;
    /**
     * Time since the step began, without its wait for the key's previous step.
     *
     * @generated from field: google.protobuf.Duration age = 7;
     */
    age?: Duration | undefined;
    /**
     * Number of calls that wait at the owner for the step's end. Queued calls are not counted.
     *
     * @generated from field: uint32 waiting_calls = 8;
     */
    waitingCalls: number;
    /**
     * Whether the handler still runs although its signal has aborted, as after its caller's timeout.
     *
     * @generated from field: bool is_abandoned = 9;
     */
    isAbandoned: boolean;
    /**
     * Where the key's handlers run. `worker`: in a process of a node with `--workers`. `sidecar`: in another attached
     * process. `callback`: behind `--on-key`. `library`: in the owner's own process.
     *
     * @generated from field: string deployment = 10;
     */
    deployment: string;
    /**
     * The id of a queued call. Empty for other kinds.
     *
     * @generated from field: string id = 11;
     */
    id: string;
    /**
     * The time that its handler may take: the caller's timeout, or the alarm's. Absent before the handler's call.
     *
     * @generated from field: google.protobuf.Duration timeout = 12;
     */
    timeout?: Duration | undefined;
    /**
     * Time since the step has entered its `stage`.
     *
     * @generated from field: google.protobuf.Duration stage_age = 13;
     */
    stageAge?: Duration | undefined;
    /**
     * Time for which the first of the `waiting_calls` has waited.
     *
     * @generated from field: google.protobuf.Duration longest_wait = 14;
     */
    longestWait?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.RunningStep.
 * Use `create(RunningStepSchema)` to create a new message.
 */
declare const RunningStepSchema: GenMessage<RunningStep>;
/**
 * A node that has not said which steps it runs.
 *
 * @generated from message hedgerow.v1.UnreportedNode
 */
type UnreportedNode = Message<"hedgerow.v1.UnreportedNode"> & {
    /**
     * `host:port` of the node's peer listener.
     *
     * @generated from field: string address = 1;
     */
    address: string;
    /**
     * `silent`: it has not responded in time. `unreachable`: the call has failed. `older`: it runs 0.11.0.
     *
     * @generated from field: string cause = 2;
     */
    cause: string;
    /**
     * Whether the node has dropped out of the member list. Only ListRunningSteps has such nodes, and only silent ones.
     *
     * @generated from field: bool is_lost = 3;
     */
    isLost: boolean;
};
/**
 * Describes the message hedgerow.v1.UnreportedNode.
 * Use `create(UnreportedNodeSchema)` to create a new message.
 */
declare const UnreportedNodeSchema: GenMessage<UnreportedNode>;
/**
 * @generated from message hedgerow.v1.ListRunningStepsRequest
 */
type ListRunningStepsRequest = Message<"hedgerow.v1.ListRunningStepsRequest"> & {
    /**
     * Only the steps of keys that begin with this text. Empty: all.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Maximum steps by age, by waiting calls, and maximum full workers. At most 1,000. 0: 20.
     *
     * @generated from field: uint32 limit = 2;
     */
    limit: number;
};
/**
 * Describes the message hedgerow.v1.ListRunningStepsRequest.
 * Use `create(ListRunningStepsRequestSchema)` to create a new message.
 */
declare const ListRunningStepsRequestSchema: GenMessage<ListRunningStepsRequest>;
/**
 * @generated from message hedgerow.v1.ListRunningStepsResponse
 */
type ListRunningStepsResponse = Message<"hedgerow.v1.ListRunningStepsResponse"> & {
    /**
     * The oldest steps, and those with the most waiting calls. Oldest first.
     *
     * @generated from field: repeated hedgerow.v1.RunningStep steps = 1;
     */
    steps: RunningStep[];
    /**
     * Number of all running steps, including those beyond the limit.
     *
     * @generated from field: uint32 count = 2;
     */
    count: number;
    /**
     * The one with the oldest step first. A scope sees only the workers of prefixes that it may write.
     *
     * @generated from field: repeated hedgerow.v1.FullWorker full_workers = 3;
     */
    fullWorkers: FullWorker[];
    /**
     * @generated from field: repeated hedgerow.v1.UnreportedNode unreported = 4;
     */
    unreported: UnreportedNode[];
    /**
     * What is wrong with these steps, workers and nodes. Causes come before their effects.
     *
     * @generated from field: repeated hedgerow.v1.StepProblem problems = 5;
     */
    problems: StepProblem[];
};
/**
 * Describes the message hedgerow.v1.ListRunningStepsResponse.
 * Use `create(ListRunningStepsResponseSchema)` to create a new message.
 */
declare const ListRunningStepsResponseSchema: GenMessage<ListRunningStepsResponse>;
/**
 * A problem of running steps, as `hedgerow doctor` prints it.
 *
 * @generated from message hedgerow.v1.StepProblem
 */
type StepProblem = Message<"hedgerow.v1.StepProblem"> & {
    /**
     * `silent_node`, `database`, `hung`, `full_worker`, `slow`, `waiting` or `long_queue`. Later releases may add kinds.
     *
     * @generated from field: string kind = 1;
     */
    kind: string;
    /**
     * The key of the oldest step that has the problem. Empty for a node.
     *
     * @generated from field: string key = 2;
     */
    key: string;
    /**
     * @generated from field: string problem = 3;
     */
    problem: string;
    /**
     * @generated from field: string fix = 4;
     */
    fix: string;
    /**
     * Whether the problem may pass by itself, or be intended.
     *
     * @generated from field: bool is_warning = 5;
     */
    isWarning: boolean;
    /**
     * Address of the silent node. Empty for other kinds.
     *
     * @generated from field: string node = 6;
     */
    node: string;
};
/**
 * Describes the message hedgerow.v1.StepProblem.
 * Use `create(StepProblemSchema)` to create a new message.
 */
declare const StepProblemSchema: GenMessage<StepProblem>;
/**
 * An attached process in which steps take all threads for handlers.
 *
 * @generated from message hedgerow.v1.FullWorker
 */
type FullWorker = Message<"hedgerow.v1.FullWorker"> & {
    /**
     * See `RunningStep.worker`.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Number of the handlers that it can run at once.
     *
     * @generated from field: uint32 capacity = 2;
     */
    capacity: number;
    /**
     * Number of its steps whose signals have aborted.
     *
     * @generated from field: uint32 abandoned = 3;
     */
    abandoned: number;
    /**
     * Its oldest step.
     *
     * @generated from field: hedgerow.v1.RunningStep oldest = 4;
     */
    oldest?: RunningStep | undefined;
    /**
     * Time for which each of the steps that fill it has run at least.
     *
     * @generated from field: google.protobuf.Duration full_for = 5;
     */
    fullFor?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.FullWorker.
 * Use `create(FullWorkerSchema)` to create a new message.
 */
declare const FullWorkerSchema: GenMessage<FullWorker>;
/**
 * The alarms that the service of an actor's owner has handlers for. ChangeAlarm sets no other alarm.
 *
 * @generated from message hedgerow.v1.DeclaredAlarms
 */
type DeclaredAlarms = Message<"hedgerow.v1.DeclaredAlarms"> & {
    /**
     * An empty name stands for the alarm without a name.
     *
     * @generated from field: repeated string names = 1;
     */
    names: string[];
};
/**
 * Describes the message hedgerow.v1.DeclaredAlarms.
 * Use `create(DeclaredAlarmsSchema)` to create a new message.
 */
declare const DeclaredAlarmsSchema: GenMessage<DeclaredAlarms>;
/**
 * @generated from message hedgerow.v1.ChangeAlarmRequest
 */
type ChangeAlarmRequest = Message<"hedgerow.v1.ChangeAlarmRequest"> & {
    /**
     * The actor's whole key, such as `subs/1`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Empty: the alarm without a name.
     *
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * Exactly one is required.
     *
     * @generated from oneof hedgerow.v1.ChangeAlarmRequest.change
     */
    change: {
        /**
         * True gives a failed alarm new attempts, and ends the pause of an alarm that awaits its next attempt. An alarm
         * that has not failed keeps its time.
         *
         * @generated from field: bool retry = 3;
         */
        value: boolean;
        case: "retry";
    } | {
        /**
         * Creates or replaces the alarm, whose count of attempts starts again. A time in the past counts as now.
         *
         * @generated from field: google.protobuf.Timestamp set = 4;
         */
        value: Timestamp;
        case: "set";
    } | {
        /**
         * True removes the alarm.
         *
         * @generated from field: bool cancel = 5;
         */
        value: boolean;
        case: "cancel";
    } | {
        case: undefined;
        value?: undefined;
    };
    /**
     * Your id for the change, 1 to 128 bytes. For 24 hours, a repeated call with the same id gets the first call's
     * response, and changes nothing. Nodes before 0.12.0 do not know this field.
     *
     * @generated from field: optional string id = 6;
     */
    id?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.ChangeAlarmRequest.
 * Use `create(ChangeAlarmRequestSchema)` to create a new message.
 */
declare const ChangeAlarmRequestSchema: GenMessage<ChangeAlarmRequest>;
/**
 * @generated from message hedgerow.v1.ChangeAlarmResponse
 */
type ChangeAlarmResponse = Message<"hedgerow.v1.ChangeAlarmResponse"> & {
    /**
     * Whether the call has changed the alarm. False for a retry of an alarm that has not failed. See also `fired`.
     *
     * @generated from field: bool changed = 1;
     */
    changed: boolean;
    /**
     * Whether the alarm has fired while the call waited for the key. `set` then changes nothing, since the alarm's work
     * would run twice. `retry` and `cancel` apply to the alarm that the handler has set next, if any.
     *
     * @generated from field: bool fired = 2;
     */
    fired: boolean;
    /**
     * The alarm as it was just before the change. Absent if there was none.
     *
     * @generated from field: hedgerow.v1.AlarmStatus previous = 3;
     */
    previous?: AlarmStatus | undefined;
    /**
     * The alarm after the change. Absent if there is none.
     *
     * @generated from field: hedgerow.v1.AlarmStatus alarm = 4;
     */
    alarm?: AlarmStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.ChangeAlarmResponse.
 * Use `create(ChangeAlarmResponseSchema)` to create a new message.
 */
declare const ChangeAlarmResponseSchema: GenMessage<ChangeAlarmResponse>;
/**
 * @generated from message hedgerow.v1.EraseActorRequest
 */
type EraseActorRequest = Message<"hedgerow.v1.EraseActorRequest"> & {
    /**
     * The actor's whole key, such as `subs/1`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * As in SendToOwnerRequest. An erasure that waits for one of these handlers fails with `conflict`.
     *
     * @generated from field: optional string callers = 2;
     */
    callers?: string | undefined;
    /**
     * Deadline for the erasure to begin, as in PutRequest. A delayed request then cannot erase an actor that was created
     * again later. The wait for the key's running handler does not count. Nodes before 0.12.0 ignore this.
     *
     * @generated from field: google.protobuf.Timestamp valid_until = 3;
     */
    validUntil?: Timestamp | undefined;
};
/**
 * Describes the message hedgerow.v1.EraseActorRequest.
 * Use `create(EraseActorRequestSchema)` to create a new message.
 */
declare const EraseActorRequestSchema: GenMessage<EraseActorRequest>;
/**
 * @generated from message hedgerow.v1.EraseActorResponse
 */
type EraseActorResponse = Message<"hedgerow.v1.EraseActorResponse"> & {
    /**
     * Whether the key had a state. The history of a deleted state is erased too.
     *
     * @generated from field: bool had_state = 1;
     */
    hadState: boolean;
    /**
     * Number of alarms that this call has erased.
     *
     * @generated from field: uint32 alarms = 2;
     */
    alarms: number;
    /**
     * Number of recorded results of calls with an id that this call has erased.
     *
     * @generated from field: uint32 ids = 3;
     */
    ids: number;
    /**
     * Number of queued calls that this call has deleted. Absent if there were none.
     *
     * @generated from field: optional uint32 queued_calls = 4;
     */
    queuedCalls?: number | undefined;
    /**
     * False: nothing is stored for the key, so check its spelling. An erased key is still found for an hour, so a retry
     * has the same result. Absent if the node or the key's owner runs 0.11.0.
     *
     * @generated from field: optional bool found = 5;
     */
    found?: boolean | undefined;
    /**
     * Number of unfinished activities that this call has erased. Absent if there were none.
     *
     * @generated from field: optional uint32 activities = 6;
     */
    activities?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.EraseActorResponse.
 * Use `create(EraseActorResponseSchema)` to create a new message.
 */
declare const EraseActorResponseSchema: GenMessage<EraseActorResponse>;
/**
 * @generated from message hedgerow.v1.SchedulesRequest
 */
type SchedulesRequest = Message<"hedgerow.v1.SchedulesRequest"> & {};
/**
 * Describes the message hedgerow.v1.SchedulesRequest.
 * Use `create(SchedulesRequestSchema)` to create a new message.
 */
declare const SchedulesRequestSchema: GenMessage<SchedulesRequest>;
/**
 * @generated from message hedgerow.v1.SchedulesResponse
 */
type SchedulesResponse = Message<"hedgerow.v1.SchedulesResponse"> & {
    /**
     * Sorted by name.
     *
     * @generated from field: repeated hedgerow.v1.ScheduleStatus schedules = 1;
     */
    schedules: ScheduleStatus[];
};
/**
 * Describes the message hedgerow.v1.SchedulesResponse.
 * Use `create(SchedulesResponseSchema)` to create a new message.
 */
declare const SchedulesResponseSchema: GenMessage<SchedulesResponse>;
/**
 * @generated from message hedgerow.v1.ScheduleStatus
 */
type ScheduleStatus = Message<"hedgerow.v1.ScheduleStatus"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The cron expression in effect.
     *
     * @generated from field: string cron = 2;
     */
    cron: string;
    /**
     * Time zone of the expression, such as `Europe/Berlin`.
     *
     * @generated from field: string time_zone = 3;
     */
    timeZone: string;
    /**
     * Time of the next attempt. In the past if no process runs the schedule. Absent with `paused_at`.
     *
     * @generated from field: google.protobuf.Timestamp next = 4;
     */
    next?: Timestamp | undefined;
    /**
     * End of the last run with the outcome `ok`. Absent if there was none.
     *
     * @generated from field: google.protobuf.Timestamp last_success = 5;
     */
    lastSuccess?: Timestamp | undefined;
    /**
     * The last 10 entries of the history, newest first.
     *
     * @generated from field: repeated hedgerow.v1.RunStatus runs = 6;
     */
    runs: RunStatus[];
    /**
     * When the schedule was paused. Absent unless it is paused.
     *
     * @generated from field: optional google.protobuf.Timestamp paused_at = 8;
     */
    pausedAt?: Timestamp | undefined;
};
/**
 * Describes the message hedgerow.v1.ScheduleStatus.
 * Use `create(ScheduleStatusSchema)` to create a new message.
 */
declare const ScheduleStatusSchema: GenMessage<ScheduleStatus>;
/**
 * An entry of a schedule's history: an attempt, or a time that was skipped or given up.
 *
 * @generated from message hedgerow.v1.RunStatus
 */
type RunStatus = Message<"hedgerow.v1.RunStatus"> & {
    /**
     * Scheduled time. For a run of RunSchedule: the time of the request.
     *
     * @generated from field: google.protobuf.Timestamp time = 1;
     */
    time?: Timestamp | undefined;
    /**
     * Number of the attempt, from 1. For `given_up`: of the last attempt. 0 for `skipped`.
     *
     * @generated from field: uint32 attempt = 2;
     */
    attempt: number;
    /**
     * Name of the node or `worker` that ran the attempt or recorded the entry. Empty if unknown.
     *
     * @generated from field: string node = 3;
     */
    node: string;
    /**
     * Absent for `skipped` and `given_up`, and if the time is unknown.
     *
     * @generated from field: google.protobuf.Timestamp began = 4;
     */
    began?: Timestamp | undefined;
    /**
     * Absent while the attempt runs. After a crash: when another process noticed the crash.
     *
     * @generated from field: google.protobuf.Timestamp ended = 5;
     */
    ended?: Timestamp | undefined;
    /**
     * `ok`, `failed`, `timed_out`, `interrupted` (its process stopped, crashed or lost the lock), `given_up` (too many
     * attempts have crashed) or `skipped` (the time was missed or paused). Empty while the attempt runs.
     *
     * @generated from field: string outcome = 6;
     */
    outcome: string;
    /**
     * Reason for an outcome other than `ok`, maximum 500 characters.
     *
     * @generated from field: string error = 7;
     */
    error: string;
    /**
     * Whether the run was requested with RunSchedule or RepeatRun.
     *
     * @generated from field: bool manual = 8;
     */
    manual: boolean;
    /**
     * True if the run repeats a time after which the schedule had reached a later one. Its outcome then counts neither as
     * the schedule's last success nor as its last failure.
     *
     * @generated from field: optional bool superseded = 9;
     */
    superseded?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.RunStatus.
 * Use `create(RunStatusSchema)` to create a new message.
 */
declare const RunStatusSchema: GenMessage<RunStatus>;
/**
 * @generated from message hedgerow.v1.ScheduleRunsRequest
 */
type ScheduleRunsRequest = Message<"hedgerow.v1.ScheduleRunsRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.ScheduleRunsRequest.
 * Use `create(ScheduleRunsRequestSchema)` to create a new message.
 */
declare const ScheduleRunsRequestSchema: GenMessage<ScheduleRunsRequest>;
/**
 * @generated from message hedgerow.v1.ScheduleRunsResponse
 */
type ScheduleRunsResponse = Message<"hedgerow.v1.ScheduleRunsResponse"> & {
    /**
     * Newest first.
     *
     * @generated from field: repeated hedgerow.v1.RunStatus runs = 1;
     */
    runs: RunStatus[];
};
/**
 * Describes the message hedgerow.v1.ScheduleRunsResponse.
 * Use `create(ScheduleRunsResponseSchema)` to create a new message.
 */
declare const ScheduleRunsResponseSchema: GenMessage<ScheduleRunsResponse>;
/**
 * @generated from message hedgerow.v1.RunScheduleRequest
 */
type RunScheduleRequest = Message<"hedgerow.v1.RunScheduleRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Your id for the request, 1 to 128 bytes. A repeated call with the same id gets the first call's run, and starts no
     * other. A schedule keeps the ids of its last 10 requests. Nodes before 0.12.0 do not know this field.
     *
     * @generated from field: optional string id = 2;
     */
    id?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.RunScheduleRequest.
 * Use `create(RunScheduleRequestSchema)` to create a new message.
 */
declare const RunScheduleRequestSchema: GenMessage<RunScheduleRequest>;
/**
 * @generated from message hedgerow.v1.RunScheduleResponse
 */
type RunScheduleResponse = Message<"hedgerow.v1.RunScheduleResponse"> & {
    /**
     * The run that has started. A short job may have ended already.
     *
     * @generated from field: hedgerow.v1.RunStatus run = 1;
     */
    run?: RunStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.RunScheduleResponse.
 * Use `create(RunScheduleResponseSchema)` to create a new message.
 */
declare const RunScheduleResponseSchema: GenMessage<RunScheduleResponse>;
/**
 * @generated from message hedgerow.v1.RepeatRunRequest
 */
type RepeatRunRequest = Message<"hedgerow.v1.RepeatRunRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The scheduled time to repeat.
     *
     * @generated from field: google.protobuf.Timestamp time = 2;
     */
    time?: Timestamp | undefined;
    /**
     * As in RunScheduleRequest.
     *
     * @generated from field: optional string id = 3;
     */
    id?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.RepeatRunRequest.
 * Use `create(RepeatRunRequestSchema)` to create a new message.
 */
declare const RepeatRunRequestSchema: GenMessage<RepeatRunRequest>;
/**
 * @generated from message hedgerow.v1.RepeatRunResponse
 */
type RepeatRunResponse = Message<"hedgerow.v1.RepeatRunResponse"> & {
    /**
     * The run as it has begun.
     *
     * @generated from field: hedgerow.v1.RunStatus run = 1;
     */
    run?: RunStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.RepeatRunResponse.
 * Use `create(RepeatRunResponseSchema)` to create a new message.
 */
declare const RepeatRunResponseSchema: GenMessage<RepeatRunResponse>;
/**
 * @generated from message hedgerow.v1.SharedSchedulesRequest
 */
type SharedSchedulesRequest = Message<"hedgerow.v1.SharedSchedulesRequest"> & {};
/**
 * Describes the message hedgerow.v1.SharedSchedulesRequest.
 * Use `create(SharedSchedulesRequestSchema)` to create a new message.
 */
declare const SharedSchedulesRequestSchema: GenMessage<SharedSchedulesRequest>;
/**
 * @generated from message hedgerow.v1.SharedSchedulesResponse
 */
type SharedSchedulesResponse = Message<"hedgerow.v1.SharedSchedulesResponse"> & {
    /**
     * Sorted by name.
     *
     * @generated from field: repeated hedgerow.v1.SharedSchedule schedules = 1;
     */
    schedules: SharedSchedule[];
};
/**
 * Describes the message hedgerow.v1.SharedSchedulesResponse.
 * Use `create(SharedSchedulesResponseSchema)` to create a new message.
 */
declare const SharedSchedulesResponseSchema: GenMessage<SharedSchedulesResponse>;
/**
 * @generated from message hedgerow.v1.SharedSchedule
 */
type SharedSchedule = Message<"hedgerow.v1.SharedSchedule"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Lock names of the other clusters that run it.
     *
     * @generated from field: repeated string clusters = 2;
     */
    clusters: string[];
};
/**
 * Describes the message hedgerow.v1.SharedSchedule.
 * Use `create(SharedScheduleSchema)` to create a new message.
 */
declare const SharedScheduleSchema: GenMessage<SharedSchedule>;
/**
 * @generated from message hedgerow.v1.PauseScheduleRequest
 */
type PauseScheduleRequest = Message<"hedgerow.v1.PauseScheduleRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.PauseScheduleRequest.
 * Use `create(PauseScheduleRequestSchema)` to create a new message.
 */
declare const PauseScheduleRequestSchema: GenMessage<PauseScheduleRequest>;
/**
 * @generated from message hedgerow.v1.PauseScheduleResponse
 */
type PauseScheduleResponse = Message<"hedgerow.v1.PauseScheduleResponse"> & {
    /**
     * The schedule after the call.
     *
     * @generated from field: hedgerow.v1.ScheduleStatus schedule = 1;
     */
    schedule?: ScheduleStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.PauseScheduleResponse.
 * Use `create(PauseScheduleResponseSchema)` to create a new message.
 */
declare const PauseScheduleResponseSchema: GenMessage<PauseScheduleResponse>;
/**
 * @generated from message hedgerow.v1.ResumeScheduleRequest
 */
type ResumeScheduleRequest = Message<"hedgerow.v1.ResumeScheduleRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.ResumeScheduleRequest.
 * Use `create(ResumeScheduleRequestSchema)` to create a new message.
 */
declare const ResumeScheduleRequestSchema: GenMessage<ResumeScheduleRequest>;
/**
 * @generated from message hedgerow.v1.ResumeScheduleResponse
 */
type ResumeScheduleResponse = Message<"hedgerow.v1.ResumeScheduleResponse"> & {
    /**
     * The schedule after the call.
     *
     * @generated from field: hedgerow.v1.ScheduleStatus schedule = 1;
     */
    schedule?: ScheduleStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.ResumeScheduleResponse.
 * Use `create(ResumeScheduleResponseSchema)` to create a new message.
 */
declare const ResumeScheduleResponseSchema: GenMessage<ResumeScheduleResponse>;
/**
 * @generated from message hedgerow.v1.DeleteScheduleRequest
 */
type DeleteScheduleRequest = Message<"hedgerow.v1.DeleteScheduleRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.DeleteScheduleRequest.
 * Use `create(DeleteScheduleRequestSchema)` to create a new message.
 */
declare const DeleteScheduleRequestSchema: GenMessage<DeleteScheduleRequest>;
/**
 * @generated from message hedgerow.v1.DeleteScheduleResponse
 */
type DeleteScheduleResponse = Message<"hedgerow.v1.DeleteScheduleResponse"> & {};
/**
 * Describes the message hedgerow.v1.DeleteScheduleResponse.
 * Use `create(DeleteScheduleResponseSchema)` to create a new message.
 */
declare const DeleteScheduleResponseSchema: GenMessage<DeleteScheduleResponse>;
/**
 * @generated from message hedgerow.v1.AcquireRunRequest
 */
type AcquireRunRequest = Message<"hedgerow.v1.AcquireRunRequest"> & {
    /**
     * Name of the schedule, 1 to 1,015 bytes.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Five fields, as in `30 2 * * *` or `0 0 L * *`; a name such as `@hourly`; or an interval such as `@every 30s`.
     * A misleading expression, as with a step of 90 minutes, is refused unless the schedule has it already.
     *
     * @generated from field: string cron = 2;
     */
    cron: string;
    /**
     * IANA name of the expression's time zone, such as `Europe/Berlin`. Empty: the schedule's stored zone, or else UTC.
     *
     * @generated from field: string time_zone = 3;
     */
    timeZone: string;
    /**
     * Number of crashed attempts after which a run is given up. 0: 3.
     *
     * @generated from field: uint32 attempts = 4;
     */
    attempts: number;
    /**
     * How often a job that fails or times out is repeated, after 1 s, 2 s, 4 s, up to a minute.
     *
     * @generated from field: uint32 retries = 5;
     */
    retries: number;
    /**
     * Maximum time of an attempt. Unset: no limit.
     *
     * @generated from field: google.protobuf.Duration timeout = 6;
     */
    timeout?: Duration | undefined;
    /**
     * Whether the last missed run happens late, instead of being skipped. Unset: true.
     *
     * @generated from field: optional bool catch_up = 7;
     */
    catchUp?: boolean | undefined;
    /**
     * Your name in the history, such as a host name, maximum 1,024 bytes. Empty: your IP address.
     *
     * @generated from field: string worker = 8;
     */
    worker: string;
    /**
     * Maximum time to wait for an attempt. 0: do not wait. Default and maximum: four fifths of the call's timeout.
     *
     * @generated from field: google.protobuf.Duration wait = 9;
     */
    wait?: Duration | undefined;
    /**
     * False in the first call of your process, then `declared` of the last response. With false, `cron` and `time_zone`
     * replace the stored ones. With true, you follow those of a process that started later, and the node reads the
     * database only when a run is due.
     *
     * @generated from field: bool declared = 10;
     */
    declared: boolean;
    /**
     * A new UUID for this call, with which CancelWait ends its wait. Maximum 64 characters.
     *
     * @generated from field: optional string wait_id = 11;
     */
    waitId?: string | undefined;
    /**
     * A new UUID, 16 to 64 characters. Send it in each call until you start a job, and never again: two callers with the
     * same id could both get the attempt.
     *
     * @generated from field: optional string acquisition_id = 12;
     */
    acquisitionId?: string | undefined;
    /**
     * Whether `time_zone` is only the zone of your process, so a stored zone stays. An empty `time_zone` then means that
     * your zone has no name. A new schedule is then refused if its times depend on the zone.
     *
     * @generated from field: optional bool is_process_zone = 13;
     */
    isProcessZone?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AcquireRunRequest.
 * Use `create(AcquireRunRequestSchema)` to create a new message.
 */
declare const AcquireRunRequestSchema: GenMessage<AcquireRunRequest>;
/**
 * @generated from message hedgerow.v1.AcquireRunResponse
 */
type AcquireRunResponse = Message<"hedgerow.v1.AcquireRunResponse"> & {
    /**
     * The attempt that you must run. Absent if none was due within `wait`: call again.
     *
     * @generated from field: hedgerow.v1.RunStatus run = 1;
     */
    run?: RunStatus | undefined;
    /**
     * Name of the schedule's lock. Use it with `token` in PutRequest.fence.
     *
     * @generated from field: string lock = 2;
     */
    lock: string;
    /**
     * Fencing token of the attempt, for RenewRun and FinishRun: decimal microseconds since the epoch.
     *
     * @generated from field: string token = 3;
     */
    token: string;
    /**
     * You hold the attempt for this long from when you sent the request. If the call had to wait, renew the lease before
     * you start the job.
     *
     * @generated from field: google.protobuf.Duration lease = 4;
     */
    lease?: Duration | undefined;
    /**
     * Value for `declared` in your next request.
     *
     * @generated from field: bool declared = 5;
     */
    declared: boolean;
    /**
     * The expression and zone in effect, if a process that started later has declared different ones.
     *
     * @generated from field: string overruled_by = 6;
     */
    overruledBy: string;
};
/**
 * Describes the message hedgerow.v1.AcquireRunResponse.
 * Use `create(AcquireRunResponseSchema)` to create a new message.
 */
declare const AcquireRunResponseSchema: GenMessage<AcquireRunResponse>;
/**
 * @generated from message hedgerow.v1.AwaitRunsRequest
 */
type AwaitRunsRequest = Message<"hedgerow.v1.AwaitRunsRequest"> & {
    /**
     * 1 to 1,000 schedules, each as in your last AcquireRun, whose response had `declared`. The node ignores `wait`,
     * `declared`, `wait_id` and `acquisition_id`.
     *
     * @generated from field: repeated hedgerow.v1.AcquireRunRequest schedules = 1;
     */
    schedules: AcquireRunRequest[];
};
/**
 * Describes the message hedgerow.v1.AwaitRunsRequest.
 * Use `create(AwaitRunsRequestSchema)` to create a new message.
 */
declare const AwaitRunsRequestSchema: GenMessage<AwaitRunsRequest>;
/**
 * @generated from message hedgerow.v1.AwaitRunsResponse
 */
type AwaitRunsResponse = Message<"hedgerow.v1.AwaitRunsResponse"> & {
    /**
     * Positions in `schedules`, from 0, of those with a due attempt. Empty if the wait has ended: call again.
     *
     * @generated from field: repeated uint32 due = 1;
     */
    due: number[];
};
/**
 * Describes the message hedgerow.v1.AwaitRunsResponse.
 * Use `create(AwaitRunsResponseSchema)` to create a new message.
 */
declare const AwaitRunsResponseSchema: GenMessage<AwaitRunsResponse>;
/**
 * @generated from message hedgerow.v1.RenewRunRequest
 */
type RenewRunRequest = Message<"hedgerow.v1.RenewRunRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `token` of the response with which you got the attempt.
     *
     * @generated from field: string token = 2;
     */
    token: string;
    /**
     * As in FinishRunRequest. Renewals then fail only a minute after the timeout, so they outlast a delayed report.
     *
     * @generated from field: optional bool own_timer = 3;
     */
    ownTimer?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.RenewRunRequest.
 * Use `create(RenewRunRequestSchema)` to create a new message.
 */
declare const RenewRunRequestSchema: GenMessage<RenewRunRequest>;
/**
 * @generated from message hedgerow.v1.RenewRunResponse
 */
type RenewRunResponse = Message<"hedgerow.v1.RenewRunResponse"> & {
    /**
     * You hold the attempt for this long from when you sent the request. Measure with a monotonic clock.
     *
     * @generated from field: google.protobuf.Duration lease = 1;
     */
    lease?: Duration | undefined;
    /**
     * Whether the attempt's `timeout` has elapsed. Stop the job, and call FinishRun. Renewals fail 5 seconds after the
     * timeout, unless you set `own_timer`. With `own_timer`, a busy node may set this field some renewals later.
     *
     * @generated from field: bool timed_out = 2;
     */
    timedOut: boolean;
};
/**
 * Describes the message hedgerow.v1.RenewRunResponse.
 * Use `create(RenewRunResponseSchema)` to create a new message.
 */
declare const RenewRunResponseSchema: GenMessage<RenewRunResponse>;
/**
 * @generated from message hedgerow.v1.RenewRunsRequest
 */
type RenewRunsRequest = Message<"hedgerow.v1.RenewRunsRequest"> & {
    /**
     * 1 to 1,000 attempts.
     *
     * @generated from field: repeated hedgerow.v1.RenewRunRequest runs = 1;
     */
    runs: RenewRunRequest[];
};
/**
 * Describes the message hedgerow.v1.RenewRunsRequest.
 * Use `create(RenewRunsRequestSchema)` to create a new message.
 */
declare const RenewRunsRequestSchema: GenMessage<RenewRunsRequest>;
/**
 * @generated from message hedgerow.v1.RenewRunsResponse
 */
type RenewRunsResponse = Message<"hedgerow.v1.RenewRunsResponse"> & {
    /**
     * The result for each of `runs`, in their order.
     *
     * @generated from field: repeated hedgerow.v1.RunRenewal renewals = 1;
     */
    renewals: RunRenewal[];
};
/**
 * Describes the message hedgerow.v1.RenewRunsResponse.
 * Use `create(RenewRunsResponseSchema)` to create a new message.
 */
declare const RenewRunsResponseSchema: GenMessage<RenewRunsResponse>;
/**
 * The result of one renewal in RenewRuns.
 *
 * @generated from message hedgerow.v1.RunRenewal
 */
type RunRenewal = Message<"hedgerow.v1.RunRenewal"> & {
    /**
     * As in RenewRunResponse. Absent if the renewal has failed: unless `lost` is set, call again until the lease expires.
     *
     * @generated from field: google.protobuf.Duration lease = 1;
     */
    lease?: Duration | undefined;
    /**
     * As in RenewRunResponse.
     *
     * @generated from field: bool timed_out = 2;
     */
    timedOut: boolean;
    /**
     * Whether the attempt has ended, and another may have started. Stop the job.
     *
     * @generated from field: bool lost = 3;
     */
    lost: boolean;
    /**
     * Why the renewal has failed.
     *
     * @generated from field: string error = 4;
     */
    error: string;
};
/**
 * Describes the message hedgerow.v1.RunRenewal.
 * Use `create(RunRenewalSchema)` to create a new message.
 */
declare const RunRenewalSchema: GenMessage<RunRenewal>;
/**
 * @generated from message hedgerow.v1.FinishRunRequest
 */
type FinishRunRequest = Message<"hedgerow.v1.FinishRunRequest"> & {
    /**
     * Name of the schedule.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * The `token` of the response with which you got the attempt.
     *
     * @generated from field: string token = 2;
     */
    token: string;
    /**
     * `ok`, `failed`, `timed_out`, or `interrupted` if your process stops before the job is done. An interrupted job runs
     * again at once, and the attempt does not count towards `attempts`. After the `timeout`, each outcome is recorded as
     * `timed_out`, unless you set `own_timer`.
     *
     * @generated from field: string outcome = 3;
     */
    outcome: string;
    /**
     * Reason for an outcome other than `ok`. The history keeps the first 500 characters.
     *
     * @generated from field: string error = 4;
     */
    error: string;
    /**
     * Whether you judge the `timeout` by your own timer, and report `timed_out` for a job that has exceeded it. The node
     * then records your outcome even if a failover delays it beyond the timeout. Set the field in each renewal too.
     *
     * @generated from field: optional bool own_timer = 5;
     */
    ownTimer?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.FinishRunRequest.
 * Use `create(FinishRunRequestSchema)` to create a new message.
 */
declare const FinishRunRequestSchema: GenMessage<FinishRunRequest>;
/**
 * @generated from message hedgerow.v1.FinishRunResponse
 */
type FinishRunResponse = Message<"hedgerow.v1.FinishRunResponse"> & {
    /**
     * The attempt as recorded.
     *
     * @generated from field: hedgerow.v1.RunStatus run = 1;
     */
    run?: RunStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.FinishRunResponse.
 * Use `create(FinishRunResponseSchema)` to create a new message.
 */
declare const FinishRunResponseSchema: GenMessage<FinishRunResponse>;
/**
 * @generated from message hedgerow.v1.SpillWriteRequest
 */
type SpillWriteRequest = Message<"hedgerow.v1.SpillWriteRequest"> & {
    /**
     * Name of the store. Required in the first request. Omit the name in later requests.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Limits of the store. Only those of the first request apply. If you omit a limit, an existing store keeps its limit,
     * and a new store gets the node's default.
     *
     * @generated from field: hedgerow.v1.SpillLimits limits = 2;
     */
    limits?: SpillLimits | undefined;
    /**
     * Records to append.
     *
     * @generated from field: repeated bytes records = 3;
     */
    records: Uint8Array[];
};
/**
 * Describes the message hedgerow.v1.SpillWriteRequest.
 * Use `create(SpillWriteRequestSchema)` to create a new message.
 */
declare const SpillWriteRequestSchema: GenMessage<SpillWriteRequest>;
/**
 * @generated from message hedgerow.v1.SpillLimits
 */
type SpillLimits = Message<"hedgerow.v1.SpillLimits"> & {
    /**
     * Maximum bytes of memory on each node.
     *
     * @generated from field: optional uint64 memory_bytes = 1;
     */
    memoryBytes?: bigint | undefined;
    /**
     * Maximum bytes of disk on each node.
     *
     * @generated from field: optional uint64 disk_bytes = 2;
     */
    diskBytes?: bigint | undefined;
    /**
     * Time after its last use at which the store is deleted, 100 milliseconds to one day. Default 30 seconds.
     *
     * @generated from field: google.protobuf.Duration expiry = 3;
     */
    expiry?: Duration | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillLimits.
 * Use `create(SpillLimitsSchema)` to create a new message.
 */
declare const SpillLimitsSchema: GenMessage<SpillLimits>;
/**
 * @generated from message hedgerow.v1.SpillWriteResponse
 */
type SpillWriteResponse = Message<"hedgerow.v1.SpillWriteResponse"> & {
    /**
     * Number of records that this call appended.
     *
     * @generated from field: uint64 records = 1;
     */
    records: bigint;
    /**
     * The store after the call.
     *
     * @generated from field: hedgerow.v1.SpillStatus store = 2;
     */
    store?: SpillStatus | undefined;
    /**
     * Whether this call created the store. If you wrote to the store before, the earlier store has expired with its
     * records.
     *
     * @generated from field: bool created = 3;
     */
    created: boolean;
};
/**
 * Describes the message hedgerow.v1.SpillWriteResponse.
 * Use `create(SpillWriteResponseSchema)` to create a new message.
 */
declare const SpillWriteResponseSchema: GenMessage<SpillWriteResponse>;
/**
 * @generated from message hedgerow.v1.SpillStatus
 */
type SpillStatus = Message<"hedgerow.v1.SpillStatus"> & {
    /**
     * Number of records in the store.
     *
     * @generated from field: uint64 records = 1;
     */
    records: bigint;
    /**
     * Total bytes of the records.
     *
     * @generated from field: uint64 bytes = 2;
     */
    bytes: bigint;
    /**
     * Records in the memory of this node.
     *
     * @generated from field: hedgerow.v1.SpillTier local_memory = 3;
     */
    localMemory?: SpillTier | undefined;
    /**
     * Records on the disk of this node.
     *
     * @generated from field: hedgerow.v1.SpillTier local_disk = 4;
     */
    localDisk?: SpillTier | undefined;
    /**
     * Records in the memory of other nodes.
     *
     * @generated from field: hedgerow.v1.SpillTier remote_memory = 5;
     */
    remoteMemory?: SpillTier | undefined;
    /**
     * Records on the disks of other nodes.
     *
     * @generated from field: hedgerow.v1.SpillTier remote_disk = 6;
     */
    remoteDisk?: SpillTier | undefined;
    /**
     * @generated from field: string name = 7;
     */
    name: string;
    /**
     * The store's limits, including defaults.
     *
     * @generated from field: hedgerow.v1.SpillLimits limits = 8;
     */
    limits?: SpillLimits | undefined;
    /**
     * Number of open writers and of reads in progress. The store does not expire while there are any.
     *
     * @generated from field: uint32 references = 9;
     */
    references: number;
    /**
     * Number of records whose node is known to be gone.
     *
     * @generated from field: uint64 lost = 10;
     */
    lost: bigint;
    /**
     * Number of records whose node is known not to respond.
     *
     * @generated from field: uint64 out_of_reach = 11;
     */
    outOfReach: bigint;
    /**
     * Names this store at any node, and no later store of the same name. It begins with `hedgerow-spill:`.
     *
     * @generated from field: optional string handle = 12;
     */
    handle?: string | undefined;
    /**
     * Maximum bytes of a record.
     *
     * @generated from field: optional uint32 max_record_bytes = 13;
     */
    maxRecordBytes?: number | undefined;
    /**
     * Bytes of memory that the store uses on its node.
     *
     * @generated from field: optional uint64 memory_used = 14;
     */
    memoryUsed?: bigint | undefined;
    /**
     * Bytes of disk that the store uses on its node.
     *
     * @generated from field: optional uint64 disk_used = 15;
     */
    diskUsed?: bigint | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillStatus.
 * Use `create(SpillStatusSchema)` to create a new message.
 */
declare const SpillStatusSchema: GenMessage<SpillStatus>;
/**
 * @generated from message hedgerow.v1.SpillTier
 */
type SpillTier = Message<"hedgerow.v1.SpillTier"> & {
    /**
     * @generated from field: uint64 records = 1;
     */
    records: bigint;
    /**
     * Total bytes of the records.
     *
     * @generated from field: uint64 bytes = 2;
     */
    bytes: bigint;
    /**
     * Number of the segments that hold the records.
     *
     * @generated from field: optional uint32 segments = 3;
     */
    segments?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillTier.
 * Use `create(SpillTierSchema)` to create a new message.
 */
declare const SpillTierSchema: GenMessage<SpillTier>;
/**
 * @generated from message hedgerow.v1.SpillReadRequest
 */
type SpillReadRequest = Message<"hedgerow.v1.SpillReadRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Index of the first record to read, from 0.
     *
     * @generated from field: uint64 from = 2;
     */
    from: bigint;
};
/**
 * Describes the message hedgerow.v1.SpillReadRequest.
 * Use `create(SpillReadRequestSchema)` to create a new message.
 */
declare const SpillReadRequestSchema: GenMessage<SpillReadRequest>;
/**
 * @generated from message hedgerow.v1.SpillReadResponse
 */
type SpillReadResponse = Message<"hedgerow.v1.SpillReadResponse"> & {
    /**
     * Index of the first record in this response.
     *
     * @generated from field: uint64 first = 1;
     */
    first: bigint;
    /**
     * @generated from field: repeated bytes records = 2;
     */
    records: Uint8Array[];
};
/**
 * Describes the message hedgerow.v1.SpillReadResponse.
 * Use `create(SpillReadResponseSchema)` to create a new message.
 */
declare const SpillReadResponseSchema: GenMessage<SpillReadResponse>;
/**
 * @generated from message hedgerow.v1.SpillCloseRequest
 */
type SpillCloseRequest = Message<"hedgerow.v1.SpillCloseRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.SpillCloseRequest.
 * Use `create(SpillCloseRequestSchema)` to create a new message.
 */
declare const SpillCloseRequestSchema: GenMessage<SpillCloseRequest>;
/**
 * @generated from message hedgerow.v1.SpillCloseResponse
 */
type SpillCloseResponse = Message<"hedgerow.v1.SpillCloseResponse"> & {};
/**
 * Describes the message hedgerow.v1.SpillCloseResponse.
 * Use `create(SpillCloseResponseSchema)` to create a new message.
 */
declare const SpillCloseResponseSchema: GenMessage<SpillCloseResponse>;
/**
 * @generated from message hedgerow.v1.SpillStatsRequest
 */
type SpillStatsRequest = Message<"hedgerow.v1.SpillStatsRequest"> & {
    /**
     * Name of a store. Empty: all stores of the node, maximum 1,000, sorted by name.
     *
     * @generated from field: string name = 1;
     */
    name: string;
};
/**
 * Describes the message hedgerow.v1.SpillStatsRequest.
 * Use `create(SpillStatsRequestSchema)` to create a new message.
 */
declare const SpillStatsRequestSchema: GenMessage<SpillStatsRequest>;
/**
 * @generated from message hedgerow.v1.SpillStatsResponse
 */
type SpillStatsResponse = Message<"hedgerow.v1.SpillStatsResponse"> & {
    /**
     * @generated from field: repeated hedgerow.v1.SpillStatus stores = 1;
     */
    stores: SpillStatus[];
};
/**
 * Describes the message hedgerow.v1.SpillStatsResponse.
 * Use `create(SpillStatsResponseSchema)` to create a new message.
 */
declare const SpillStatsResponseSchema: GenMessage<SpillStatsResponse>;
/**
 * @generated from message hedgerow.v1.SpillOpenRequest
 */
type SpillOpenRequest = Message<"hedgerow.v1.SpillOpenRequest"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * If you omit a limit, an existing store keeps its limit, and a new store gets the node's default.
     *
     * @generated from field: hedgerow.v1.SpillLimits limits = 2;
     */
    limits?: SpillLimits | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillOpenRequest.
 * Use `create(SpillOpenRequestSchema)` to create a new message.
 */
declare const SpillOpenRequestSchema: GenMessage<SpillOpenRequest>;
/**
 * @generated from message hedgerow.v1.SpillOpenResponse
 */
type SpillOpenResponse = Message<"hedgerow.v1.SpillOpenResponse"> & {
    /**
     * @generated from field: hedgerow.v1.SpillStatus store = 1;
     */
    store?: SpillStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillOpenResponse.
 * Use `create(SpillOpenResponseSchema)` to create a new message.
 */
declare const SpillOpenResponseSchema: GenMessage<SpillOpenResponse>;
/**
 * @generated from message hedgerow.v1.SpillFindRequest
 */
type SpillFindRequest = Message<"hedgerow.v1.SpillFindRequest"> & {
    /**
     * A handle, or the name of a store of the called node.
     *
     * @generated from field: string store = 1;
     */
    store: string;
};
/**
 * Describes the message hedgerow.v1.SpillFindRequest.
 * Use `create(SpillFindRequestSchema)` to create a new message.
 */
declare const SpillFindRequestSchema: GenMessage<SpillFindRequest>;
/**
 * @generated from message hedgerow.v1.SpillFindResponse
 */
type SpillFindResponse = Message<"hedgerow.v1.SpillFindResponse"> & {
    /**
     * @generated from field: hedgerow.v1.SpillStatus store = 1;
     */
    store?: SpillStatus | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillFindResponse.
 * Use `create(SpillFindResponseSchema)` to create a new message.
 */
declare const SpillFindResponseSchema: GenMessage<SpillFindResponse>;
/**
 * @generated from message hedgerow.v1.SpillAppendRequest
 */
type SpillAppendRequest = Message<"hedgerow.v1.SpillAppendRequest"> & {
    /**
     * SpillStatus.handle.
     *
     * @generated from field: string handle = 1;
     */
    handle: string;
    /**
     * Number of the writer. To get one, send 0 and no records. A store remembers the 10,000 writers that called last.
     *
     * @generated from field: uint64 writer = 2;
     */
    writer: bigint;
    /**
     * Number of the records in this writer's earlier batches.
     *
     * @generated from field: uint64 first = 3;
     */
    first: bigint;
    /**
     * Values and offsets together have at most 1 MiB, unless there is only one record. An empty batch keeps the store and
     * the writer alive.
     *
     * @generated from field: hedgerow.v1.ByteBatch records = 4;
     */
    records?: ByteBatch | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillAppendRequest.
 * Use `create(SpillAppendRequestSchema)` to create a new message.
 */
declare const SpillAppendRequestSchema: GenMessage<SpillAppendRequest>;
/**
 * @generated from message hedgerow.v1.SpillAppendResponse
 */
type SpillAppendResponse = Message<"hedgerow.v1.SpillAppendResponse"> & {
    /**
     * Number of the writer.
     *
     * @generated from field: uint64 writer = 1;
     */
    writer: bigint;
};
/**
 * Describes the message hedgerow.v1.SpillAppendResponse.
 * Use `create(SpillAppendResponseSchema)` to create a new message.
 */
declare const SpillAppendResponseSchema: GenMessage<SpillAppendResponse>;
/**
 * @generated from message hedgerow.v1.SpillFetchRequest
 */
type SpillFetchRequest = Message<"hedgerow.v1.SpillFetchRequest"> & {
    /**
     * SpillStatus.handle.
     *
     * @generated from field: string handle = 1;
     */
    handle: string;
    /**
     * Index of the first record to read, from 0.
     *
     * @generated from field: uint64 from = 2;
     */
    from: bigint;
    /**
     * Index after the last record to read. Absent: the store's present size.
     *
     * @generated from field: optional uint64 to = 3;
     */
    to?: bigint | undefined;
};
/**
 * Describes the message hedgerow.v1.SpillFetchRequest.
 * Use `create(SpillFetchRequestSchema)` to create a new message.
 */
declare const SpillFetchRequestSchema: GenMessage<SpillFetchRequest>;
/**
 * @generated from message hedgerow.v1.SpillFetchResponse
 */
type SpillFetchResponse = Message<"hedgerow.v1.SpillFetchResponse"> & {
    /**
     * The records from the index `from`. Empty only if `from` has reached `to`.
     *
     * @generated from field: hedgerow.v1.ByteBatch records = 1;
     */
    records?: ByteBatch | undefined;
    /**
     * The `to` that applied. Pass it in the next calls, to read the records that existed when you began.
     *
     * @generated from field: uint64 to = 2;
     */
    to: bigint;
};
/**
 * Describes the message hedgerow.v1.SpillFetchResponse.
 * Use `create(SpillFetchResponseSchema)` to create a new message.
 */
declare const SpillFetchResponseSchema: GenMessage<SpillFetchResponse>;
/**
 * @generated from message hedgerow.v1.SpillFreeRequest
 */
type SpillFreeRequest = Message<"hedgerow.v1.SpillFreeRequest"> & {
    /**
     * SpillStatus.handle.
     *
     * @generated from field: string handle = 1;
     */
    handle: string;
};
/**
 * Describes the message hedgerow.v1.SpillFreeRequest.
 * Use `create(SpillFreeRequestSchema)` to create a new message.
 */
declare const SpillFreeRequestSchema: GenMessage<SpillFreeRequest>;
/**
 * @generated from message hedgerow.v1.SpillFreeResponse
 */
type SpillFreeResponse = Message<"hedgerow.v1.SpillFreeResponse"> & {};
/**
 * Describes the message hedgerow.v1.SpillFreeResponse.
 * Use `create(SpillFreeResponseSchema)` to create a new message.
 */
declare const SpillFreeResponseSchema: GenMessage<SpillFreeResponse>;
/**
 * @generated from message hedgerow.v1.BatchReadsRequest
 */
type BatchReadsRequest = Message<"hedgerow.v1.BatchReadsRequest"> & {
    /**
     * Maximum 256.
     *
     * @generated from field: repeated hedgerow.v1.BatchedCall calls = 1;
     */
    calls: BatchedCall[];
};
/**
 * Describes the message hedgerow.v1.BatchReadsRequest.
 * Use `create(BatchReadsRequestSchema)` to create a new message.
 */
declare const BatchReadsRequestSchema: GenMessage<BatchReadsRequest>;
/**
 * @generated from message hedgerow.v1.BatchReadsResponse
 */
type BatchReadsResponse = Message<"hedgerow.v1.BatchReadsResponse"> & {
    /**
     * The results that have become ready since the last response, in any order.
     *
     * @generated from field: repeated hedgerow.v1.BatchedResult results = 1;
     */
    results: BatchedResult[];
};
/**
 * Describes the message hedgerow.v1.BatchReadsResponse.
 * Use `create(BatchReadsResponseSchema)` to create a new message.
 */
declare const BatchReadsResponseSchema: GenMessage<BatchReadsResponse>;
/**
 * @generated from message hedgerow.v1.BatchWritesRequest
 */
type BatchWritesRequest = Message<"hedgerow.v1.BatchWritesRequest"> & {
    /**
     * Maximum 256.
     *
     * @generated from field: repeated hedgerow.v1.BatchedCall calls = 1;
     */
    calls: BatchedCall[];
};
/**
 * Describes the message hedgerow.v1.BatchWritesRequest.
 * Use `create(BatchWritesRequestSchema)` to create a new message.
 */
declare const BatchWritesRequestSchema: GenMessage<BatchWritesRequest>;
/**
 * @generated from message hedgerow.v1.BatchWritesResponse
 */
type BatchWritesResponse = Message<"hedgerow.v1.BatchWritesResponse"> & {
    /**
     * The results that have become ready since the last response, in any order.
     *
     * @generated from field: repeated hedgerow.v1.BatchedResult results = 1;
     */
    results: BatchedResult[];
};
/**
 * Describes the message hedgerow.v1.BatchWritesResponse.
 * Use `create(BatchWritesResponseSchema)` to create a new message.
 */
declare const BatchWritesResponseSchema: GenMessage<BatchWritesResponse>;
/**
 * @generated from message hedgerow.v1.BatchClaimsRequest
 */
type BatchClaimsRequest = Message<"hedgerow.v1.BatchClaimsRequest"> & {
    /**
     * Maximum 256.
     *
     * @generated from field: repeated hedgerow.v1.BatchedCall calls = 1;
     */
    calls: BatchedCall[];
};
/**
 * Describes the message hedgerow.v1.BatchClaimsRequest.
 * Use `create(BatchClaimsRequestSchema)` to create a new message.
 */
declare const BatchClaimsRequestSchema: GenMessage<BatchClaimsRequest>;
/**
 * @generated from message hedgerow.v1.BatchClaimsResponse
 */
type BatchClaimsResponse = Message<"hedgerow.v1.BatchClaimsResponse"> & {
    /**
     * The results that have become ready since the last response, in any order.
     *
     * @generated from field: repeated hedgerow.v1.BatchedResult results = 1;
     */
    results: BatchedResult[];
};
/**
 * Describes the message hedgerow.v1.BatchClaimsResponse.
 * Use `create(BatchClaimsResponseSchema)` to create a new message.
 */
declare const BatchClaimsResponseSchema: GenMessage<BatchClaimsResponse>;
/**
 * Renews 1 to 1,000 locks, or as many permits, and never acquires one. Send it as the first call of BatchClaims, with
 * the method `RenewClaims`.
 *
 * @generated from message hedgerow.v1.RenewClaimsRequest
 */
type RenewClaimsRequest = Message<"hedgerow.v1.RenewClaimsRequest"> & {
    /**
     * Each with `name`, `lease_ms` and `token`.
     *
     * @generated from field: repeated hedgerow.v1.AcquireLockRequest locks = 1;
     */
    locks: AcquireLockRequest[];
    /**
     * Each with `name`, `owner` and `hold`.
     *
     * @generated from field: repeated hedgerow.v1.AcquireSemaphoreRequest permits = 2;
     */
    permits: AcquireSemaphoreRequest[];
};
/**
 * Describes the message hedgerow.v1.RenewClaimsRequest.
 * Use `create(RenewClaimsRequestSchema)` to create a new message.
 */
declare const RenewClaimsRequestSchema: GenMessage<RenewClaimsRequest>;
/**
 * The node responds after at most four fifths of the call's timeout, so a stuck renewal fails no other.
 *
 * @generated from message hedgerow.v1.RenewClaimsResponse
 */
type RenewClaimsResponse = Message<"hedgerow.v1.RenewClaimsResponse"> & {
    /**
     * You hold each claim that the lists below do not name for this long from when you sent the request.
     *
     * @generated from field: google.protobuf.Duration lease = 1;
     */
    lease?: Duration | undefined;
    /**
     * Positions of the claims that may be lost, forbidden or invalid, from 0. Renew each by its own call, which says why.
     *
     * @generated from field: repeated uint32 send_alone = 2;
     */
    sendAlone: number[];
    /**
     * Positions of the claims whose renewal has failed. Call again until their leases expire.
     *
     * @generated from field: repeated uint32 failed = 3;
     */
    failed: number[];
    /**
     * Why the first of `failed` has failed.
     *
     * @generated from field: string error = 4;
     */
    error: string;
};
/**
 * Describes the message hedgerow.v1.RenewClaimsResponse.
 * Use `create(RenewClaimsResponseSchema)` to create a new message.
 */
declare const RenewClaimsResponseSchema: GenMessage<RenewClaimsResponse>;
/**
 * One call in a batch.
 *
 * @generated from message hedgerow.v1.BatchedCall
 */
type BatchedCall = Message<"hedgerow.v1.BatchedCall"> & {
    /**
     * Name of the method, such as `Put`.
     *
     * @generated from field: string method = 1;
     */
    method: string;
    /**
     * The method's request message, in protobuf's binary format.
     *
     * @generated from field: bytes request = 2;
     */
    request: Uint8Array;
    /**
     * Milliseconds until the call's deadline. 0: the default of a unary call.
     *
     * @generated from field: uint32 timeout_ms = 3;
     */
    timeoutMs: number;
    /**
     * The call's W3C trace context, as in the header `traceparent`. Empty: the call has no parent span.
     *
     * @generated from field: string traceparent = 4;
     */
    traceparent: string;
    /**
     * As in the header `tracestate`.
     *
     * @generated from field: string tracestate = 5;
     */
    tracestate: string;
    /**
     * A random id of at most 64 characters. CancelWait with it cancels this call, as an abort would cancel a request of
     * its own. Only for SendToOwner and SendToOwnerOnce, since 0.12.0.
     *
     * @generated from field: optional string wait_id = 6;
     */
    waitId?: string | undefined;
};
/**
 * Describes the message hedgerow.v1.BatchedCall.
 * Use `create(BatchedCallSchema)` to create a new message.
 */
declare const BatchedCallSchema: GenMessage<BatchedCall>;
/**
 * The result of one call in a batch.
 *
 * @generated from message hedgerow.v1.BatchedResult
 */
type BatchedResult = Message<"hedgerow.v1.BatchedResult"> & {
    /**
     * Position of the call in the request, from 0.
     *
     * @generated from field: uint32 index = 1;
     */
    index: number;
    /**
     * @generated from oneof hedgerow.v1.BatchedResult.outcome
     */
    outcome: {
        /**
         * The method's response message, in protobuf's binary format.
         *
         * @generated from field: bytes response = 2;
         */
        value: Uint8Array;
        case: "response";
    } | {
        /**
         * @generated from field: hedgerow.v1.BatchedError error = 3;
         */
        value: BatchedError;
        case: "error";
    } | {
        /**
         * The call had no effect. Send it as its own method, at once: it must wait, its response is too large for a batch,
         * or this batch method does not carry its method.
         *
         * A Get with a `limit` other than 0 or 1 always has this result.
         *
         * @generated from field: bool send_alone = 4;
         */
        value: boolean;
        case: "sendAlone";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.BatchedResult.
 * Use `create(BatchedResultSchema)` to create a new message.
 */
declare const BatchedResultSchema: GenMessage<BatchedResult>;
/**
 * The error of one call in a batch, as its own method would report it.
 *
 * @generated from message hedgerow.v1.BatchedError
 */
type BatchedError = Message<"hedgerow.v1.BatchedError"> & {
    /**
     * Status code of gRPC and Connect, such as 10 for `aborted`.
     *
     * @generated from field: uint32 status = 1;
     */
    status: number;
    /**
     * @generated from field: string message = 2;
     */
    message: string;
    /**
     * @generated from field: hedgerow.v1.ErrorDetail detail = 3;
     */
    detail?: ErrorDetail | undefined;
};
/**
 * Describes the message hedgerow.v1.BatchedError.
 * Use `create(BatchedErrorSchema)` to create a new message.
 */
declare const BatchedErrorSchema: GenMessage<BatchedError>;
/**
 * @generated from message hedgerow.v1.AttachRequest
 */
type AttachRequest = Message<"hedgerow.v1.AttachRequest"> & {
    /**
     * Name of the process in the node's log and status, such as its host and process id. Maximum 256 bytes.
     *
     * @generated from field: string process = 1;
     */
    process: string;
    /**
     * The process's handlers of states. Attach fails with `not_found` if one names no state prefix of the cluster.
     *
     * On a node without shards, Attach with such handlers fails with `not_supported`.
     *
     * @generated from field: hedgerow.v1.StateHandlers state_handlers = 2;
     */
    stateHandlers?: StateHandlers | undefined;
    /**
     * True: Attach fails in neither case. The node serves the other handlers, and each of these once its prefix exists.
     * Set it if no caller waits for the error.
     *
     * @generated from field: optional bool allows_unserved = 3;
     */
    allowsUnserved?: boolean | undefined;
    /**
     * Whether the client knows AttachResponse.is_worker.
     *
     * @generated from field: optional bool knows_workers = 4;
     */
    knowsWorkers?: boolean | undefined;
    /**
     * Whether the process has been a worker before, and has lost that attachment. Otherwise a close within 3 s counts as a
     * crash, since many programs close as they die.
     *
     * @generated from field: optional bool was_worker = 5;
     */
    wasWorker?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AttachRequest.
 * Use `create(AttachRequestSchema)` to create a new message.
 */
declare const AttachRequestSchema: GenMessage<AttachRequest>;
/**
 * @generated from message hedgerow.v1.StateHandlers
 */
type StateHandlers = Message<"hedgerow.v1.StateHandlers"> & {
    /**
     * @generated from field: repeated hedgerow.v1.StateHandler handlers = 1;
     */
    handlers: StateHandler[];
};
/**
 * Describes the message hedgerow.v1.StateHandlers.
 * Use `create(StateHandlersSchema)` to create a new message.
 */
declare const StateHandlersSchema: GenMessage<StateHandlers>;
/**
 * A process's handler for the keys under one state prefix. It gets steps while the process has the role `owns`.
 *
 * @generated from message hedgerow.v1.StateHandler
 */
type StateHandler = Message<"hedgerow.v1.StateHandler"> & {
    /**
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Whether the handler takes alarms. Otherwise they wait for a process that does.
     *
     * @generated from field: bool handles_alarm = 2;
     */
    handlesAlarm: boolean;
    /**
     * Milliseconds after which an alarm's attempt is canceled, and counts as failed. 0: 30,000.
     *
     * @generated from field: uint32 alarm_timeout_ms = 3;
     */
    alarmTimeoutMs: number;
    /**
     * Version of the handler's states. Absent or 0: 1. The handler gets no state whose field `__hedgerow_version` is greater.
     *
     * @generated from field: optional uint32 version = 4;
     */
    version?: number | undefined;
    /**
     * Maximum alarms and queued calls of the prefix that run at once in the process. Absent or 0: the node's default.
     *
     * @generated from field: optional uint32 max_concurrent_alarms = 5;
     */
    maxConcurrentAlarms?: number | undefined;
    /**
     * The handler's named alarms. They do not depend on `handles_alarm`.
     *
     * @generated from field: hedgerow.v1.NamedAlarmHandlers named_alarms = 6;
     */
    namedAlarms?: NamedAlarmHandlers | undefined;
    /**
     * Number of threads for handlers. The node sends no more queued calls of the prefix at once. A worker gets a further step
     * only while the prefix's messages, alarms or queued calls have less than a quarter of them. Absent or 0: no limit.
     *
     * @generated from field: optional uint32 max_threads = 7;
     */
    maxThreads?: number | undefined;
    /**
     * The methods of a typed actor. A call goes to a worker that has its method, if there is one. Absent: unknown.
     *
     * @generated from field: hedgerow.v1.MethodNames methods = 8;
     */
    methods?: MethodNames | undefined;
    /**
     * The activities of a typed actor: at most 64, with different names. Since 0.12.0.
     *
     * @generated from field: repeated hedgerow.v1.ActivityHandler activities = 9;
     */
    activities: ActivityHandler[];
};
/**
 * Describes the message hedgerow.v1.StateHandler.
 * Use `create(StateHandlerSchema)` to create a new message.
 */
declare const StateHandlerSchema: GenMessage<StateHandler>;
/**
 * The steps that end an activity. AcquireActivities has its attempts.
 *
 * @generated from message hedgerow.v1.ActivityHandler
 */
type ActivityHandler = Message<"hedgerow.v1.ActivityHandler"> & {
    /**
     * Up to 64 ASCII letters, digits, `_` and `-`. It begins with a letter.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Without `done`, a result ends the activity without a step.
     *
     * @generated from field: bool has_done = 2;
     */
    hasDone: boolean;
    /**
     * Without `failed`, a canceled activity ends without a step, and a failed one waits for an operator.
     *
     * @generated from field: bool has_failed = 3;
     */
    hasFailed: boolean;
};
/**
 * Describes the message hedgerow.v1.ActivityHandler.
 * Use `create(ActivityHandlerSchema)` to create a new message.
 */
declare const ActivityHandlerSchema: GenMessage<ActivityHandler>;
/**
 * @generated from message hedgerow.v1.MethodNames
 */
type MethodNames = Message<"hedgerow.v1.MethodNames"> & {
    /**
     * @generated from field: repeated string names = 1;
     */
    names: string[];
};
/**
 * Describes the message hedgerow.v1.MethodNames.
 * Use `create(MethodNamesSchema)` to create a new message.
 */
declare const MethodNamesSchema: GenMessage<MethodNames>;
/**
 * @generated from message hedgerow.v1.NamedAlarmHandlers
 */
type NamedAlarmHandlers = Message<"hedgerow.v1.NamedAlarmHandlers"> & {
    /**
     * At most 16, with different names.
     *
     * @generated from field: repeated hedgerow.v1.NamedAlarmHandler handlers = 1;
     */
    handlers: NamedAlarmHandler[];
};
/**
 * Describes the message hedgerow.v1.NamedAlarmHandlers.
 * Use `create(NamedAlarmHandlersSchema)` to create a new message.
 */
declare const NamedAlarmHandlersSchema: GenMessage<NamedAlarmHandlers>;
/**
 * A named alarm with its retry policy. The node does not store the policy. Each number is from 1 to 2^31 - 1.
 *
 * @generated from message hedgerow.v1.NamedAlarmHandler
 */
type NamedAlarmHandler = Message<"hedgerow.v1.NamedAlarmHandler"> & {
    /**
     * Up to 64 ASCII letters, digits, `_` and `-`. It begins with a letter.
     *
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Maximum attempts, including the first. Absent: no limit. An attempt whose process ends without a result is retried
     * even beyond this limit, and three such attempts in a row fail the alarm.
     *
     * @generated from field: optional uint32 attempts = 2;
     */
    attempts?: number | undefined;
    /**
     * Milliseconds after the first failed attempt. The pause doubles. Absent: 1,000, or the longest pause if that is less.
     *
     * @generated from field: optional uint32 first_pause_ms = 3;
     */
    firstPauseMs?: number | undefined;
    /**
     * Maximum of the pause. Absent: 600,000, or the first pause if that is more.
     *
     * @generated from field: optional uint32 longest_pause_ms = 4;
     */
    longestPauseMs?: number | undefined;
    /**
     * Milliseconds after which an attempt is canceled, and counts as failed. Absent: 30,000.
     *
     * @generated from field: optional uint32 timeout_ms = 5;
     */
    timeoutMs?: number | undefined;
};
/**
 * Describes the message hedgerow.v1.NamedAlarmHandler.
 * Use `create(NamedAlarmHandlerSchema)` to create a new message.
 */
declare const NamedAlarmHandlerSchema: GenMessage<NamedAlarmHandler>;
/**
 * @generated from message hedgerow.v1.AttachResponse
 */
type AttachResponse = Message<"hedgerow.v1.AttachResponse"> & {
    /**
     * Id of the attachment. It has only characters that are valid in a header.
     *
     * @generated from field: string attachment = 1;
     */
    attachment: string;
    /**
     * `host:port` of the node's peer listener.
     *
     * @generated from field: string node = 2;
     */
    node: string;
    /**
     * Name of the node.
     *
     * @generated from field: string name = 3;
     */
    name: string;
    /**
     * The attachment ends this long after its last renewal.
     *
     * @generated from field: google.protobuf.Duration lease = 4;
     */
    lease?: Duration | undefined;
    /**
     * Name of the leader lock, for Fence.name. Empty without a store: no process leads.
     *
     * @generated from field: string leader_lock = 5;
     */
    leaderLock: string;
    /**
     * Number of shards. A key's shard is the XXH64 of its UTF-8 with seed 0, modulo this number. 0: keys have no owners.
     *
     * @generated from field: uint32 shards = 6;
     */
    shards: number;
    /**
     * The name of a shard's lock is this prefix and the shard's decimal number.
     *
     * @generated from field: string shard_lock_prefix = 7;
     */
    shardLockPrefix: string;
    /**
     * Maximum bytes of a message and of a reply.
     *
     * @generated from field: uint32 max_message_bytes = 8;
     */
    maxMessageBytes: number;
    /**
     * Always true. Clients of 0.11.0 require it.
     *
     * @generated from field: optional bool runs_steps = 9;
     */
    runsSteps?: boolean | undefined;
    /**
     * Always true. Clients of 0.11.0 require it.
     *
     * @generated from field: optional bool checks_state_versions = 10;
     */
    checksStateVersions?: boolean | undefined;
    /**
     * Always true. Clients of 0.11.0 require it.
     *
     * @generated from field: optional bool relays_streams = 11;
     */
    relaysStreams?: boolean | undefined;
    /**
     * Always true. Clients of 0.11.0 require it.
     *
     * @generated from field: optional bool runs_named_alarms = 12;
     */
    runsNamedAlarms?: boolean | undefined;
    /**
     * Whether the node runs with `--workers`. The process then only runs steps, for the keys of any node, and any such node
     * takes its calls. Its one grant has the shard number `shards`, which no key has.
     *
     * @generated from field: optional bool is_worker = 13;
     */
    isWorker?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.AttachResponse.
 * Use `create(AttachResponseSchema)` to create a new message.
 */
declare const AttachResponseSchema: GenMessage<AttachResponse>;
/**
 * @generated from message hedgerow.v1.RenewAttachmentRequest
 */
type RenewAttachmentRequest = Message<"hedgerow.v1.RenewAttachmentRequest"> & {
    /**
     * Id of the attachment.
     *
     * @generated from field: string attachment = 1;
     */
    attachment: string;
    /**
     * Number of this request: 1 for the attachment's first, and greater for each later one.
     *
     * @generated from field: uint64 sequence = 2;
     */
    sequence: bigint;
    /**
     * `sequence` of the newest request whose response the process has applied. 0: none.
     *
     * @generated from field: uint64 applied = 3;
     */
    applied: bigint;
    /**
     * The grants that the process holds, and lost ones whose work has not yet ended or had its second. Omitting a grant
     * confirms its end, if `applied` has reached the first response that listed the grant.
     *
     * @generated from field: hedgerow.v1.Grants in_use = 4;
     */
    inUse?: Grants | undefined;
    /**
     * The work that the process offers. Absent: none, as when the process closes.
     *
     * @generated from field: hedgerow.v1.ProcessRoles roles = 5;
     */
    roles?: ProcessRoles | undefined;
    /**
     * The failures of the process's tasks. Absent: none.
     *
     * @generated from field: hedgerow.v1.TaskFailures task_failures = 6;
     */
    taskFailures?: TaskFailures | undefined;
    /**
     * For a worker with `max_threads`: the numbers of steps that still run for its earlier attachments. A key is a
     * RunningStep.kind, a space and the prefix, such as `alarm orders/`.
     *
     * @generated from field: map<string, uint32> earlier_handlers = 7;
     */
    earlierHandlers: {
        [key: string]: number;
    };
};
/**
 * Describes the message hedgerow.v1.RenewAttachmentRequest.
 * Use `create(RenewAttachmentRequestSchema)` to create a new message.
 */
declare const RenewAttachmentRequestSchema: GenMessage<RenewAttachmentRequest>;
/**
 * How often the tasks of an attached process have failed. The first three fields count from the start of the attachment,
 * so a repeated or lost request changes nothing.
 *
 * @generated from message hedgerow.v1.TaskFailures
 */
type TaskFailures = Message<"hedgerow.v1.TaskFailures"> & {
    /**
     * Failures of `whileLeader` tasks.
     *
     * @generated from field: uint64 leader = 1;
     */
    leader: bigint;
    /**
     * Failures of `whileOwner` tasks.
     *
     * @generated from field: uint64 owner = 2;
     */
    owner: bigint;
    /**
     * Failures of `whileLocked` tasks.
     *
     * @generated from field: uint64 lock = 3;
     */
    lock: bigint;
    /**
     * Whether a `whileLeader` task keeps failing under the leadership in `in_use`. Another process then gets its turn.
     *
     * @generated from field: bool leader_keeps_failing = 4;
     */
    leaderKeepsFailing: boolean;
};
/**
 * Describes the message hedgerow.v1.TaskFailures.
 * Use `create(TaskFailuresSchema)` to create a new message.
 */
declare const TaskFailuresSchema: GenMessage<TaskFailures>;
/**
 * @generated from message hedgerow.v1.RenewAttachmentResponse
 */
type RenewAttachmentResponse = Message<"hedgerow.v1.RenewAttachmentResponse"> & {
    /**
     * The grants that the process holds. An omitted grant is lost, and no later response lists its token.
     *
     * @generated from field: hedgerow.v1.Grants held = 1;
     */
    held?: Grants | undefined;
    /**
     * The process leads for this long from when it sent the request. Measure with a monotonic clock.
     *
     * @generated from field: google.protobuf.Duration leader_lease = 2;
     */
    leaderLease?: Duration | undefined;
    /**
     * The process holds its shards for this long from when it sent the request.
     *
     * @generated from field: google.protobuf.Duration shards_lease = 3;
     */
    shardsLease?: Duration | undefined;
    /**
     * Send the next request after this time at the latest.
     *
     * @generated from field: google.protobuf.Duration renew_after = 4;
     */
    renewAfter?: Duration | undefined;
    /**
     * `host:port` of the leader's peer listener. Empty if the node knows no leader.
     *
     * @generated from field: string leader = 5;
     */
    leader: string;
    /**
     * Problem and fix, while the node cannot serve some handlers of states. See AttachRequest.allows_unserved.
     *
     * @generated from field: optional string unserved = 6;
     */
    unserved?: string | undefined;
    /**
     * For a worker: the numbers of all canceled deliveries without a result, ascending. Abort their handlers before you
     * extend the grant, and refuse such a delivery if it arrives later.
     *
     * @generated from field: repeated uint64 canceled = 7;
     */
    canceled: bigint[];
};
/**
 * Describes the message hedgerow.v1.RenewAttachmentResponse.
 * Use `create(RenewAttachmentResponseSchema)` to create a new message.
 */
declare const RenewAttachmentResponseSchema: GenMessage<RenewAttachmentResponse>;
/**
 * The leadership and shards of an attached process. Tokens are decimal microseconds since the epoch.
 *
 * @generated from message hedgerow.v1.Grants
 */
type Grants = Message<"hedgerow.v1.Grants"> & {
    /**
     * Fencing token of the leadership. Empty: the process does not lead.
     *
     * @generated from field: string leader_token = 1;
     */
    leaderToken: string;
    /**
     * Fencing tokens by the number of the shard.
     *
     * @generated from field: map<uint32, string> shard_tokens = 2;
     */
    shardTokens: {
        [key: number]: string;
    };
};
/**
 * Describes the message hedgerow.v1.Grants.
 * Use `create(GrantsSchema)` to create a new message.
 */
declare const GrantsSchema: GenMessage<Grants>;
/**
 * The work that an attached process offers.
 *
 * @generated from message hedgerow.v1.ProcessRoles
 */
type ProcessRoles = Message<"hedgerow.v1.ProcessRoles"> & {
    /**
     * Whether the process has a handler or task for the leadership.
     *
     * @generated from field: bool leads = 1;
     */
    leads: boolean;
    /**
     * Whether the process has a handler, task or observer for keys.
     *
     * @generated from field: bool owns = 2;
     */
    owns: boolean;
    /**
     * Whether the process handles messages to the leader. Needs `leads`.
     *
     * @generated from field: bool handles_send = 3;
     */
    handlesSend: boolean;
    /**
     * Whether the process handles broadcasts.
     *
     * @generated from field: bool handles_broadcast = 4;
     */
    handlesBroadcast: boolean;
    /**
     * Whether the process handles messages to the owner of a key. Needs `owns`.
     *
     * @generated from field: bool handles_key = 5;
     */
    handlesKey: boolean;
    /**
     * Whether the process has a `whileLeader` task, and so can take over from a process whose task keeps failing. Needs
     * `leads`. A process that leads without `handles_send` and `handles_stream` always counts as having one.
     *
     * @generated from field: optional bool has_leader_task = 6;
     */
    hasLeaderTask?: boolean | undefined;
    /**
     * Whether the process handles streams to the leader. Needs `leads`.
     *
     * @generated from field: optional bool handles_stream = 7;
     */
    handlesStream?: boolean | undefined;
    /**
     * Whether the process handles streams to all members.
     *
     * @generated from field: optional bool handles_stream_broadcast = 8;
     */
    handlesStreamBroadcast?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.ProcessRoles.
 * Use `create(ProcessRolesSchema)` to create a new message.
 */
declare const ProcessRolesSchema: GenMessage<ProcessRoles>;
/**
 * @generated from message hedgerow.v1.WatchAttachmentRequest
 */
type WatchAttachmentRequest = Message<"hedgerow.v1.WatchAttachmentRequest"> & {
    /**
     * Id of the attachment.
     *
     * @generated from field: string attachment = 1;
     */
    attachment: string;
    /**
     * Greatest Delivery.number that the process has accepted. It must accept no more from earlier streams. The node
     * counts later deliveries as never handed over.
     *
     * @generated from field: uint64 received = 2;
     */
    received: bigint;
    /**
     * Number of this stream: greater for each later one of the attachment. The node refuses a late one with `conflict`.
     *
     * @generated from field: uint64 sequence = 3;
     */
    sequence: bigint;
};
/**
 * Describes the message hedgerow.v1.WatchAttachmentRequest.
 * Use `create(WatchAttachmentRequestSchema)` to create a new message.
 */
declare const WatchAttachmentRequestSchema: GenMessage<WatchAttachmentRequest>;
/**
 * @generated from message hedgerow.v1.WatchAttachmentResponse
 */
type WatchAttachmentResponse = Message<"hedgerow.v1.WatchAttachmentResponse"> & {
    /**
     * New messages, in the order of their numbers.
     *
     * @generated from field: repeated hedgerow.v1.Delivery deliveries = 1;
     */
    deliveries: Delivery[];
    /**
     * Numbers of deliveries whose senders no longer wait. Apply them after `deliveries`, and ignore unknown ones.
     *
     * @generated from field: repeated uint64 canceled = 2;
     */
    canceled: bigint[];
    /**
     * All members, sorted by address. Empty if nothing has changed.
     *
     * @generated from field: repeated hedgerow.v1.MemberStatus members = 3;
     */
    members: MemberStatus[];
    /**
     * Whether the grants or the leader have changed. Call RenewAttachment at once.
     *
     * @generated from field: bool renew_now = 4;
     */
    renewNow: boolean;
    /**
     * Whether the process may have missed a broadcast.
     *
     * @generated from field: bool gap = 5;
     */
    gap: boolean;
};
/**
 * Describes the message hedgerow.v1.WatchAttachmentResponse.
 * Use `create(WatchAttachmentResponseSchema)` to create a new message.
 */
declare const WatchAttachmentResponseSchema: GenMessage<WatchAttachmentResponse>;
/**
 * One attempt of a message, handed to an attached process.
 *
 * @generated from message hedgerow.v1.Delivery
 */
type Delivery = Message<"hedgerow.v1.Delivery"> & {
    /**
     * Greater for each delivery of the attachment, from 1.
     *
     * @generated from field: uint64 number = 1;
     */
    number: bigint;
    /**
     * @generated from field: hedgerow.v1.DeliveryKind kind = 2;
     */
    kind: DeliveryKind;
    /**
     * The message.
     *
     * @generated from field: bytes data = 3;
     */
    data: Uint8Array;
    /**
     * Id of the message. All its attempts, and all receivers of a broadcast, have the same id.
     *
     * @generated from field: string id = 4;
     */
    id: string;
    /**
     * Number of the attempt, from 1.
     *
     * @generated from field: uint32 attempt = 5;
     */
    attempt: number;
    /**
     * Address of the sending node.
     *
     * @generated from field: string from = 6;
     */
    from: string;
    /**
     * Milliseconds until the sender's timeout.
     *
     * @generated from field: uint32 timeout_ms = 7;
     */
    timeoutMs: number;
    /**
     * Fencing token of the leadership or of the key's shard. The process has listed it in `in_use`. Refuse the delivery
     * if the process no longer holds that grant. Empty for a broadcast.
     *
     * @generated from field: string token = 8;
     */
    token: string;
    /**
     * The key, for DELIVERY_KIND_KEY.
     *
     * @generated from field: string key = 9;
     */
    key: string;
    /**
     * Number of the key's shard. For a worker: that of its one grant.
     *
     * @generated from field: uint32 shard = 10;
     */
    shard: number;
    /**
     * Pass this on in SendToOwnerRequest.callers.
     *
     * @generated from field: string callers = 11;
     */
    callers: string;
    /**
     * W3C trace context of the message. Empty if the message is not traced.
     *
     * @generated from field: string traceparent = 12;
     */
    traceparent: string;
    /**
     * @generated from field: string tracestate = 13;
     */
    tracestate: string;
    /**
     * Present for a key under a state prefix. The delivery is then for that prefix's StateHandler.
     *
     * @generated from field: hedgerow.v1.StepInput step = 14;
     */
    step?: StepInput | undefined;
    /**
     * Present for a stream, whose `kind` says whether it goes to the leader or to all members. It has no `data` and no
     * timeout.
     *
     * @generated from field: hedgerow.v1.DeliveredStream stream = 15;
     */
    stream?: DeliveredStream | undefined;
    /**
     * Ignore this field: a worker's step has no fence. A client of 0.11.0 takes it for a fencing token, so it has a text
     * that no database accepts as one.
     *
     * @generated from field: optional string owner_token = 16;
     */
    ownerToken?: string | undefined;
    /**
     * Further calls of the same key, which may run after this one as a chain: see DeliveryResult.chain. A process may ignore
     * them, and then gets them again. Only a message with a `step` and without callers has any. Since 0.12.0.
     *
     * @generated from field: repeated hedgerow.v1.ChainedCall followers = 17;
     */
    followers: ChainedCall[];
};
/**
 * Describes the message hedgerow.v1.Delivery.
 * Use `create(DeliverySchema)` to create a new message.
 */
declare const DeliverySchema: GenMessage<Delivery>;
/**
 * The fields are those of Delivery.
 *
 * @generated from message hedgerow.v1.ChainedCall
 */
type ChainedCall = Message<"hedgerow.v1.ChainedCall"> & {
    /**
     * @generated from field: bytes data = 1;
     */
    data: Uint8Array;
    /**
     * @generated from field: string id = 2;
     */
    id: string;
    /**
     * @generated from field: uint32 attempt = 3;
     */
    attempt: number;
    /**
     * @generated from field: string from = 4;
     */
    from: string;
    /**
     * @generated from field: uint32 timeout_ms = 5;
     */
    timeoutMs: number;
    /**
     * @generated from field: string traceparent = 6;
     */
    traceparent: string;
    /**
     * @generated from field: string tracestate = 7;
     */
    tracestate: string;
};
/**
 * Describes the message hedgerow.v1.ChainedCall.
 * Use `create(ChainedCallSchema)` to create a new message.
 */
declare const ChainedCallSchema: GenMessage<ChainedCall>;
/**
 * The result of one call of a chain. The fields are those of DeliveryResult.
 *
 * @generated from message hedgerow.v1.ChainedResult
 */
type ChainedResult = Message<"hedgerow.v1.ChainedResult"> & {
    /**
     * @generated from oneof hedgerow.v1.ChainedResult.result
     */
    result: {
        /**
         * @generated from field: bytes reply = 1;
         */
        value: Uint8Array;
        case: "reply";
    } | {
        /**
         * @generated from field: string failure = 2;
         */
        value: string;
        case: "failure";
    } | {
        case: undefined;
        value?: undefined;
    };
    /**
     * @generated from field: hedgerow.v1.Rejection rejection = 3;
     */
    rejection?: Rejection | undefined;
    /**
     * With `reply`, also if it has activities. Omit its `state` if a later result has one.
     *
     * @generated from field: hedgerow.v1.StepChange change = 4;
     */
    change?: StepChange | undefined;
    /**
     * The time of its handler.
     *
     * @generated from field: double duration_ms = 5;
     */
    durationMs: number;
};
/**
 * Describes the message hedgerow.v1.ChainedResult.
 * Use `create(ChainedResultSchema)` to create a new message.
 */
declare const ChainedResultSchema: GenMessage<ChainedResult>;
/**
 * A stream for an attached process. Read it with ReadStream, and reply with WriteStream. When the node has accepted all
 * replies, end the stream with the delivery's result: an empty `reply`, or a `failure`.
 *
 * @generated from message hedgerow.v1.DeliveredStream
 */
type DeliveredStream = Message<"hedgerow.v1.DeliveredStream"> & {
    /**
     * Id of the stream, for those calls.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * The sender's data for the handler.
     *
     * @generated from field: map<string, string> metadata = 2;
     */
    metadata: {
        [key: string]: string;
    };
    /**
     * See WriteStreamResponse.batch_bytes.
     *
     * @generated from field: uint32 batch_bytes = 3;
     */
    batchBytes: number;
};
/**
 * Describes the message hedgerow.v1.DeliveredStream.
 * Use `create(DeliveredStreamSchema)` to create a new message.
 */
declare const DeliveredStreamSchema: GenMessage<DeliveredStream>;
/**
 * What a handler of states gets besides the message.
 *
 * @generated from message hedgerow.v1.StepInput
 */
type StepInput = Message<"hedgerow.v1.StepInput"> & {
    /**
     * The state prefix.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * The key's stored value, which should be a JSON object. Absent: the key has no state.
     *
     * @generated from field: optional string state = 2;
     */
    state?: string | undefined;
    /**
     * Whether one of the key's alarms fires. Delivery.attempt then counts the alarm's attempts, and there is no message.
     *
     * @generated from field: bool is_alarm = 3;
     */
    isAlarm: boolean;
    /**
     * Time of the key's pending alarm without a name. Absent if there is none, if it has failed, and while it fires.
     *
     * @generated from field: google.protobuf.Timestamp alarm_time = 4;
     */
    alarmTime?: Timestamp | undefined;
    /**
     * Start of the step by the node's clock, in milliseconds since the epoch.
     *
     * @generated from field: optional double time_ms = 5;
     */
    timeMs?: number | undefined;
    /**
     * With `is_alarm`: the name of the alarm, which the handler has declared. Absent: the alarm without a name.
     *
     * @generated from field: optional string alarm_name = 6;
     */
    alarmName?: string | undefined;
    /**
     * Present whenever the handler declares named alarms.
     *
     * @generated from field: hedgerow.v1.NamedAlarmTimes named_alarms = 7;
     */
    namedAlarms?: NamedAlarmTimes | undefined;
    /**
     * Whether the message is a queued call. Like an alarm, refuse it if it cannot begin soon: it then uses no attempt.
     *
     * @generated from field: optional bool is_queued = 8;
     */
    isQueued?: boolean | undefined;
    /**
     * Present if the step is the `done` or `failed` of an activity. It has `is_queued`, and no message. Its reply is ignored,
     * and a rejection counts as a failure.
     *
     * @generated from field: hedgerow.v1.ActivityEnd activity_end = 9;
     */
    activityEnd?: ActivityEnd | undefined;
};
/**
 * Describes the message hedgerow.v1.StepInput.
 * Use `create(StepInputSchema)` to create a new message.
 */
declare const StepInputSchema: GenMessage<StepInput>;
/**
 * @generated from message hedgerow.v1.ActivityEnd
 */
type ActivityEnd = Message<"hedgerow.v1.ActivityEnd"> & {
    /**
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * JSON.
     *
     * @generated from field: string input = 3;
     */
    input: string;
    /**
     * @generated from oneof hedgerow.v1.ActivityEnd.outcome
     */
    outcome: {
        /**
         * JSON, for `done`.
         *
         * @generated from field: string result = 4;
         */
        value: string;
        case: "result";
    } | {
        /**
         * For `failed`.
         *
         * @generated from field: hedgerow.v1.ActivityFailure failure = 5;
         */
        value: ActivityFailure;
        case: "failure";
    } | {
        case: undefined;
        value?: undefined;
    };
};
/**
 * Describes the message hedgerow.v1.ActivityEnd.
 * Use `create(ActivityEndSchema)` to create a new message.
 */
declare const ActivityEndSchema: GenMessage<ActivityEnd>;
/**
 * @generated from message hedgerow.v1.ActivityFailure
 */
type ActivityFailure = Message<"hedgerow.v1.ActivityFailure"> & {
    /**
     * `canceled`, `rejected`, or `exhausted` after the last attempt.
     *
     * @generated from field: string reason = 1;
     */
    reason: string;
    /**
     * The error of the last attempt, or the text of its rejection. It may be empty after a cancellation.
     *
     * @generated from field: string message = 2;
     */
    message: string;
    /**
     * The code of the rejection. Empty for other reasons.
     *
     * @generated from field: string code = 3;
     */
    code: string;
    /**
     * False: no attempt has begun, so the activity has had no effect.
     *
     * @generated from field: bool has_begun = 4;
     */
    hasBegun: boolean;
    /**
     * Number of the attempts that have counted.
     *
     * @generated from field: uint32 attempts = 5;
     */
    attempts: number;
};
/**
 * Describes the message hedgerow.v1.ActivityFailure.
 * Use `create(ActivityFailureSchema)` to create a new message.
 */
declare const ActivityFailureSchema: GenMessage<ActivityFailure>;
/**
 * @generated from message hedgerow.v1.NamedAlarmTimes
 */
type NamedAlarmTimes = Message<"hedgerow.v1.NamedAlarmTimes"> & {
    /**
     * The key's named alarms that have a next attempt, except the one that fires.
     *
     * @generated from field: repeated hedgerow.v1.NamedAlarmTime times = 1;
     */
    times: NamedAlarmTime[];
};
/**
 * Describes the message hedgerow.v1.NamedAlarmTimes.
 * Use `create(NamedAlarmTimesSchema)` to create a new message.
 */
declare const NamedAlarmTimesSchema: GenMessage<NamedAlarmTimes>;
/**
 * @generated from message hedgerow.v1.NamedAlarmTime
 */
type NamedAlarmTime = Message<"hedgerow.v1.NamedAlarmTime"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * Milliseconds since the epoch.
     *
     * @generated from field: double at_ms = 2;
     */
    atMs: number;
};
/**
 * Describes the message hedgerow.v1.NamedAlarmTime.
 * Use `create(NamedAlarmTimeSchema)` to create a new message.
 */
declare const NamedAlarmTimeSchema: GenMessage<NamedAlarmTime>;
/**
 * What a step changes. The node commits all of it before the sender gets the reply.
 *
 * @generated from message hedgerow.v1.StepChange
 */
type StepChange = Message<"hedgerow.v1.StepChange"> & {
    /**
     * The new state: a JSON object of at most 64 KiB. Absent: unchanged. A step that sets the alarm of a key without a
     * state must give one.
     *
     * @generated from field: optional string state = 1;
     */
    state?: string | undefined;
    /**
     * Sets the alarm to this many milliseconds from now, in place of a pending one.
     *
     * @generated from field: optional double alarm_in_ms = 2;
     */
    alarmInMs?: number | undefined;
    /**
     * Removes the alarm. An alarm that fires is removed anyway, unless the step sets a new one.
     *
     * @generated from field: bool cancel_alarm = 3;
     */
    cancelAlarm: boolean;
    /**
     * Deletes the state and all alarms. Excludes the other fields.
     *
     * @generated from field: bool delete = 4;
     */
    delete: boolean;
    /**
     * Sets the alarm to this time, in milliseconds since the epoch. It overrides `alarm_in_ms`.
     *
     * @generated from field: optional double alarm_at_ms = 5;
     */
    alarmAtMs?: number | undefined;
    /**
     * The changes of named alarms. The fields above concern only the alarm without a name.
     *
     * @generated from field: hedgerow.v1.NamedAlarmChanges named_alarms = 6;
     */
    namedAlarms?: NamedAlarmChanges | undefined;
    /**
     * The activities that the step starts. A key without a state needs `state` too. See DeliveryResult.change_with_activities.
     *
     * @generated from field: repeated hedgerow.v1.ActivityStart started_activities = 7;
     */
    startedActivities: ActivityStart[];
    /**
     * Ids of the activities that the step cancels. An id that the actor does not have is ignored.
     *
     * @generated from field: repeated string canceled_activities = 8;
     */
    canceledActivities: string[];
};
/**
 * Describes the message hedgerow.v1.StepChange.
 * Use `create(StepChangeSchema)` to create a new message.
 */
declare const StepChangeSchema: GenMessage<StepChange>;
/**
 * @generated from message hedgerow.v1.ActivityStart
 */
type ActivityStart = Message<"hedgerow.v1.ActivityStart"> & {
    /**
     * A new random UUID, in lower case.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * A name that the handler declares.
     *
     * @generated from field: string name = 2;
     */
    name: string;
    /**
     * JSON of at most 64 KiB.
     *
     * @generated from field: string input = 3;
     */
    input: string;
};
/**
 * Describes the message hedgerow.v1.ActivityStart.
 * Use `create(ActivityStartSchema)` to create a new message.
 */
declare const ActivityStartSchema: GenMessage<ActivityStart>;
/**
 * @generated from message hedgerow.v1.NamedAlarmChanges
 */
type NamedAlarmChanges = Message<"hedgerow.v1.NamedAlarmChanges"> & {
    /**
     * At most one for each name.
     *
     * @generated from field: repeated hedgerow.v1.NamedAlarmChange changes = 1;
     */
    changes: NamedAlarmChange[];
};
/**
 * Describes the message hedgerow.v1.NamedAlarmChanges.
 * Use `create(NamedAlarmChangesSchema)` to create a new message.
 */
declare const NamedAlarmChangesSchema: GenMessage<NamedAlarmChanges>;
/**
 * Sets or cancels one named alarm, as the fields of StepChange with these names do. The step fails if it sets a name that
 * its handler does not declare. A handler that declares a name may cancel any.
 *
 * @generated from message hedgerow.v1.NamedAlarmChange
 */
type NamedAlarmChange = Message<"hedgerow.v1.NamedAlarmChange"> & {
    /**
     * @generated from field: string name = 1;
     */
    name: string;
    /**
     * @generated from field: optional double alarm_in_ms = 2;
     */
    alarmInMs?: number | undefined;
    /**
     * @generated from field: optional double alarm_at_ms = 3;
     */
    alarmAtMs?: number | undefined;
    /**
     * @generated from field: bool cancel_alarm = 4;
     */
    cancelAlarm: boolean;
};
/**
 * Describes the message hedgerow.v1.NamedAlarmChange.
 * Use `create(NamedAlarmChangeSchema)` to create a new message.
 */
declare const NamedAlarmChangeSchema: GenMessage<NamedAlarmChange>;
/**
 * A handler's refusal of a message.
 *
 * @generated from message hedgerow.v1.Rejection
 */
type Rejection = Message<"hedgerow.v1.Rejection"> & {
    /**
     * The handler's own code, such as `not_your_turn`: 1 to 64 letters, digits, `_`, `-` and `.`.
     *
     * @generated from field: string code = 1;
     */
    code: string;
    /**
     * The handler's text for people. Maximum 500 characters.
     *
     * @generated from field: string text = 2;
     */
    text: string;
};
/**
 * Describes the message hedgerow.v1.Rejection.
 * Use `create(RejectionSchema)` to create a new message.
 */
declare const RejectionSchema: GenMessage<Rejection>;
/**
 * @generated from message hedgerow.v1.FinishDeliveriesRequest
 */
type FinishDeliveriesRequest = Message<"hedgerow.v1.FinishDeliveriesRequest"> & {
    /**
     * Id of the attachment.
     *
     * @generated from field: string attachment = 1;
     */
    attachment: string;
    /**
     * Maximum 256 results. Their replies and states together have at most 256 KiB, unless there is only one.
     *
     * @generated from field: repeated hedgerow.v1.DeliveryResult results = 2;
     */
    results: DeliveryResult[];
};
/**
 * Describes the message hedgerow.v1.FinishDeliveriesRequest.
 * Use `create(FinishDeliveriesRequestSchema)` to create a new message.
 */
declare const FinishDeliveriesRequestSchema: GenMessage<FinishDeliveriesRequest>;
/**
 * @generated from message hedgerow.v1.DeliveryResult
 */
type DeliveryResult = Message<"hedgerow.v1.DeliveryResult"> & {
    /**
     * Delivery.number.
     *
     * @generated from field: uint64 number = 1;
     */
    number: bigint;
    /**
     * @generated from oneof hedgerow.v1.DeliveryResult.result
     */
    result: {
        /**
         * The handler's reply.
         *
         * @generated from field: bytes reply = 2;
         */
        value: Uint8Array;
        case: "reply";
    } | {
        /**
         * The message of the handler's error. The sender gets its first 500 characters with `handler_failed`.
         *
         * @generated from field: string failure = 3;
         */
        value: string;
        case: "failure";
    } | {
        /**
         * The handler was not called, so the message may go to another process.
         *
         * @generated from field: bool refused = 4;
         */
        value: boolean;
        case: "refused";
    } | {
        case: undefined;
        value?: undefined;
    };
    /**
     * With `failure`: the handler has rejected the message, and the sender gets `rejected`.
     *
     * @generated from field: hedgerow.v1.Rejection rejection = 5;
     */
    rejection?: Rejection | undefined;
    /**
     * With `reply`, for a delivery with a `step`: what the step changes. It must be present, even if it is empty.
     *
     * A missing or invalid change fails the step, and nothing is stored.
     *
     * @generated from field: hedgerow.v1.StepChange change = 6;
     */
    change?: StepChange | undefined;
    /**
     * With `failure`: whether the handler has asked its process to exit, as by Python's `sys.exit()`. An alarm's attempt
     * then counts as a crash. If this is absent, a `failure` that begins with `SystemExit` counts as such a request.
     *
     * @generated from field: optional bool has_exited = 7;
     */
    hasExited?: boolean | undefined;
    /**
     * With `failure`: whether the process had lost the delivery's grant, or was closing. The node then waits for the renewal
     * that shows the cause, and may run the step again. If this is absent, it waits briefly after each failure.
     *
     * @generated from field: optional bool was_interrupted = 8;
     */
    wasInterrupted?: boolean | undefined;
    /**
     * In place of `change`, if the step starts or cancels activities. A node of 0.11.0 then fails the step for lack of
     * `change`, and so never stores a state without its activities.
     *
     * @generated from field: hedgerow.v1.StepChange change_with_activities = 9;
     */
    changeWithActivities?: StepChange | undefined;
    /**
     * In place of all other fields but `number`, for a delivery with `followers`: the results of its own call and of the first
     * followers. The node stores them in one commit, and delivers the other followers again. Each call runs on the state and the
     * alarms that the previous ones have left. Unless the actor is pure, a chain ends with its first change.
     *
     * If the delivery is canceled or its grant is lost, or a handler exits, give a `failure` in place of this.
     *
     * @generated from field: repeated hedgerow.v1.ChainedResult chain = 10;
     */
    chain: ChainedResult[];
};
/**
 * Describes the message hedgerow.v1.DeliveryResult.
 * Use `create(DeliveryResultSchema)` to create a new message.
 */
declare const DeliveryResultSchema: GenMessage<DeliveryResult>;
/**
 * @generated from message hedgerow.v1.FinishDeliveriesResponse
 */
type FinishDeliveriesResponse = Message<"hedgerow.v1.FinishDeliveriesResponse"> & {};
/**
 * Describes the message hedgerow.v1.FinishDeliveriesResponse.
 * Use `create(FinishDeliveriesResponseSchema)` to create a new message.
 */
declare const FinishDeliveriesResponseSchema: GenMessage<FinishDeliveriesResponse>;
/**
 * @generated from message hedgerow.v1.DetachRequest
 */
type DetachRequest = Message<"hedgerow.v1.DetachRequest"> & {
    /**
     * Id of the attachment.
     *
     * @generated from field: string attachment = 1;
     */
    attachment: string;
    /**
     * As WatchAttachmentRequest.received. Senders of earlier deliveries without a result get `outcome_unknown`.
     *
     * @generated from field: uint64 received = 2;
     */
    received: bigint;
};
/**
 * Describes the message hedgerow.v1.DetachRequest.
 * Use `create(DetachRequestSchema)` to create a new message.
 */
declare const DetachRequestSchema: GenMessage<DetachRequest>;
/**
 * @generated from message hedgerow.v1.DetachResponse
 */
type DetachResponse = Message<"hedgerow.v1.DetachResponse"> & {};
/**
 * Describes the message hedgerow.v1.DetachResponse.
 * Use `create(DetachResponseSchema)` to create a new message.
 */
declare const DetachResponseSchema: GenMessage<DetachResponse>;
/**
 * @generated from message hedgerow.v1.LookUpSharderRequest
 */
type LookUpSharderRequest = Message<"hedgerow.v1.LookUpSharderRequest"> & {
    /**
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Number of distinct members. 0: one.
     *
     * @generated from field: uint32 count = 2;
     */
    count: number;
    /**
     * Includes terminating members, which still serve reads.
     *
     * @generated from field: bool for_reading = 3;
     */
    forReading: boolean;
};
/**
 * Describes the message hedgerow.v1.LookUpSharderRequest.
 * Use `create(LookUpSharderRequestSchema)` to create a new message.
 */
declare const LookUpSharderRequestSchema: GenMessage<LookUpSharderRequest>;
/**
 * @generated from message hedgerow.v1.LookUpSharderResponse
 */
type LookUpSharderResponse = Message<"hedgerow.v1.LookUpSharderResponse"> & {
    /**
     * The members, in order of preference.
     *
     * @generated from field: repeated hedgerow.v1.MemberStatus members = 1;
     */
    members: MemberStatus[];
};
/**
 * Describes the message hedgerow.v1.LookUpSharderResponse.
 * Use `create(LookUpSharderResponseSchema)` to create a new message.
 */
declare const LookUpSharderResponseSchema: GenMessage<LookUpSharderResponse>;
/**
 * Detail of every error. In gRPC, `grpc-status-details-bin` has this message.
 *
 * @generated from message hedgerow.v1.ErrorDetail
 */
type ErrorDetail = Message<"hedgerow.v1.ErrorDetail"> & {
    /**
     * Hedgerow's error code, such as `no_leader`. docs/reference/errors.md says what to do after each code.
     *
     * @generated from field: string code = 1;
     */
    code: string;
    /**
     * Address of the leader that the responding node knows. Empty if the error names none.
     *
     * @generated from field: string leader = 2;
     */
    leader: string;
    /**
     * Fencing token of that leader.
     *
     * @generated from field: uint64 token = 3;
     */
    token: bigint;
    /**
     * Minimum milliseconds before a repeated call can succeed. 0: unknown.
     *
     * @generated from field: uint32 retry_delay_ms = 4;
     */
    retryDelayMs: number;
    /**
     * Whether that leader has released its lease. Another node will lead soon.
     *
     * @generated from field: bool released = 5;
     */
    released: boolean;
    /**
     * For `conflict`: the key's newest `version`. Empty if the key is absent or deleted. Absent if the `id` of the write
     * exists with another value or lifetime.
     *
     * @generated from field: optional string current = 6;
     */
    current?: string | undefined;
    /**
     * For `data_lost` and `out_of_reach`: the affected records of the spill store.
     *
     * @generated from field: hedgerow.v1.LostRecords lost = 7;
     */
    lost?: LostRecords | undefined;
    /**
     * For `conflict`, and if the database cannot write one key: that key. For `forbidden`: the name that the token's
     * scope lacks, such as a topic of Publish. Empty for other errors.
     *
     * @generated from field: string key = 8;
     */
    key: string;
    /**
     * For `rejected`: the handler's code and text.
     *
     * @generated from field: hedgerow.v1.Rejection rejection = 9;
     */
    rejection?: Rejection | undefined;
    /**
     * Tells errors with one code apart, such as `unknown_method`. docs/reference/errors.md lists the reasons. Treat an
     * unknown one like `other`, which most errors have.
     *
     * @generated from field: optional string reason = 10;
     */
    reason?: string | undefined;
    /**
     * The values in the message that a program may need. Absent if there are none.
     *
     * @generated from field: hedgerow.v1.ErrorFacts facts = 11;
     */
    facts?: ErrorFacts | undefined;
};
/**
 * Describes the message hedgerow.v1.ErrorDetail.
 * Use `create(ErrorDetailSchema)` to create a new message.
 */
declare const ErrorDetailSchema: GenMessage<ErrorDetail>;
/**
 * The values in an error's message. Each field is empty unless the error has the reason that its comment names.
 *
 * @generated from message hedgerow.v1.ErrorFacts
 */
type ErrorFacts = Message<"hedgerow.v1.ErrorFacts"> & {
    /**
     * For `unknown_method`: the method's name, such as `Subscribe`.
     *
     * @generated from field: string method = 1;
     */
    method: string;
    /**
     * For `deadline` and `claim_ended`: the cause, for people, such as `another caller holds the lock`. Empty if unknown.
     *
     * @generated from field: string why = 2;
     */
    why: string;
    /**
     * For `limit_differs`: the field of SpillLimits by its name in JSON, such as `memoryBytes`.
     *
     * @generated from field: string limit = 3;
     */
    limit: string;
    /**
     * For `limit_differs`: the spill store's value of that limit as a decimal number, in bytes or seconds.
     *
     * @generated from field: string value = 4;
     */
    value: string;
    /**
     * With any reason: the parts of the message that name state prefixes of other callers. For a token with a scope, the
     * called node removes these parts from the message, and empties this field.
     *
     * @generated from field: repeated string foreign_parts = 5;
     */
    foreignParts: string[];
};
/**
 * Describes the message hedgerow.v1.ErrorFacts.
 * Use `create(ErrorFactsSchema)` to create a new message.
 */
declare const ErrorFactsSchema: GenMessage<ErrorFacts>;
/**
 * @generated from message hedgerow.v1.CountQueuedCallsRequest
 */
type CountQueuedCallsRequest = Message<"hedgerow.v1.CountQueuedCallsRequest"> & {
    /**
     * Fills `CountQueuedCallsResponse.setup`, for which the node reads the database's catalog.
     *
     * @generated from field: optional bool ask_problems = 1;
     */
    askProblems?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.CountQueuedCallsRequest.
 * Use `create(CountQueuedCallsRequestSchema)` to create a new message.
 */
declare const CountQueuedCallsRequestSchema: GenMessage<CountQueuedCallsRequest>;
/**
 * @generated from message hedgerow.v1.CountQueuedCallsResponse
 */
type CountQueuedCallsResponse = Message<"hedgerow.v1.CountQueuedCallsResponse"> & {
    /**
     * Whether the database has an inbox. If not, there are no counts.
     *
     * @generated from field: bool has_inbox = 1;
     */
    hasInbox: boolean;
    /**
     * One entry for each state prefix of this cluster, sorted.
     *
     * @generated from field: repeated hedgerow.v1.QueuedCallCounts prefixes = 2;
     */
    prefixes: QueuedCallCounts[];
    /**
     * The calls whose keys are under no state prefix of any cluster on these tables. Its `prefix` is empty.
     *
     * @generated from field: hedgerow.v1.QueuedCallCounts unserved = 3;
     */
    unserved?: QueuedCallCounts | undefined;
    /**
     * Absent without `ask_problems`.
     *
     * @generated from field: optional hedgerow.v1.InboxSetupReport setup = 4;
     */
    setup?: InboxSetupReport | undefined;
};
/**
 * Describes the message hedgerow.v1.CountQueuedCallsResponse.
 * Use `create(CountQueuedCallsResponseSchema)` to create a new message.
 */
declare const CountQueuedCallsResponseSchema: GenMessage<CountQueuedCallsResponse>;
/**
 * How the SQL functions and their grants differ from a node's flag `--inbox`.
 *
 * @generated from message hedgerow.v1.InboxSetupReport
 */
type InboxSetupReport = Message<"hedgerow.v1.InboxSetupReport"> & {
    /**
     * Empty if they agree.
     *
     * @generated from field: repeated hedgerow.v1.InboxProblem problems = 1;
     */
    problems: InboxProblem[];
};
/**
 * Describes the message hedgerow.v1.InboxSetupReport.
 * Use `create(InboxSetupReportSchema)` to create a new message.
 */
declare const InboxSetupReportSchema: GenMessage<InboxSetupReport>;
/**
 * A problem of the SQL functions that queue calls, or of their grants.
 *
 * @generated from message hedgerow.v1.InboxProblem
 */
type InboxProblem = Message<"hedgerow.v1.InboxProblem"> & {
    /**
     * One line.
     *
     * @generated from field: string problem = 1;
     */
    problem: string;
    /**
     * One line, which may end with a statement of SQL.
     *
     * @generated from field: string fix = 2;
     */
    fix: string;
    /**
     * Whether all roles of the flag can still queue calls.
     *
     * @generated from field: bool is_warning = 3;
     */
    isWarning: boolean;
};
/**
 * Describes the message hedgerow.v1.InboxProblem.
 * Use `create(InboxProblemSchema)` to create a new message.
 */
declare const InboxProblemSchema: GenMessage<InboxProblem>;
/**
 * The queued calls under one state prefix.
 *
 * @generated from message hedgerow.v1.QueuedCallCounts
 */
type QueuedCallCounts = Message<"hedgerow.v1.QueuedCallCounts"> & {
    /**
     * The state prefix.
     *
     * @generated from field: string prefix = 1;
     */
    prefix: string;
    /**
     * Calls that have not taken effect and were not rejected. Includes the stopped calls.
     *
     * @generated from field: uint32 waiting = 2;
     */
    waiting: number;
    /**
     * Calls that wait for an operator. Each holds up the later calls of its key.
     *
     * @generated from field: uint32 stopped = 3;
     */
    stopped: number;
    /**
     * Rejected calls that the inbox still keeps.
     *
     * @generated from field: uint32 rejected = 4;
     */
    rejected: number;
    /**
     * Seconds since the oldest waiting call was queued, by the database's clock. 0 if no call waits.
     *
     * @generated from field: double oldest_seconds = 5;
     */
    oldestSeconds: number;
    /**
     * The key of that call. Empty if no call waits.
     *
     * @generated from field: string oldest_key = 6;
     */
    oldestKey: string;
    /**
     * Whether there are over 10,000 calls. The other fields then come from a sample.
     *
     * @generated from field: bool estimated = 7;
     */
    estimated: boolean;
    /**
     * Waiting calls that have failed ten times, and are still retried.
     *
     * @generated from field: uint32 failed = 8;
     */
    failed: number;
};
/**
 * Describes the message hedgerow.v1.QueuedCallCounts.
 * Use `create(QueuedCallCountsSchema)` to create a new message.
 */
declare const QueuedCallCountsSchema: GenMessage<QueuedCallCounts>;
/**
 * @generated from message hedgerow.v1.ListQueuedCallsRequest
 */
type ListQueuedCallsRequest = Message<"hedgerow.v1.ListQueuedCallsRequest"> & {
    /**
     * Lists the calls of exactly this key. Give either `key` or `prefix`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * Lists the calls of all keys that begin with this text. If `key` is empty too, lists all calls.
     *
     * @generated from field: string prefix = 2;
     */
    prefix: string;
    /**
     * Lists only the calls that have an error.
     *
     * @generated from field: bool troubled = 3;
     */
    troubled: boolean;
    /**
     * `next` of the previous page. Empty for the first page.
     *
     * @generated from field: string after = 4;
     */
    after: string;
    /**
     * Maximum calls in the response. Default and maximum 1,000. Large messages make a page shorter.
     *
     * @generated from field: uint32 limit = 5;
     */
    limit: number;
};
/**
 * Describes the message hedgerow.v1.ListQueuedCallsRequest.
 * Use `create(ListQueuedCallsRequestSchema)` to create a new message.
 */
declare const ListQueuedCallsRequestSchema: GenMessage<ListQueuedCallsRequest>;
/**
 * @generated from message hedgerow.v1.ListQueuedCallsResponse
 */
type ListQueuedCallsResponse = Message<"hedgerow.v1.ListQueuedCallsResponse"> & {
    /**
     * The calls of this page.
     *
     * @generated from field: repeated hedgerow.v1.QueuedCallStatus calls = 1;
     */
    calls: QueuedCallStatus[];
    /**
     * `after` for the next page. Empty on the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
};
/**
 * Describes the message hedgerow.v1.ListQueuedCallsResponse.
 * Use `create(ListQueuedCallsResponseSchema)` to create a new message.
 */
declare const ListQueuedCallsResponseSchema: GenMessage<ListQueuedCallsResponse>;
/**
 * One call in the inbox.
 *
 * @generated from message hedgerow.v1.QueuedCallStatus
 */
type QueuedCallStatus = Message<"hedgerow.v1.QueuedCallStatus"> & {
    /**
     * The UUID that the inbox's function has returned.
     *
     * @generated from field: string id = 1;
     */
    id: string;
    /**
     * The actor's whole key.
     *
     * @generated from field: string key = 2;
     */
    key: string;
    /**
     * The message, as the service has queued it.
     *
     * @generated from field: string message = 3;
     */
    message: string;
    /**
     * `waiting`; `late` after 10 seconds; `retrying` after a failed attempt; `failed` after ten, while the retries go on;
     * `stopped` after crashes, until an operator retries or discards the call; or `rejected` by its handler.
     *
     * @generated from field: string phase = 4;
     */
    phase: string;
    /**
     * When the call was queued, by the database's clock.
     *
     * @generated from field: google.protobuf.Timestamp queued = 5;
     */
    queued?: Timestamp | undefined;
    /**
     * Number of failed attempts.
     *
     * @generated from field: uint32 attempts = 6;
     */
    attempts: number;
    /**
     * The last error or rejection. Empty if none is stored.
     *
     * @generated from field: string error = 7;
     */
    error: string;
};
/**
 * Describes the message hedgerow.v1.QueuedCallStatus.
 * Use `create(QueuedCallStatusSchema)` to create a new message.
 */
declare const QueuedCallStatusSchema: GenMessage<QueuedCallStatus>;
/**
 * @generated from message hedgerow.v1.RetryQueuedCallsRequest
 */
type RetryQueuedCallsRequest = Message<"hedgerow.v1.RetryQueuedCallsRequest"> & {
    /**
     * The actor's whole key. Give either `key` or `prefix`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * The call to retry. A rejected call gets a new id, and runs after the key's waiting calls. Default: the key's calls
     * that have an error and were not rejected.
     *
     * @generated from field: string id = 2;
     */
    id: string;
    /**
     * Retries the calls of all keys that begin with this text, if they have an error and were not rejected. It must end
     * with `/` or `:`, or be a state prefix.
     *
     * @generated from field: string prefix = 3;
     */
    prefix: string;
    /**
     * With `prefix`: `next` of the previous page. Empty for the first page.
     *
     * @generated from field: string after = 4;
     */
    after: string;
    /**
     * Allows a `prefix` with any ending. Then `orders/1` includes `orders/10`.
     *
     * @generated from field: optional bool partial = 5;
     */
    partial?: boolean | undefined;
};
/**
 * Describes the message hedgerow.v1.RetryQueuedCallsRequest.
 * Use `create(RetryQueuedCallsRequestSchema)` to create a new message.
 */
declare const RetryQueuedCallsRequestSchema: GenMessage<RetryQueuedCallsRequest>;
/**
 * @generated from message hedgerow.v1.RetryQueuedCallsResponse
 */
type RetryQueuedCallsResponse = Message<"hedgerow.v1.RetryQueuedCallsResponse"> & {
    /**
     * Number of retried calls. 0 if the key has no such call with an error.
     *
     * @generated from field: uint32 retried = 1;
     */
    retried: number;
    /**
     * With `prefix`: `after` for the next page. Empty on the last page.
     *
     * @generated from field: string next = 2;
     */
    next: string;
};
/**
 * Describes the message hedgerow.v1.RetryQueuedCallsResponse.
 * Use `create(RetryQueuedCallsResponseSchema)` to create a new message.
 */
declare const RetryQueuedCallsResponseSchema: GenMessage<RetryQueuedCallsResponse>;
/**
 * @generated from message hedgerow.v1.ImportQueuedCallsRequest
 */
type ImportQueuedCallsRequest = Message<"hedgerow.v1.ImportQueuedCallsRequest"> & {
    /**
     * Up to 1,000 calls, as ListQueuedCalls returns them. A `stopped` call keeps its `attempts` and `error`, and stays
     * stopped. A `rejected` call is refused. Any other call gets new attempts.
     *
     * @generated from field: repeated hedgerow.v1.QueuedCallStatus calls = 1;
     */
    calls: QueuedCallStatus[];
    /**
     * Only checks the calls, and queues none.
     *
     * @generated from field: bool dry_run = 2;
     */
    dryRun: boolean;
};
/**
 * Describes the message hedgerow.v1.ImportQueuedCallsRequest.
 * Use `create(ImportQueuedCallsRequestSchema)` to create a new message.
 */
declare const ImportQueuedCallsRequestSchema: GenMessage<ImportQueuedCallsRequest>;
/**
 * @generated from message hedgerow.v1.ImportQueuedCallsResponse
 */
type ImportQueuedCallsResponse = Message<"hedgerow.v1.ImportQueuedCallsResponse"> & {
    /**
     * The ids that this request has queued, or would queue, in lower case.
     *
     * @generated from field: repeated string new_ids = 1;
     */
    newIds: string[];
};
/**
 * Describes the message hedgerow.v1.ImportQueuedCallsResponse.
 * Use `create(ImportQueuedCallsResponseSchema)` to create a new message.
 */
declare const ImportQueuedCallsResponseSchema: GenMessage<ImportQueuedCallsResponse>;
/**
 * @generated from message hedgerow.v1.DiscardQueuedCallsRequest
 */
type DiscardQueuedCallsRequest = Message<"hedgerow.v1.DiscardQueuedCallsRequest"> & {
    /**
     * The actor's whole key. Give either `key` or `prefix`.
     *
     * @generated from field: string key = 1;
     */
    key: string;
    /**
     * The call to delete. Give either `id` or `all`.
     *
     * @generated from field: string id = 2;
     */
    id: string;
    /**
     * Deletes all calls of the key, including the rejected ones.
     *
     * @generated from field: bool all = 3;
     */
    all: boolean;
    /**
     * Deletes the calls of `chosen` whose keys begin with this text.
     *
     * @generated from field: optional string prefix = 4;
     */
    prefix?: string | undefined;
    /**
     * With `prefix`: the calls to delete.
     *
     * @generated from field: optional hedgerow.v1.QueuedCallIds chosen = 5;
     */
    chosen?: QueuedCallIds | undefined;
};
/**
 * Describes the message hedgerow.v1.DiscardQueuedCallsRequest.
 * Use `create(DiscardQueuedCallsRequestSchema)` to create a new message.
 */
declare const DiscardQueuedCallsRequestSchema: GenMessage<DiscardQueuedCallsRequest>;
/**
 * Some calls of the inbox.
 *
 * @generated from message hedgerow.v1.QueuedCallIds
 */
type QueuedCallIds = Message<"hedgerow.v1.QueuedCallIds"> & {
    /**
     * At most 1,000 UUIDs.
     *
     * @generated from field: repeated string ids = 1;
     */
    ids: string[];
};
/**
 * Describes the message hedgerow.v1.QueuedCallIds.
 * Use `create(QueuedCallIdsSchema)` to create a new message.
 */
declare const QueuedCallIdsSchema: GenMessage<QueuedCallIds>;
/**
 * @generated from message hedgerow.v1.DiscardQueuedCallsResponse
 */
type DiscardQueuedCallsResponse = Message<"hedgerow.v1.DiscardQueuedCallsResponse"> & {
    /**
     * Number of deleted calls. 0 if the key has no such call, which may have taken effect meanwhile.
     *
     * @generated from field: uint32 discarded = 1;
     */
    discarded: number;
};
/**
 * Describes the message hedgerow.v1.DiscardQueuedCallsResponse.
 * Use `create(DiscardQueuedCallsResponseSchema)` to create a new message.
 */
declare const DiscardQueuedCallsResponseSchema: GenMessage<DiscardQueuedCallsResponse>;
/**
 * A range of record indices.
 *
 * @generated from message hedgerow.v1.LostRecords
 */
type LostRecords = Message<"hedgerow.v1.LostRecords"> & {
    /**
     * Index of the first affected record.
     *
     * @generated from field: uint64 from = 1;
     */
    from: bigint;
    /**
     * Index of the first record after the affected ones.
     *
     * @generated from field: uint64 to = 2;
     */
    to: bigint;
};
/**
 * Describes the message hedgerow.v1.LostRecords.
 * Use `create(LostRecordsSchema)` to create a new message.
 */
declare const LostRecordsSchema: GenMessage<LostRecords>;
/**
 * @generated from enum hedgerow.v1.AlarmPhase
 */
declare enum AlarmPhase {
    /**
     * @generated from enum value: ALARM_PHASE_UNSPECIFIED = 0;
     */
    UNSPECIFIED = 0,
    /**
     * The alarm will fire, and is not late.
     *
     * @generated from enum value: ALARM_PHASE_PENDING = 1;
     */
    PENDING = 1,
    /**
     * The alarm has been due for over 10 seconds, and its handler does not run.
     *
     * @generated from enum value: ALARM_PHASE_LATE = 2;
     */
    LATE = 2,
    /**
     * The alarm fires no more until RetryAlarms. Or it has failed ten times, and its attempts go on.
     *
     * @generated from enum value: ALARM_PHASE_FAILED = 3;
     */
    FAILED = 3
}
/**
 * Describes the enum hedgerow.v1.AlarmPhase.
 */
declare const AlarmPhaseSchema: GenEnum<AlarmPhase>;
/**
 * @generated from enum hedgerow.v1.ActivityAction
 */
declare enum ActivityAction {
    /**
     * @generated from enum value: ACTIVITY_ACTION_UNSPECIFIED = 0;
     */
    UNSPECIFIED = 0,
    /**
     * Ends a back-off, or starts a failed activity again. A stored result is kept, and only `done` is retried.
     *
     * @generated from enum value: ACTIVITY_ACTION_RETRY = 1;
     */
    RETRY = 1,
    /**
     * Like a cancellation by the actor: `done` or `failed` follows.
     *
     * @generated from enum value: ACTIVITY_ACTION_CANCEL = 2;
     */
    CANCEL = 2,
    /**
     * Removes the activity without `done` or `failed`, even if it has a result. A running attempt is signaled.
     *
     * @generated from enum value: ACTIVITY_ACTION_DISCARD = 3;
     */
    DISCARD = 3
}
/**
 * Describes the enum hedgerow.v1.ActivityAction.
 */
declare const ActivityActionSchema: GenEnum<ActivityAction>;
/**
 * The handler that a delivery is for.
 *
 * @generated from enum hedgerow.v1.DeliveryKind
 */
declare enum DeliveryKind {
    /**
     * @generated from enum value: DELIVERY_KIND_UNSPECIFIED = 0;
     */
    UNSPECIFIED = 0,
    /**
     * A message to the leader.
     *
     * @generated from enum value: DELIVERY_KIND_SEND = 1;
     */
    SEND = 1,
    /**
     * @generated from enum value: DELIVERY_KIND_BROADCAST = 2;
     */
    BROADCAST = 2,
    /**
     * A message to the owner of a key.
     *
     * @generated from enum value: DELIVERY_KIND_KEY = 3;
     */
    KEY = 3
}
/**
 * Describes the enum hedgerow.v1.DeliveryKind.
 */
declare const DeliveryKindSchema: GenEnum<DeliveryKind>;
/**
 * Any node accepts any call, and forwards it to the leader or to other members where needed. The name of a spill
 * store is the exception: it is known only at the node that created the store. Its handle works at any node.
 *
 * A failed call has an ErrorDetail in its status details. Decide by `ErrorDetail.code`, since several Hedgerow errors
 * share one status code. The comment of each call lists its own codes. Every call may also fail with these codes:
 *
 * - `invalid_argument`, `too_large`: a field is wrong. The message names the field and the fix.
 * - `unauthenticated`, `forbidden`: send a token that the node lists, with write access for calls that write.
 * - `not_supported`: the node runs without the option or store that the call needs.
 * - `no_leader`, `unavailable`, `overloaded`: the node did nothing. Repeat the call after a pause.
 * - `stopped`: the node is stopping. Continue at another node, as after `timeout`.
 * - `timeout`: the deadline passed. The call may have had an effect.
 * - `store_failed`: the database rejected the call. The node's log has the reason.
 *
 * docs/reference/errors.md lists all codes.
 *
 * A unary call without a deadline ends after twice the cluster's lease, minimum 10 seconds. A Broadcast without a
 * deadline ends after 10 seconds. Other streams have no default deadline.
 *
 * Calls that only read accept an `ro` token, among them Claims, Shards, StatePrefixes, AlarmCounts, Alarms, Schedules,
 * ScheduleRuns, SpillFind, SpillFetch, LookUpSharder and BatchReads. Publish, the other batches, and the calls of
 * streams and attachments need `rw`.
 *
 * A token with a scope may call only the methods of keys, topics, locks, semaphores and schedules, and Status and
 * SendToOwner. Any other name fails with `forbidden`: in a batch or feed only that call or item.
 *
 * @generated from service hedgerow.v1.HedgerowService
 */
declare const HedgerowService: GenService<{
    /**
     * Returns the node's view of the cluster: the leader, the members and the node's own settings.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Status
     */
    status: {
        methodKind: "unary";
        input: typeof StatusRequestSchema;
        output: typeof StatusResponseSchema;
    };
    /**
     * Appends a version to a key. The database has committed the version before the response is sent.
     *
     * - `conflict`: the key's newest version differs from `if_version`. Read the key and decide again. If the error has
     *   no `current`, the `id` exists with another value or lifetime: use a new `id`.
     * - `fenced`: the lock in `fence` has a different token now. Nothing was written. Acquire the lock again.
     * - `timeout`, `outcome_unknown`, `stopped`: the version may have been written. Repeat the call with the same `id`,
     *   which writes the version only once. The first call may still take effect after the second was refused, unless
     *   that refusal is permanent: `fenced`, or a `conflict` for an `if_version` other than empty and `-`.
     * - `expired`: `valid_until` has passed. This call wrote nothing.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Put
     */
    put: {
        methodKind: "unary";
        input: typeof PutRequestSchema;
        output: typeof PutResponseSchema;
    };
    /**
     * Checks conditions, puts keys and deletes keys, all or nothing. Use it also for one put with `ttl` or `ephemeral`.
     * The errors are those of Put, and `ErrorDetail.key` names the key of a `conflict`.
     *
     * - `too_large`: the transaction has more than 100 different keys or 4 MiB. Nothing was written. Split it.
     * - `not_supported`: the log has format 1. See docs/guide/keys.md.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Transact
     */
    transact: {
        methodKind: "unary";
        input: typeof TransactRequestSchema;
        output: typeof TransactResponseSchema;
    };
    /**
     * Deletes a key, or all keys with a prefix. A deletion is a version with `deleted`, and the history stays. Deleting
     * an unknown key succeeds. The errors are those of Transact.
     *
     * A prefix is deleted in steps of 100 keys. After any error some of its keys may be deleted: repeat the call.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Delete
     */
    delete: {
        methodKind: "unary";
        input: typeof DeleteRequestSchema;
        output: typeof DeleteResponseSchema;
    };
    /**
     * Works like Delete, and also removes the history. Reads no longer return it, and the leader erases it from the
     * database after a minute.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Purge
     */
    purge: {
        methodKind: "unary";
        input: typeof PurgeRequestSchema;
        output: typeof PurgeResponseSchema;
    };
    /**
     * Returns versions of a key, newest first. Returns no entries for an unknown key.
     *
     * - `too_large`: the response would exceed 12 MiB. Set `page_token` to read in pages.
     *
     * Until its size is known, the response counts against the limit of unread replies with 2 MiB for each requested
     * version, at most 12 MiB. So one connection runs 15 Gets of the newest version at once. List counts with 2 MiB.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Get
     */
    get: {
        methodKind: "unary";
        input: typeof GetRequestSchema;
        output: typeof GetResponseSchema;
    };
    /**
     * Lists keys by prefix, in pages, without deleted keys. The pages may miss a key that is written while you read them.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Keys
     */
    keys: {
        methodKind: "unary";
        input: typeof KeysRequestSchema;
        output: typeof KeysResponseSchema;
    };
    /**
     * Returns the keys with a prefix and their values, in pages of at most 1 MiB, or one entry. All pages are from the
     * snapshot of the first page. Any node accepts the request for the next page.
     *
     * - `expired`: the versions of that snapshot may have been deleted. Start at the first page, or set `renew_snapshot`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.List
     */
    list: {
        methodKind: "unary";
        input: typeof ListRequestSchema;
        output: typeof ListResponseSchema;
    };
    /**
     * Sends a message to the leader's handler, and returns the handler's reply. Waits while the cluster has no leader.
     * The handler gets the message at most once.
     *
     * - `no_handler`: the leader has no handler for messages. Configure a handler on all nodes.
     * - `handler_failed`: the handler failed. The log of the handler's node has the reason.
     * - `timeout`, `outcome_unknown`, `stopped`: the handler may have received the message. Check its effect before you
     *   send the message again.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Send
     */
    send: {
        methodKind: "unary";
        input: typeof SendRequestSchema;
        output: typeof SendResponseSchema;
    };
    /**
     * Returns the owner of a key, as the node knows it. Needs nodes with the option `--shards`, else `not_supported`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Owner
     */
    owner: {
        methodKind: "unary";
        input: typeof OwnerRequestSchema;
        output: typeof OwnerResponseSchema;
    };
    /**
     * Sends a message to the handler of the key's owner, and returns the handler's reply. Waits while the key has no
     * owner. Needs nodes with the option `--shards`. The errors are those of Send.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SendToOwner
     */
    sendToOwner: {
        methodKind: "unary";
        input: typeof SendToOwnerRequestSchema;
        output: typeof SendToOwnerResponseSchema;
    };
    /**
     * Like SendToOwner, for a key under a state prefix. Calls with the same key and id take effect once, and all get the
     * first reply or rejection. A failure is not recorded, and neither is a rejection whose code begins with `hedgerow.`.
     *
     * The node retries an unknown outcome once. Retry once more by yourself only if the node itself has failed: with
     * `stopped`, or without a response. The call may have killed a process, and each further attempt would kill the next.
     * If that retry ends with neither a reply nor a recorded rejection, the outcome stays unknown. Give the retry a
     * timeout that ends before `id_ttl` has passed since your first attempt, as the node does: later it could run again.
     *
     * - `conflict`: a call with this id and other data was already handled. JSON is compared by its value.
     * - `too_large`: the reply exceeds 64 KiB, and nothing was stored.
     * - `invalid_argument`: the key is under no state prefix.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SendToOwnerOnce
     */
    sendToOwnerOnce: {
        methodKind: "unary";
        input: typeof SendToOwnerOnceRequestSchema;
        output: typeof SendToOwnerOnceResponseSchema;
    };
    /**
     * Sends a message to the handlers of all members. Returns one response per member, in the order of arrival. If a
     * member fails, its response has the error, and the call continues. A member that stops before the message
     * reaches it has no response.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Broadcast
     */
    broadcast: {
        methodKind: "server_streaming";
        input: typeof BroadcastRequestSchema;
        output: typeof BroadcastResponseSchema;
    };
    /**
     * Opens a stream to the leader's stream handler. Messages flow in both directions at the same time.
     *
     * - `not_leader`: another node leads now. Open a new stream.
     * - `outcome_unknown`: the connection to the leader broke. The handler may have received your last messages. Open a
     *   new stream. Send those messages again only if the handler can handle a message twice.
     * - `no_handler`, `handler_failed`: as for Send.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.StreamToLeader
     */
    streamToLeader: {
        methodKind: "bidi_streaming";
        input: typeof StreamToLeaderRequestSchema;
        output: typeof StreamToLeaderResponseSchema;
    };
    /**
     * Opens a stream to the stream handlers of all members. Each member gets every message. If the stream of one member
     * fails, its last response has the failure, and the others continue.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.StreamBroadcast
     */
    streamBroadcast: {
        methodKind: "bidi_streaming";
        input: typeof StreamBroadcastRequestSchema;
        output: typeof StreamBroadcastResponseSchema;
    };
    /**
     * Opens a stream to the leader or to all members, which WriteStream and ReadStream then carry. Unlike StreamToLeader,
     * these calls pass through HTTP/1.1 and any proxy. Any node accepts the calls of a stream.
     *
     * No handler starts before the first WriteStream or ReadStream, so this call is safe to repeat. The stream fails when
     * none of its calls has been in progress for 10 seconds.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.OpenStream
     */
    openStream: {
        methodKind: "unary";
        input: typeof OpenStreamRequestSchema;
        output: typeof OpenStreamResponseSchema;
    };
    /**
     * Gives a stream its next batch of messages. Waits up to 2 seconds while the other side has not taken the previous
     * batch. Send one call at a time. Safe to repeat.
     *
     * - `not_found`: the stream is gone. The other side may have received your messages.
     * - `conflict`: the sequence skips a number, or names a response after which you have asked for the next one.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WriteStream
     */
    writeStream: {
        methodKind: "unary";
        input: typeof WriteStreamRequestSchema;
        output: typeof WriteStreamResponseSchema;
    };
    /**
     * Returns the next messages of a stream's other side, or its end. Waits up to 2 seconds for them. Send one call at a
     * time. Safe to repeat. The errors are those of WriteStream: the failure of the stream itself is in the response.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ReadStream
     */
    readStream: {
        methodKind: "unary";
        input: typeof ReadStreamRequestSchema;
        output: typeof ReadStreamResponseSchema;
    };
    /**
     * Waits up to 2 seconds until a ReadStream of one of the streams would not wait. Keeps all of them alive, so one call
     * replaces the reads of many idle streams. Safe to repeat.
     *
     * - `not_found`: the streams' node has left. Read each stream.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AwaitStreams
     */
    awaitStreams: {
        methodKind: "unary";
        input: typeof AwaitStreamsRequestSchema;
        output: typeof AwaitStreamsResponseSchema;
    };
    /**
     * Frees a stream of OpenStream, and cancels it unless it has ended. Succeeds if the stream is gone.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.CloseStream
     */
    closeStream: {
        methodKind: "unary";
        input: typeof CloseStreamRequestSchema;
        output: typeof CloseStreamResponseSchema;
    };
    /**
     * Sends the list of members at once, and again after each change. A slow reader gets only the newest list.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WatchMembers
     */
    watchMembers: {
        methodKind: "server_streaming";
        input: typeof WatchMembersRequestSchema;
        output: typeof WatchMembersResponseSchema;
    };
    /**
     * Sends each version of a key once, oldest first, also across changes of the leader. The stream may skip values that
     * a Put with `no_append` has replaced.
     *
     * If the stream breaks, open a new stream. Set `from_id` to the id of the last version that you received.
     *
     * - `invalid_argument`: the version `from_id` does not exist, or no longer exists. Start at another version.
     * - `expired`: the next versions may have been deleted. Read the key with Get, and start a new watch.
     *
     * With `from_id` and `heartbeats`, the stream ends with `unavailable` when the node has been unable to read its
     * database for 9 seconds. Continue on a new connection. In a feed `from_id` is enough, and the whole feed ends unless
     * it has a subscription.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WatchLog
     */
    watchLog: {
        methodKind: "server_streaming";
        input: typeof WatchLogRequestSchema;
        output: typeof WatchLogResponseSchema;
    };
    /**
     * Sends the keys with a prefix as List does, then each change in the order of the commits.
     *
     * If the stream breaks, drop the `partial` responses at its end, and open a new stream at any node. Set `cursor` to
     * that of the last response. The new stream skips and repeats nothing.
     *
     * - `expired`: deletions after the cursor may have been erased. Drop your copy, and start again without `cursor`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WatchPrefix
     */
    watchPrefix: {
        methodKind: "server_streaming";
        input: typeof WatchPrefixRequestSchema;
        output: typeof WatchPrefixResponseSchema;
    };
    /**
     * Sends messages to the current subscribers of their topics. It responds when this node has the messages, waits for no
     * subscriber, and needs no database or leader. The node takes all messages of a request, or none. Do not repeat a
     * request with an unknown outcome.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Publish
     */
    publish: {
        methodKind: "unary";
        input: typeof PublishRequestSchema;
        output: typeof PublishResponseSchema;
    };
    /**
     * Sends the messages of a topic that are published from now on, through any node. The first response confirms the
     * subscription. You get each later message, or a `gap` after it. If the stream breaks, open a new stream, and treat its
     * first response as a gap, unless that has `resumed`.
     *
     * After such a gap, another node may repeat messages that you have received.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Subscribe
     */
    subscribe: {
        methodKind: "server_streaming";
        input: typeof SubscribeRequestSchema;
        output: typeof SubscribeResponseSchema;
    };
    /**
     * Carries many watches and subscriptions, its items, in one stream. Each item behaves like its own stream. The first
     * response names the feed, for ChangeFeed. Always read the feed: remove an item whose consumer is slow, and add it
     * again at its position later. If the stream breaks, all its items have ended.
     *
     * Responses of other items may come between two `partial` ones. A stopping node sends the waiting messages of topics,
     * and then ends the feed with `stopped`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WatchFeed
     */
    watchFeed: {
        methodKind: "server_streaming";
        input: typeof WatchFeedRequestSchema;
        output: typeof WatchFeedResponseSchema;
    };
    /**
     * Adds items to a feed, and removes others. Any node takes the call, with the token that opened the feed. Send one
     * call at a time. An item that is refused gets a `failure` in the feed. After any error of this call, close the feed.
     *
     * - `unavailable`: the feed has ended, belongs to another token, or is at a node that this node cannot reach.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ChangeFeed
     */
    changeFeed: {
        methodKind: "unary";
        input: typeof ChangeFeedRequestSchema;
        output: typeof ChangeFeedResponseSchema;
    };
    /**
     * Acquires a lock for the time of its lease, without a stream. Call again with the `token` to renew the lock, after
     * every quarter of the `lease`. Any node accepts the renewal. Stop the work that the lock protects when the lease
     * expires.
     *
     * If the response to an acquisition is lost, retry with the same `acquisition_id`: the node that granted the lock
     * returns that grant. Otherwise the lock may stay locked until its lease expires.
     *
     * - `taken`: another caller holds the lock, and `wait` is 0. Try again later.
     * - `not_acquired`: `wait` has elapsed. Try again with `waited`, or wait longer.
     * - `claim_lost`: the lock was released, or another caller has taken it since. Stop the work, and acquire the lock
     *   again without `token`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AcquireLock
     */
    acquireLock: {
        methodKind: "unary";
        input: typeof AcquireLockRequestSchema;
        output: typeof AcquireLockResponseSchema;
    };
    /**
     * Releases a lock of AcquireLock. A renewal that arrives after the release fails with `claim_lost`. The next holder
     * starts at once, so only the holder may call this, after its work. To free another caller's lock, use RevokeLock.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ReleaseLock
     */
    releaseLock: {
        methodKind: "unary";
        input: typeof ReleaseLockRequestSchema;
        output: typeof ReleaseLockResponseSchema;
    };
    /**
     * Acquires a permit for the time of its lease, without a stream. Call again with the same `owner` and `hold` to renew
     * the permit, after every quarter of the `lease`. Any node accepts the renewal. Stop the work when the lease expires.
     *
     * - `taken`: no permit is free, and `wait` is 0. Try again later.
     * - `not_acquired`: `wait` has elapsed. Try again with `waited`, or wait longer.
     * - `already_held`: the owner has a permit with another `hold`. Use another `owner`.
     * - `claim_lost`: the permit was revoked. Stop the work, and acquire a permit with a new `hold`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AcquireSemaphore
     */
    acquireSemaphore: {
        methodKind: "unary";
        input: typeof AcquireSemaphoreRequestSchema;
        output: typeof AcquireSemaphoreResponseSchema;
    };
    /**
     * Releases a permit of AcquireSemaphore. First wait for the response to your last renewal: a renewal that arrives
     * after the release acquires a new permit.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ReleaseSemaphore
     */
    releaseSemaphore: {
        methodKind: "unary";
        input: typeof ReleaseSemaphoreRequestSchema;
        output: typeof ReleaseSemaphoreResponseSchema;
    };
    /**
     * Ends the wait of the AcquireLock, AcquireSemaphore or AcquireRun with this `wait_id`, at any node. Keep that call
     * open, and read its response: `canceled`, no run, or a grant that you must release or finish. Aborting the call would
     * lose a grant that is on its way. Safe to repeat.
     *
     * `canceled` comes later if the node must first release a grant itself.
     *
     * It also cancels the call in a batch that has this `wait_id`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.CancelWait
     */
    cancelWait: {
        methodKind: "unary";
        input: typeof CancelWaitRequestSchema;
        output: typeof CancelWaitResponseSchema;
    };
    /**
     * Lists the locks and semaphores of the cluster, with their holders and waiters. The leader responds.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Claims
     */
    claims: {
        methodKind: "unary";
        input: typeof ClaimsRequestSchema;
        output: typeof ClaimsResponseSchema;
    };
    /**
     * Takes a lock from its holder. The holder's writes with its fence fail at once, and so does its next renewal. The
     * next holder starts when the lease has expired, so there are never two holders. Safe to repeat with the same
     * `token`.
     *
     * - `not_found`: nobody holds the lock.
     * - `conflict`: the holder's token differs from `token`. Call Claims and decide again.
     * - `invalid_argument`: the name is that of the leader's or a shard's lock. Use StepDown, or stop the node.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RevokeLock
     */
    revokeLock: {
        methodKind: "unary";
        input: typeof RevokeLockRequestSchema;
        output: typeof RevokeLockResponseSchema;
    };
    /**
     * Takes a permit from its owner. The owner's next renewal fails with `claim_lost`; without a `hold`, with `taken`.
     * The permit counts until its lease has expired, so the limit holds. A change of leader restarts that lease.
     *
     * - `not_found`: the owner holds no permit of this semaphore.
     * - `not_supported`: the permit belongs to another cluster.
     * - `outcome_unknown`: the revocation may not be stored. Call Claims and decide again.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RevokePermit
     */
    revokePermit: {
        methodKind: "unary";
        input: typeof RevokePermitRequestSchema;
        output: typeof RevokePermitResponseSchema;
    };
    /**
     * Makes the leader step down, and responds when another node leads. The former leader keeps its locks, permits and
     * keys, and does not run for leader for one lease.
     *
     * - `not_enough_nodes`: no other member may lead. Start another node.
     * - `invalid_argument`: `to` is not a member that responds and may lead.
     * - `conflict`: the leader's token differs from `token`. Call Status and decide again.
     * - `timeout`, `outcome_unknown`, `stopped`: the leader may have stepped down. Check with Status.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.StepDown
     */
    stepDown: {
        methodKind: "unary";
        input: typeof StepDownRequestSchema;
        output: typeof StepDownResponseSchema;
    };
    /**
     * Returns the shards of each node, as the called node knows them. Needs nodes with the option `--shards`, else
     * `not_supported`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Shards
     */
    shards: {
        methodKind: "unary";
        input: typeof ShardsRequestSchema;
        output: typeof ShardsResponseSchema;
    };
    /**
     * Lists the prefixes whose keys have a state and an alarm.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.StatePrefixes
     */
    statePrefixes: {
        methodKind: "unary";
        input: typeof StatePrefixesRequestSchema;
        output: typeof StatePrefixesResponseSchema;
    };
    /**
     * Gives each key under a prefix a state and an alarm. A replaced version of such a key stays for a minute, or for
     * `keep_history_ms`. A repeated call changes nothing.
     *
     * - `invalid_argument`: the prefix is empty, or overlaps another one.
     * - `conflict`: the prefix has keys already. Set `trim_history` if their older versions may be deleted.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AddStatePrefix
     */
    addStatePrefix: {
        methodKind: "unary";
        input: typeof AddStatePrefixRequestSchema;
        output: typeof AddStatePrefixResponseSchema;
    };
    /**
     * Makes the keys under a prefix ordinary keys again. Their states and alarms stay stored, and no alarm fires.
     *
     * - `not_found`: there is no such prefix.
     * - `taken`: a member's flag or option, or an attached process, still declares the prefix.
     * - `unavailable`: a member did not respond.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RemoveStatePrefix
     */
    removeStatePrefix: {
        methodKind: "unary";
        input: typeof RemoveStatePrefixRequestSchema;
        output: typeof RemoveStatePrefixResponseSchema;
    };
    /**
     * Returns the leader's counts of alarms for each state prefix.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AlarmCounts
     */
    alarmCounts: {
        methodKind: "unary";
        input: typeof AlarmCountsRequestSchema;
        output: typeof AlarmCountsResponseSchema;
    };
    /**
     * Returns a page of the stored alarms of all state prefixes, in the order of their keys.
     *
     * Like AlarmCounts and RetryAlarms, it leaves out the alarms of removed prefixes. Without any state prefix all three
     * responses are empty, whatever the leader's release.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Alarms
     */
    alarms: {
        methodKind: "unary";
        input: typeof AlarmsRequestSchema;
        output: typeof AlarmsResponseSchema;
    };
    /**
     * Makes the failed and the retrying alarms of one page due at once. The failed ones get new attempts. Safe to repeat.
     *
     * Skips a key's alarms if they keep changing during the call, or the handler of one of them runs for over a second.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RetryAlarms
     */
    retryAlarms: {
        methodKind: "unary";
        input: typeof RetryAlarmsRequestSchema;
        output: typeof RetryAlarmsResponseSchema;
    };
    /**
     * Lists the schedules of the cluster, each with its next time and its last 10 runs.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Schedules
     */
    schedules: {
        methodKind: "unary";
        input: typeof SchedulesRequestSchema;
        output: typeof SchedulesResponseSchema;
    };
    /**
     * Returns the last 100 runs of a schedule, newest first.
     *
     * - `not_found`: there is no such schedule.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ScheduleRuns
     */
    scheduleRuns: {
        methodKind: "unary";
        input: typeof ScheduleRunsRequestSchema;
        output: typeof ScheduleRunsResponseSchema;
    };
    /**
     * Runs a schedule's job once, now, in one of the processes that declare the schedule. Responds when the run has
     * started. The run is not repeated after a failure or a crash, and does not change the schedule's next time.
     *
     * - `not_found`: there is no such schedule.
     * - `taken`: the job is running, or another request has not started yet. Try again when that run has ended.
     * - `no_handler`: no process has started the run within 5 seconds, and none will. Start one that declares the
     *   schedule.
     * - `timeout`, `outcome_unknown`, `stopped`: the run may still start. Repeat the call with its `id`, or check with
     *   ScheduleRuns.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RunSchedule
     */
    runSchedule: {
        methodKind: "unary";
        input: typeof RunScheduleRequestSchema;
        output: typeof RunScheduleResponseSchema;
    };
    /**
     * Pauses a schedule until ResumeSchedule, also through restarts. No scheduled attempt begins after the response. A
     * running attempt continues, but is not retried. Times within the pause are recorded as `skipped`. RunSchedule still
     * runs the job. A repeated call changes nothing.
     *
     * - `not_found`: there is no such schedule.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.PauseSchedule
     */
    pauseSchedule: {
        methodKind: "unary";
        input: typeof PauseScheduleRequestSchema;
        output: typeof PauseScheduleResponseSchema;
    };
    /**
     * Ends a schedule's pause, if it has one. The job runs again at its next time: no time is caught up.
     *
     * - `not_found`: there is no such schedule.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.ResumeSchedule
     */
    resumeSchedule: {
        methodKind: "unary";
        input: typeof ResumeScheduleRequestSchema;
        output: typeof ResumeScheduleResponseSchema;
    };
    /**
     * Deletes a schedule that no process declares any more, with its history. A later declaration creates it again.
     *
     * - `not_found`: there is no such schedule.
     * - `taken`: a node declares the schedule, a client waits for its runs, or the job is running. End that process.
     * - `unavailable`: a member did not report whether it declares the schedule. Try again.
     * - `not_supported`: the log's format has no deletions. The message names the fix.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.DeleteSchedule
     */
    deleteSchedule: {
        methodKind: "unary";
        input: typeof DeleteScheduleRequestSchema;
        output: typeof DeleteScheduleResponseSchema;
    };
    /**
     * Declares a schedule, waits for its next attempt, and gives the attempt to you. Of all callers and library nodes
     * with this schedule, one gets each attempt. Any node accepts each of these calls:
     *
     * 1. Call AcquireRun until a response has a `run`. Pass on `declared` from each response to the next request.
     * 2. Call RenewRun. Start the job when it has responded, and call it again after every eighth of the `lease`.
     * 3. Stop the job when the `lease` of the last response expires, or a response has `timed_out`.
     * 4. Call FinishRun with the job's outcome, and return to step 1.
     *
     * An attempt whose lease ends counts as crashed. If a response is lost, your next call with the same `acquisition_id`
     * gets its attempt. While the schedule is paused, the call returns only manual runs.
     *
     * - `conflict`: the key `schedule/NAME` holds other data. Use another name.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.AcquireRun
     */
    acquireRun: {
        methodKind: "unary";
        input: typeof AcquireRunRequestSchema;
        output: typeof AcquireRunResponseSchema;
    };
    /**
     * Renews the lease of an attempt from AcquireRun.
     *
     * - `claim_lost`: the attempt has ended, and another may have started. Stop the job.
     * - Any other error: call again until the `lease` expires.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RenewRun
     */
    renewRun: {
        methodKind: "unary";
        input: typeof RenewRunRequestSchema;
        output: typeof RenewRunResponseSchema;
    };
    /**
     * Records the outcome of an attempt from AcquireRun, and releases the schedule's lock. Safe to repeat.
     *
     * - `claim_lost`: the lease had expired, and the attempt has been recorded as crashed.
     *
     * If the job is still running when your process stops, omit this call and let the lease expire.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.FinishRun
     */
    finishRun: {
        methodKind: "unary";
        input: typeof FinishRunRequestSchema;
        output: typeof FinishRunResponseSchema;
    };
    /**
     * Appends records to a spill store of this node. Creates the store if it does not exist. The response comes when all
     * records are stored.
     *
     * After an error the store keeps the records that the node accepted. The error message has their number. Continue
     * after these records. If the code is `stopped` or `not_found`, the store and all its records are gone.
     *
     * - `other_limit`: the store exists with other `limits`. Omit `limits`, or close the store first.
     * - `no_space`: no node has space for the next record. Free space, or write later.
     * - `data_lost`: a node with records of this store is gone. Close the store and start again.
     * - `out_of_reach`: a node with records of this store does not respond. Write later.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillWrite
     */
    spillWrite: {
        methodKind: "client_streaming";
        input: typeof SpillWriteRequestSchema;
        output: typeof SpillWriteResponseSchema;
    };
    /**
     * Returns the records of a spill store of this node, in the order in which they were appended. Records that are
     * appended during the call are left out.
     *
     * - `not_found`: the node has no such store. Call the node that created it. An unused store is deleted after its
     *   expiry.
     * - `data_lost`: the records in `ErrorDetail.lost` are gone. Continue from `lost.to`.
     * - `out_of_reach`: the node with the records in `ErrorDetail.lost` does not respond. Read later, or continue from
     *   `lost.to`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillRead
     */
    spillRead: {
        methodKind: "server_streaming";
        input: typeof SpillReadRequestSchema;
        output: typeof SpillReadResponseSchema;
    };
    /**
     * Deletes a spill store of this node with all its records, even while the store is in use. Fails with `not_found` if
     * the node has no such store.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillClose
     */
    spillClose: {
        methodKind: "unary";
        input: typeof SpillCloseRequestSchema;
        output: typeof SpillCloseResponseSchema;
    };
    /**
     * Returns the size, limits and losses of this node's spill stores. Fails with `not_found` if the named store does not
     * exist.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillStats
     */
    spillStats: {
        methodKind: "unary";
        input: typeof SpillStatsRequestSchema;
        output: typeof SpillStatsResponseSchema;
    };
    /**
     * Returns the handle of this node's spill store of a name, and creates the store if it does not exist. Any node accepts
     * the calls with that handle. Each of them counts as a use, which delays the store's expiry. None creates a store.
     *
     * - `other_limit`: the store exists with other `limits`. Omit `limits`, or close the store first.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillOpen
     */
    spillOpen: {
        methodKind: "unary";
        input: typeof SpillOpenRequestSchema;
        output: typeof SpillOpenResponseSchema;
    };
    /**
     * Returns the size, limits and losses of an existing spill store.
     *
     * - `not_found`: the store was closed, has expired, or has ended with its node.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillFind
     */
    spillFind: {
        methodKind: "unary";
        input: typeof SpillFindRequestSchema;
        output: typeof SpillFindResponseSchema;
    };
    /**
     * Appends a batch of records to a spill store. Safe to repeat: the node skips the records of this writer that it has
     * taken. So after any error, send the same request again or give up. Send one call of a writer at a time.
     *
     * The errors are those of SpillWrite, and `not_found` if the store or the writer is gone.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillAppend
     */
    spillAppend: {
        methodKind: "unary";
        input: typeof SpillAppendRequestSchema;
        output: typeof SpillAppendResponseSchema;
    };
    /**
     * Returns consecutive records of a spill store: at most 1 MiB, or one record. The errors are those of SpillRead.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillFetch
     */
    spillFetch: {
        methodKind: "unary";
        input: typeof SpillFetchRequestSchema;
        output: typeof SpillFetchResponseSchema;
    };
    /**
     * Deletes a spill store with all its records, even while the store is in use. Succeeds if the store is gone.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.SpillFree
     */
    spillFree: {
        methodKind: "unary";
        input: typeof SpillFreeRequestSchema;
        output: typeof SpillFreeResponseSchema;
    };
    /**
     * Carries many calls of Get in one request. The clients use the three batch methods by themselves.
     *
     * A batch is not a transaction. Its calls run concurrently, each with its own deadline and error. Each call gets one
     * result, as soon as that is ready. The stream ends after the last result.
     *
     * If the stream fails or ends early, each call without a result has had one attempt that ended with this error.
     *
     * - `too_large`: the request has more than 256 calls. No call was started. Split the batch.
     *
     * Each call has its own trace and metrics, and each read and write counts against `--max-calls`. The batch does not
     * count against `--max-streams`. Its deadline shortens those of its calls, and aborting it cancels them. A node that
     * stops, or whose tokens change, finishes the calls that have started.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.BatchReads
     */
    batchReads: {
        methodKind: "server_streaming";
        input: typeof BatchReadsRequestSchema;
        output: typeof BatchReadsResponseSchema;
    };
    /**
     * Carries many calls of Put, Transact, Delete and Purge in one request. Works like BatchReads.
     *
     * Since 0.12.0 it also carries SendToOwner and SendToOwnerOnce, whose results may take as long as their handlers. So give
     * them batches of their own. A node of 0.11.0 responds to each with `send_alone`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.BatchWrites
     */
    batchWrites: {
        methodKind: "server_streaming";
        input: typeof BatchWritesRequestSchema;
        output: typeof BatchWritesResponseSchema;
    };
    /**
     * Carries many calls of AcquireLock, ReleaseLock, AcquireSemaphore and ReleaseSemaphore in one request. Works like
     * BatchReads.
     *
     * An acquisition in a batch does not wait: if it would have to queue, its result has `send_alone`. CancelWait does not
     * reach it. To cancel it, read its result and release its grant.
     *
     * A batch also carries the call `RenewClaims`, which has no route of its own: see RenewClaimsRequest.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.BatchClaims
     */
    batchClaims: {
        methodKind: "server_streaming";
        input: typeof BatchClaimsRequestSchema;
        output: typeof BatchClaimsResponseSchema;
    };
    /**
     * Attaches a process to this node. The process can then lead, own keys and handle messages in the node's place. It
     * holds nothing until it calls RenewAttachment. Use a client's `attach`, or follow src/client/DESIGN.md.
     *
     * Send the attachment's id in the header `hedgerow-attachment` of all calls. A stopping node serves such calls until
     * the process has confirmed the end of its grants.
     *
     * - `not_supported`: the node runs without `--attach`.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Attach
     */
    attach: {
        methodKind: "unary";
        input: typeof AttachRequestSchema;
        output: typeof AttachResponseSchema;
    };
    /**
     * Renews an attachment. The request lists the grants that the process still uses, and the response lists those that
     * it holds. A grant is the leadership or a shard, under one fencing token.
     *
     * - `claim_lost`: the attachment has ended, or the node has restarted. Drop all grants, and call Attach again.
     * - `wrong_node`: the attachment belongs to another member. Use the address of one node, not of a load balancer.
     * - `conflict`: the node has served a request with this `sequence` or a greater one. Ignore this error.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.RenewAttachment
     */
    renewAttachment: {
        methodKind: "unary";
        input: typeof RenewAttachmentRequestSchema;
        output: typeof RenewAttachmentResponseSchema;
    };
    /**
     * Sends the messages for an attached process, and the list of members. The first response follows at once, and has
     * the members. An idle stream has an empty response each second. A new stream ends the attachment's previous one.
     * The end of a stream ends no grant. Fails with `claim_lost` and `wrong_node` like RenewAttachment.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.WatchAttachment
     */
    watchAttachment: {
        methodKind: "server_streaming";
        input: typeof WatchAttachmentRequestSchema;
        output: typeof WatchAttachmentResponseSchema;
    };
    /**
     * Reports the results of deliveries. Each delivery needs one result, even a canceled one. Repeating a result has no
     * effect. Fails with `claim_lost` and `wrong_node` like RenewAttachment.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.FinishDeliveries
     */
    finishDeliveries: {
        methodKind: "unary";
        input: typeof FinishDeliveriesRequestSchema;
        output: typeof FinishDeliveriesResponseSchema;
    };
    /**
     * Ends an attachment, and confirms the end of all its grants. Succeeds if the attachment has ended already.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.Detach
     */
    detach: {
        methodKind: "unary";
        input: typeof DetachRequestSchema;
        output: typeof DetachResponseSchema;
    };
    /**
     * Returns the members to which the node's sharder (`--sharder`) maps a key. Needs no store, and gives no lock: nodes
     * that know different members name different ones.
     *
     * - `not_enough_nodes`: fewer members than `count` own keys.
     *
     * The call needs no attachment.
     *
     * @generated from rpc hedgerow.v1.HedgerowService.LookUpSharder
     */
    lookUpSharder: {
        methodKind: "unary";
        input: typeof LookUpSharderRequestSchema;
        output: typeof LookUpSharderResponseSchema;
    };
}>;
/**
 * The calls with which a process runs thousands of schedules in few requests.
 *
 * Every listener that serves HedgerowService serves these calls too, with the same errors and default deadline. They
 * need `rw`, and a token with a scope needs it for each schedule's name.
 *
 * @generated from service hedgerow.v1.RunService
 */
declare const RunService: GenService<{
    /**
     * Waits until at least one of many schedules has an attempt that is due, and begins none. Then call AcquireRun with a
     * `wait` of 0 for each due schedule, a few at a time. Another process may get the attempt first. The call waits for at
     * most four fifths of its timeout, and you may abort it. Meanwhile your process counts as declaring the schedules.
     *
     * @generated from rpc hedgerow.v1.RunService.AwaitRuns
     */
    awaitRuns: {
        methodKind: "unary";
        input: typeof AwaitRunsRequestSchema;
        output: typeof AwaitRunsResponseSchema;
    };
    /**
     * Renews the leases of many attempts, each as RenewRun does.
     *
     * @generated from rpc hedgerow.v1.RunService.RenewRuns
     */
    renewRuns: {
        methodKind: "unary";
        input: typeof RenewRunsRequestSchema;
        output: typeof RenewRunsResponseSchema;
    };
}>;
/**
 * An operator's further calls for schedules.
 *
 * Every listener that serves HedgerowService serves these calls too, with the same errors and default deadline.
 *
 * @generated from service hedgerow.v1.ScheduleService
 */
declare const ScheduleService: GenService<{
    /**
     * Like RunSchedule, but runs the job for one of the schedule's past times. The job gets that time, and the number
     * after the time's last attempt. A token with a scope needs `rw` for the schedule's name.
     *
     * - `invalid_argument`: the time is neither in the history, nor a past time of the schedule's expression.
     * - `taken`: the job is running, or the schedule has yet to run or retry that time by itself.
     *
     * @generated from rpc hedgerow.v1.ScheduleService.RepeatRun
     */
    repeatRun: {
        methodKind: "unary";
        input: typeof RepeatRunRequestSchema;
        output: typeof RepeatRunResponseSchema;
    };
    /**
     * Lists the schedules that another cluster on the same tables runs too. Needs `ro`, and a token without a scope.
     *
     * @generated from rpc hedgerow.v1.ScheduleService.SharedSchedules
     */
    sharedSchedules: {
        methodKind: "unary";
        input: typeof SharedSchedulesRequestSchema;
        output: typeof SharedSchedulesResponseSchema;
    };
}>;
/**
 * The calls that show, repair and erase one durable actor, which is one key under a state prefix.
 *
 * Every listener that serves HedgerowService serves these calls too, with the same errors and default deadline. A token
 * with a scope needs `ro` for the key to call GetActor, and `rw` for the other calls. Each call may also fail with:
 *
 * - `invalid_argument`: the key is under no state prefix.
 *
 * @generated from service hedgerow.v1.ActorService
 */
declare const ActorService: GenService<{
    /**
     * Returns the actor's stored state, its alarms, its owner and its running steps. Calls no handler, waits for none, and
     * needs no owner or leader.
     *
     * @generated from rpc hedgerow.v1.ActorService.GetActor
     */
    getActor: {
        methodKind: "unary";
        input: typeof GetActorRequestSchema;
        output: typeof GetActorResponseSchema;
    };
    /**
     * Lists the cluster's oldest running steps, those with the longest queues, and the full workers. Asks all members, and
     * waits up to a second for them. Reads no database. A scope sees only the keys that it may read. Since 0.12.0.
     *
     * @generated from rpc hedgerow.v1.ActorService.ListRunningSteps
     */
    listRunningSteps: {
        methodKind: "unary";
        input: typeof ListRunningStepsRequestSchema;
        output: typeof ListRunningStepsResponseSchema;
    };
    /**
     * Retries, sets or cancels one alarm of the actor. The key's owner waits until the running handler has ended, and
     * then stores the change. It fires no due alarm first, and calls no handler. While the key has no owner, the called
     * node stores the change.
     *
     * - `not_found`: the key has no state (reason `no_state`), or no such alarm to retry or cancel (reason `no_alarm`).
     * - `no_handler`: the owner's service does not declare the alarm to set. Without an owner that is not checked.
     * - `unavailable`: a handler has kept the key busy, and nothing was changed.
     * - `conflict` with the reason `alarm_fired`: the alarm has or may have fired while the call waited, and the key has
     *   then moved or stayed busy. Nothing was changed. Call GetActor and decide again.
     * - `timeout`, `outcome_unknown`, `stopped`: the change may have been stored, and the alarm may have fired since.
     *   Call GetActor and decide again.
     *
     * @generated from rpc hedgerow.v1.ActorService.ChangeAlarm
     */
    changeAlarm: {
        methodKind: "unary";
        input: typeof ChangeAlarmRequestSchema;
        output: typeof ChangeAlarmResponseSchema;
    };
    /**
     * Purges the actor's state with its history, its alarms and activities, and the recorded results of its calls with an
     * id. Works like ChangeAlarm: it waits for the running handler, and fires no alarm. Erasing an unknown key succeeds.
     * It also erases a former actor, whose other rows have outlasted the removal of its state prefix.
     *
     * A later call creates the actor again, even the retry of a call with an id. So stop the actor's callers first.
     *
     * - `expired`: `valid_until` has passed. This call erased nothing.
     * - Any other error: the actor may be partly erased. Repeat the call.
     *
     * @generated from rpc hedgerow.v1.ActorService.EraseActor
     */
    eraseActor: {
        methodKind: "unary";
        input: typeof EraseActorRequestSchema;
        output: typeof EraseActorResponseSchema;
    };
    /**
     * Begins attempts of due activities for the calling process, and names its attempts that were canceled. Waits up to
     * `wait` for either. A process has one such call at a time, at any node, and makes the next at once. A scope needs `rw`
     * for each prefix as a whole. Since 0.12.0.
     *
     * After any error, list the call's `sequence` in `failed_sequences`, and call again.
     *
     * @generated from rpc hedgerow.v1.ActorService.AcquireActivities
     */
    acquireActivities: {
        methodKind: "unary";
        input: typeof AcquireActivitiesRequestSchema;
        output: typeof AcquireActivitiesResponseSchema;
    };
    /**
     * Stores how attempts have ended, and releases their locks. Any node takes the call, and a repeated call does no harm.
     * Renew each lock until this call has succeeded. Since 0.12.0.
     *
     * @generated from rpc hedgerow.v1.ActorService.FinishActivities
     */
    finishActivities: {
        methodKind: "unary";
        input: typeof FinishActivitiesRequestSchema;
        output: typeof FinishActivitiesResponseSchema;
    };
    /**
     * Retries, cancels or discards one activity. Waits for no handler. Since 0.12.0.
     *
     * - `not_found`: the actor has no such activity (reason `no_activity`).
     *
     * @generated from rpc hedgerow.v1.ActorService.ChangeActivity
     */
    changeActivity: {
        methodKind: "unary";
        input: typeof ChangeActivityRequestSchema;
        output: typeof ChangeActivityResponseSchema;
    };
    /**
     * Returns the leader's counts of the unfinished activities. A scope sees only the prefixes that it may read. Since 0.12.0.
     *
     * @generated from rpc hedgerow.v1.ActorService.CountActivities
     */
    countActivities: {
        methodKind: "unary";
        input: typeof CountActivitiesRequestSchema;
        output: typeof CountActivitiesResponseSchema;
    };
    /**
     * Returns a page of the unfinished activities, ordered by key and id. Needs no leader. A scope needs `ro` for the
     * prefix. Since 0.12.0.
     *
     * @generated from rpc hedgerow.v1.ActorService.ListActivities
     */
    listActivities: {
        methodKind: "unary";
        input: typeof ListActivitiesRequestSchema;
        output: typeof ListActivitiesResponseSchema;
    };
    /**
     * Retries the activities of one page that have failed or are in a back-off, each as ChangeActivity does. A scope needs
     * `rw` for the prefix. Since 0.12.0.
     *
     * @generated from rpc hedgerow.v1.ActorService.RetryActivities
     */
    retryActivities: {
        methodKind: "unary";
        input: typeof RetryActivitiesRequestSchema;
        output: typeof RetryActivitiesResponseSchema;
    };
}>;
/**
 * An operator's view of the queued calls, which services commit to the inbox in their own transactions.
 *
 * Every listener that serves HedgerowService serves these calls too. A database without an inbox has no queued calls.
 * The key of a call may be under no state prefix, as after a mistyped prefix.
 *
 * @generated from service hedgerow.v1.InboxService
 */
declare const InboxService: GenService<{
    /**
     * Counts the calls under each state prefix, and those that no cluster serves. Reads only the database, and a bounded
     * part of a large inbox. Needs `ro`, and a token without a scope.
     *
     * @generated from rpc hedgerow.v1.InboxService.CountQueuedCalls
     */
    countQueuedCalls: {
        methodKind: "unary";
        input: typeof CountQueuedCallsRequestSchema;
        output: typeof CountQueuedCallsResponseSchema;
    };
    /**
     * Lists calls by key, and each key's calls in their order. Reads only the database. Needs `ro` for the key or prefix.
     *
     * @generated from rpc hedgerow.v1.InboxService.ListQueuedCalls
     */
    listQueuedCalls: {
        methodKind: "unary";
        input: typeof ListQueuedCallsRequestSchema;
        output: typeof ListQueuedCallsResponseSchema;
    };
    /**
     * Gives a key's stopped or retrying call new attempts at once, or queues a rejected call again. With a prefix, retries
     * one page of the stopped and retrying calls under it. Needs `rw` for the key or prefix.
     *
     * @generated from rpc hedgerow.v1.InboxService.RetryQueuedCalls
     */
    retryQueuedCalls: {
        methodKind: "unary";
        input: typeof RetryQueuedCallsRequestSchema;
        output: typeof RetryQueuedCallsResponseSchema;
    };
    /**
     * Deletes one or all of a key's calls, or chosen calls under a prefix. None of these calls takes effect after the
     * response. Needs `rw` for the key or prefix.
     *
     * - `timeout`, `outcome_unknown`, `stopped`: the calls may have been deleted. List them and decide again.
     *
     * @generated from rpc hedgerow.v1.InboxService.DiscardQueuedCalls
     */
    discardQueuedCalls: {
        methodKind: "unary";
        input: typeof DiscardQueuedCallsRequestSchema;
        output: typeof DiscardQueuedCallsResponseSchema;
    };
    /**
     * Queues the calls of an export, in their order and with their ids. Queues each id only once, even after its call has
     * run. Needs `rw`, and a token without a scope. Since 0.12.0.
     *
     * - `not_supported`: the database has no inbox.
     *
     * @generated from rpc hedgerow.v1.InboxService.ImportQueuedCalls
     */
    importQueuedCalls: {
        methodKind: "unary";
        input: typeof ImportQueuedCallsRequestSchema;
        output: typeof ImportQueuedCallsResponseSchema;
    };
}>;

type Fetch = (url: string, init: RequestInit) => Promise<Response>;

interface ClientOptions {
    /**
     * URLs of the HTTP listeners of one or more nodes, such as `http://127.0.0.1:9090`. Any node accepts any call. If
     * one fails, the client calls the next.
     */
    readonly addresses: string | readonly string[];
    /** Bearer token for the listeners, or a function that returns the current token. Default: no token. */
    readonly token?: string | (() => string | undefined | Promise<string | undefined>) | undefined;
    /**
     * Timeout in milliseconds of a unary call without its own `timeoutMs`, including all attempts. Default 10,000.
     * Streams have no default timeout.
     */
    readonly timeoutMs?: number | undefined;
    /**
     * Maximum retries of a call. The client retries only where this is safe: the attempt had no effect, or the call is
     * idempotent. Reads are idempotent, and so are puts, since the client gives each an id. Default: no limit before the
     * timeout; 20 retries within about 12 s for a stream without a timeout.
     */
    readonly retries?: number | undefined;
    /** Called before each retry, with the error of the failed attempt. */
    readonly onRetry?: ((error: HedgerowError) => void) | undefined;
    /** Milliseconds that a call waits past its timeout for the node's own error, which is more specific. Default 0. */
    readonly graceMs?: number | undefined;
    /** Connect's interceptors, which see each attempt. */
    readonly interceptors?: readonly Interceptor[] | undefined;
    /** TLS on Bun, such as the `ca` of your own authority in PEM. Other platforms ignore it: give a `fetch` there. */
    readonly tls?: {
        readonly ca?: string;
        readonly rejectUnauthorized?: boolean;
    } | undefined;
    /** Default: the platform's fetch, which bypasses the environment's proxy for this machine's own addresses. */
    readonly fetch?: Fetch | undefined;
    /**
     * Whether concurrent reads, writes and calls of locks may share a request, which is faster. With `connect` and `attach`,
     * watches, mirrors and subscriptions then share one stream. Default true. With `interceptors` or `fetch`, only "always"
     * shares. These then see a batch or a feed in place of its calls, so give a caller's own credentials by `token`.
     */
    readonly shareRequests?: boolean | "always" | undefined;
}

interface ConnectOptions extends Pick<ClientOptions, "addresses" | "token" | "shareRequests"> {
    /** TLS settings for `https` addresses, on Node and Bun. Default: the platform's certificate authorities. */
    readonly tls?: ConnectTls | undefined;
    /** Default timeout of a call in milliseconds, including all its attempts. Default 10,000. */
    readonly timeoutMs?: number | undefined;
    /** Logs outages, and the failures of tasks, jobs and callbacks. Default: warnings and errors go to the console. */
    readonly logger?: Logger | undefined;
    /**
     * Called when the client's ephemeral keys without a fence are lost, since it could not renew their lease. Put them
     * again here. Called again until a call succeeds.
     */
    readonly onEphemeralLost?: (() => unknown) | undefined;
    /**
     * Closes the client at SIGTERM and SIGINT (Ctrl-C), and then lets the signal end the process. Errors of the calls that
     * the close interrupts need no handling. If the program listens for the signal by `process.on` or `process.once`, the
     * client still closes at once, but leaves the end of the process to that listener. Signals do not reach a `Worker`.
     * Throws `invalid_argument` in browsers. Default false.
     */
    readonly closeOnSignal?: boolean | undefined;
    /** Connect's interceptors, which see each attempt. */
    readonly interceptors?: readonly Interceptor[] | undefined;
    /** Sends all requests, such as through a forward proxy. Excludes `tls`. Default: HTTP/2 on Node and Bun, else `fetch`. */
    readonly fetch?: Fetch | undefined;
}
/** Certificates and keys, in PEM. */
interface ConnectTls {
    /** Certificates of your own certificate authority. */
    readonly ca?: string;
    /** The client's certificate, for servers that ask for one. */
    readonly cert?: string;
    readonly key?: string;
    /** false accepts any certificate. Default true. */
    readonly rejectUnauthorized?: boolean;
}

interface AttachOptions extends AttachHandlers, Omit<ConnectOptions, "addresses"> {
    /**
     * Returns at once, and attaches whenever the node is ready. Until then the process leads and owns nothing. Refusals
     * are logged, and the process tries again. If the cluster lacks an actor's prefix, the others are served. See `isReady`.
     * Excludes `waitMs` and `signal`. Default false.
     */
    readonly background?: boolean | undefined;
    /** Milliseconds that `attach` waits for a node that is starting. Default: 60,000, renewed while the node waits for its database. */
    readonly waitMs?: number | undefined;
    /** Ends that wait with `canceled`. Has no effect once `attach` has returned. */
    readonly signal?: AbortSignal | undefined;
    /**
     * Milliseconds that `close` gives running activities before it aborts their signals. An attempt that ends so does not count,
     * and runs again elsewhere. Default 20,000, which fits the 30 s of Kubernetes.
     */
    readonly activityGraceMs?: number | undefined;
}

/**
 * Attaches this process to the node beside it, which runs with `--attach`. The process then leads, owns keys and
 * handles messages in the node's place. It outlasts the node's restarts, and stays alive until you close the result.
 * No handler runs before this call has returned.
 *
 * At nodes with `--workers` the process is a worker, whose `address` may be a load balancer's URL or an array of URLs. It
 * runs only `actors` and `keyStates`. Other handlers and `whileLeader`, `whileOwner`, `observeOwned` and `owned` throw `not_supported`.
 *
 * Waits for a node that is starting. Throws `invalid_argument`, `unavailable`, `unauthenticated`, `forbidden`,
 * `wrong_node`, and `not_supported` for a node without the flag, or without the store or shards that a handler needs.
 * With `actors` or `keyStates` it throws `not_found` if the cluster lacks a prefix.
 * With `background` it returns at once, and throws only `invalid_argument`.
 *
 * @example
 * await attach("http://127.0.0.1:9090", {
 *   closeOnSignal: true,
 *   async onKey(line, owned) {
 *     await owned.node.put(owned.key, textOf(line), { fence: owned });
 *     return "saved";
 *   },
 * });
 */
declare function attach(address: string | readonly string[], options?: AttachOptions): Promise<AttachedClient>;

/** The client calls the batch methods by itself. */
type Methods = Omit<Client<typeof HedgerowService>, "batchReads" | "batchWrites" | "batchClaims"> & Client<typeof ActorService> & Client<typeof RunService> & Client<typeof ScheduleService> & Client<typeof InboxService>;
/** The client API. Each method takes (request, options) and returns a promise, or an async iterable of messages. */
type HedgerowClient = Methods & MethodExamples;
/** Adds an example to each method's description, which comes from the schema. */
type MethodExamples = {
    /**
     * @example
     * const { leader, members } = await client.status({});
     */
    status: Methods["status"];
    /**
     * @example
     * const { version } = await client.put({ key: "greeting", value: "hello" });
     * await client.put({ key: "greeting", value: "hello again", ifVersion: version });
     */
    put: Methods["put"];
    /**
     * @example
     * await client.transact({
     *   conditions: [{ key: "sessions/7", version: "" }],
     *   puts: [{ key: "sessions/7", value: "open", ttl: { seconds: 30n } }],
     *   deletes: ["invitations/7"],
     * });
     */
    transact: Methods["transact"];
    /**
     * @example
     * await client.delete({ key: "greeting" });
     * const { count } = await client.delete({ prefix: "sessions/" });
     */
    delete: Methods["delete"];
    /**
     * @example
     * const { count } = await client.purge({ prefix: "customers/7/" });
     */
    purge: Methods["purge"];
    /**
     * @example
     * const { entries } = await client.get({ key: "greeting", limit: 10n });
     */
    get: Methods["get"];
    /**
     * @example
     * const { keys, nextPageToken } = await client.keys({ prefix: "orders/" });
     */
    keys: Methods["keys"];
    /**
     * @example
     * const { entries, cursor, nextPageToken } = await client.list({ prefix: "flags/" });
     */
    list: Methods["list"];
    /**
     * @example
     * const reply = await client.send({ data: new TextEncoder().encode("hello") });
     */
    send: Methods["send"];
    /**
     * @example
     * const { owner, shard } = await client.owner({ key: "document-1" });
     */
    owner: Methods["owner"];
    /**
     * @example
     * const reply = await client.sendToOwner({ key: "document-1", data: new TextEncoder().encode("hello") });
     */
    sendToOwner: Methods["sendToOwner"];
    /**
     * @example
     * const data = new TextEncoder().encode("hello");
     * const reply = await client.sendToOwnerOnce({ key: "games/7", data, id: "event-1" });
     */
    sendToOwnerOnce: Methods["sendToOwnerOnce"];
    /**
     * @example
     * const data = new TextEncoder().encode("hello");
     * for await (const { node, outcome } of client.broadcast({ data })) console.log(node, outcome.case);
     */
    broadcast: Methods["broadcast"];
    /**
     * @example
     * async function* requests() {
     *   yield { part: { case: "data" as const, value: new TextEncoder().encode("hello") } };
     * }
     * for await (const { data } of client.streamToLeader(requests())) console.log(data.length);
     */
    streamToLeader: Methods["streamToLeader"];
    /**
     * @example
     * async function* requests() {
     *   yield { part: { case: "data" as const, value: new TextEncoder().encode("hello") } };
     * }
     * for await (const { node, outcome } of client.streamBroadcast(requests())) console.log(node, outcome.case);
     */
    streamBroadcast: Methods["streamBroadcast"];
    /**
     * @example
     * const { stream, maxMessageBytes } = await client.openStream({}); // `connect` does all this for you
     */
    openStream: Methods["openStream"];
    /**
     * @example
     * const { stream } = await client.openStream({});
     * const messages = { values: new TextEncoder().encode("hello"), offsets: new Uint8Array(Int32Array.of(0, 5).buffer) };
     * const { accepted, closed } = await client.writeStream({ stream, sequence: 1n, messages, end: true });
     */
    writeStream: Methods["writeStream"];
    /**
     * @example
     * const { stream } = await client.openStream({});
     * await client.writeStream({ stream, sequence: 1n, end: true });
     * const { parts, end, failure } = await client.readStream({ stream, sequence: 1n });
     */
    readStream: Methods["readStream"];
    /**
     * @example
     * const { stream } = await client.openStream({});
     * const { ready } = await client.awaitStreams({ streams: [stream] });
     */
    awaitStreams: Methods["awaitStreams"];
    /**
     * @example
     * const { stream } = await client.openStream({});
     * await client.closeStream({ stream });
     */
    closeStream: Methods["closeStream"];
    /**
     * @example
     * for await (const { members } of client.watchMembers({})) console.log(members.length);
     */
    watchMembers: Methods["watchMembers"];
    /**
     * @example
     * for await (const { entry } of client.watchLog({ key: "settings", fromId: "" })) console.log(entry?.value);
     */
    watchLog: Methods["watchLog"];
    /**
     * @example
     * for await (const { entries } of client.watchPrefix({ prefix: "flags/" })) {
     *   for (const { key, value, deleted } of entries) console.log(key, deleted ? "is gone" : value);
     * }
     */
    watchPrefix: Methods["watchPrefix"];
    /**
     * @example
     * await client.publish({ messages: [{ topic: "room/7", data: new TextEncoder().encode("hello") }] });
     */
    publish: Methods["publish"];
    /**
     * @example
     * // The client continues a broken stream at the next address, with a gap if messages may be missing.
     * for await (const { gap, data } of client.subscribe({ topic: "room/7" })) {
     *   console.log(gap ? "messages may be missing" : `${data.length} messages`);
     *   break;
     * }
     */
    subscribe: Methods["subscribe"];
    /**
     * @example
     * const add = [{ id: 1, request: { case: "prefix" as const, value: { prefix: "flags/" } } }];
     * for await (const { ids, event } of client.watchFeed({ add })) { // `connect` does all this for you
     *   console.log(ids, event.case);
     *   if (event.case === "prefix") break;
     * }
     */
    watchFeed: Methods["watchFeed"];
    /**
     * @example
     * for await (const { event } of client.watchFeed({})) {
     *   if (event.case !== "feed") break;
     *   await client.changeFeed({ feed: event.value, add: [{ id: 1, request: { case: "topic", value: { topic: "room/7" } } }] });
     * }
     */
    changeFeed: Methods["changeFeed"];
    /**
     * @example
     * const { token } = await client.acquireLock({ name: "nightly", wait: { seconds: 5n } });
     * const { lease } = await client.acquireLock({ name: "nightly", token }); // a renewal
     */
    acquireLock: Methods["acquireLock"];
    /**
     * @example
     * const { token } = await client.acquireLock({ name: "nightly" });
     * await client.releaseLock({ name: "nightly", token });
     */
    releaseLock: Methods["releaseLock"];
    /**
     * @example
     * const permit = { name: "exports", limit: 3, owner: "orders", hold: crypto.randomUUID() };
     * await client.acquireSemaphore({ ...permit, wait: { seconds: 5n } });
     * const { lease } = await client.acquireSemaphore(permit); // a renewal
     */
    acquireSemaphore: Methods["acquireSemaphore"];
    /**
     * @example
     * await client.releaseSemaphore({ name: "exports", owner: "orders" });
     */
    releaseSemaphore: Methods["releaseSemaphore"];
    /**
     * @example
     * const waitId = crypto.randomUUID();
     * const granted = client.acquireLock({ name: "nightly", waitId }).catch(() => null);
     * await client.cancelWait({ waitId });
     * const token = (await granted)?.token;
     * if (token) await client.releaseLock({ name: "nightly", token });
     */
    cancelWait: Methods["cancelWait"];
    /**
     * @example
     * const { locks } = await client.claims({});
     * for (const { name, waiting } of locks) console.log(name, waiting);
     */
    claims: Methods["claims"];
    /**
     * @example
     * const [lock] = (await client.claims({ name: "billing" })).locks;
     * if (lock) await client.revokeLock({ name: lock.name, token: lock.token });
     */
    revokeLock: Methods["revokeLock"];
    /**
     * @example
     * await client.revokePermit({ name: "exports", owner: "orders" });
     */
    revokePermit: Methods["revokePermit"];
    /**
     * @example
     * const { former, leader } = await client.stepDown({});
     * console.log(`${leader} leads instead of ${former}`);
     */
    stepDown: Methods["stepDown"];
    /**
     * @example
     * for (const { address, shards } of (await client.shards({})).owners) console.log(address, shards.length);
     */
    shards: Methods["shards"];
    /**
     * @example
     * const { prefixes } = await client.statePrefixes({});
     */
    statePrefixes: Methods["statePrefixes"];
    /**
     * @example
     * const { added } = await client.addStatePrefix({ prefix: "games/" });
     */
    addStatePrefix: Methods["addStatePrefix"];
    /**
     * @example
     * await client.removeStatePrefix({ prefix: "games/" });
     */
    removeStatePrefix: Methods["removeStatePrefix"];
    /**
     * @example
     * for (const { prefix, late, failed } of (await client.alarmCounts({})).prefixes) console.log(prefix, late, failed);
     */
    alarmCounts: Methods["alarmCounts"];
    /**
     * @example
     * const { alarms, next } = await client.alarms({ prefix: "games/" });
     */
    alarms: Methods["alarms"];
    /**
     * @example
     * const { retried, next } = await client.retryAlarms({ prefix: "games/" });
     */
    retryAlarms: Methods["retryAlarms"];
    /**
     * @example
     * const { schedules } = await client.schedules({});
     * for (const { name, runs } of schedules) console.log(name, runs[0]?.outcome);
     */
    schedules: Methods["schedules"];
    /**
     * @example
     * for (const { name } of (await client.schedules({})).schedules) {
     *   console.log(name, (await client.scheduleRuns({ name })).runs.length);
     * }
     */
    scheduleRuns: Methods["scheduleRuns"];
    /**
     * @example
     * for (const { name, runs } of (await client.schedules({})).schedules) {
     *   if (runs[0]?.outcome === "failed") await client.runSchedule({ name });
     * }
     */
    runSchedule: Methods["runSchedule"];
    /**
     * @example
     * for (const { name, runs } of (await client.schedules({})).schedules) {
     *   if (runs[0]?.outcome === "failed") await client.pauseSchedule({ name });
     * }
     */
    pauseSchedule: Methods["pauseSchedule"];
    /**
     * @example
     * for (const { name, pausedAt } of (await client.schedules({})).schedules) {
     *   if (pausedAt !== undefined) await client.resumeSchedule({ name });
     * }
     */
    resumeSchedule: Methods["resumeSchedule"];
    /**
     * @example
     * for (const { name } of (await client.schedules({})).schedules) {
     *   if (name.startsWith("retired/")) await client.deleteSchedule({ name });
     * }
     */
    deleteSchedule: Methods["deleteSchedule"];
    /**
     * @example
     * const schedule = { name: "report", cron: "30 2 * * *", timeZone: "Europe/Berlin" };
     * const { run, token, declared } = await client.acquireRun({ ...schedule, wait: { seconds: 1n } });
     */
    acquireRun: Methods["acquireRun"];
    /**
     * @example
     * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
     * if (run) await client.renewRun({ name: "report", token }); // again after each eighth of the lease
     */
    renewRun: Methods["renewRun"];
    /**
     * @example
     * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
     * if (run) await client.finishRun({ name: "report", token, outcome: "ok" });
     */
    finishRun: Methods["finishRun"];
    /**
     * @example
     * async function* requests() {
     *   yield { name: "orders", records: [new TextEncoder().encode("order 1")] };
     * }
     * const { records } = await client.spillWrite(requests());
     */
    spillWrite: Methods["spillWrite"];
    /**
     * @example
     * for await (const { records } of client.spillRead({ name: "orders" })) console.log(records.length);
     */
    spillRead: Methods["spillRead"];
    /**
     * @example
     * await client.spillClose({ name: "orders" });
     */
    spillClose: Methods["spillClose"];
    /**
     * @example
     * const { stores } = await client.spillStats({ name: "orders" });
     */
    spillStats: Methods["spillStats"];
    /**
     * @example
     * const { store } = await client.spillOpen({ name: "orders" }); // `connect` does all this for you
     */
    spillOpen: Methods["spillOpen"];
    /**
     * @example
     * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
     * const { store } = await client.spillFind({ store: handle });
     */
    spillFind: Methods["spillFind"];
    /**
     * @example
     * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
     * const { writer } = await client.spillAppend({ handle });
     * const records = { values: new TextEncoder().encode("order 1"), offsets: new Uint8Array(Int32Array.of(0, 7).buffer) };
     * await client.spillAppend({ handle, writer, first: 0n, records });
     */
    spillAppend: Methods["spillAppend"];
    /**
     * @example
     * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
     * const { records, to } = await client.spillFetch({ handle, from: 0n });
     */
    spillFetch: Methods["spillFetch"];
    /**
     * @example
     * const handle = (await client.spillOpen({ name: "orders" })).store?.handle ?? "";
     * await client.spillFree({ handle });
     */
    spillFree: Methods["spillFree"];
    /**
     * @example
     * const { attachment, shards } = await client.attach({ process: "orders/1" }); // `attach` does all this for you
     */
    attach: Methods["attach"];
    /**
     * @example
     * const { attachment } = await client.attach({});
     * const { held, renewAfter } = await client.renewAttachment({ attachment, sequence: 1n, roles: { leads: true } });
     */
    renewAttachment: Methods["renewAttachment"];
    /**
     * @example
     * const { attachment } = await client.attach({});
     * for await (const { members } of client.watchAttachment({ attachment, sequence: 1n })) console.log(members.length);
     */
    watchAttachment: Methods["watchAttachment"];
    /**
     * @example
     * const { attachment } = await client.attach({});
     * await client.finishDeliveries({ attachment, results: [{ number: 1n, result: { case: "refused", value: true } }] });
     */
    finishDeliveries: Methods["finishDeliveries"];
    /**
     * @example
     * const { attachment } = await client.attach({});
     * await client.detach({ attachment });
     */
    detach: Methods["detach"];
    /**
     * @example
     * const { members } = await client.lookUpSharder({ key: "tenant-1", count: 2 });
     */
    lookUpSharder: Methods["lookUpSharder"];
    /**
     * @example
     * const { state, alarms, owner } = await client.getActor({ key: "games/7" });
     */
    getActor: Methods["getActor"];
    /**
     * @example
     * for (const { key, name, worker } of (await client.listRunningSteps({})).steps) console.log(key, name, worker);
     */
    listRunningSteps: Methods["listRunningSteps"];
    /**
     * @example
     * for (const { key, name = "", error } of (await client.getActor({ key: "games/7" })).alarms) {
     *   if (error !== "") await client.changeAlarm({ key, name, change: { case: "retry", value: true } });
     * }
     */
    changeAlarm: Methods["changeAlarm"];
    /**
     * @example
     * const { hadState, alarms, ids } = await client.eraseActor({ key: "games/7" });
     */
    eraseActor: Methods["eraseActor"];
    /**
     * @example
     * for (const { prefix, name, failed } of (await client.countActivities({})).names) console.log(prefix, name, failed);
     */
    countActivities: Methods["countActivities"];
    /**
     * @example
     * const { activities, next } = await client.listActivities({ prefix: "games/", phases: ["failed"] });
     */
    listActivities: Methods["listActivities"];
    /**
     * @example
     * const { retried, next } = await client.retryActivities({ prefix: "games/" });
     */
    retryActivities: Methods["retryActivities"];
    /**
     * @example
     * const action = 1; // ACTIVITY_ACTION_RETRY
     * for (const { key, id, phase } of (await client.getActor({ key: "games/7" })).activities) {
     *   if (phase === "failed") await client.changeActivity({ key, id, action });
     * }
     */
    changeActivity: Methods["changeActivity"];
    /**
     * @example
     * const request = { worker: crypto.randomUUID(), sequence: 1, offers: [] };
     * const { attempts, canceled } = await client.acquireActivities(request); // `attach` does this for you
     */
    acquireActivities: Methods["acquireActivities"];
    /**
     * @example
     * await client.finishActivities({ attempts: [] }); // `attach` does this for you
     */
    finishActivities: Methods["finishActivities"];
    /**
     * @example
     * const schedules = [{ name: "report", cron: "@every 1s" }];
     * const { due } = await client.awaitRuns({ schedules }); // `connect` does this for you
     */
    awaitRuns: Methods["awaitRuns"];
    /**
     * @example
     * const { run, token } = await client.acquireRun({ name: "report", cron: "30 2 * * *", wait: { seconds: 0n } });
     * if (run) await client.renewRuns({ runs: [{ name: "report", token }] });
     */
    renewRuns: Methods["renewRuns"];
    /**
     * @example
     * for (const { name, runs } of (await client.schedules({})).schedules) {
     *   if (runs[0]?.outcome === "failed") await client.repeatRun({ name, time: runs[0].time });
     * }
     */
    repeatRun: Methods["repeatRun"];
    /**
     * @example
     * console.log(await client.sharedSchedules({}));
     */
    sharedSchedules: Methods["sharedSchedules"];
    /**
     * @example
     * console.log(await client.countQueuedCalls({}));
     */
    countQueuedCalls: Methods["countQueuedCalls"];
    /**
     * @example
     * const { calls } = await client.listQueuedCalls({ prefix: "games/" });
     */
    listQueuedCalls: Methods["listQueuedCalls"];
    /**
     * @example
     * await client.retryQueuedCalls({ prefix: "games/" });
     */
    retryQueuedCalls: Methods["retryQueuedCalls"];
    /**
     * @example
     * await client.discardQueuedCalls({ key: "games/7", all: true });
     */
    discardQueuedCalls: Methods["discardQueuedCalls"];
    /**
     * @example
     * const { calls } = await client.listQueuedCalls({ prefix: "games/" });
     * const { newIds } = await client.importQueuedCalls({ calls, dryRun: true });
     */
    importQueuedCalls: Methods["importQueuedCalls"];
};

/**
 * Creates a client for browsers, Node, Deno and Bun. All errors are HedgerowErrors. Leaving a stream by `break` or
 * `return` ends the stream. Bidirectional streams need a fetch that streams its request body; browsers have none over
 * HTTP/1.1. Throws `invalid_argument` for invalid options.
 *
 * - Requests have the schema's fields, which differ from the library's options. An unknown field or a wrong type fails
 *   with `invalid_argument`, and nothing is sent.
 * - If an error names a leader that is in `addresses`, the client retries there. It reads a long history in pages.
 * - `watchLog` and `watchPrefix` resume at the next address when their stream breaks or is silent for 12 s. `watchPrefix`
 *   also leaves a node that has reported an `outage` for 8 s, and never yields a `partial` batch.
 * - Node's fetch ends other streams with `outcome_unknown` after five idle minutes. Reopen the stream, or pass a `fetch`
 *   with another `dispatcher`.
 * - On Bun the client uses the environment's proxy. On other platforms, set a proxy in the `fetch` that you pass.
 *
 * @example
 * const client = createClient({ addresses: ["http://127.0.0.1:9090", "http://127.0.0.1:9091"] });
 * await client.put({ key: "greeting", value: "hello" });
 */
declare function createClient(options: ClientOptions): HedgerowClient;

/**
 * Returns a client with the library's methods, for Node, Deno, Bun and browsers. It connects at its first call, and
 * uses the next address when a node fails. Throws `invalid_argument` for invalid options.
 *
 * @example
 * await using cluster = connect("http://127.0.0.1:9090"); // or an array of URLs, or { addresses, token, tls }
 * await cluster.withLock("orders", (held) => cluster.put("orders", "42", { fence: held }));
 */
declare function connect(addresses: ConnectOptions | ConnectOptions["addresses"], options?: Omit<ConnectOptions, "addresses">): ConnectedClient;

export { AcquireActivitiesRequestSchema, AcquireActivitiesResponseSchema, AcquireLockRequestSchema, AcquireLockResponseSchema, AcquireRunRequestSchema, AcquireRunResponseSchema, AcquireSemaphoreRequestSchema, AcquireSemaphoreResponseSchema, ActivityAction, ActivityActionSchema, ActivityAttemptSchema, ActivityCountsSchema, ActivityEndSchema, ActivityFailureSchema, ActivityHandlerSchema, ActivityOfferSchema, ActivityStartSchema, ActivityStatusSchema, ActorService, AddStatePrefixRequestSchema, AddStatePrefixResponseSchema, AlarmCountsRequestSchema, AlarmCountsResponseSchema, AlarmPhase, AlarmPhaseSchema, AlarmStatusSchema, AlarmsRequestSchema, AlarmsResponseSchema, AttachReportSchema, AttachRequestSchema, AttachResponseSchema, AwaitRunsRequestSchema, AwaitRunsResponseSchema, AwaitStreamsRequestSchema, AwaitStreamsResponseSchema, BatchClaimsRequestSchema, BatchClaimsResponseSchema, BatchReadsRequestSchema, BatchReadsResponseSchema, BatchWritesRequestSchema, BatchWritesResponseSchema, BatchedCallSchema, BatchedErrorSchema, BatchedResultSchema, BroadcastRequestSchema, BroadcastResponseSchema, ByteBatchSchema, CancelWaitRequestSchema, CancelWaitResponseSchema, ChainedCallSchema, ChainedResultSchema, ChangeActivityRequestSchema, ChangeActivityResponseSchema, ChangeAlarmRequestSchema, ChangeAlarmResponseSchema, ChangeFeedRequestSchema, ChangeFeedResponseSchema, ClaimStatusSchema, ClaimantSchema, ClaimsRequestSchema, ClaimsResponseSchema, CloseStreamRequestSchema, CloseStreamResponseSchema, ClusterReportSchema, CountActivitiesRequestSchema, CountActivitiesResponseSchema, CountQueuedCallsRequestSchema, CountQueuedCallsResponseSchema, CutLinkSchema, DeclaredAlarmsSchema, DeleteRequestSchema, DeleteResponseSchema, DeleteScheduleRequestSchema, DeleteScheduleResponseSchema, DeliveredStreamSchema, DeliveryKind, DeliveryKindSchema, DeliveryResultSchema, DeliverySchema, DetachRequestSchema, DetachResponseSchema, DiscardQueuedCallsRequestSchema, DiscardQueuedCallsResponseSchema, EntrySchema, EraseActorRequestSchema, EraseActorResponseSchema, ErrorDetailSchema, ErrorFactsSchema, FeedFailureSchema, FeedItemSchema, FeedItemsOpenedSchema, FenceSchema, FinishActivitiesRequestSchema, FinishActivitiesResponseSchema, FinishDeliveriesRequestSchema, FinishDeliveriesResponseSchema, FinishRunRequestSchema, FinishRunResponseSchema, FinishedAttemptSchema, FullWorkerSchema, GetActorRequestSchema, GetActorResponseSchema, GetRequestSchema, GetResponseSchema, GrantsSchema, HandlerFailureSchema, HandlerGapSchema, HedgerowError, HedgerowService, ImportQueuedCallsRequestSchema, ImportQueuedCallsResponseSchema, InboxProblemSchema, InboxService, InboxSetupReportSchema, Integer, KeyConditionSchema, KeyInfoSchema, KeyPutSchema, KeysRequestSchema, KeysResponseSchema, LateAlarmCauseSchema, ListActivitiesRequestSchema, ListActivitiesResponseSchema, ListQueuedCallsRequestSchema, ListQueuedCallsResponseSchema, ListRequestSchema, ListResponseSchema, ListRunningStepsRequestSchema, ListRunningStepsResponseSchema, LookUpSharderRequestSchema, LookUpSharderResponseSchema, LostRecordsSchema, MemberStatusSchema, MethodNamesSchema, NamedAlarmChangeSchema, NamedAlarmChangesSchema, NamedAlarmHandlerSchema, NamedAlarmHandlersSchema, NamedAlarmTimeSchema, NamedAlarmTimesSchema, NodeConditionSchema, NodeProcessesSchema, NodeReportSchema, NodeRoleSchema, NodeSettingsSchema, OpenStreamRequestSchema, OpenStreamResponseSchema, OwnerRequestSchema, OwnerResponseSchema, PauseScheduleRequestSchema, PauseScheduleResponseSchema, PrefixAlarmsSchema, PrefixWorkersSchema, ProcessLimitsSchema, ProcessRolesSchema, ProcessStatusSchema, PublishRequestSchema, PublishResponseSchema, PurgeRequestSchema, PurgeResponseSchema, PutRequestSchema, PutResponseSchema, QueuedCallCountsSchema, QueuedCallIdsSchema, QueuedCallStatusSchema, ReadStreamRequestSchema, ReadStreamResponseSchema, Rejected, RejectionSchema, ReleaseLockRequestSchema, ReleaseLockResponseSchema, ReleaseSemaphoreRequestSchema, ReleaseSemaphoreResponseSchema, RemoveStatePrefixRequestSchema, RemoveStatePrefixResponseSchema, RenewAttachmentRequestSchema, RenewAttachmentResponseSchema, RenewClaimsRequestSchema, RenewClaimsResponseSchema, RenewRunRequestSchema, RenewRunResponseSchema, RenewRunsRequestSchema, RenewRunsResponseSchema, RepeatRunRequestSchema, RepeatRunResponseSchema, ResumeScheduleRequestSchema, ResumeScheduleResponseSchema, RetryActivitiesRequestSchema, RetryActivitiesResponseSchema, RetryAlarmsRequestSchema, RetryAlarmsResponseSchema, RetryQueuedCallsRequestSchema, RetryQueuedCallsResponseSchema, RevokeLockRequestSchema, RevokeLockResponseSchema, RevokePermitRequestSchema, RevokePermitResponseSchema, RunRenewalSchema, RunScheduleRequestSchema, RunScheduleResponseSchema, RunService, RunStatusSchema, RunningStepSchema, ScheduleRunsRequestSchema, ScheduleRunsResponseSchema, ScheduleService, ScheduleStatusSchema, SchedulesRequestSchema, SchedulesResponseSchema, SendRequestSchema, SendResponseSchema, SendToOwnerOnceRequestSchema, SendToOwnerOnceResponseSchema, SendToOwnerRequestSchema, SendToOwnerResponseSchema, ShardOwnerSchema, ShardsRequestSchema, ShardsResponseSchema, SharedScheduleSchema, SharedSchedulesRequestSchema, SharedSchedulesResponseSchema, SkippedKeysSchema, SpillAppendRequestSchema, SpillAppendResponseSchema, SpillCloseRequestSchema, SpillCloseResponseSchema, SpillFetchRequestSchema, SpillFetchResponseSchema, SpillFindRequestSchema, SpillFindResponseSchema, SpillFreeRequestSchema, SpillFreeResponseSchema, SpillLimitsSchema, SpillOpenRequestSchema, SpillOpenResponseSchema, SpillReadRequestSchema, SpillReadResponseSchema, SpillStatsRequestSchema, SpillStatsResponseSchema, SpillStatusSchema, SpillTierSchema, SpillWriteRequestSchema, SpillWriteResponseSchema, StateHandlerSchema, StateHandlersSchema, StateHistoryTimesSchema, StatePrefixesRequestSchema, StatePrefixesResponseSchema, StatusRequestSchema, StatusResponseSchema, StepChangeSchema, StepDownRequestSchema, StepDownResponseSchema, StepInputSchema, StepProblemSchema, StreamBroadcastOpenSchema, StreamBroadcastRequestSchema, StreamBroadcastResponseSchema, StreamFailureSchema, StreamMembersSchema, StreamPartSchema, StreamToLeaderOpenSchema, StreamToLeaderRequestSchema, StreamToLeaderResponseSchema, SubscribeRequestSchema, SubscribeResponseSchema, TaskFailuresSchema, TopicMessageSchema, TransactRequestSchema, TransactResponseSchema, UnreportedNodeSchema, VersionWorkersSchema, WatchAttachmentRequestSchema, WatchAttachmentResponseSchema, WatchFeedRequestSchema, WatchFeedResponseSchema, WatchLogRequestSchema, WatchLogResponseSchema, WatchMembersRequestSchema, WatchMembersResponseSchema, WatchPrefixRequestSchema, WatchPrefixResponseSchema, WorkerReportSchema, WriteStreamRequestSchema, WriteStreamResponseSchema, actor, attach, connect, createClient, file_hedgerow_v1_hedgerow, jsonOf, keyState, method, queueFunctionName, queuedCall, silentLogger, textOf };
export type { AcquireActivitiesRequest, AcquireActivitiesResponse, AcquireLockRequest, AcquireLockResponse, AcquireRunRequest, AcquireRunResponse, AcquireSemaphoreRequest, AcquireSemaphoreResponse, Activity, ActivityAttempt, ActivityCounts, ActivityDeclaration, ActivityEnd, ActivityFailure$1 as ActivityFailure, ActivityHandler, ActivityInfo, ActivityOffer, ActivityStart, ActivityStatus, Actor, ActorCalls, ActorEraser, ActorHandle, ActorInfo, ActorInspector, ActorKey, ActorMethod, ActorParameter, Actors, AddStatePrefixRequest, AddStatePrefixResponse, AlarmCountsRequest, AlarmCountsResponse, AlarmHandler, AlarmInfo, AlarmStatus, AlarmsRequest, AlarmsResponse, AttachHandlers, AttachOptions, AttachReport, AttachRequest, AttachResponse, AttachedClient, AttachedSharder, AttachedStreamContext, AwaitRunsRequest, AwaitRunsResponse, AwaitStreamsRequest, AwaitStreamsResponse, BatchClaimsRequest, BatchClaimsResponse, BatchReadsRequest, BatchReadsResponse, BatchWritesRequest, BatchWritesResponse, BatchedCall, BatchedError, BatchedResult, BroadcastOptions, BroadcastReply, BroadcastRequest, BroadcastResponse, ByteBatch, Bytes, CancelWaitRequest, CancelWaitResponse, ChainedCall, ChainedResult, ChangeActivityRequest, ChangeActivityResponse, ChangeAlarmRequest, ChangeAlarmResponse, ChangeFeedRequest, ChangeFeedResponse, ClaimStatus, Claimant, ClaimsRequest, ClaimsResponse, ClientOptions, ClientSpillStore, ClientSpillWriter, CloseStreamRequest, CloseStreamResponse, Cluster, ClusterMember, ClusterReport, ClusterSemaphore, ConnectOptions, ConnectTls, ConnectedClient, CountActivitiesRequest, CountActivitiesResponse, CountQueuedCallsRequest, CountQueuedCallsResponse, CutLink, DeclaredAlarms, DeclaredSchedule, DeleteOptions, DeleteRequest, DeleteResponse, DeleteScheduleRequest, DeleteScheduleResponse, DeliveredStream, Delivery, DeliveryResult, DetachRequest, DetachResponse, DiscardQueuedCallsRequest, DiscardQueuedCallsResponse, Entry, EraseActorRequest, EraseActorResponse, ErasedActor, ErrorCode, ErrorDetail, ErrorFacts, FeedFailure, FeedItem, FeedItemsOpened, Fence, FinishActivitiesRequest, FinishActivitiesResponse, FinishDeliveriesRequest, FinishDeliveriesResponse, FinishRunRequest, FinishRunResponse, FinishedActivity, FinishedAttempt, FullWorker, GetActorRequest, GetActorResponse, GetOptions, GetRequest, GetResponse, Grants, Handler, HandlerContext, HandlerFailure, HandlerGap, HandlerReply, HedgerowClient, HeldLock, HeldPermit, ImportQueuedCallsRequest, ImportQueuedCallsResponse, InboxProblem, InboxSetupReport, KeyCondition, KeyContext, KeyHandler, KeyHistory, KeyInfo, KeyOwners, KeyPage, KeyPrefix, KeyPut, KeySet, KeyState, KeyStates, KeyStep, KeysOptions, KeysRequest, KeysResponse, LateAlarmCause, LeaderHint, LeaderStreamContext, LeaderTerm, Lifetime, ListActivitiesRequest, ListActivitiesResponse, ListOptions, ListPage, ListQueuedCallsRequest, ListQueuedCallsResponse, ListRequest, ListResponse, ListRunningStepsRequest, ListRunningStepsResponse, ListedActor, Lock, LockOptions, LockTenure, LogEntry, LogFields, Logger, LookUpSharderRequest, LookUpSharderResponse, LostRecords, MemberInfo, MemberStatus, MembersObserver, MessageContext, MessageHandler, MethodNames, Mirror, MirrorChange, MirrorOptions, NamedAlarm, NamedAlarmChange, NamedAlarmChanges, NamedAlarmHandler, NamedAlarmHandlers, NamedAlarmTime, NamedAlarmTimes, NodeCondition, NodeProcesses, NodeReport, NodeRole, NodeSettings, ObserveOptions, ObserveOwnedOptions, OpenStreamRequest, OpenStreamResponse, OwnedChange, OwnedKey, OwnedObserver, OwnerRequest, OwnerResponse, PageOptions, PauseScheduleRequest, PauseScheduleResponse, PeerStateName, PermitOptions, PrefixAlarms, PrefixDeleteOptions, PrefixWatchOptions, PrefixWorkers, ProcessLimits, ProcessRoles, ProcessStatus, PublishRequest, PublishResponse, PurgeRequest, PurgeResponse, PutOptions, PutRequest, PutResponse, PutResult, QueuedCall, QueuedCallCounts, QueuedCallIds, QueuedCallInfo, QueuedCallStatus, QueuedCalls, ReadLimit, ReadStreamRequest, ReadStreamResponse, Rejection$1 as Rejection, ReleaseLockRequest, ReleaseLockResponse, ReleaseSemaphoreRequest, ReleaseSemaphoreResponse, RemoveStatePrefixRequest, RemoveStatePrefixResponse, RenewAttachmentRequest, RenewAttachmentResponse, RenewClaimsRequest, RenewClaimsResponse, RenewRunRequest, RenewRunResponse, RenewRunsRequest, RenewRunsResponse, RepeatRunRequest, RepeatRunResponse, ResumeScheduleRequest, ResumeScheduleResponse, RetryActivitiesRequest, RetryActivitiesResponse, RetryAlarmsRequest, RetryAlarmsResponse, RetryQueuedCallsRequest, RetryQueuedCallsResponse, RevokeLockRequest, RevokeLockResponse, RevokePermitRequest, RevokePermitResponse, RunInfo, RunOutcome, RunRenewal, RunScheduleRequest, RunScheduleResponse, RunStatus, RunningStep, ScheduleInfo, ScheduleOptions, ScheduleRunsRequest, ScheduleRunsResponse, ScheduleStatus, ScheduledJob, ScheduledRun, SchedulesRequest, SchedulesResponse, Semaphore, SendContext, SendRequest, SendResponse, SendToOwnerOnceRequest, SendToOwnerOnceResponse, SendToOwnerOptions, SendToOwnerRequest, SendToOwnerResponse, ShardOwner, ShardView, ShardsRequest, ShardsResponse, SharedSchedule, SharedSchedulesRequest, SharedSchedulesResponse, SkippedKeys, SpillAppendRequest, SpillAppendResponse, SpillBatch, SpillCloseRequest, SpillCloseResponse, SpillFetchRequest, SpillFetchResponse, SpillFindRequest, SpillFindResponse, SpillFreeRequest, SpillFreeResponse, SpillLimits$1 as SpillLimits, SpillOpenRequest, SpillOpenResponse, SpillReadOptions, SpillReadRequest, SpillReadResponse, SpillReader, SpillStats, SpillStatsRequest, SpillStatsResponse, SpillStatus, SpillTier, SpillWriteRequest, SpillWriteResponse, SpillWriter, StateHandler, StateHandlers, StateHistoryTimes, StatePrefixesRequest, StatePrefixesResponse, StatusRequest, StatusResponse, StepChange, StepDownRequest, StepDownResponse, StepInfo, StepInput, StepProblem, StoredEntry, StreamBroadcastOpen, StreamBroadcastOptions, StreamBroadcastRequest, StreamBroadcastResponse, StreamContext, StreamFailure, StreamHandler, StreamInput, StreamMembers, StreamOptions, StreamPart, StreamToLeaderOpen, StreamToLeaderRequest, StreamToLeaderResponse, SubscribeRequest, SubscribeResponse, Subscription, TaskFailures, Tier, TierStats, TopicMessage$1 as TopicMessage, TransactRequest, TransactResponse, Transaction, TransactionOptions, UnreportedNode, UpdateOptions, UpdateResult, ValueChange, VersionPage, VersionWorkers, WatchAttachmentRequest, WatchAttachmentResponse, WatchBatch, WatchFeedRequest, WatchFeedResponse, WatchLogRequest, WatchLogResponse, WatchMembersRequest, WatchMembersResponse, WatchOptions, WatchPrefixRequest, WatchPrefixResponse, WorkerReport, WriteStreamRequest, WriteStreamResponse };

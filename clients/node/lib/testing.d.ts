/// <reference lib="esnext.disposable" />
import { Bytes, KeyState, ClusterMember, ConnectedClient, RunInfo } from './client.js';

/** Options of all calls that wait. */
interface CallOptions {
    /** Milliseconds after which the call fails with `timeout`. */
    readonly timeoutMs?: number | undefined;
    /** Ends the call with `canceled`. */
    readonly signal?: AbortSignal | undefined;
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

/** An unfinished activity of an offline actor. */
interface OfflineActivity extends Pick<ActivityInfo, "id" | "name" | "phase" | "attempts" | "error" | "isCanceled"> {
    readonly input: unknown;
}

interface OfflineKeyOptions<State extends object, Node = unknown> {
    /** The value of `step.key`. Default "offline". */
    readonly key?: string | undefined;
    /** The stored state at the start. Fields that it lacks get their initial values. Default: the key has no state. */
    readonly state?: Partial<State> | undefined;
    /** The first value of the key's `time`. */
    readonly time?: Date | undefined;
    /** The value of `step.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
    readonly node?: Partial<Node> | undefined;
}
/** A key whose state and alarm are in memory. Its steps run one at a time, and their signals never abort. */
interface OfflineKey<State extends object> extends PassingTime {
    /** A copy of the stored state; null if the key has none. */
    readonly state: State | null;
    /** The delay with which the pending alarm was set; null if there is none. It fires only by `ringAlarm` and `passTime`. */
    readonly alarmInMs: number | null;
    /**
     * The value of `step.time`. It follows `Date.now()` until you set it, and then stands still. `ringAlarm` moves it to the
     * alarm's time, if that is later. Set it if the handler compares `step.time` with `step.alarmTime`.
     */
    time: Date;
    /**
     * Runs `onMessage`, stores its changes, and returns its reply. Throws what a sender would get: `rejected`, or
     * `handler_failed` with the handler's error as its `cause`.
     *
     * @example
     * console.log(textOf(await game.send("x")));
     */
    send(data: Bytes): Promise<Uint8Array>;
    /**
     * Fires the first alarm, or that of `name`, and stores its changes. Throws `not_found` without an alarm. After
     * `handler_failed` the alarm stays, unless that was its last attempt.
     *
     * @example
     * await game.ringAlarm();
     */
    ringAlarm(name?: string): Promise<void>;
    /**
     * Time of a pending named alarm; null if there is none.
     *
     * @example
     * console.log(game.alarmTimeOf("forfeit"));
     */
    alarmTimeOf(name: string): Date | null;
}
/** The call that lets time pass in an offline actor or key. */
interface PassingTime {
    /**
     * Lets `ms` milliseconds pass, without waiting. Each alarm fires at its own time, and so do those that it sets. A failed
     * attempt is logged, and retried after its pause, without jitter, until the alarm has used up its `attempts`.
     *
     * Throws `RangeError` for a chain of alarms that does not end: after 100,000 attempts, or 10,000 in which no time passes.
     *
     * @example
     * await subscription.passTime(365 * 86_400_000);
     */
    passTime(ms: number): Promise<void>;
}
/**
 * Returns a key for unit tests of `keyState`, which needs no node. It runs the step code of `attach` and of the library, so
 * its state passes through JSON. Throws `invalid_argument` for invalid handlers or an invalid state.
 *
 * @example
 * const game = offlineKey(games, { state: { player: "o" } });
 * await game.send("o");
 * console.log(game.state, game.alarmInMs);
 */
declare function offlineKey<State extends object, Node>(handlers: KeyState<State, Node>, options?: OfflineKeyOptions<NoInfer<State>, NoInfer<Node>>): OfflineKey<State>;

interface OfflineActorOptions<State> {
    /** `step.key` is the actor's prefix and this id. Default "offline". */
    readonly id?: string | undefined;
    /** The state at the start, in the current version. Fields that it lacks get their initial values. */
    readonly state?: Partial<State> | undefined;
    /**
     * In place of `state`, the key's stored value, as JSON or as an object. It has version 1 unless its field
     * `__hedgerow_version` names another, so it tests `migrate`.
     */
    readonly stored?: string | object | undefined;
    /** The time at the start. Default: now. */
    readonly time?: Date | undefined;
    /** The value of `step.node` and `activity.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
    readonly node?: Partial<ClusterMember> | undefined;
}
/** An actor whose state, alarm and time are in memory. Its steps run one at a time, and their signals never abort. */
interface OfflineActor<State, Methods> extends PassingTime {
    /** The actor's methods, with a caller's results and errors. As on a node, a call first fires the due alarms. */
    readonly call: ActorCalls<Methods>;
    /** A copy of the state; the initial state if none is stored. */
    readonly state: State;
    /** The stored JSON; null if there is none. */
    readonly stored: string | null;
    /** Time of the pending alarm; null if there is none. */
    readonly alarmTime: Date | null;
    /** The value of `step.time`. It stands still, except when you set it, and in `advance`, `ringAlarm` and `passTime`. */
    time: Date;
    /**
     * Moves the time forward, as in an outage. An alarm that becomes due fires at the next call, or by `ringAlarm`.
     *
     * @example
     * auction.advance(60_000);
     */
    advance(ms: number): void;
    /**
     * Fires the first alarm, or that of `name`, and moves the time forward to it. Throws `not_found` without an alarm. After
     * `handler_failed` the alarm stays, unless that was its last attempt.
     *
     * @example
     * await auction.ringAlarm();
     */
    ringAlarm(name?: string): Promise<void>;
    /**
     * Time of a pending named alarm; null if there is none.
     *
     * @example
     * console.log(auction.alarmTimeOf("remind"));
     */
    alarmTimeOf(name: string): Date | null;
    /**
     * Returns the actor's methods with the id of one call, as a handle's `with` does. The id expires by the actor's `time`.
     * A timeout and a signal have no effect.
     *
     * @example
     * await auction.with({ id: "event-1" }).bid("ann", 10);
     */
    with(options: SendToOwnerOptions): ActorCalls<Methods>;
    /**
     * The unfinished activities, oldest first. None begins unless the test runs it, and none times out. If a step cancels one that does not run,
     * its `failed` follows at once.
     */
    readonly activities: readonly OfflineActivity[];
    /**
     * Lets time pass, and fires each alarm at its own time, with its retries. A failed attempt is only logged. With
     * `runActivities` each activity runs too, with its retries, and takes no time.
     *
     * @example
     * await auction.passTime(3_600_000, { runActivities: true });
     */
    passTime(ms: number, options?: {
        readonly runActivities?: boolean | undefined;
    }): Promise<void>;
    /**
     * Makes one attempt with the activity's `run`, and then runs `done` or `failed` if that is due. If one of those has thrown
     * before, only that step is retried. `which` is an id or a name, and the default is the oldest activity. Calls go on meanwhile,
     * so one can cancel the attempt. Throws `not_found`, and `handler_failed` if the attempt or the step has failed.
     *
     * @example
     * await auction.runActivity("charge");
     */
    runActivity(which?: string): Promise<void>;
    /**
     * Like `runActivity`, as if `run` had returned this result.
     *
     * @example
     * await auction.finishActivity("charge", { receipt: "r-1" });
     */
    finishActivity(which: string, result?: unknown): Promise<void>;
    /**
     * Like `runActivity`, as if `run` had thrown this error, which the call does not throw. `failed` follows after a `Rejected`, and
     * after the last attempt.
     *
     * @example
     * await auction.failActivity("charge", new Rejected("declined"));
     */
    failActivity(which: string, error: unknown): Promise<void>;
}
/**
 * Returns an actor for unit tests, which needs no node. Its calls, results and state pass through JSON, as on a node.
 * Throws `invalid_argument` for an invalid declaration or state.
 *
 * @example
 * const auction = offlineActor(Auction);
 * await auction.call.open(60);
 * await auction.ringAlarm();
 * console.log(auction.state.status);
 */
declare function offlineActor<State extends object, Methods>(declaration: CallableActor<State, Methods>, options?: OfflineActorOptions<NoInfer<State>>): OfflineActor<State, Methods>;
/**
 * Runs a result of `queuedCall` on an offline actor, so a test needs no database. It makes one attempt, and throws the
 * errors of a direct call, which a node would show to an operator. Throws `invalid_argument` for another actor's call.
 *
 * @example
 * await runQueuedCall(offlineActor(Auction, { id: "7" }), queuedCall(Auction, "7").open(60));
 */
declare function runQueuedCall<State, Methods>(actor: OfflineActor<State, Methods>, call: Readonly<QueuedCall>): Promise<void>;

interface TestNodeOptions {
    /**
     * true: the node runs with `--attach --shards 251`, as in production, and never gives a demo reply. A service can also
     * attach without it. Default false.
     */
    readonly attach?: boolean | undefined;
    /** true: the node runs with `--workers`, as a shared node does, so each attached process runs actors. Default false. */
    readonly workers?: boolean | undefined;
    /** The only state prefixes that a service may use, such as `["games/"]`. Implies `attach`. Default: attaching adds any. */
    readonly statePrefixes?: readonly string[] | undefined;
    /** Flags of `hedgerow serve`, such as `["--keep-versions", "1"]`. */
    readonly flags?: readonly string[] | undefined;
}
/** A real node with a port and a store of its own. */
interface TestNode extends AsyncDisposable {
    /** URL of the node, for `connect` and `attach`. */
    readonly address: string;
    /** A client of the node. `stop` closes it. */
    readonly client: ConnectedClient;
    /**
     * Takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an eighth
     * of its lease. Throws `not_found` if the lock is not held.
     */
    revokeLock(name: string): Promise<void>;
    /**
     * Takes the leadership from the attached service. When it resolves, the term's signal has aborted, and the store refuses
     * writes with its fence. The service soon leads again, under a new token.
     *
     * Throws `not_found` if no service leads or is about to. With `workers`, or without options and an attached service, it
     * throws `not_supported`.
     *
     * @example
     * const term = await new Promise<LeaderTerm>((resolve) => service.whileLeader(resolve));
     * await node.revokeLeadership();
     * console.log(term.signal.aborted); // true
     */
    revokeLeadership(): Promise<void>;
    /**
     * Like `revokeLeadership`, for the ownership of a key. The service also loses the other keys of that key's shard.
     *
     * @example
     * await node.revokeKey("tenant-1");
     */
    revokeKey(key: string): Promise<void>;
    /**
     * Fires a key's earliest alarm now, whatever its time, and resolves when the step of `onAlarm` is stored.
     *
     * Throws `not_found` if the key has no alarm, `handler_failed` with the attempt's error, and `no_handler` if no service
     * takes the alarm.
     *
     * @example
     * await node.ringAlarm("games/7");
     */
    ringAlarm(key: string): Promise<void>;
    /**
     * Like `ringAlarm`, for the alarm with this name. It fires no other alarm, even if one is earlier.
     *
     * @example
     * await node.ringNamedAlarm("subscriptions/ann", "renew");
     */
    ringNamedAlarm(key: string, name: string): Promise<void>;
    /**
     * Runs a schedule's job once, now, and resolves to the run when it has its `outcome`. A failed job is no error.
     *
     * Throws `not_found` if no service declares the schedule within 3 s, `timeout` if the job has not ended within a
     * minute, and the errors of the client's `runSchedule`.
     *
     * @example
     * const { outcome, error } = await node.runSchedule("report");
     */
    runSchedule(name: string): Promise<RunInfo>;
    /** Stops the node, which deletes its files. Throws if the node has failed. Idempotent. Disposing does the same. */
    stop(): Promise<void>;
}
/**
 * Returns a node that is ready, or throws the node's error. It runs the binary that `HEDGEROW_BINARY` names, or else the
 * `hedgerow` on the `PATH`, or else the command of the full package `hedgerow`. If there is none, it throws an error that
 * says how to get one. Without a call of `stop`, the node stops when this process ends or dies.
 *
 * @example
 * const node = await startNode();
 * afterAll(node.stop);
 */
declare function startNode(options?: TestNodeOptions): Promise<TestNode>;

export { offlineActor, offlineKey, runQueuedCall, startNode };
export type { OfflineActivity, OfflineActor, OfflineActorOptions, OfflineKey, OfflineKeyOptions, TestNode, TestNodeOptions };

/// <reference lib="esnext.disposable" />
import { Bytes, KeyState, ClusterClient, RunInfo } from './client.js';

interface OfflineKeyOptions<State extends object, Node = unknown> {
    /** The value of `step.key`. Default "offline". */
    readonly key?: string | undefined;
    /** The stored state at the start. Fields that it lacks get their initial values. Default: the key has no state. */
    readonly state?: Partial<State> | undefined;
    /** The value of `step.node`, such as an object with a fake `put`. Without it, each use of `step.node` fails the step. */
    readonly node?: Partial<Node> | undefined;
}
/** A key whose state and alarm are in memory. Its steps run one at a time, and their signals never abort. */
interface OfflineKey<State extends object> {
    /** A copy of the stored state; null if the key has none. */
    readonly state: State | null;
    /** The delay with which the pending alarm was set; null if there is none. It rings only by `ringAlarm`. */
    readonly alarmInMs: number | null;
    /**
     * Runs `onMessage`, stores its changes, and returns its reply. Throws what a sender would get: `rejected`, or
     * `handler_failed` with the handler's error as its `cause`.
     *
     * @example
     * console.log(textOf(await game.send("x")));
     */
    send(data: Bytes): Promise<Uint8Array>;
    /**
     * Runs `onAlarm`, and stores its changes. Throws `not_found` without an alarm. After `handler_failed` the alarm stays, and
     * the next call is its next attempt.
     *
     * @example
     * await game.ringAlarm();
     */
    ringAlarm(): Promise<void>;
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

interface TestNodeOptions {
    /**
     * true: the node runs with `--attach --shards 251`, as in production, and never gives a demo reply. A service can also
     * attach without it. Default false.
     */
    readonly attach?: boolean | undefined;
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
    readonly client: ClusterClient;
    /**
     * Takes a lock from its holder. Writes with its fence fail at once, and the holder notices the loss within an eighth
     * of its lease. Throws `not_found` if the lock is not held.
     */
    revokeLock(name: string): Promise<void>;
    /**
     * Takes the leadership from the attached service. When it resolves, the term's signal has aborted, and the store refuses
     * writes with its fence. The service soon leads again, under a new token.
     *
     * Throws `not_found` if no service leads or is about to. Without options and an attached service it throws `not_supported`.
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
     * Rings a key's alarm now, whatever its time, and resolves when the step of `onAlarm` is stored.
     *
     * Throws `not_found` if the key has no alarm, `handler_failed` with the attempt's error, and `no_handler` if no service
     * takes the alarm.
     *
     * @example
     * await node.ringAlarm("games/7");
     */
    ringAlarm(key: string): Promise<void>;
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

export { offlineKey, startNode };
export type { OfflineKey, OfflineKeyOptions, TestNode, TestNodeOptions };

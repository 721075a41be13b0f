/// <reference lib="esnext.disposable" />
import { ClusterClient, RunInfo } from './client.js';

interface TestNodeOptions {
    /** Whether a service can attach to the node, lead, and own the keys of 251 shards. Default false. */
    readonly attach?: boolean | undefined;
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
     * Throws `not_supported` without the option `attach`, and `not_found` if no service leads or is about to.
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

export { startNode };
export type { TestNode, TestNodeOptions };

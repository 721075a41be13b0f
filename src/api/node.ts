import type { CallOptions } from "../runtime/runtime.ts";
import type { ClaimListOptions, ClaimsInfo, Revocation, RevokeLockOptions } from "./claim-admin.ts";
import type { StepDownOptions, StepDownResult } from "./leader.ts";
import type { MemberInfo, MemberSharder, PeerStateName } from "./members.ts";
import type {
  BroadcastOptions,
  BroadcastReply,
  Bytes,
  SendToLeaderOptions,
  StreamBroadcastOptions,
  StreamInput,
  StreamOptions,
} from "./messages.ts";
import type { KeyOwners } from "./owners.ts";
import type { SpillLimits, SpillStore } from "./spill.ts";
import type { ClusterMember } from "./cluster-member.ts";

/** A node of the cluster. */
export interface HedgerowNode extends ClusterMember, KeyOwners, ClusterTasks {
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
  streamBroadcast(
    input: StreamInput,
    options?: StreamBroadcastOptions,
  ): AsyncIterableIterator<BroadcastReply>;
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
export interface ClusterTasks extends Pick<
  ClusterMember,
  | "whileLeader"
  | "whileLocked"
  | "schedule"
  | "schedules"
  | "runs"
  | "runSchedule"
  | "pauseSchedule"
  | "resumeSchedule"
  | "deleteSchedule"
> {}

export interface NodeStatus {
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

export interface NodeHandler {
  /** Route for `fetch`: `/hedgerow/peer/*`. */
  readonly route: string;
  /**
   * Handles a request. Pass the `server` that Bun.serve gives you. Without it, quiet connections end after the
   * server's `idleTimeout`, even while a call waits.
   */
  readonly fetch: (
    request: Request,
    server?: { timeout(request: Request, seconds: number): void },
  ) => Response | Promise<Response>;
}

export interface MetricsOptions {
  /**
   * Returns OpenMetrics text, with an exemplar in each histogram bucket if calls are traced. A page ends with the line
   * `# EOF`, which your application adds. Default false: Prometheus text.
   */
  readonly openMetrics?: boolean | undefined;
}

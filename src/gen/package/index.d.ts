/// <reference lib="esnext.disposable" />
import { b as CallOptions, C as ClusterMember, a3 as KeyOwners, a4 as PeerStateName, a5 as Bytes, a6 as SendToLeaderOptions, B as BroadcastOptions, d as BroadcastReply, a7 as StreamInput, a8 as StreamOptions, a9 as StreamBroadcastOptions, aa as StepDownOptions, ab as StepDownResult, ac as MemberSharder, c as MemberInfo, ad as SharderChoice, L as Logger, M as MessageHandler, ae as StreamHandler, K as KeyHandler, af as MembersChange, I as PutOptions, J as PutResult, _ as ValueChange, Y as UpdateOptions, Z as UpdateResult, D as DeleteOptions, ag as KeyPrefix, ah as PrefixDeleteOptions, W as Transaction, X as TransactionOptions, G as GetOptions, r as LogEntry, P as PageOptions, $ as VersionPage, j as KeysOptions, h as KeyPage, m as ListOptions, n as ListPage, a1 as WatchOptions, F as PrefixWatchOptions, a0 as WatchBatch, w as MirrorOptions, u as Mirror, p as LockOptions, o as Lock, f as HeldLock, q as LockTenure, V as Semaphore, s as MembersObserver, O as ObserveOptions, y as OwnedKey, z as OwnedObserver, l as LeaderTerm, T as ScheduledJob, Q as ScheduleOptions, N as ScheduleInfo, R as RunInfo } from './cluster.js';
export { e as Cluster, E as ErrorCode, H as HedgerowError, g as HeldPermit, ai as KeyHistory, i as KeySet, k as LeaderHint, aj as Lifetime, ak as LogFields, al as LostRecords, am as MaglevOptions, t as MessageContext, v as MirrorChange, x as OwnedChange, A as PermitOptions, an as ReadLimit, ao as RingHashOptions, ap as RunOutcome, U as ScheduledRun, aq as ShardKey, ar as ShardNode, S as ShardView, as as Sharder, at as SharderOptions, au as StoredEntry, av as StreamContext, aw as maglev, ax as multiprobe, ay as rendezvous, az as ring, aA as ringHash, aB as shardKey, a2 as silentLogger } from './cluster.js';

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
     *   console.log(new TextDecoder().decode(reply));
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
     * lease has expired. A change of leader restarts that lease. Throws `not_found` if the owner holds none, and
     * `not_supported` under a leader of an older release.
     *
     * @example
     * await using permit = await node.semaphore("exports", 3).acquire({ owner: "orders" });
     * const { freeInMs } = await node.revokePermit("exports", "orders");
     */
    revokePermit(name: string, owner: string, options?: CallOptions): Promise<Revocation>;
    /**
     * Makes the cluster's leader step down, and resolves when another node leads. The previous leader first ends its
     * `whileLeader` tasks, and keeps its locks, permits and keys. Throws `not_enough_nodes` if no other member may lead,
     * `conflict` if the leader has another `token`, and `not_supported` for a leader of an older release.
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
     * Returns this node's spill store of this name. Throws `not_found` if it does not exist, and `stopped`.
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
     * Leaves the cluster, releases the lease, ends calls and closes all resources. Idempotent.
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
    /** File of client tokens, one per line: `rw TOKEN` or `ro TOKEN`. Reloaded on change. Probes need no token. */
    readonly tokenFile?: string | undefined;
    /** Client tokens in place of that file, for example from a variable: `rw TOKEN,ro TOKEN`. */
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
     * stores work; features that need a leader throw `not_supported`. Default `sqlite:./hedgerow.db`, with a
     * warning in Kubernetes.
     */
    readonly store?: string | undefined;
    /**
     * Returns the PostgreSQL password, for example a token that expires. Called for each new connection. Default: the
     * URL's password.
     */
    readonly storePassword?: (() => string | Promise<string>) | undefined;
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
    /** Maximum concurrent writes from other nodes, and as many messages. More fail with `overloaded`. Default 10,000. */
    readonly maxCalls?: number | undefined;
    /** Addresses of nodes to join through, in addition to the leader that the lock names. See HedgerowNode.join. */
    readonly join?: readonly string[] | undefined;
    /**
     * Number of shards that keys fall into, a prime: 251 for up to 25 nodes, 1021 for up to 100, 4093 for up to 400.
     * Gives each key one owner, for `sendToOwner`, `owned` and `whileOwner`. The same on all nodes; it cannot change
     * while nodes run. Default: keys have no owners.
     */
    readonly shards?: number | undefined;
    /**
     * How nodes share the shards, the same on all nodes. "rendezvous" moves the fewest shards when nodes come and go.
     * "maglev" agrees with an Envoy gateway whose table size is `shards`. Default "rendezvous".
     */
    readonly placement?: PlacementName | undefined;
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
    /** Gets all log lines; `silentLogger` drops them. Default: warnings and errors go to stderr. */
    readonly logger?: Logger | undefined;
    /** Handles messages of `send` while this node leads. */
    readonly onSend?: MessageHandler | undefined;
    /** Handles messages of `broadcast`. */
    readonly onBroadcast?: MessageHandler | undefined;
    /** Handles streams of `streamToLeader` while this node leads. */
    readonly onStream?: StreamHandler | undefined;
    /** Handles streams of `streamBroadcast`. */
    readonly onStreamBroadcast?: StreamHandler | undefined;
    /**
     * Handles messages of `sendToOwner` for the keys that this node owns. A key's next message waits until the handler
     * has ended, even if its sender has left.
     */
    readonly onKey?: KeyHandler | undefined;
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
declare class Hedgerow implements HedgerowNode {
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
    /** A stop ends the stream without waiting for it. */
    streamToLeader(input: StreamInput, options?: StreamOptions): AsyncIterableIterator<Uint8Array>;
    /** A stop ends the stream without waiting for it. */
    streamBroadcast(input: StreamInput, options?: StreamBroadcastOptions): AsyncIterableIterator<BroadcastReply>;
    lock(name: string, options?: LockOptions): Lock;
    withLock<T>(name: string, work: (held: HeldLock) => T | Promise<T>, options?: LockOptions & CallOptions): Promise<T>;
    whileLocked(name: string, task: (held: LockTenure) => unknown, options?: LockOptions): () => void;
    semaphore(name: string, limit: number): Semaphore;
    locks(options?: ClaimListOptions): Promise<ClaimsInfo>;
    revokeLock(name: string, options?: RevokeLockOptions): Promise<Revocation>;
    revokePermit(name: string, owner: string, options?: CallOptions): Promise<Revocation>;
    stepDown(options?: StepDownOptions): Promise<StepDownResult>;
    spill(name: string, limits?: SpillLimits): SpillStore;
    findSpill(name: string): SpillStore;
    spillStores(): SpillStore[];
    members(): MemberInfo[];
    listMembers(options?: CallOptions): Promise<MemberInfo[]>;
    observe(observer: MembersObserver, options?: ObserveOptions): () => void;
    sendToOwner(key: string, data: Bytes, options?: CallOptions): Promise<Uint8Array>;
    ownerOf(key: string): MemberInfo | null;
    owned(key: string): OwnedKey | null;
    observeOwned(observer: OwnedObserver): () => void;
    whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void;
    whileLeader(task: (term: LeaderTerm) => unknown): () => void;
    schedule(name: string, cron: string, job: ScheduledJob, options?: ScheduleOptions): () => void;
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
     * that, and asks its clients to close their connections.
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

export { BroadcastOptions, BroadcastReply, Bytes, CallOptions, ClusterMember, DeleteOptions, GetOptions, Hedgerow, HeldLock, KeyHandler, KeyOwners, KeyPage, KeyPrefix, KeysOptions, LeaderTerm, ListOptions, ListPage, Lock, LockOptions, LockTenure, LogEntry, Logger, MemberInfo, MemberSharder, MembersChange, MembersObserver, MessageHandler, Mirror, MirrorOptions, ObserveOptions, OwnedKey, OwnedObserver, PageOptions, PeerStateName, PrefixDeleteOptions, PrefixWatchOptions, PutOptions, PutResult, RunInfo, ScheduleInfo, ScheduleOptions, ScheduledJob, Semaphore, SendToLeaderOptions, ShardError, SharderChoice, StepDownOptions, StepDownResult, StreamBroadcastOptions, StreamHandler, StreamInput, StreamOptions, Transaction, TransactionOptions, UpdateOptions, UpdateResult, ValueChange, VersionPage, WatchBatch, WatchOptions, memoryNetwork };
export type { ClaimInfo, ClaimListOptions, ClaimsInfo, ClusterTasks, HedgerowNode, HedgerowOptions, HolderInfo, HttpOptions, MemoryNetwork, MetricsOptions, NodeHandler, NodeStatus, Revocation, RevokeLockOptions, ShardErrorCode, SpillBatch, SpillLimits, SpillReadOptions, SpillReader, SpillStats, SpillStore, SpillWriter, Tier, TierStats, WaiterInfo };

import type { MembersChange, SharderChoice } from "../../api/members.ts";
import type { Handler, HandlerContext, KeyContext, SendContext } from "../../api/handlers.ts";
import type { Actors } from "../../api/actors.ts";
import type { KeyStates } from "../../api/key-states.ts";
import type { StreamHandler } from "../../api/messages.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { GossipTiming } from "../../members/timing.ts";
import type { Logger } from "../../observe/logger.ts";
import type { PlacementName } from "../../owners/sharding.ts";
import type { MemoryNetwork } from "../../peers/memory-network.ts";
import type { TlsFiles } from "../../tls/tls.ts";
import type { Compression } from "../../spill/limits.ts";

export type GossipPace = "fast" | "lan" | "wan";

/** The listener for the dashboard, the client API, probes and metrics. */
export interface HttpOptions {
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
  readonly tls?: { readonly cert: string; readonly key: string } | undefined;
}

/** Options of `Hedgerow.start`. All are optional. */
export interface HedgerowOptions {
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
  readonly gossip?:
    GossipPace | (Partial<GossipTiming> & { readonly profile?: GossipPace }) | undefined;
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
  readonly route?:
    | {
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
      }
    | undefined;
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

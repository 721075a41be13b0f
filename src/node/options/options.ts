import { tmpdir } from "node:os";
import * as z from "zod/mini";
import en from "zod/v4/locales/en.js";
import type { MembersChange, SharderChoice } from "../../api/members.ts";
import type { Handler, HandlerContext, KeyContext, SendContext } from "../../api/handlers.ts";
import type { Actors } from "../../api/actors.ts";
import type { KeyStates } from "../../api/key-states.ts";
import type { StreamHandler } from "../../api/messages.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { messageOf, usageError } from "../../errors.ts";
import { statePrefixesProblem } from "../../keys/state-prefixes/prefix-checks.ts";
import type { Retention } from "../../keys/options.ts";
import { GOSSIP_PROFILES, type GossipTiming } from "../../members/timing.ts";
import { stderrLogger } from "../../observe/format.ts";
import type { Logger } from "../../observe/logger.ts";
import { checkShards, type PlacementName, type Sharding } from "../../owners/sharding.ts";
import { type MemoryNetwork, ProcessNetwork } from "../../peers/memory-network.ts";
import { DEFAULT_STREAM_LIMITS } from "../../peers/link/limits.ts";
import { checkedPrefixes } from "../../portable/actors/checked-prefixes.ts";
import type { TlsFiles } from "../../tls/tls.ts";
import type { Compression } from "../../spill/limits.ts";
import { findAdapter, NO_STORE } from "../../store/open.ts";
import { spanner } from "../../store/spanner/adapter.ts";
import { passiveError } from "../passive.ts";
import { readSetting, type Setting } from "./setting.ts";
import { type OptionValues, SETTINGS, sharedSettings } from "./settings.ts";
import { DEFAULT_DISK_BYTES, defaultMemoryBytes } from "../spill/spill-capacity.ts";
import type { HostPort } from "../../router/application.ts";
import { DEFAULT_KEY_SOURCES, headerOrQuery, parseKeySources } from "../../router/key-source.ts";
import { ambiguousUnitWarning } from "../../runtime/duration.ts";
import { isLoopback, isWildcard } from "../../runtime/hosts.ts";
import { settingText } from "../../runtime/text.ts";
import { splitAddress } from "../address.ts";
import type { Route } from "../config.ts";
import * as kinds from "./setting-kinds.ts";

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

// Checks of the options that are also flags. They come from the table of settings.

/** Schemas of the library's options, with the checks and defaults of the settings table. */
const OPTION_SCHEMAS = Object.fromEntries(
  Object.values<Setting<unknown>>(SETTINGS).flatMap((setting) =>
    setting.option === undefined ? [] : [[setting.option, schemaOf(setting)]],
  ),
) as unknown as { readonly [O in keyof OptionValues]: z.ZodMiniType<OptionValues[O]> };

/** Units of the numbers that programs pass, by placeholder. */
const UNITS: Readonly<Record<string, string>> = { DURATION: "ms", N: "", SIZE: "" };

type SettingKind<T> = Omit<Setting<T>, "help" | "section">;

/** Reads an option as if it were typed as a flag. */
function schemaOf<T>(setting: SettingKind<T>) {
  const read = z.transform((given: unknown, context): T => {
    const text = textOf(setting, given);
    const found =
      text === null ? { problem: `give ${wanted(setting)}` } : readSetting(setting, text);
    if ("value" in found) return found.value;
    context.issues.push({ code: "custom", message: found.problem, input: given });
    return z.NEVER;
  });
  return z.pipe(z.optional(z.unknown()), read);
}

/** The text of an option's value; null if the value has the wrong type. */
function textOf({ value = "", fallback }: SettingKind<unknown>, given: unknown): string | null {
  if (given === undefined) return fallback;
  if (value === "") return typeof given === "boolean" ? `${given}` : null;
  if (typeof given === "string") return given;
  if (typeof given === "number" && value in UNITS) return `${given}${UNITS[value]}`;
  const isList = value.endsWith(",...") && Array.isArray(given);
  return isList && given.every((item) => typeof item === "string") ? given.join(",") : null;
}

function wanted({ value = "" }: SettingKind<unknown>): string {
  if (value === "") return "true or false";
  if (value.endsWith(",...")) return "an array of strings";
  return value in UNITS ? "a number" : "a string";
}

// Checks of the options that are not flags. Every message names the valid values.

/** Text that `parse` reads. The message of its error names the fix. */
function parsedText<T>(parse: (given: string) => T) {
  return z.pipe(
    z.string(),
    z.transform((given: string, context): T => {
      try {
        return parse(given);
      } catch (error) {
        context.issues.push({ code: "custom", message: messageOf(error), input: given });
        return z.NEVER;
      }
    }),
  );
}

/** `host:port` or a URL. The host is optional. */
const hostPort = parsedText((given) => splitAddress(given.trim().replace(/^http:\/\/|\/$/g, "")));

/** Milliseconds, or the text of a duration. */
const durationAsText = z.pipe(
  z.union([z.number(), z.string()], "give milliseconds, or text such as 30s"),
  z.transform((given: number | string) => (typeof given === "number" ? `${given}ms` : given)),
);

const givenRoute = z
  .strictObject({
    listen: hostPort,
    to: hostPort,
    key: z.optional(parsedText(parseKeySources)),
    header: z.optional(parsedText((name) => [headerOrQuery(name)])),
    health: z.optional(z.pipe(z.string(), kinds.requestPath.schema)),
    drain: z.optional(z.pipe(durationAsText, kinds.duration(0).schema)),
  })
  .check(
    z.refine(({ to }) => to.port !== 0, "to (--route-to) has port 0: give your service's port"),
    z.refine(
      ({ listen, to }) => !isServedBy(to, listen),
      "listen (--route) and to (--route-to) are one address: give your service a port of its own",
    ),
    z.refine(
      ({ key, header }) => key === undefined || header === undefined,
      "key (--route-key) and header (--route-header) both name the key: give one, as in the key header:NAME,cookie:NAME",
    ),
  );

const routeSchema = z.pipe(
  givenRoute,
  z.transform(({ key, header, drain, ...rest }: z.output<typeof givenRoute>): Route => ({
    ...rest,
    drainMs: drain,
    keySources: key ?? header ?? DEFAULT_KEY_SOURCES,
  })),
);

/** Whether connections to the address reach this listener. */
function isServedBy(to: HostPort, listener: HostPort): boolean {
  if (to.port !== listener.port) return false;
  const isOnAll = listener.host === "" || isWildcard(listener.host);
  const hosts = [to, listener].map(({ host }) =>
    host === "" || host === "localhost" ? "127.0.0.1" : host,
  );
  return hosts[0] === hosts[1] || (isOnAll && isLoopback(hosts[0] as string));
}

/** A path, URL or address, without surrounding white space and quotes. */
const trimmedText = z.string().check(z.overwrite(settingText));

const givenHttp = z
  .strictObject(
    {
      listen: z.pipe(
        z.string("give host:port").check(z.overwrite(settingText)),
        kinds.listenAddress.schema,
      ),
      tokenFile: schemaOf({ ...kinds.optionalPath, fallback: "" }),
      tokens: schemaOf({ ...kinds.optionalSecret("TEXT"), fallback: "" }),
      open: z._default(z.boolean(), false),
      hosts: schemaOf({ ...kinds.hostList, fallback: "" }),
      corsOrigins: schemaOf({ ...kinds.originList, fallback: "" }),
      trustedProxies: z.optional(z.array(z.string())),
      shutdownDelayMs: z.optional(z.number().check(z.minimum(0), z.maximum(86_400_000))),
      tls: z.optional(z.strictObject({ cert: trimmedText, key: trimmedText })),
    },
    {
      error: ({ code }) => (code === "invalid_type" ? "give host:port, or { listen }" : undefined),
    },
  )
  .check(
    z.refine(
      ({ listen, tokenFile, tokens, open }) =>
        open || tokenFile !== null || tokens !== null || isLoopback(splitAddress(listen).host),
      "other machines can reach this address: give { listen, tokenFile }, listen on 127.0.0.1, or let anyone read and write with { listen, open: true }",
    ),
    z.refine(
      ({ tokenFile, open }) => !open || tokenFile === null,
      "open: true admits clients without a token: leave out open or tokenFile",
    ),
    z.refine(
      ({ tokens, open }) => !open || tokens === null,
      "open: true admits clients without a token: leave out open or tokens",
    ),
  );

const httpSchema = z.pipe(
  z.transform((given: unknown) => (typeof given === "string" ? { listen: given } : given)),
  givenHttp,
);

function isLogger(given: unknown): given is Logger {
  return ["debug", "info", "warn", "error"].every(
    (level) => typeof Reflect.get(Object(given), level) === "function",
  );
}

const profileSchema = z.enum(["fast", "lan", "wan"]);
const milliseconds = z.optional(z.number().check(z.minimum(10), z.maximum(86_400_000)));
const optionalNumber = (min: number, max: number) =>
  z.optional(z.number().check(z.minimum(min), z.maximum(max)));
const optionalCount = (min: number, max: number) =>
  z.optional(z.int().check(z.minimum(min), z.maximum(max)));
const gossipSchema = z.strictObject({
  profile: z.optional(profileSchema),
  probeIntervalMs: milliseconds,
  probeTimeoutMs: milliseconds,
  indirectProbes: optionalCount(0, 16),
  gossipIntervalMs: milliseconds,
  gossipFanout: optionalCount(1, 16),
  suspicionFactor: optionalNumber(1, 100),
  suspicionMaxFactor: optionalNumber(1, 100),
  confirmations: optionalCount(0, 15),
  retransmitFactor: optionalCount(1, 100),
  maxHealthScore: optionalCount(0, 100),
  tombstoneMs: milliseconds,
  syncIntervalMs: milliseconds,
});

const whole = z.optional(z.int());
const algorithm = z.enum(["ring", "rendezvous", "multiprobe", "ringHash", "maglev"]);
/** A sharding algorithm with its options. The algorithm itself checks the numbers. */
const sharderSchema = z.union(
  [
    algorithm,
    z.discriminatedUnion("algorithm", [
      z.strictObject({ algorithm: z.literal("ring"), tokens: whole }),
      z.strictObject({ algorithm: z.literal("rendezvous") }),
      z.strictObject({ algorithm: z.literal("multiprobe") }),
      z.strictObject({ algorithm: z.literal("ringHash"), minRingSize: whole, maxRingSize: whole }),
      z.strictObject({ algorithm: z.literal("maglev"), tableSize: whole }),
    ]),
  ],
  {
    error:
      "give ring, rendezvous, multiprobe, ringHash or maglev, or { algorithm } with its options",
  },
);

const loggerSchema = z.custom<Logger>(isLogger, {
  error: "must have debug, info, warn and error, all functions",
});

const tlsSchema = z.union([
  z.enum(["auto", "none"]),
  z.strictObject({ cert: trimmedText, key: trimmedText, ca: trimmedText }),
]);

const schema = z.strictObject({
  ...OPTION_SCHEMAS,
  statePrefixes: z._default(kinds.statePrefixArray, []), // as text, a comma would split a prefix
  storePassword: handler<"storePassword">(),
  listen: z._default(z.boolean(), true),
  network: z.optional(
    z.custom<ProcessNetwork>((given) => given instanceof ProcessNetwork, {
      error: "give the result of memoryNetwork()",
    }),
  ),
  gossip: z._default(z.union([profileSchema, gossipSchema]), "fast"),
  state: z._default(z.enum(["viewer", "participant"]), "participant"),
  http: z.optional(httpSchema),
  passive: z._default(z.boolean(), false),
  route: z.optional(routeSchema),
  sharder: z.optional(sharderSchema),
  tls: z.optional(tlsSchema),
  logger: z._default(loggerSchema, stderrLogger),
  onSend: handler<"onSend">(),
  onBroadcast: handler<"onBroadcast">(),
  onKey: handler<"onKey">(),
  keyStates: z.optional(z.custom<KeyStates<HedgerowNode>>()), // see `statePrefixesOf`
  actors: z.optional(z.custom<Actors>()),
  onStream: handler<"onStream">(),
  onStreamBroadcast: handler<"onStreamBroadcast">(),
  onLeaderChange: handler<"onLeaderChange">(),
  onMembersChanged: handler<"onMembersChanged">(),
  onEphemeralLost: handler<"onEphemeralLost">(),
  onFatal: handler<"onFatal">(),
} satisfies Record<keyof HedgerowOptions, z.ZodMiniType>);

function handler<Name extends keyof HedgerowOptions>() {
  const isFunction = (given: unknown) => typeof given === "function";
  const error = "must be a function";
  return z.optional(z.custom<NonNullable<HedgerowOptions[Name]>>(isFunction, { error }));
}

type GivenOptions = z.infer<typeof schema>;
export type CheckedOptions = ReturnType<typeof checkOptions>;

/**
 * Checks and completes the options, except the address, which start.ts resolves. Throws `invalid_argument` with one
 * line that names the option and the fix.
 */
export function checkOptions(options: HedgerowOptions) {
  const parsed = schema.safeParse(options, {
    error: en().localeError,
    jitless: true, // compiling the schema takes longer than using it once
  });
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const where = issue?.path.join(".") ?? "";
    throw usageError(`${where || "options"}: ${issue?.message}`);
  }
  const { data } = parsed;
  if (data.hedgePeers) checkHedgePeers(data);
  if (data.inbox.length > 0) checkInbox(data);
  const statePrefixes = statePrefixesOf(data);
  const { sharder, maxMessage: maxMessageBytes, maxStreams, syncInterval: syncIntervalMs } = data;
  return {
    ...data,
    address: options.address === undefined ? null : data.address, // a memory network has another default
    name: data.name ?? undefined,
    logTable: data.logTable ?? "",
    leaseMs: data.lease,
    gossip: timingOf(data.gossip, options.syncInterval === undefined ? {} : { syncIntervalMs }),
    retention: retentionOf(data),
    scheduleMetrics: data.scheduleMetrics,
    sharedSettings: sharedSettings(data),
    spill: {
      folder: data.spillDir || tmpdir(),
      memoryBytes: data.spillMemory ?? defaultMemoryBytes(data.memoryLimit ?? undefined),
      diskBytes: data.spillDisk ?? DEFAULT_DISK_BYTES,
      compression: data.spillCompression,
    },
    limits: { ...DEFAULT_STREAM_LIMITS, maxMessageBytes, maxStreams },
    sharding: shardingOf(data, statePrefixes),
    statePrefixes,
    sharder: typeof sharder === "string" ? { algorithm: sharder } : sharder,
    tls: tlsOf(data),
    ...(data.passive && passiveOptions(options)),
  };
}

/** Returns a warning for each valid option that may mean something else. */
export function optionWarnings({ lease, syncInterval, route }: HedgerowOptions): string[] {
  return Object.entries({ lease, syncInterval, "route.drain": route?.drain }).flatMap(
    ([name, given]) => ambiguousUnitWarning(`${name} ${given}`, String(given)) ?? [],
  );
}

/** Throws `invalid_argument` unless nodes of hedge can share the store, and reach a port of this node. */
function checkHedgePeers({ store, listen, network }: GivenOptions): void {
  const option = "hedgePeers (--hedge-peers)";
  if (!spanner.owns(store)) {
    throw usageError(
      `${option}: hedge runs only on Spanner: give the store ${spanner.form}, or leave it out`,
    );
  }
  if (listen && network === undefined) return;
  const other = listen ? "network" : "listen: false";
  throw usageError(`${option}: Go nodes need a peer port of this node's own: leave out ${other}`);
}

/** Throws `invalid_argument` unless the store can queue calls. */
function checkInbox({ store, logTable }: GivenOptions): void {
  const option = "inbox (--inbox)";
  if (findAdapter(store)?.inboxStatement === undefined)
    throw usageError(
      `${option}: only PostgreSQL has queued calls: give such a store, or leave it out`,
    );
  if (logTable === null)
    throw usageError(`${option}: states are kept in the log table, and there is none: name one`);
}

/** Throws `invalid_argument` for an option that has no effect on a passive node. */
function passiveOptions(given: HedgerowOptions) {
  const idle = ["onSend", "onStream", "onBroadcast", "onStreamBroadcast", "onKey"] as const;
  const name = idle.find((handler) => given[handler] !== undefined);
  if (name !== undefined) throw passiveError(name);
  if (given.state === "participant") throw passiveError("state");
  return { state: "viewer" as const };
}

/** The prefixes of `statePrefixes`, `keyStates` and `actors`. Throws `invalid_argument`, also if the node cannot keep states. */
function statePrefixesOf(given: GivenOptions): readonly string[] {
  const { keyStates, statePrefixes, store, logTable, passive } = given;
  const handled = [...checkedPrefixes("", given).keys()];
  const handlers = keyStates === undefined ? "actors" : "keyStates";
  const prefixes = [...new Set([...statePrefixes, ...handled])];
  if (prefixes.length === 0) return prefixes;
  if (passive && handled.length > 0) throw passiveError(handlers);
  const option = handled.length > 0 ? handlers : "statePrefixes (--state-prefix)";
  const problem = statePrefixesProblem(prefixes);
  if (problem !== null) throw usageError(`${option}: ${problem}`);
  if (store === NO_STORE)
    throw usageError(`${option}: states are kept in the store, and there is none: name one`);
  if (logTable === null)
    throw usageError(`${option}: states are kept in the log table, and there is none: name one`);
  return prefixes;
}

/**
 * Undefined without `shards`: state prefixes then imply them, in `findCluster`. Throws `invalid_argument` for an invalid
 * number of shards, and for options that need shards without any.
 */
function shardingOf(given: GivenOptions, statePrefixes: readonly string[]): Sharding | undefined {
  const { store, shards, placement, onKey, route } = given;
  if (shards === null) {
    const dependent = onKey !== undefined ? "onKey" : route !== undefined ? "route" : null;
    if (dependent === null || statePrefixes.length > 0) return undefined;
    const message = `${dependent}: keys have owners only with the option shards: give all nodes one, such as 251`;
    throw usageError(message);
  }
  if (store === NO_STORE) {
    const message =
      "shards: owners of keys are kept in the store, and there is none: name one, or leave out shards";
    throw usageError(message);
  }
  checkShards(shards);
  return { shards, placement };
}

/**
 * Throws `invalid_argument` if `tls` is "auto" without a table to store the CA, or without a port of the node's own.
 */
function tlsOf(given: GivenOptions): "auto" | "none" | TlsFiles {
  const { store, network, listen, tls = "auto", logTable } = given;
  if (network !== undefined) {
    if (tls === "auto" || tls === "none") return "none";
    throw usageError(
      "tls: a memory network has no connections to encrypt: leave out tls or network",
    );
  }
  if (tls !== "auto") return tls;
  if (!listen) {
    throw usageError(
      "listen: false: your server cannot use the certificates of tls auto: give the same tls files to the node and your server, or tls none",
    );
  }
  const stored = store !== NO_STORE;
  if (stored && logTable !== null) return "auto";
  const lacking = stored ? "in the log table: name one, or" : "in the store, and there is none:";
  throw usageError(
    `tls auto keeps the cluster's authority ${lacking} choose { cert, key, ca } (--tls files) or "none" (--tls none)`,
  );
}

/** Throws `invalid_argument` if the constants contradict each other. */
function timingOf(
  given: GossipPace | z.infer<typeof gossipSchema>,
  sync: Partial<GossipTiming>,
): GossipTiming {
  const { profile: named = "fast", ...own } =
    typeof given === "string" ? { profile: given } : given;
  const defined = Object.entries(own).filter(([, value]) => value !== undefined);
  const timing: GossipTiming = {
    ...GOSSIP_PROFILES[named],
    ...(Object.fromEntries(defined) as Partial<GossipTiming>),
    ...sync,
  };
  if (timing.probeTimeoutMs < timing.probeIntervalMs) return timing;
  throw usageError(
    "gossip.probeTimeoutMs: must be below probeIntervalMs, which leaves time to ask others",
  );
}

function retentionOf({ keepVersions, keepAge }: GivenOptions): Retention | null {
  if (keepVersions === null && keepAge === null) return null;
  return { keepVersions: keepVersions ?? 1, keepAgeMs: keepAge };
}

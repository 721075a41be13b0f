import { PLACEMENTS } from "../../owners/sharding.ts";
import { DEFAULT_KEY_HEADER, headerOrQuery, parseKeySources } from "../../router/key-source.ts";
import { COMPRESSIONS } from "../../spill/limits.ts";
import { DEFAULT_LIMITS } from "../config.ts";
import { inboxList } from "./inbox-setting.ts";
import { inSection, type Setting } from "./setting.ts";
import * as kinds from "./setting-kinds.ts";

/**
 * All settings of a node. The key gives the names of the flag and the variable, `option` the name of the library
 * option. Parsed durations are in milliseconds.
 */
export const SETTINGS = {
  ...inSection("Listeners", {
    peerAddr: {
      ...kinds.peerAddress,
      option: "address",
      fallback: ":8080",
      help: "address at which other nodes reach this node; without a host, the machine's own IP address is used",
    },
  }),
  ...inSection("Store", {
    store: {
      ...kinds.storeUrl,
      option: "store",
      fallback: "sqlite:./hedgerow.db",
      help: "the database that the nodes share: sqlite:PATH, postgres://HOST/DB or spanner:projects/P/instances/I/databases/D; with none, the features that need a leader are off, and --tls must be files or none",
    },
    waitForStore: {
      ...kinds.SWITCH,
      option: "waitForStore",
      help: "keep retrying if the database is down or refuses the node at its start, instead of exiting; meanwhile the node logs why, and is live but not ready",
    },
    sqliteOnShare: {
      ...kinds.SWITCH,
      option: "sqliteOnShare",
      help: "accept a SQLite file on a network share, such as NFS; only one machine may then use the file, or it gets corrupted",
    },
    lockTable: {
      ...kinds.tableName,
      option: "lockTable",
      isShared: true,
      fallback: "locktable",
      help: "database table for the locks, including the lock that the leader holds",
    },
    lockName: {
      ...kinds.name,
      option: "lockName",
      isShared: true,
      fallback: "hedgerow",
      verbatim: true, // stored data of 0.1.0 may have white space in the name: the node checks the store
      help: "name of the cluster, and of the lock that its leader holds; nodes with the same database and name form one cluster",
    },
    logTable: {
      ...kinds.optionalTableName,
      option: "logTable",
      isShared: true,
      fallback: "logtable",
      help: "database table for the keys and their versions; an empty name turns put and get off",
    },
    keepVersions: {
      ...kinds.optionalInteger(1, 10_000),
      option: "keepVersions",
      isShared: true,
      help: "keep this many versions of each key, and delete the older ones; with --keep-age, a version must also be older than that age to be deleted; default: keep all",
    },
    keepAge: {
      ...kinds.erasing(kinds.optionalAge),
      option: "keepAge",
      isShared: true,
      help: "delete versions that are older than this, at least 1m; a key's newest version always stays, and so do the newest --keep-versions; default: no age limit",
    },
  }),
  ...inSection("Spill store", {
    spillDir: {
      ...kinds.anyText("DIR"),
      option: "spillDir",
      help: "directory for the records that spill to disk; the files have no names, so ls does not show them; default: the system's temp directory",
    },
    spillMemory: {
      ...kinds.optionalSize,
      option: "spillMemory",
      help: "memory that this node gives to spill stores, its own and those of other nodes, such as 256MB or 1GiB; default: half of the free memory at start",
    },
    spillDisk: {
      ...kinds.optionalSize,
      option: "spillDisk",
      fallback: "1GiB",
      help: "disk space that this node gives to spill stores, its own and those of other nodes; 0 means none",
    },
    spillCompression: {
      ...kinds.word("HOW", COMPRESSIONS),
      option: "spillCompression",
      fallback: "none",
      help: "how to compress records that this node sends to other nodes: none, or zstd, which saves space there and helps on links slower than about 400 MB/s; may differ per node",
    },
  }),
  ...inSection("Limits", {
    maxMessage: {
      ...kinds.messageSize,
      option: "maxMessage",
      fallback: "4MiB",
      help: "maximum size of a message, of a reply, and of a message in a stream, from 1KiB to 64MiB; may differ per node",
    },
    maxCalls: {
      ...kinds.integer(1, 1_000_000),
      option: "maxCalls",
      fallback: `${DEFAULT_LIMITS.maxCalls}`,
      help: "maximum concurrent calls from clients, counted separately for keys and for messages; other nodes may make as many again; further calls are rejected",
    },
    maxStreams: {
      ...kinds.integer(1, 65_536),
      option: "maxStreams",
      fallback: `${DEFAULT_LIMITS.maxStreams}`,
      help: "maximum open streams of each kind for each client and each other node; further streams are rejected. Clients are told apart by their own token, or else by IP address. A client that bundles its watches, mirrors and subscriptions into shared streams may have 16 times as many of them",
    },
    memoryLimit: {
      ...kinds.memoryLimit,
      option: "memoryLimit",
      help: "memory at which this process would be killed, such as 512MiB; the node derives from it how much memory the calls of clients may use; default: the limit of its container (cgroup)",
    },
  }),
  ...inSection("Cluster", {
    lease: {
      ...kinds.orNothing(kinds.duration(2000)),
      option: "lease",
      help: "how long the other nodes wait before they replace a crashed leader, at least 2s; default: the running cluster's lease, or 5s for a new cluster",
    },
    syncInterval: {
      ...kinds.duration(2000),
      option: "syncInterval",
      fallback: "30s",
      help: "how often nodes compare their lists of members, at least 2s",
    },
    join: {
      ...kinds.peerList,
      option: "join",
      help: "peer addresses of running nodes, through which this node joins the cluster; needed only with --store none, since nodes otherwise find each other through the database",
    },
    name: {
      ...kinds.optionalName,
      option: "name",
      verbatim: "quotes",
      help: "unique name of this node; default: its peer address",
    },
    label: {
      ...kinds.optionalName,
      value: "LABEL",
      option: "label",
      verbatim: "quotes",
      help: "a label that keeps clusters apart: a node accepts only peers with the same label; default: made of --lock-table and --lock-name",
    },
    tls: {
      ...kinds.word("MODE", ["auto", "files", "none"]),
      similarOption: "tls",
      fallback: "auto",
      help: "how nodes encrypt their connections to each other: auto uses mutual TLS with certificates that the cluster creates, and keeps its authority in --log-table; files uses the three flags below; none sends plain text",
    },
    tlsCert: {
      ...kinds.optionalPath,
      similarOption: "tls.cert",
      help: "with --tls files: this node's PEM certificate, for the DNS name hedgerow; reloaded when the file changes",
    },
    tlsKey: {
      ...kinds.optionalPath,
      similarOption: "tls.key",
      help: "PEM private key of that certificate",
    },
    tlsCa: {
      ...kinds.optionalPath,
      similarOption: "tls.ca",
      help: "with --tls files: PEM certificates of the authorities that sign the nodes' certificates",
    },
    hedgePeers: {
      ...kinds.SWITCH,
      option: "hedgePeers",
      isShared: true,
      help: "form one cluster with nodes of hedge, a Go library, on Spanner; this opens the peer port to hedge's protocol, which has no encryption and does not check who calls",
    },
  }),
  ...inSection("Owners of keys", {
    shards: {
      ...kinds.optionalShards,
      option: "shards",
      isShared: true,
      help: "give each key an owner, by dividing the keys into this many groups, called shards; a prime, such as 251 for up to 25 nodes, and the same on all nodes; default: keys have no owners, except with --state-prefix",
    },
    placement: {
      ...kinds.word("HOW", PLACEMENTS),
      option: "placement",
      isShared: true,
      fallback: "rendezvous",
      help: "how shards are assigned to nodes, the same on all nodes: rendezvous moves the fewest shards when nodes come and go; maglev agrees with an Envoy gateway whose table size is --shards",
    },
    statePrefix: {
      ...kinds.statePrefixList,
      option: "statePrefixes",
      help: 'make each key with this prefix an actor. Its older versions then stay for only a minute by default. The cluster remembers the prefix until "hedgerow states remove". Without --shards, the node uses the cluster\'s number of shards, or 251 in a new cluster, and also turns on --attach unless you give --route or an --on-... URL',
    },
    inbox: {
      ...inboxList,
      option: "inbox",
      isShared: true,
      help: "on PostgreSQL, create the SQL function with which a role queues calls to the actors of a prefix in its own transactions: subs/=billing grants queue_subs to billing. Repeat the prefix for a further role. The node never revokes a grant",
    },
    route: {
      ...kinds.optionalListenAddress,
      value: "HOST:PORT",
      similarOption: "route.listen",
      help: "accept HTTP requests at this address, and forward each to the service beside the node that owns the request's key; default: no forwarding",
    },
    routeTo: {
      ...kinds.optionalHttpAddress,
      similarOption: "route.to",
      help: "address of your service beside this node, which gets the forwarded requests, such as http://127.0.0.1:3001; needed with --route",
    },
    routeKey: {
      ...kinds.optionalChecked("SOURCE,...", parseKeySources),
      similarOption: "route.key",
      help: "where to find a request's key: header:NAME, query:NAME, cookie:NAME, or a path such as /rooms/:key/*; of several sources, the first that has a key is used; default: see --route-header",
    },
    routeHeader: {
      ...kinds.optionalChecked("NAME", headerOrQuery),
      similarOption: "route.header",
      help: `header, or query parameter, that has the key of a request; default: ${DEFAULT_KEY_HEADER}`,
    },
    routeHealth: {
      ...kinds.orNothing(kinds.requestPath),
      similarOption: "route.health",
      help: "path of your service's health check, such as /healthz; this node owns keys and is ready only while the path returns 2xx; default: the service only has to accept connections",
    },
    routeDrain: {
      ...kinds.orNothing(kinds.duration(0)),
      similarOption: "route.drain",
      help: "how long running requests may take to finish when their key moves to another node or this node stops; the key's next owner waits at most 1s; default: 1s",
    },
  }),
  ...inSection("Metrics", {
    scheduleMetrics: {
      ...kinds.word("WHICH", ["all", "problems"]),
      option: "scheduleMetrics",
      isShared: true,
      fallback: "all",
      help: "the schedules that metrics name: all, with up to 12 series each, or problems, which are up to 100 each that are failed, skipped, paused, overdue or overrun",
    },
  }),
  ...inSection("Traces", {
    otlpEndpoint: {
      ...kinds.optionalUrl,
      option: "otlpEndpoint",
      help: "URL of the OpenTelemetry collector that gets traces, such as http://127.0.0.1:4318; default: OTEL_EXPORTER_OTLP_ENDPOINT, if it is set",
    },
  }),
};

type Settings = typeof SETTINGS;

/** Values of the settings, by the names of the library's options. */
export type OptionValues = {
  readonly [
    K in keyof Settings as Settings[K] extends { readonly option: infer O extends string }
      ? O
      : never
  ]: Settings[K] extends Setting<infer T> ? T : never;
};

type GivenOptions = {
  readonly [O in keyof OptionValues]: Exclude<OptionValues[O], null> | undefined;
};

/** Values of flags and variables, by the keys of the settings. */
type SettingValues = {
  readonly [K in keyof Settings]: Settings[K] extends Setting<infer T> ? T : never;
};

const ALL: readonly (readonly [string, Setting<unknown>])[] = Object.entries(SETTINGS);

/**
 * The library options for these values. `Hedgerow.start` does not compile if its option types differ from the table.
 */
export function optionsOf(values: SettingValues): GivenOptions {
  const options = ALL.flatMap(([key, { option, fallback }]) => {
    // null stands for the empty text. It is passed on as "" where the default is another value.
    const value = values[key as keyof SettingValues] ?? (fallback === "" ? undefined : "");
    return option === undefined ? [] : [[option, value]];
  });
  return Object.fromEntries(options) as GivenOptions;
}

/** Texts of the settings that all nodes should share, by their keys in the table. */
export function sharedSettings(values: OptionValues): Record<string, string> {
  return Object.fromEntries(
    ALL.flatMap(([key, setting]) => {
      if (setting.isShared !== true) return [];
      const value = values[setting.option as keyof OptionValues] ?? "";
      const isDuration = setting.value === "DURATION" && value !== "";
      return [[key, isDuration ? kinds.durationText(Number(value)) : String(value)]];
    }),
  );
}

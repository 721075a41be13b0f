import { PLACEMENTS } from "../../owners/sharding.ts";
import { DEFAULT_KEY_HEADER, headerOrQuery, parseKeySources } from "../../router/key-source.ts";
import { COMPRESSIONS } from "../../spill/limits.ts";
import { DEFAULT_LIMITS } from "../config.ts";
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
      help: "where other nodes reach this one; without a host: at the machine's own IP address",
    },
  }),
  ...inSection("Store", {
    store: {
      ...kinds.storeUrl,
      option: "store",
      fallback: "sqlite:./hedgerow.db",
      help: "shared database: sqlite:PATH, postgres://HOST/DB or spanner:projects/P/instances/I/databases/D; none: no features that need a leader, and --tls must be files or none",
    },
    waitForStore: {
      ...kinds.SWITCH,
      option: "waitForStore",
      help: "if the database is down or refuses the node at its start, the node logs why and retries, live but not ready; otherwise it exits",
    },
    lockTable: {
      ...kinds.tableName,
      option: "lockTable",
      isShared: true,
      fallback: "locktable",
      help: "table of the lock",
    },
    lockName: {
      ...kinds.name,
      option: "lockName",
      isShared: true,
      fallback: "hedgerow",
      verbatim: true, // a cluster of an older release may have white space in its name: the node checks the store
      help: "name of the leader lock; nodes with the same lock form one cluster",
    },
    logTable: {
      ...kinds.optionalTableName,
      option: "logTable",
      isShared: true,
      fallback: "logtable",
      help: "table of the log; empty: no put and get",
    },
    keepVersions: {
      ...kinds.optionalInteger(1, 10_000),
      option: "keepVersions",
      isShared: true,
      help: "newest versions kept per key; the leader deletes older ones, with --keep-age only those past that age; empty: keep all",
    },
    keepAge: {
      ...kinds.erasing(kinds.optionalAge),
      option: "keepAge",
      isShared: true,
      help: "the leader deletes versions older than this (minimum 1m), except a key's newest and the newest --keep-versions; empty: no age limit",
    },
  }),
  ...inSection("Spill store", {
    spillDir: {
      ...kinds.anyText("DIR"),
      option: "spillDir",
      help: "directory for spill files, which are unnamed; empty: system temp directory",
    },
    spillMemory: {
      ...kinds.optionalSize,
      option: "spillMemory",
      help: "memory for spilled records of this and other nodes, such as 256MB or 1GiB; empty: half of the free memory at start",
    },
    spillDisk: {
      ...kinds.optionalSize,
      option: "spillDisk",
      fallback: "1GiB",
      help: "disk space for spilled records of this and other nodes; 0: none",
    },
    spillCompression: {
      ...kinds.word("HOW", COMPRESSIONS),
      option: "spillCompression",
      fallback: "none",
      help: "for records sent to other nodes: none, or zstd to save space there or for links slower than about 400 MB/s; may differ per node",
    },
  }),
  ...inSection("Limits", {
    maxMessage: {
      ...kinds.messageSize,
      option: "maxMessage",
      fallback: "4MiB",
      help: "maximum size of a message, its reply and a stream message on this node, 1KiB to 64MiB; may differ per node",
    },
    maxCalls: {
      ...kinds.integer(1, 1_000_000),
      option: "maxCalls",
      fallback: `${DEFAULT_LIMITS.maxCalls}`,
      help: "maximum concurrent calls of each kind (keys, messages) from clients, and as many from other nodes; more are rejected",
    },
    maxStreams: {
      ...kinds.integer(1, 65_536),
      option: "maxStreams",
      fallback: `${DEFAULT_LIMITS.maxStreams}`,
      help: "maximum open streams of each kind per client (its own token, or its IP address) and per other node; a client may have 16 times as many watches, mirrors and subscriptions in its feeds; more are rejected",
    },
    memoryLimit: {
      ...kinds.memoryLimit,
      option: "memoryLimit",
      help: "memory at which this process is killed, such as 512MiB, from which the budget for clients follows; empty: the limit of its cgroup",
    },
  }),
  ...inSection("Cluster", {
    lease: {
      ...kinds.orNothing(kinds.duration(2000)),
      option: "lease",
      help: "how long a crashed leader still counts as leader, minimum 2s; empty: the running cluster's, 5s for a new cluster",
    },
    syncInterval: {
      ...kinds.duration(2000),
      option: "syncInterval",
      fallback: "30s",
      help: "how often nodes compare their member lists, minimum 2s",
    },
    join: {
      ...kinds.peerList,
      option: "join",
      help: "nodes to join through; needed only without a store, since otherwise the lock names the leader",
    },
    name: {
      ...kinds.optionalName,
      option: "name",
      verbatim: "quotes", // as in the older release 0.1.0 (3ca1cb9)
      help: "unique name of this node; empty: its peer address",
    },
    label: {
      ...kinds.optionalName,
      value: "LABEL",
      option: "label",
      verbatim: "quotes", // as in the older release 0.1.0 (3ca1cb9)
      help: "keeps clusters apart; empty: made of lock table and lock name",
    },
    tls: {
      ...kinds.word("MODE", ["auto", "files", "none"]),
      similarOption: "tls",
      fallback: "auto",
      help: "between nodes; auto: mutual TLS with the cluster's own CA, stored in the log table; files: the three flags below; none: plain text",
    },
    tlsCert: {
      ...kinds.optionalPath,
      similarOption: "tls.cert",
      help: "PEM certificate for the DNS name hedgerow; reloaded on change",
    },
    tlsKey: {
      ...kinds.optionalPath,
      similarOption: "tls.key",
      help: "PEM private key of that certificate",
    },
    tlsCa: {
      ...kinds.optionalPath,
      similarOption: "tls.ca",
      help: "PEM certificates of the authorities that sign the nodes' certificates",
    },
    hedgePeers: {
      ...kinds.SWITCH,
      option: "hedgePeers",
      isShared: true,
      help: "forms one cluster with nodes of Go's hedge, on Spanner; opens the peer port to their protocol, which has no encryption and does not check who calls",
    },
  }),
  ...inSection("Owners of keys", {
    shards: {
      ...kinds.optionalShards,
      option: "shards",
      isShared: true,
      help: "number of shards, a prime, such as 251 for up to 25 nodes; gives each key one owner; same on all nodes; empty: keys have no owners, except with --state-prefix",
    },
    placement: {
      ...kinds.word("HOW", PLACEMENTS),
      option: "placement",
      isShared: true,
      fallback: "rendezvous",
      help: "how nodes share the shards: rendezvous moves the fewest; maglev agrees with an Envoy gateway whose table size is --shards; same on all nodes",
    },
    statePrefix: {
      ...kinds.statePrefixList,
      option: "statePrefixes",
      help: "each key with this prefix is an actor, with a state and alarms, and by default keeps its older versions only for a minute; the cluster stores the prefix until you remove it; without --shards it implies the stored shards or 251, and --attach unless a callback or route is given",
    },
    route: {
      ...kinds.optionalListenAddress,
      value: "HOST:PORT",
      similarOption: "route.listen",
      help: "forwards HTTP requests at this port to the service beside their key's owner; empty: none",
    },
    routeTo: {
      ...kinds.optionalHttpAddress,
      similarOption: "route.to",
      help: "your service beside this node, such as http://127.0.0.1:3001; needed with --route",
    },
    routeKey: {
      ...kinds.optionalChecked("SOURCE,...", parseKeySources),
      similarOption: "route.key",
      help: "where a request has its key: header:NAME, query:NAME, cookie:NAME, or a path such as /rooms/:key/*; the first source with a key counts; empty: see --route-header",
    },
    routeHeader: {
      ...kinds.optionalChecked("NAME", headerOrQuery),
      similarOption: "route.header",
      help: `header, or query parameter, that has the key of a request; empty: ${DEFAULT_KEY_HEADER}`,
    },
    routeHealth: {
      ...kinds.orNothing(kinds.requestPath),
      similarOption: "route.health",
      help: "path of your service, such as /healthz; this node owns keys and is ready only while it returns 2xx; empty: the service only has to accept connections",
    },
    routeDrain: {
      ...kinds.orNothing(kinds.duration(0)),
      similarOption: "route.drain",
      help: "how long requests may finish when their key moves or this node stops; the next owner waits at most 1s; empty: 1s",
    },
  }),
  ...inSection("Traces", {
    otlpEndpoint: {
      ...kinds.optionalUrl,
      option: "otlpEndpoint",
      help: "OpenTelemetry collector that gets traces, such as http://127.0.0.1:4318; empty: that of OTEL_EXPORTER_OTLP_ENDPOINT, if any",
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

import { DEFAULT_ALARM_TIMEOUT_MS } from "../api/step-runner.ts";
import { DEFAULT_SHUTDOWN_DELAY_MS } from "../http/limits.ts";
import { inSection, type SectionSettings } from "../node/options/setting.ts";
import { SETTINGS } from "../node/options/settings.ts";
import { LOG_FORMATS, LOG_LEVELS } from "../observe/format.ts";
import type { Config } from "./flag.ts";
import { DEFAULT_HTTP_ADDR, localListenerUrl } from "./local-listener.ts";
import { namedAlarms } from "./serve/named-alarms-flag.ts";
import * as values from "./values.ts";

export const DEFAULT_CALLBACK_GRACE_MS = 60_000;

// What commands need to declare their flags. Each flag is declared once: here, or in node/options/settings.ts
// together with the library's option.

export { values };

const { peerAddr, ...NODE_FLAGS } = SETTINGS;

/** The flags of `hedgerow serve`. Parsed durations are in milliseconds. */
export const SERVE_FLAGS = {
  peerAddr,
  ...inSection("Listeners", {
    httpAddr: {
      ...values.listenAddress,
      fallback: DEFAULT_HTTP_ADDR,
      help: "client API, dashboard and probes; without a host: on all IPv4 interfaces, and all IPv6 ones if the peer address is IPv6",
    },
    grpcAddr: {
      ...values.optionalListenAddress,
      help: "client API over gRPC, usually :8081, on all interfaces as with --http-addr; empty: none",
    },
    shutdownDelay: {
      ...values.duration(0),
      fallback: `${DEFAULT_SHUTDOWN_DELAY_MS}ms`,
      help: "how long a stopping node still serves, and asks clients to close their connections; 6s behind a Service",
    },
    corsOrigin: {
      ...values.originList,
      help: "web origins that may call the HTTP listener; their host names are also valid as Host",
    },
    httpHosts: {
      ...values.hostList,
      help: "extra host names, without port, that the HTTP listener accepts; others are rejected",
    },
    trustedProxies: {
      ...values.proxyList,
      help: "addresses and networks of proxies, such as 10.0.0.0/8, whose X-Forwarded-For names the client that --max-streams counts",
    },
    clientTokenFile: {
      ...values.optionalPath,
      help: "client tokens, one per line: rw TOKEN (full access), ro TOKEN (read only) or scope NAME TOKEN rw:PREFIX/* (only these names); reloaded on change; empty, and without --client-tokens: no authentication",
    },
    clientTokens: {
      ...values.optionalSecret("ENTRY,..."),
      help: "client tokens in place of that file, as in rw TOKEN,ro TOKEN; set the variable, since other users see arguments",
    },
    clientTlsCert: {
      ...values.optionalPath,
      help: "PEM certificate and chain; enables TLS on the client listeners; reloaded on change",
    },
    clientTlsKey: { ...values.optionalPath, help: "PEM private key of that certificate" },
  }),
  ...NODE_FLAGS,
  ...inSection("Cluster", {
    passive: {
      ...values.SWITCH,
      similarOption: "passive",
      help: "a node for the command line and the dashboard: it never leads, owns no keys, keeps no spilled records of others, and gets no broadcasts",
    },
  }),
  ...inSection("Sidecar", {
    attach: {
      ...values.SWITCH,
      help: "the service beside this node attaches with a client, and then leads, owns keys and handles messages in the node's place",
    },
    sharder: {
      ...values.sharder,
      similarOption: "sharder",
      help: "algorithm that maps keys to members for attached processes: ring, ring:TOKENS, rendezvous, multiprobe, ringHash or maglev; same on all nodes; empty: ring:512",
    },
    onSend: {
      ...values.callbackUrl,
      similarOption: "onSend",
      help: "URL that answers messages to the leader, one POST each, while this node leads; empty: built-in reply, unless a service has such a handler",
    },
    onBroadcast: {
      ...values.callbackUrl,
      similarOption: "onBroadcast",
      help: "URL that answers broadcasts, one POST each; empty: built-in reply, unless a service has such a handler",
    },
    onKey: {
      ...values.callbackUrl,
      similarOption: "onKey",
      help: "URL that answers messages to the owner of a key, one POST each, while this node owns the key; empty: built-in reply, unless a service has such a handler",
    },
    alarmTimeout: {
      ...values.duration(1),
      fallback: `${DEFAULT_ALARM_TIMEOUT_MS / 1_000}s`,
      help: "how long the service at --on-key may take for a key's alarm; the attempt then counts as failed",
    },
    alarmLimit: {
      ...values.alarmLimits,
      help: "maximum alarms of a prefix that the service at --on-key runs at once, plus one that another alarm's call waits for; empty: 192",
    },
    namedAlarm: {
      ...namedAlarms,
      help: "named alarms of the service at --on-key, each with an optional policy, as in subs/=charge:attempts=5:first-pause=1m",
    },
    stateVersion: {
      ...values.stateVersions,
      help: "version of the states of the service at --on-key, which gets no newer state; empty: 1",
    },
    callbackConcurrency: {
      ...values.optionalInteger(1, 10_000),
      help: "maximum open requests to each of these URLs; more messages wait; empty: 256 for --on-key, else 12",
    },
    callbackGrace: {
      ...values.duration(0),
      fallback: `${DEFAULT_CALLBACK_GRACE_MS / 60_000}m`,
      help: "how long a request stays open after its sender has left; the key's next message waits for it",
    },
    callbackKeyFile: {
      ...values.optionalPath,
      help: "keys that sign these requests, one per line; every key signs; reloaded on change; empty, and without --callback-keys: unsigned",
    },
    callbackKeys: {
      ...values.optionalSecret("LINES"),
      help: "signing keys, one per line, in place of --callback-key-file; set the variable, since other users see arguments",
    },
  }),
  ...inSection("Logs", {
    logLevel: {
      ...values.word("LEVEL", LOG_LEVELS),
      fallback: "info",
      help: `minimum level of log lines on stderr: ${LOG_LEVELS.join(", ")}`,
    },
    logFormat: {
      ...values.word("FORMAT", LOG_FORMATS),
      fallback: "pretty",
      help: "pretty or json, one line per event",
    },
  }),
};

export type ServeConfig = Config<typeof SERVE_FLAGS>;

/** A section of flags that belong to one call, and are not read from the environment. */
export function typedFlags<const F extends SectionSettings>(section: string, flags: F) {
  return inSection(section, flags, { typedOnly: true } as const);
}

/** Flag of all commands that print data. */
export const JSON_FLAG = typedFlags("Output", {
  json: { ...values.SWITCH, help: "print JSON" },
});

/** Flags of all commands that call a node: its address, and credentials. */
export const SERVER_FLAGS = inSection("Server", {
  server: {
    ...values.serverList,
    fallback: `http://${DEFAULT_HTTP_ADDR}`,
    fallbackOf: localListenerUrl,
    help: "URL of a node's HTTP listener; of several URLs, the first that responds is used",
  },
  tokenFile: {
    ...values.optionalPath,
    help: "file with the token to send, its first rw TOKEN or ro TOKEN line; empty: the token in HEDGEROW_TOKEN, or the local node's",
  },
  ca: {
    ...values.optionalPath,
    help: "PEM certificates of the authorities to trust for an https --server; empty: the public authorities",
  },
});

/** Flags of all commands that make a single call. */
export const CLIENT_FLAGS = {
  ...SERVER_FLAGS,
  ...inSection("Server", {
    timeout: { ...values.duration(1), fallback: "30s", help: "give up after this long" },
  }),
  ...JSON_FLAG,
};

/** Flags of commands that make any number of calls. */
export const BULK_CLIENT_FLAGS = {
  ...SERVER_FLAGS,
  ...inSection("Server", {
    timeout: { ...CLIENT_FLAGS.timeout, help: "give up if one call takes this long" },
  }),
};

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
      help: "address for clients, the dashboard and health probes; without a host, the node listens on all IPv4 interfaces, and on all IPv6 ones if --peer-addr is IPv6",
    },
    grpcAddr: {
      ...values.optionalListenAddress,
      help: "address for clients that use gRPC, usually :8081; without a host, the node listens on all interfaces as with --http-addr; default: no gRPC",
    },
    shutdownDelay: {
      ...values.duration(0),
      fallback: `${DEFAULT_SHUTDOWN_DELAY_MS}ms`,
      help: "how long a stopping node keeps serving, while it asks clients to close their connections; use 6s behind a Kubernetes Service",
    },
    corsOrigin: {
      ...values.originList,
      help: "origins of web pages that may call --http-addr from a browser, such as https://app.example; their host names also count as --http-hosts",
    },
    httpHosts: {
      ...values.hostList,
      help: "further host names, without a port, by which clients call --http-addr, such as a Service's name; requests for unknown names are rejected",
    },
    trustedProxies: {
      ...values.proxyList,
      help: "addresses and networks of your proxies, such as 10.0.0.0/8; --max-streams then counts the client that their X-Forwarded-For header names",
    },
    clientTokenFile: {
      ...values.optionalPath,
      help: 'file of the secret tokens that clients must send, one per line: "rw TOKEN" may read and write, "ro TOKEN" may only read, "scope NAME TOKEN rw:PREFIX/*" may use only the names with that prefix, and "scope NAME TOKEN call:/metrics" may read only the metrics; reloaded when the file changes; a listener that other machines can reach needs this flag, --client-tokens or --open',
    },
    clientTokens: {
      ...values.optionalSecret("ENTRY,..."),
      help: 'the tokens themselves, in place of --client-token-file, as in "rw TOKEN,ro TOKEN"; set the environment variable, since other users of the machine can see arguments',
    },
    open: {
      ...values.SWITCH,
      help: "let anyone who reaches --http-addr or --grpc-addr read and write, without a token",
    },
    clientTlsCert: {
      ...values.optionalPath,
      help: "turn on TLS for clients, with this PEM certificate and its chain; reloaded when the file changes",
    },
    clientTlsKey: { ...values.optionalPath, help: "PEM private key of that certificate" },
  }),
  ...NODE_FLAGS,
  ...inSection("Cluster", {
    passive: {
      ...values.SWITCH,
      similarOption: "passive",
      help: "only take calls, as for the command line and the dashboard: the node never leads, owns no keys, keeps no spilled records of other nodes, and gets no broadcasts",
    },
  }),
  ...inSection("Sidecar", {
    attach: {
      ...values.SWITCH,
      help: "let the service beside this node attach to it with a client library; the service then leads, owns keys and handles messages in the node's place",
    },
    workers: {
      ...values.SWITCH,
      help: "run the actors of any process that attaches, also through a load balancer; the node keeps its keys, so services need no node beside them",
    },
    sharder: {
      ...values.sharder,
      similarOption: "sharder",
      help: "hashing algorithm with which attached services can map their own keys to members, independently of --shards: ring, ring:TOKENS, rendezvous, multiprobe, ringHash or maglev; the same on all nodes; default: ring:512",
    },
    onSend: {
      ...values.callbackUrl,
      similarOption: "onSend",
      help: "URL of your service, which gets a POST for each message to the leader while this node leads",
    },
    onBroadcast: {
      ...values.callbackUrl,
      similarOption: "onBroadcast",
      help: "URL of your service, which gets a POST for each broadcast, a message to all nodes",
    },
    onKey: {
      ...values.callbackUrl,
      similarOption: "onKey",
      help: "URL of your service, which gets a POST for each message to a key that this node owns",
    },
    demoReplies: {
      ...values.SWITCH,
      help: "discard each message and stream for which the cluster has no handler, and send a built-in reply, as dev does; default: they fail with no_handler, except those of the demo routes, such as /send",
    },
    alarmTimeout: {
      ...values.duration(1),
      fallback: `${DEFAULT_ALARM_TIMEOUT_MS / 1_000}s`,
      help: "how long the service at --on-key may take to handle an alarm, before the attempt counts as failed",
    },
    alarmLimit: {
      ...values.alarmLimits,
      help: "how many alarms and queued calls of a prefix the service at --on-key runs at once, as in games/=8; one more may run if another alarm's call waits for it; default: 192 of each",
    },
    namedAlarm: {
      ...namedAlarms,
      help: "declare the named alarms that the service at --on-key handles, as in subs/=charge; rules for retries may follow, as in subs/=charge:attempts=5:first-pause=1m",
    },
    stateVersion: {
      ...values.stateVersions,
      help: "version of the format in which the service at --on-key keeps a prefix's states, as in subs/=2; the service never gets a state of a newer version; default: 1",
    },
    callbackConcurrency: {
      ...values.optionalInteger(1, 10_000),
      help: "maximum open requests to each --on-... URL; further messages wait; default: 256 for --on-key, and 12 for the others",
    },
    callbackGrace: {
      ...values.duration(0),
      fallback: `${DEFAULT_CALLBACK_GRACE_MS / 60_000}m`,
      help: "how long a request to an --on-... URL stays open after the message's sender has given up; the key's next message waits for that request",
    },
    callbackKeyFile: {
      ...values.optionalPath,
      help: "file of secrets, one per line, with each of which the node signs its requests to the --on-... URLs; reloaded when the file changes; a URL of another host needs this flag or --callback-keys",
    },
    callbackKeys: {
      ...values.optionalSecret("LINES"),
      help: "the secrets themselves, one per line, in place of --callback-key-file; set the environment variable, since other users of the machine can see arguments",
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
      help: "format of log lines: pretty for people, or json for programs",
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
    help: "URL of the node to call, at its --http-addr; of several URLs, the first that responds is used",
  },
  tokenFile: {
    ...values.optionalPath,
    help: 'file with the secret token that the node requires; the first line "rw TOKEN" or "ro TOKEN" is used; default: the token in HEDGEROW_TOKEN, or in a node\'s pod one of the node\'s own tokens',
  },
  ca: {
    ...values.optionalPath,
    help: "PEM certificates of the authorities to trust for an https --server; default: the public authorities",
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

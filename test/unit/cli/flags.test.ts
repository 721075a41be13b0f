import { describe, expect, test } from "bun:test";
import {
  type Environment,
  environmentName,
  flagName,
  resolveFlags,
} from "../../../src/cli/flag.ts";
import { CLIENT_FLAGS, SERVE_FLAGS } from "../../../src/cli/flags.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { TrustedProxies } from "../../../src/http/access/trusted-proxies.ts";

const serve = (given: Environment = {}, environment: Environment = {}) =>
  resolveFlags(SERVE_FLAGS, given, environment);

test("names are derived from the key", () => {
  expect(flagName("peerAddr")).toBe("--peer-addr");
  expect(environmentName("peerAddr")).toBe("HEDGEROW_PEER_ADDR");
});

/** For each flag of `serve`: the default, a text, and the value of this text. */
const VALUES: Record<keyof typeof SERVE_FLAGS, [fallback: unknown, text: string, value: unknown]> =
  {
    peerAddr: [":8080", "10.0.0.1:1", "10.0.0.1:1"],
    httpAddr: ["127.0.0.1:9090", ":2", ":2"],
    grpcAddr: [null, ":3", ":3"],
    shutdownDelay: [200, "6s", 6_000],
    corsOrigin: [[], "https://a.example, http://b:3", ["https://a.example", "http://b:3"]],
    httpHosts: [[], "a.example, 10.0.0.2", ["a.example", "10.0.0.2"]],
    trustedProxies: [null, "10.0.0.0/8, ::1", TrustedProxies.of(["10.0.0.0/8", "::1"])],
    clientTokenFile: [null, "/t", "/t"],
    clientTokens: [null, "rw a,ro b", "rw a,ro b"],
    demoReplies: [false, "true", true],
    open: [false, "true", true],
    clientTlsCert: [null, "/d", "/d"],
    clientTlsKey: [null, "/e", "/e"],
    store: ["sqlite:./hedgerow.db", "sqlite:/x", "sqlite:/x"],
    lockTable: ["locktable", "l", "l"],
    lockName: ["hedgerow", "a name", "a name"],
    logTable: ["logtable", "t", "t"],
    keepVersions: [null, "10", 10],
    keepAge: [null, "720h", 2_592_000_000],
    spillDir: ["", "/s", "/s"],
    spillMemory: [null, "256MB", 256e6],
    spillDisk: [1024 ** 3, "2GiB", 2 ** 31],
    spillCompression: ["none", "zstd", "zstd"],
    maxMessage: [4_194_304, "64MiB", 67_108_864],
    maxCalls: [10_000, "1", 1],
    maxStreams: [4_096, "65536", 65_536],
    memoryLimit: [null, "512MiB", 2 ** 29],
    lease: [null, "2m", 120_000],
    syncInterval: [30_000, "2500ms", 2_500],
    join: [[], "a:1,[::1]:2", ["a:1", "[::1]:2"]],
    name: [null, "n", "n"],
    label: [null, "b", "b"],
    tls: ["auto", "none", "none"],
    tlsCert: [null, "/c", "/c"],
    tlsKey: [null, "/k", "/k"],
    tlsCa: [null, "/a", "/a"],
    hedgePeers: [false, "true", true],
    sqliteOnShare: [false, "true", true],
    waitForStore: [false, "true", true],
    shards: [null, "1021", 1021],
    statePrefix: [[], "games/, orders/", ["games/", "orders/"]],
    inbox: [[], "subs/=shop, a=b:=c", ["a=b:=c", "subs/=shop"]],
    placement: ["rendezvous", "maglev", "maglev"],
    route: [null, ":3000", ":3000"],
    routeTo: [null, "http://127.0.0.1:3001/", "127.0.0.1:3001"],
    routeKey: [null, "/rooms/:key/*,cookie:a", "/rooms/:key/*,cookie:a"],
    routeHeader: [null, "x-tenant", "x-tenant"],
    routeHealth: [null, "/healthz?deep", "/healthz?deep"],
    routeDrain: [null, "30s", 30_000],
    scheduleMetrics: ["all", "problems", "problems"],
    otlpEndpoint: [null, "http://c:4318", "http://c:4318"],
    attach: [false, "true", true],
    workers: [false, "true", true],
    sharder: [null, "ring:128", { algorithm: "ring", tokens: 128 }],
    onSend: [null, "http://a:1/s?x=1", new URL("http://a:1/s?x=1")],
    onBroadcast: [null, "https://b/", new URL("https://b/")],
    onKey: [null, "http://c/", new URL("http://c/")],
    alarmTimeout: [30_000, "5s", 5_000],
    alarmLimit: [new Map(), "games/=192", new Map([["games/", 192]])],
    namedAlarm: [
      new Map(),
      "subs/=charge:attempts=5:first-pause=1m, subs/=renew, a=b:=c",
      new Map([
        ["subs/", [{ name: "charge", attempts: 5, firstPauseMs: 60_000 }, { name: "renew" }]],
        ["a=b:", [{ name: "c" }]],
      ]),
    ],
    stateVersion: [
      new Map(),
      "games/=2, a=b=3",
      new Map([
        ["games/", 2],
        ["a=b", 3],
      ]),
    ],
    callbackConcurrency: [null, "50", 50],
    callbackGrace: [60_000, "5s", 5_000],
    callbackKeyFile: [null, "/f", "/f"],
    callbackKeys: [null, "a\nb", "a\nb"],
    logLevel: ["info", "debug", "debug"],
    passive: [false, "true", true],
    logFormat: ["pretty", "json", "json"],
  };

test("each flag of serve has its released default, and can come from the environment", () => {
  const all = Object.entries(VALUES);
  const defaults = Object.fromEntries(all.map(([key, [fallback]]) => [key, fallback]));
  expect(serve()).toEqual(defaults as ReturnType<typeof serve>);
  const environment = all.map(([key, [, text]]) => [environmentName(key), text]);
  const values = Object.fromEntries(all.map(([key, [, , value]]) => [key, value]));
  const read = serve({}, Object.fromEntries(environment));
  expect(read).toEqual(values as ReturnType<typeof serve>);
});

test.each([
  ["::1:8080", "[::1]:8080"],
  ["fd00::5:8080", "[fd00::5]:8080"],
  ["1:2:3:4:5:6:7:8:8080", "[1:2:3:4:5:6:7:8]:8080"],
  ["[fd00::5]:8080", "[fd00::5]:8080"],
])("the peer address %s, as a manifest gives it, is %s", (peerAddr, read) => {
  expect(serve({ peerAddr }).peerAddr).toBe(read);
});

describe("a flag has priority over the environment, and that over the default", () => {
  test("a typed value replaces the variable's", () => {
    const environment = { HEDGEROW_LEASE: "10s" };
    expect(serve({}, environment).lease).toBe(10_000);
    expect(serve({ lease: "5s" }, environment).lease).toBe(5_000);
  });

  test("a variable that is set counts even if it is empty", () => {
    expect(serve({}, { HEDGEROW_LOG_TABLE: "" }).logTable).toBeNull();
    expect(serve({}, { HEDGEROW_PEER_ADDR: "" }).peerAddr).toBe("");
  });

  test("white space around a value is ignored in flags and in the environment", () => {
    const environment = { HEDGEROW_LOG_TABLE: "log\n", HEDGEROW_JOIN: " \n" };
    expect(serve({ store: "\tsqlite:./a b.db \r\n", label: "\n" }, environment)).toMatchObject({
      store: "sqlite:./a b.db",
      logTable: "log",
      join: [],
      label: null,
    });
  });

  test("quotes around a value, as docker --env-file leaves them, are ignored, except in names of the first release", () => {
    const environment = { HEDGEROW_STORE: '"sqlite:./a b.db"', HEDGEROW_LEASE: "'1m 30s'" };
    const names = { name: '"n"', label: '"l"', lockName: '"k"' };
    expect(serve({ spillDisk: '"2 gib"', ...names }, environment)).toMatchObject({
      store: "sqlite:./a b.db",
      lease: 90_000,
      spillDisk: 2 ** 31,
      ...names,
    });
  });

  test("words, units and host names ignore letter case", () => {
    const typed = { tls: "None", logLevel: "INFO", lease: "30 S", httpHosts: "A.Example" };
    const read = { tls: "none", logLevel: "info", lease: 30_000, httpHosts: ["a.example"] };
    expect(serve(typed)).toMatchObject(read as object);
  });

  test("flags that belong to one call are not read from the environment", () => {
    expect(resolveFlags(CLIENT_FLAGS, {}, { HEDGEROW_JSON: "true" }).json).toBe(false);
    const several = { HEDGEROW_SERVER: "http://a:1, https://b:2/" };
    expect(resolveFlags(CLIENT_FLAGS, {}, several).server).toEqual(["http://a:1", "https://b:2"]);
  });

  test("variables that Kubernetes sets for a Service named hedgerow are ignored", () => {
    const environment = { HEDGEROW_PORT: "tcp://10.0.0.1:9090", HEDGEROW_SERVICE_HOST: "10.0.0.1" };
    expect(serve({}, environment)).toEqual(serve());
  });
});

describe("an error names the flag or variable, the value and the fix", () => {
  function refusal(given: Environment, environment: Environment = {}): string {
    try {
      return `accepted: ${JSON.stringify(serve(given, environment))}`;
    } catch (error) {
      if (HedgerowError.is(error, "invalid_argument")) return error.message;
      throw error;
    }
  }

  test("the error names the source of the value", () => {
    expect(refusal({ lease: "1s" })).toBe("--lease 1s: must be at least 2s");
    expect(refusal({}, { HEDGEROW_LEASE: "1s" })).toBe("HEDGEROW_LEASE=1s: must be at least 2s");
    expect(refusal({ store: "" })).toStartWith('--store "": give sqlite:PATH, ');
  });

  const INVALID = {
    lease: ["30", "soon", "-5s", "25h", "1999ms"],
    syncInterval: ["1s"],
    keepVersions: ["0", "10001", "1.5"],
    keepAge: ["59s", "7"],
    spillMemory: ["much"],
    memoryLimit: ["much", "512"],
    spillDisk: ["-1", "1XB"],
    spillCompression: ["gzip"],
    peerAddr: ["nonsense", "host:", "host:65536", "fd00::5", "a:b:80", "http://host:80"],
    httpAddr: ["", "9090"],
    grpcAddr: ["8081", "host:"],
    store: ["mysql:x", "sqlite:"],
    lockTable: ["", "two words", "1table", "t".repeat(129)],
    logTable: ['x"; DROP TABLE y'],
    lockName: ["", "n".repeat(1025), "é".repeat(513)],
    name: ["n".repeat(1025)],
    label: ["n".repeat(1025)],
    join: ["host", "a:1,b", ":8080"],
    corsOrigin: ["*", "example.com", "https://example.com/"],
    tls: ["file"],
    logLevel: ["loud"],
    logFormat: ["xml"],
  };
  test.each(Object.entries(INVALID))("--%s refuses %j", (key, texts) => {
    for (const text of texts)
      expect(refusal({ [key]: text })).toMatch(
        new RegExp(`^${flagName(key)} .*: (give|must be) .*$`),
      );
  });

  test.each([
    ["lease", "2s", 2_000],
    ["lease", "1.5m", 90_000],
    ["lease", "24h", 86_400_000],
    ["lockName", "n".repeat(1024), "n".repeat(1024)],
    ["peerAddr", "[fd00::1]:8080", "[fd00::1]:8080"],
    ["httpAddr", "0.0.0.0:0", "0.0.0.0:0"],
    ["corsOrigin", "http://localhost:3000", ["http://localhost:3000"]],
  ] as const)("--%s accepts %s", (key, text, value) => {
    expect(serve({ [key]: text })[key] as unknown).toEqual(value);
  });
});

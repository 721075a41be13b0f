// Which tests run where. A new test file is in CI, unless EXTENDED_ONLY selects it.
import { allTestFiles, type FileGroup, matchesAny, type Part } from "../scripts/runner/part.ts";
import type { ToolName } from "../scripts/runner/tools.ts";

/** The test files with these names in a folder of test/, in this order. */
function inFolder(folder: string, ...names: string[]): string[] {
  return names.map((name) => `test/${folder}/${name}.test.ts`);
}

/** A process costs CPU time for its modules, its JIT and its PostgreSQL server. So short files share one. */
function group(name: string, ...patterns: (string | string[])[]): FileGroup {
  return { name, patterns: patterns.flat() };
}

/** The slowest files that need no server. Without them the quick tests take about two minutes. */
const SLOW_UNIT_GROUPS = [
  group(
    "slow units of the command line",
    inFolder(
      "unit/cli",
      "{client-commands,access,hold,shards,tracing}",
      "transfer/{export,import}",
    ),
  ),
  group(
    "slow units of the client and keys",
    inFolder("unit", "client/claim-ends", "keys/lifetimes", "sidecar/slow-service"),
  ),
  group(
    "slow units of the router",
    inFolder("unit/router", "rules", "transparency", "buffers", "crash", "moves", "connections"),
  ),
  group(
    "slow units of nodes",
    inFolder("unit/node", "{signals,route-health,route-keys,route,one-database,reload,start-log}"),
  ),
  group(
    "slow units of serve and dev",
    inFolder("unit/cli", "{dev,stop-while-starting,schema,serve,doctor}"),
  ),
  group(
    "slow units of HTTP and peers",
    inFolder("unit/http", "carried-through", "key-calls", "limits"),
    inFolder("unit/peers", "streams", "peer-clients", "link/credit"),
  ),
  group(
    "slow units with programs of their own",
    inFolder("unit", "hashing/allocations", "store/processes"),
    "test/repo/bench/run.test.ts",
  ),
  group(
    "slow units of spill stores",
    inFolder("unit/spill", "memory", "remote", "packing", "many-stores", "relocation"),
  ),
];
const SLOW_UNITS = SLOW_UNIT_GROUPS.flatMap(({ patterns }) => patterns);

/** Tests that need a server, the binary or the git history, or take long. All others are quick. */
const NOT_QUICK = [
  ...SLOW_UNITS,
  "test/**/{emulator,long,postgres,slow}/",
  "test/{client-rules,fuzz,interop,pods,process,release,values}/",
  "test/repo/{docs,package}/",
];

/** The files of `bun run test`. */
export function quickFiles(): string[] {
  return allTestFiles().filter((file) => !matchesAny(NOT_QUICK, file));
}

/** Without these, some quick tests are skipped. */
export const QUICK_NEEDS: readonly ToolName[] = [
  "curl",
  "kubectl",
  "openssl",
  "pgrep",
  "prometheus",
  "unshare",
];
const CLUSTER_NEEDS: readonly ToolName[] = [
  ...QUICK_NEEDS,
  "binaries",
  "ip",
  "nft",
  "pgbouncer",
  "postgres15",
];
const CLIENT_NEEDS: readonly ToolName[] = ["go-programs", ...CLUSTER_NEEDS];
const POD_NEEDS: readonly ToolName[] = ["kubernetes", "container-tools", "python-client"];

// Files that only the extended suite has, by subject.
const OUTSIDE_SUITES = inFolder(
  "interop",
  "proxies",
  "proxy-failures",
  "live-updates",
  "chat-rollout",
  "claim-rollout",
  "conformance",
  "h2spec",
  "cron",
  "old-sqlite",
  "arrow",
  "go",
  "routed-*",
);
const KUBERNETES = [
  ...inFolder("interop", "kube-apiserver", "kubernetes"),
  ...inFolder("process", "dockerfile", "gateway", "image"),
  "test/repo/docs/deploy.test.ts",
  ...inFolder("repo/docs", "without-kubernetes/*"),
];
const PODS = "test/pods/*.test.ts";
const RELEASE_FILES = ["test/release/*.test.ts", "test/interop/command-wheel.test.ts"];
const INSTALLERS = inFolder("repo/package", "http", "installers", "launcher", "spanner");
const SLOW_PROCESSES = inFolder(
  "process",
  "alerts",
  "lock-names",
  "unread",
  "documents-example",
  "editing",
  "game-example",
  "metrics",
  "spill",
  "two-services",
  "browser/{alarms,clients,dev,operate}",
);
const FRAMEWORKS = inFolder("repo/docs", "frameworks/*", "moving-data");
const OLDER_NODES = ["test/process/releases/long/*.test.ts", "test/repo/docs/upgrade.test.ts"];
const SPANNER = [
  "test/contract/emulator/",
  "test/unit/store/spanner/emulator/",
  "test/unit/hedge-peers/emulator/mixed-cluster.test.ts",
];
const ATTACH_STOPS = "test/interop/attach-stops.test.ts";
const SCOPED_CLIENTS = "test/interop/scoped-clients.test.ts";
const FAKE_TIMERS = "test/interop/fake-timers.test.ts";
const FROZEN_NODE = "test/repo/package/frozen-node.test.ts";
const CLIENT_INSTALLERS = "test/repo/package/client-installers.test.ts";
const OLDER_ENDINGS = "test/client-rules/long/older-endings.test.ts";
const OLDEST_BUN = "test/repo/long/oldest-bun.test.ts";
const CLIENT_RUNTIMES = inFolder("repo/long", "go-versions", "python-versions");
const STARVED_NODES = "test/process/long/starved-nodes.test.ts";
const MEASURED = "test/process/measured/*.test.ts";
const LONG_LOADS = inFolder(
  "process/measured",
  "expiring-keys",
  "many-watches",
  "million-actors",
  "sleeping-alarms",
  "steady-load",
  "transfer",
);
const FAILOVER_TIMES = inFolder(
  "process",
  "drill",
  "failover",
  "members/partitions",
  "rolling-restart",
  "watch-failover",
);
/** Slow files whose subjects also have faster tests in CI. */
const SLOW_SIBLINGS = [
  ...inFolder("process", "semaphore", "dev-terminal", "released-holds", "releases/shared-requests"),
  ...inFolder("interop", "test-nodes", "refused-connections"),
  "test/repo/package/attach.test.ts",
  "test/unit/cli/slow/doctor-cluster.test.ts",
];
const LARGE_CLUSTERS = "test/process/scale/*.test.ts";
const QUERY_PLANS = "test/unit/store/postgres/plans.test.ts";
const LOST_WRITES = "test/unit/node/postgres/lost-writes.test.ts";
const REFUSED_PASSWORD = "test/process/long/refused-password.test.ts";
const RESTORES = "test/repo/docs/restore.test.ts";
const STATE_TRIAL = inFolder(
  "interop",
  "state-{trial,controls,neighbors}",
  "ledger-trial",
  "late-bids",
  "migration",
);
const INBOX_NEIGHBORS = "test/interop/inbox-neighbors.test.ts";
const MANY_WORKERS = "test/interop/many-workers.test.ts";
const INBOX_REMOVALS = "test/interop/inbox-removals.test.ts";
const SHARED_NODES = inFolder("process/shared-nodes", "move", "flag", "cut-link");
const PLATFORM_ROLLOUT = "test/process/shared-nodes/platform-rollout.test.ts";
const BULK_TRIALS = inFolder("interop", "slow-stream", "stream-faults", "bulk-behind-nginx");
const SPILL_STOPS = "test/process/long/spill-stops.test.ts";
const DELETED_ACTORS = "test/process/long/{deleted-actors,erased-actor,kept-history}.test.ts";
const FAILING_ALARMS = "test/interop/failing-alarms.test.ts";
const JOBS_DUE_TOGETHER = "test/interop/jobs-due-together.test.ts";
const SCHEDULES_BEHIND_NGINX = "test/interop/schedules-behind-nginx.test.ts";
const LOCKS_BEHIND_NGINX = "test/interop/locks-behind-nginx.test.ts";
const ATTACH_TIMES = inFolder("interop", "attach-times", "attach-idle");

/** Files of the timed parts with untimed tests that CI lacks, or runs on only one store. */
const PARTLY_TIMED = [
  ...inFolder("process", "locks", "semaphore", "watch", "serve", "dev-terminal"),
  "test/unit/cli/slow/doctor-cluster.test.ts",
];
/** `wholeFiles` of a part in which each test measures time, memory or CPU time, or fills the machine. */
const ALL_FILES = ["test/"];

export const EXTENDED_ONLY: readonly string[] = [
  OUTSIDE_SUITES,
  KUBERNETES,
  PODS,
  RELEASE_FILES,
  INSTALLERS,
  SLOW_PROCESSES,
  FRAMEWORKS,
  OLDER_NODES,
  SPANNER,
  ATTACH_STOPS,
  SCOPED_CLIENTS,
  FAKE_TIMERS,
  FROZEN_NODE,
  CLIENT_INSTALLERS,
  OLDER_ENDINGS,
  OLDEST_BUN,
  CLIENT_RUNTIMES,
  MEASURED,
  STARVED_NODES,
  FAILOVER_TIMES,
  ATTACH_TIMES,
  STATE_TRIAL,
  INBOX_NEIGHBORS,
  INBOX_REMOVALS,
  MANY_WORKERS,
  SHARED_NODES,
  PLATFORM_ROLLOUT,
  FAILING_ALARMS,
  JOBS_DUE_TOGETHER,
  SCHEDULES_BEHIND_NGINX,
  LOCKS_BEHIND_NGINX,
  DELETED_ACTORS,
  BULK_TRIALS,
  SPILL_STOPS,
  SLOW_SIBLINGS,
  QUERY_PLANS,
  RESTORES,
  LOST_WRITES,
  REFUSED_PASSWORD,
  LARGE_CLUSTERS,
].flat();

const SIMULATIONS = [
  "test/simulation/slow/",
  "test/simulation/scenarios/slow/",
  "test/unit/members/slow/",
];
const FUZZING = "test/fuzz/*.test.ts";
/** Each of these runs several clusters with leases of 2 s, which make no progress with a tenth of a core each. */
const TRIALS = inFolder("interop", "{client,attach,worker}-trial", "attach-controls");

/** Runs alone: a node that waits for a core for a quarter of a second rightly causes a gap. */
const TOPIC_ROLLOUT = "test/interop/topic-rollout.test.ts";

/** Chromium fails its waiting requests when an address of the machine changes, as at each `Network` of the fault tests. */
const BROWSERS = "test/process/browser/*.test.ts";

/**
 * Settings of JavaScriptCore for short processes, whose JIT and collector take a third of their CPU time. The quick
 * tests, the trials and the extended suite run with the settings that users have.
 */
const FOR_SHORT_RUNS = {
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_thresholdForOptimizeAfterWarmUp: "4000",
  BUN_JSC_thresholdForOptimizeAfterLongWarmUp: "4000",
  BUN_JSC_numberOfGCMarkers: "1",
};

/** The parts of CI that follow the checks and the quick tests. */
export const CI_PARTS = {
  units: {
    files: SLOW_UNIT_GROUPS,
    lanes: 4,
    needs: [...QUICK_NEEDS, "binaries"],
    usesBinary: true,
  },
  simulations: {
    files: [
      ...SIMULATIONS,
      group("fuzzing of rows", inFolder("fuzz", "rows-*")),
      group(
        "fuzzing of the command line",
        inFolder("fuzz", "{cli-*,command-line,flags,passwords,import-files}"),
      ),
      group("other fuzzing", FUZZING),
    ],
    lanes: 3,
    needs: ["binaries"],
    // A larger heap needs fewer collections.
    env: { ...FOR_SHORT_RUNS, BUN_JSC_largeHeapSize: `${2 ** 28}` },
  },
  trials: { files: TRIALS, lanes: 2, needs: [...CLIENT_NEEDS, "haproxy"] },
  rollout: { files: [TOPIC_ROLLOUT], lanes: 1, needs: [...CLIENT_NEEDS, "haproxy"] },
  browsers: {
    files: [BROWSERS],
    except: EXTENDED_ONLY,
    lanes: 3,
    needs: [...CLIENT_NEEDS, "chromium"],
    usesBinary: true,
  },
  clusters: {
    files: [
      ...inFolder("interop", "go-client", "python-client"),
      "test/process/releases/data.test.ts",
      "test/unit/node/postgres/",
      "test/unit/store/postgres/",
      "test/process/faults/",
      "test/process/releases/",
      group(
        "commands",
        inFolder("process", "*-commands", "serve", "no-leader"),
        "test/unit/cli/{postgres,slow}/",
      ),
      group("locks and pauses", inFolder("process", "locks", "pause", "revoke*", "step-down")),
      group("short trials", inFolder("interop", "*-trial", "client-races", "**/{checks,delays}")),
      group(
        "the manual: actors and keys",
        inFolder("repo/docs", "actors", "keys", "owners", "runbook"),
      ),
      "test/repo/docs/",
      "test/client-rules/",
      "test/interop/client-controls.test.ts",
      group("slow units of the client", "test/unit/client/**/{postgres,slow}/"),
      "test/repo/package/",
      group(
        "watches and attached processes",
        inFolder("process", "*watch", "any-node", "attach-grants", "*handler*"),
      ),
      "test/process/",
      "test/unit/attach/slow/",
      "test/{interop,values}/**",
      group("contracts", "test/contract/{postgres,slow}/"),
      "test/**/emulator/**",
      "test/unit/http/memory/slow/**",
      group("other tests on PostgreSQL", "test/**/postgres/"),
      group("other slow tests", "test/**/slow/"),
    ],
    except: [...EXTENDED_ONLY, ...SIMULATIONS, ...TRIALS, TOPIC_ROLLOUT, BROWSERS],
    lanes: 4,
    needs: [...CLIENT_NEEDS, "haproxy", "newest-npm"],
    usesBinary: true,
    env: FOR_SHORT_RUNS,
  },
} as const satisfies Record<string, Part>;

/** The parts of `bun run accept`. */
export const EXTENDED_PARTS: Readonly<Record<string, Part>> = {
  simulations: {
    files: [
      ...inFolder(
        "simulation",
        "slow/burst",
        "slow/{cluster,attach,cuts,erasure,feeds,ledgers,moves,postgres,schedules,states,topics,troubled-alarms}",
        "slow/{worker-cuts,workers}",
        "late-requests",
        "pool",
      ),
      ...inFolder(
        "simulation/scenarios/slow",
        "spill-random",
        "rolling-restart",
        "ttl",
        "many-ttls",
      ),
      "test/unit/owners/shard-holder.test.ts",
    ],
    lanes: 2,
    needs: [],
    isLong: true,
  },
  fuzzing: {
    files: [FUZZING],
    except: ["test/fuzz/decoders.test.ts"],
    lanes: 3,
    needs: ["binaries", "ip", "unshare"],
    isLong: true,
    // Random input may contain any address.
    isOffline: true,
  },
  faults: {
    files: inFolder("process/faults", "processes", "*"),
    except: inFolder("process/faults", "checkers", "late-writes"),
    lanes: 2,
    needs: CLUSTER_NEEDS,
    isLong: true,
  },
  clients: {
    files: inFolder(
      "interop",
      "client-{trial,controls,races}",
      "update-trial",
      "scoped-clients",
      "test-nodes",
      "refused-connections",
      "topic-rollout",
    ),
    lanes: 2,
    needs: [...CLIENT_NEEDS, "haproxy"],
    isLong: true,
  },
  renewals: {
    files: ["test/client-rules/faults/*.test.ts", LOCKS_BEHIND_NGINX],
    lanes: 2,
    needs: ["nginx", ...CLIENT_NEEDS],
    isLong: true,
  },
  attach: {
    files: [
      "test/interop/attach-trial.test.ts",
      ATTACH_STOPS,
      "test/process/attach-grants.test.ts",
    ],
    lanes: 2,
    needs: CLIENT_NEEDS,
    isLong: true,
  },
  states: {
    files: [
      ...inFolder("interop", "worker-trial", "inbox-{trial,controls}"),
      INBOX_NEIGHBORS,
      INBOX_REMOVALS,
      ...STATE_TRIAL,
      "test/process/blocking-handlers.test.ts",
      DELETED_ACTORS,
      ...SHARED_NODES,
    ],
    lanes: 2,
    needs: [...CLIENT_NEEDS, "faketime", "haproxy", "nginx"],
    isLong: true,
  },
  schedules: {
    files: [JOBS_DUE_TOGETHER, SCHEDULES_BEHIND_NGINX],
    lanes: 1,
    needs: ["nginx", ...CLIENT_NEEDS],
  },
  bulk: {
    files: [...inFolder("interop", "{spill,stream}-trial"), ...BULK_TRIALS, SPILL_STOPS],
    lanes: 2,
    needs: ["nginx", "node20", ...CLIENT_NEEDS],
    isLong: true,
  },
  processes: {
    files: [
      ...SLOW_PROCESSES,
      ...PARTLY_TIMED,
      ...inFolder("process", "revoke", "pause", "late-writes", "step-down", "members/join-name"),
      ...inFolder("process", "spill-handles"),
      ...inFolder(
        "unit",
        "router/{connections,slow-reader,transparency}",
        "spill/memory",
        "cli/spare-descriptors",
      ),
    ],
    withoutTimedTests: PARTLY_TIMED,
    lanes: 4,
    needs: [...CLUSTER_NEEDS, "chromium", "python-client"],
    isLong: true,
  },
  stores: {
    files: [
      ...SPANNER,
      QUERY_PLANS,
      RESTORES,
      LOST_WRITES,
      "test/repo/docs/logins.test.ts",
      REFUSED_PASSWORD,
      ...inFolder("unit/store/postgres", "faults", "inbox-admin", "migration", "table-order"),
    ],
    withoutTimedTests: SPANNER,
    // The emulator compares each key of a lookup with each row. With a part of a core, that outlasts a read's deadline.
    lanes: 1,
    needs: [...CLUSTER_NEEDS, "faketime"],
    isLong: true,
  },
  compatibility: {
    files: [
      ...inFolder("process", "releases/*", "released-holds"),
      ...OLDER_NODES,
      OLDER_ENDINGS,
      ...inFolder("repo/package", "released", "types"),
      "test/values/values.test.ts",
      "test/unit/node/slow/released.test.ts",
    ],
    except: inFolder(
      "process/releases",
      "actor-commands",
      "call-right",
      "export",
      "hanging-fetches",
      "expiring-ids",
      "older-leader",
      "schedule-repeat",
      "state-history",
      "traffic",
    ),
    lanes: 3,
    needs: [...POD_NEEDS, ...CLIENT_NEEDS],
    isLong: true,
  },
  interop: {
    files: OUTSIDE_SUITES,
    lanes: 3,
    needs: [
      "connectconformance",
      "h2spec",
      "protoc-gen-go",
      "protoc-gen-go-grpc",
      "envoy",
      "pyarrow",
      "sqlite39",
      "caddy",
      "haproxy",
      "nginx",
      "traefik",
      "python-client",
      ...CLUSTER_NEEDS,
    ],
  },
  kubernetes: {
    files: KUBERNETES,
    lanes: 2,
    needs: [
      ...POD_NEEDS,
      "kubectl-validate",
      "envoy",
      "buildah",
      "docker-compose",
      "python-venv",
      "strace",
      "systemd-analyze",
      ...CLUSTER_NEEDS,
    ],
  },
  pods: {
    files: [PODS],
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: [...POD_NEEDS, ...CLUSTER_NEEDS],
    isTimed: true,
  },
  frameworks: {
    files: FRAMEWORKS,
    lanes: 2,
    needs: ["redis", "python-client", "newest-python", ...CLUSTER_NEEDS],
  },
  release: {
    files: [
      ...RELEASE_FILES,
      ...INSTALLERS,
      ...inFolder("repo/package", "install", "first-command"),
    ],
    lanes: 1,
    needs: [
      "oldest-npm",
      "newest-npm",
      "buildah",
      "chromium",
      "qemu",
      "arm-libc",
      "python-client",
      ...CLUSTER_NEEDS,
    ],
    isLong: true,
  },
  runtimes: {
    files: [
      OLDEST_BUN,
      ...CLIENT_RUNTIMES,
      ...inFolder("repo/package", "connect", "attach", "close-on-signal"),
      FAKE_TIMERS,
      FROZEN_NODE,
      CLIENT_INSTALLERS,
      "test/unit/client/slow/node-http.test.ts",
    ],
    lanes: 1,
    needs: [
      "node20",
      "newest-node",
      "deno",
      "oldest-go",
      "newest-go",
      "newest-python",
      "free-threaded-python",
      ...CLUSTER_NEEDS,
    ],
  },
  postgres18: {
    files: ["test/contract/postgres/", "test/kit/postgres/"],
    lanes: 2,
    needs: ["postgres18", "pgbouncer"],
  },
  scale: {
    files: [LARGE_CLUSTERS, STARVED_NODES, MANY_WORKERS, "test/process/connection-budget.test.ts"],
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: [...CLUSTER_NEEDS, "haproxy"],
    isLong: true,
    isTimed: true,
    usesBinary: true,
  },
  "cluster-times": {
    files: [
      ...FAILOVER_TIMES,
      ...inFolder(
        "process",
        "{locks,semaphore,no-leader,watch,any-node,step-down,revoked}",
        "faults/{owners,partitions,store}",
        "members/join-name",
      ),
    ],
    wholeFiles: FAILOVER_TIMES,
    lanes: 1,
    needs: CLUSTER_NEEDS,
    isTimed: true,
  },
  "client-times": {
    files: [
      ...ATTACH_TIMES,
      FAILING_ALARMS,
      INBOX_NEIGHBORS,
      ...inFolder("interop", "{client,attach,update,watch}-trial", "client-races"),
      ...inFolder("process/releases", "rolling-update", "hanging-fetches"),
      "test/release/from-clone.test.ts",
      "test/repo/docs/year.test.ts",
      PLATFORM_ROLLOUT,
    ],
    wholeFiles: [...ATTACH_TIMES, FAILING_ALARMS, PLATFORM_ROLLOUT],
    lanes: 1,
    needs: [...CLIENT_NEEDS, "haproxy"],
    isTimed: true,
  },
  "node-times": {
    files: [
      ...inFolder("process", "dev-terminal", "serve", "spill", "streams"),
      ...inFolder("unit/cli", "process-one", "serve", "stop-while-starting", "slow/doctor-cluster"),
      ...inFolder(
        "unit",
        "node/signals",
        "node/postgres/refused-password",
        "observe/tracing",
        "store/processes",
        "store/postgres/{connect,table-order}",
      ),
      ...inFolder(
        "unit/store/spanner/emulator",
        "answers",
        "faults-process",
        "faults-store",
        "lease",
        "sessions",
        "stop-while-starting",
      ),
    ],
    lanes: 1,
    needs: CLUSTER_NEEDS,
    isTimed: true,
  },
  measured: {
    // clients.test.ts is here since one Go test of an older release allows a node only 250 ms.
    files: [MEASURED, "test/process/releases/clients.test.ts"],
    except: LONG_LOADS,
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: ["nats", "redis", ...CLIENT_NEEDS],
    isLong: true,
    isTimed: true,
  },
  loads: {
    files: [...LONG_LOADS, "test/interop/bulk-neighbors.test.ts"],
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: CLIENT_NEEDS,
    isLong: true,
    isTimed: true,
  },
};

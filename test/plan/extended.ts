// The extended suite: the gate, which each release must pass, and the other parts with the paths that make them due.
import type { Part } from "../../scripts/runner/part.ts";
import {
  ACTORS,
  ATTACHMENTS,
  BULK,
  CLAIMS,
  inSource,
  KEY_UPDATES,
  MANIFESTS,
  NODE_LIFE,
  PACKAGES,
  PYTHON,
  SCHEDULES,
  TEST_HELPERS,
  TRANSPORTS,
  WATCHES,
} from "./code-areas.ts";
import { inFolder } from "./in-folder.ts";
import { CLIENT_NEEDS, CLUSTER_NEEDS, POD_NEEDS } from "./needs.ts";

export const FUZZING = "test/fuzz/*.test.ts";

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
const WORKERS_IN_PODS = inFolder("pods", "workers", "activities");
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
  "browser/{alarms,clients,dev,operate,views}",
);
const FRAMEWORKS = inFolder("repo/docs", "frameworks/*", "moving-data");
const RELEASED_NODES = ["test/process/releases/long/*.test.ts", "test/repo/docs/upgrade.test.ts"];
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
const OLDEST_BUN = "test/repo/long/oldest-bun.test.ts";
const STARVED_NODES = "test/process/long/starved-nodes.test.ts";
const MEASURED = "test/process/measured/*.test.ts";
const LONG_LOADS = inFolder(
  "process/measured",
  "beside-activities",
  "expiring-keys",
  "greedy-service",
  "many-activities",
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
const STATE_TRIAL = "test/interop/state-trial.test.ts";
const OTHER_STATE_TRIALS = inFolder(
  "interop",
  "state-{controls,neighbors}",
  "ledger-trial",
  "late-bids",
  "migration",
);
const INBOX_NEIGHBORS = "test/interop/inbox-neighbors.test.ts";
const MANY_WORKERS = "test/interop/many-workers.test.ts";
const MANY_METHODS = "test/process/shared-nodes/many-methods.test.ts";
const PAUSED_FOLLOWER = "test/process/shared-nodes/paused-follower.test.ts";
const MOVE_TO_SHARED_NODES = "test/process/shared-nodes/move.test.ts";
const SHARED_NODES = inFolder("process/shared-nodes", "flag", "cut-link");
const PLATFORM_ROLLOUT = "test/process/shared-nodes/platform-rollout.test.ts";
const BULK_TRIALS = inFolder("interop", "slow-stream", "stream-faults", "bulk-behind-nginx");
const SPILL_STOPS = "test/process/long/spill-stops.test.ts";
const DELETED_ACTORS = "test/process/long/{deleted-actors,erased-actor,kept-history}.test.ts";
const FAILING_ALARMS = "test/interop/failing-alarms.test.ts";
const JOBS_DUE_TOGETHER = "test/interop/jobs-due-together.test.ts";
const TASK_FAULTS = "test/interop/task-faults.test.ts";
const STARVED_JOBS = "test/interop/starved-jobs.test.ts";
const ACTOR_COMMANDS_BEHIND_NGINX = "test/interop/actor-commands-behind-nginx.test.ts";
const LOCKS_BEHIND_NGINX = "test/interop/locks-behind-nginx.test.ts";
const ATTACH_TIMES = inFolder("interop", "attach-times", "attach-idle");

/** A helper of the kit that no test of CI uses. */
const CPU_LIMIT = "test/kit/cpu-limit.ts";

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
  RELEASED_NODES,
  SPANNER,
  ATTACH_STOPS,
  SCOPED_CLIENTS,
  FAKE_TIMERS,
  FROZEN_NODE,
  CLIENT_INSTALLERS,
  OLDEST_BUN,
  MEASURED,
  STARVED_NODES,
  FAILOVER_TIMES,
  ATTACH_TIMES,
  STATE_TRIAL,
  OTHER_STATE_TRIALS,
  INBOX_NEIGHBORS,
  MANY_WORKERS,
  MANY_METHODS,
  PAUSED_FOLLOWER,
  MOVE_TO_SHARED_NODES,
  SHARED_NODES,
  PLATFORM_ROLLOUT,
  FAILING_ALARMS,
  JOBS_DUE_TOGETHER,
  TASK_FAULTS,
  STARVED_JOBS,
  ACTOR_COMMANDS_BEHIND_NGINX,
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

/** The parts that each release must pass beyond CI, within an hour. They depend on all code. */
const GATE: Readonly<Record<string, Part>> = {
  simulations: {
    files: [
      ...inFolder(
        "simulation",
        "slow/burst",
        "slow/{cluster,attach,cuts,erasure,feeds,ledgers,moves,postgres,schedules,states,topics,troubled-alarms}",
        "slow/{activities,activity-controls,chains,worker-cuts,workers}",
        "late-requests",
        "scenarios/spill-stops",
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
  schedules: {
    files: [JOBS_DUE_TOGETHER, ACTOR_COMMANDS_BEHIND_NGINX],
    lanes: 1,
    needs: ["nginx", ...CLIENT_NEEDS],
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
  actors: {
    files: [...inFolder("interop", "worker-trial", "worker-addresses"), STATE_TRIAL],
    lanes: 2,
    needs: [...CLIENT_NEEDS, "faketime", "haproxy", "nginx"],
    isLong: true,
  },
  update: {
    files: ["test/process/releases/rolling-update.test.ts", MOVE_TO_SHARED_NODES],
    wholeFiles: [MOVE_TO_SHARED_NODES],
    lanes: 1,
    needs: [...CLIENT_NEEDS, "haproxy", "nginx"],
    isTimed: true,
  },
  proxies: {
    files: ["test/interop/manual-proxies.test.ts"],
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: [...CLIENT_NEEDS, "haproxy", "nginx"],
    isLong: true,
    isTimed: true,
  },
  "worker-pods": {
    files: WORKERS_IN_PODS,
    wholeFiles: ALL_FILES,
    lanes: 1,
    needs: [...POD_NEEDS, ...CLUSTER_NEEDS],
    isTimed: true,
  },
};

/** The parts that run only when they are due. */
const OTHER_PARTS: Readonly<Record<string, Part & Required<Pick<Part, "dependsOn">>>> = {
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
    dependsOn: [
      TRANSPORTS,
      CLAIMS,
      WATCHES,
      KEY_UPDATES,
      TEST_HELPERS,
      inSource("http keys store/postgres/connection"),
    ].flat(),
    lanes: 2,
    needs: [...CLIENT_NEEDS, "haproxy"],
    isLong: true,
  },
  renewals: {
    files: ["test/client-rules/faults/*.test.ts", LOCKS_BEHIND_NGINX],
    dependsOn: [...CLAIMS, "test/client-rules/runners/**"],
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
    dependsOn: ATTACHMENTS,
    lanes: 2,
    needs: CLIENT_NEEDS,
    isLong: true,
  },
  states: {
    files: [
      ...inFolder("interop", "inbox-{trial,controls}"),
      INBOX_NEIGHBORS,
      ...OTHER_STATE_TRIALS,
      "test/process/blocking-handlers.test.ts",
      DELETED_ACTORS,
      ...SHARED_NODES,
    ],
    dependsOn: [ACTORS, ATTACHMENTS, inSource("keys store/postgres/keys")].flat(),
    lanes: 2,
    needs: [...CLIENT_NEEDS, "faketime", "haproxy", "nginx"],
    isLong: true,
  },
  activities: {
    files: ["test/interop/activity-trial.test.ts"],
    dependsOn: [ACTORS, ATTACHMENTS, CLAIMS].flat(),
    lanes: 1,
    needs: [...CLIENT_NEEDS, "haproxy", "nginx"],
    isLong: true,
  },
  tasks: {
    files: [TASK_FAULTS],
    dependsOn: [ACTORS, ATTACHMENTS, `${PYTHON}/django/**`].flat(),
    lanes: 1,
    needs: ["haproxy", "python-client", ...CLUSTER_NEEDS],
  },
  "activity-cuts": {
    files: ["test/simulation/slow/activity-cuts.test.ts"],
    dependsOn: inSource("actors/activities portable/activities"),
    lanes: 1,
    needs: [],
    isLong: true,
  },
  "starved-jobs": {
    files: [STARVED_JOBS],
    dependsOn: [...SCHEDULES, CPU_LIMIT],
    lanes: 1,
    needs: CLIENT_NEEDS,
  },
  bulk: {
    files: [...inFolder("interop", "{spill,stream}-trial"), ...BULK_TRIALS, SPILL_STOPS],
    dependsOn: BULK,
    lanes: 2,
    needs: ["nginx", ...CLIENT_NEEDS],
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
    dependsOn: [
      inSource("claims cli/dev cli/doctor http/dashboard http/memory keys/watch"),
      inSource("observe owners router spill"),
      "src/node/metrics/metrics.ts",
      "deploy/monitoring/**",
      "examples/{documents,tic-tac-toe}/**",
    ].flat(),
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
    dependsOn: [
      inSource("hedge-peers store"),
      "src/cli/commands/backup.ts",
      "test/kit/spanner/**",
      "bun.lock",
    ].flat(),
    // The emulator compares each key of a lookup with each row. With a part of a core, that outlasts a read's deadline.
    lanes: 1,
    needs: [...CLUSTER_NEEDS, "faketime"],
    isLong: true,
  },
  compatibility: {
    files: [
      ...inFolder("process", "releases/*", "released-holds"),
      ...RELEASED_NODES,
      ...inFolder("repo/package", "released", "types"),
      "test/values/values.test.ts",
      "test/unit/node/slow/released.test.ts",
    ],
    except: inFolder("process/releases", "export", "hanging-fetches", "traffic"),
    dependsOn: [
      TRANSPORTS,
      inSource("actors claims keys members messaging peers rpc schedules spill store topics"),
      "proto/**",
      "lib/**",
    ].flat(),
    lanes: 3,
    needs: [...POD_NEEDS, ...CLIENT_NEEDS],
    isLong: true,
  },
  kubernetes: {
    files: KUBERNETES,
    // kube-apiserver.test.ts finds the command of the Django guide by a search of all pages.
    dependsOn: [...MANIFESTS, "examples/deploy/**", "docs/guide/django.md"],
    lanes: 2,
    needs: [
      ...POD_NEEDS,
      "kubectl-validate",
      "envoy",
      "buildah",
      "docker-compose",
      "strace",
      "systemd-analyze",
      ...CLUSTER_NEEDS,
    ],
  },
  pods: {
    files: [PODS],
    except: WORKERS_IN_PODS,
    wholeFiles: ALL_FILES,
    dependsOn: [
      MANIFESTS,
      NODE_LIFE,
      inSource("sidecar"),
      "examples/{deploy,django,documents,sidecar,tic-tac-toe}/**",
      "docs/guide/django.md",
      `${PYTHON}/django/**`,
    ].flat(),
    lanes: 1,
    needs: [...POD_NEEDS, ...CLUSTER_NEEDS],
    isTimed: true,
  },
  frameworks: {
    files: FRAMEWORKS,
    dependsOn: [
      TEST_HELPERS,
      inSource("cli/transfer socket-io store/postgres/inbox"),
      "examples/{django,frameworks,subscriptions}/**",
      `${PYTHON}/{django,_channel_layer,_runtime}/**`,
      `${PYTHON}/{channels,_close_on_signal}.py`,
    ].flat(),
    lanes: 2,
    needs: ["redis", "python-client", ...CLUSTER_NEEDS],
  },
  release: {
    files: [
      ...RELEASE_FILES,
      ...INSTALLERS,
      ...inFolder("repo/package", "install", "first-command"),
    ],
    dependsOn: [
      PACKAGES,
      inSource("launcher"),
      "scripts/{release,api-reference}/**",
      "scripts/{api-reference,build,client-copy,compile,generate-package,release}.ts",
      "build.ts",
    ].flat(),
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
      ...inFolder("repo/package", "connect", "attach", "close-on-signal"),
      FAKE_TIMERS,
      FROZEN_NODE,
      CLIENT_INSTALLERS,
      "test/unit/client/slow/node-http.test.ts",
    ],
    dependsOn: [
      PACKAGES,
      TRANSPORTS,
      inSource("client/attach runtime testing"),
      "src/client/*.ts",
      "scripts/generate-package.ts",
      `${PYTHON}/_runtime/**`,
    ].flat(),
    lanes: 1,
    needs: ["deno", ...CLUSTER_NEEDS],
  },
  postgres18: {
    files: ["test/contract/postgres/", "test/kit/postgres/"],
    dependsOn: inSource("store/postgres"),
    lanes: 2,
    needs: ["postgres18", "pgbouncer"],
  },
  scale: {
    files: [
      LARGE_CLUSTERS,
      STARVED_NODES,
      MANY_WORKERS,
      MANY_METHODS,
      "test/process/connection-budget.test.ts",
    ],
    wholeFiles: ALL_FILES,
    dependsOn: [
      ...inSource("actors/workers members owners peers store/postgres/connection"),
      CPU_LIMIT,
    ],
    lanes: 1,
    needs: [...CLUSTER_NEEDS, "haproxy"],
    isLong: true,
    isTimed: true,
    usesBinary: true,
  },
  "cluster-times": {
    files: [
      ...FAILOVER_TIMES,
      PAUSED_FOLLOWER,
      ...inFolder(
        "process",
        "{locks,semaphore,no-leader,watch,any-node,step-down,revoked}",
        "faults/{owners,partitions,store}",
        "members/join-name",
      ),
    ],
    wholeFiles: [...FAILOVER_TIMES, PAUSED_FOLLOWER],
    dependsOn: [
      NODE_LIFE,
      inSource("claims cli/drill http/access keys/watch leader lease members owners"),
    ].flat(),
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
      "test/process/releases/hanging-fetches.test.ts",
      "test/release/from-clone.test.ts",
      "test/repo/docs/year.test.ts",
      PLATFORM_ROLLOUT,
    ],
    wholeFiles: [...ATTACH_TIMES, FAILING_ALARMS, PLATFORM_ROLLOUT],
    dependsOn: [TRANSPORTS, CLAIMS, WATCHES, KEY_UPDATES, ATTACHMENTS, ACTORS].flat(),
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
    dependsOn: [
      NODE_LIFE,
      inSource("cli/dev cli/doctor store/spanner store/postgres/connection"),
      "src/{main,process}.ts",
    ].flat(),
    lanes: 1,
    needs: CLUSTER_NEEDS,
    isTimed: true,
  },
  measured: {
    // clients.test.ts is here since one Go test of the last release allows a node only 250 ms.
    files: [MEASURED, "test/process/releases/clients.test.ts"],
    except: LONG_LOADS,
    wholeFiles: ALL_FILES,
    dependsOn: [
      TRANSPORTS,
      CLAIMS,
      WATCHES,
      BULK,
      inSource("concurrency http peers router runtime"),
      "bun.lock",
    ].flat(),
    lanes: 1,
    needs: ["nats", "redis", ...CLIENT_NEEDS],
    isLong: true,
    isTimed: true,
  },
  loads: {
    files: [...LONG_LOADS, "test/interop/bulk-neighbors.test.ts"],
    wholeFiles: ALL_FILES,
    dependsOn: [
      BULK,
      WATCHES,
      inSource("actors cli/transfer concurrency keys owners store/postgres/keys"),
    ].flat(),
    lanes: 1,
    needs: CLIENT_NEEDS,
    isLong: true,
    isTimed: true,
  },
};

/** The parts of `bun run accept`. */
export const EXTENDED_PARTS: Readonly<Record<string, Part>> = { ...GATE, ...OTHER_PARTS };

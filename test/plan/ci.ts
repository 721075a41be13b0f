// The tests of CI. A new test file is in CI, unless EXTENDED_ONLY selects it.
import { allTestFiles, type FileGroup, matchesAny, type Part } from "../../scripts/runner/part.ts";
import { EXTENDED_ONLY, FUZZING } from "./extended.ts";
import { inFolder } from "./in-folder.ts";
import { CLIENT_NEEDS, QUICK_NEEDS } from "./needs.ts";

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

const SIMULATIONS = [
  "test/simulation/slow/",
  "test/simulation/scenarios/slow/",
  "test/unit/members/slow/",
];
/** Each of these runs several clusters with leases of 2 s, which make no progress with a tenth of a core each. */
const TRIALS = inFolder(
  "interop",
  "{activity,client,attach,worker}-trial",
  "attach-controls",
  "manual-proxies",
  "worker-addresses",
);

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
  trials: { files: TRIALS, lanes: 2, needs: [...CLIENT_NEEDS, "haproxy", "nginx"] },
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
      ...inFolder("process/releases", "data", "actor-data"),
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
    needs: [...CLIENT_NEEDS, "haproxy", "newest-npm", "redis"],
    usesBinary: true,
    env: FOR_SHORT_RUNS,
  },
} as const satisfies Record<string, Part>;

// Which checks and tests `bun run verify` chooses for a changed path. Each rule that matches adds its own. A path that
// no rule of CHANGE_RULES matches chooses all of CI. scripts/runner/choice.ts adds the tests that use the path.
import type { Check } from "../scripts/runner/ci-run.ts";

export interface ChangeRule {
  /** Patterns of changed paths. */
  readonly paths: readonly string[];
  readonly checks?: readonly Check[];
  /** Whether the rule chooses all quick tests. */
  readonly isQuick?: boolean;
  /** Patterns of test files, from the folder test/ and without the ending `.test.ts`. */
  readonly tests?: readonly string[];
}

/** Rules by the kind of file. They make no path known. */
export const FILE_KIND_RULES: readonly ChangeRule[] = [
  { paths: ["**"], checks: ["format"], tests: ["repo/house/*", "repo/docs/links"] },
  { paths: ["**/*.{ts,tsx,js,mjs,cjs,json,css}"], checks: ["types", "lint"] },
  { paths: ["**/*.go", "**/go.{mod,sum}"], checks: ["go"] },
  { paths: ["**/*.py"], checks: ["python"] },
];

/** The list of the files that decode data, and the texts of errors that releases match. */
const FOR_ALL_SOURCE = ["fuzz/decoders"];

/** A change in these folders of src chooses the quick tests, the folders' slow unit tests, FOR_ALL_SOURCE and `tests`. */
function inSource(folders: string, ...tests: string[]): ChangeRule {
  const names = folders.split(" ");
  return {
    paths: names.map((name) => `src/${name}/**`),
    checks: ["generated:typescript"],
    isQuick: true,
    tests: [...names.map((name) => `unit/${name}/**/*`), ...FOR_ALL_SOURCE, ...tests],
  };
}

/** Random faults of whole clusters, with their negative controls. */
const SIMULATED_CLUSTERS = "simulation/slow/{cluster,controls,key-controls,postgres}";
const CLIENT_RULES = "client-rules/{constants,typescript,faults/typescript}";
/** The controls change a client's source by patterns. */
const CLIENT_FAULTS = "interop/{attach-controls,client-controls,client-races,replaced-texts}";
const PAGE_CHECKS = "repo/docs/{all-programs,checkers,commands,examples,limits,links,options}";

const SOURCE_RULES: readonly ChangeRule[] = [
  inSource(
    "api",
    CLIENT_RULES,
    "repo/package/{*types,released-names}",
    "repo/house/slow/*",
    "fuzz/{client-api,flags}",
  ),
  inSource(
    "attach",
    "simulation/slow/{attach,cuts}",
    "unit/client/attach/slow/*",
    "process/{attach-grants,*handler*}",
  ),
  inSource(
    "actors/workers",
    "fuzz/worker-*",
    "process/{*workers,worker-*,releases/workers}",
    "interop/worker-*",
    "simulation/{,scenarios/}slow/worker*",
  ),
  inSource(
    "cli",
    "fuzz/{cli-*,command-line,files,flags,import-files,passwords}",
    "process/{*-commands,serve}",
    "process/releases/export",
    "repo/docs/{backup,commands,operate,options,runbook}",
  ),
  inSource(
    "client",
    CLIENT_RULES,
    CLIENT_FAULTS,
    "simulation/slow/cuts",
    "fuzz/client-*",
    "process/clients/*",
    "repo/package/{connect,close-on-signal}",
    "values/*",
  ),
  inSource(
    "concurrency runtime",
    SIMULATED_CLUSTERS,
    CLIENT_RULES,
    "unit/{http,peers}/**/*",
    "process/memory-limit",
  ),
  inSource("hashing", "simulation/slow/owners"),
  inSource("hedge-peers", "fuzz/hedge-peers", "repo/docs/from-hedge"),
  inSource(
    "http",
    "fuzz/{batches,client-*,feeds,http*}",
    "simulation/slow/feeds",
    "process/{any-node,library-http,watch}",
    "process/clients/*",
    "process/browser/{connect,dashboard}",
    "unit/client/slow/*",
    "repo/docs/protocol",
  ),
  inSource(
    "keys",
    SIMULATED_CLUSTERS,
    "simulation/scenarios/slow/*",
    "contract/slow/*",
    "fuzz/{cursors,rows-*}",
    "process/{*watch,late-writes}",
    "unit/node/postgres/{failed-conditions,round-trips}",
  ),
  inSource("launcher testing", "repo/package/*", "unit/cli/slow/test-node"),
  inSource(
    "leader lease",
    SIMULATED_CLUSTERS,
    "process/{no-leader,pause,step-down}",
    "process/faults/{controls,partitions}",
  ),
  inSource(
    "claims",
    SIMULATED_CLUSTERS,
    "simulation/scenarios/slow/released-locks",
    "simulation/slow/cuts",
    "fuzz/lock-holder",
    "process/{locks,operator-commands,revoke,revoked}",
  ),
  inSource(
    "members",
    "simulation/slow/{burst,cluster,growth}",
    "fuzz/rows-cluster",
    "process/members/*",
  ),
  inSource(
    "messaging",
    "simulation/slow/cluster",
    "fuzz/{messages,stream-*}",
    "process/streams",
    "interop/stream-trial",
  ),
  inSource(
    "node",
    SIMULATED_CLUSTERS,
    "simulation/scenarios/slow/rolling-restart",
    "fuzz/{flags,rows-node}",
    "process/{serve,no-leader,memory-limit}",
    "repo/docs/{options,readiness}",
  ),
  inSource(
    "observe",
    "fuzz/trace-context",
    "process/tracing",
    "unit/cli/tracing",
    "repo/docs/operate",
  ),
  inSource(
    "owners",
    "simulation/slow/{owners,attach,states}",
    "fuzz/rows-owners",
    "process/faults/owners",
    "repo/docs/owners",
  ),
  inSource(
    "peers rpc tls",
    "unit/peers/**/*",
    "fuzz/{answers,decoders,link-calls,peer-*,plain-codec,stream-*}",
    "process/{any-node,ipv6,streams}",
    "process/releases/rolling-update",
  ),
  inSource(
    "portable",
    CLIENT_RULES,
    "simulation/slow/{ledgers,states}",
    "fuzz/{actor-calls,canonical-json,steps}",
    "process/{actors,key-states}",
    "values/*",
  ),
  inSource("router", "unit/node/route*", "repo/docs/routing"),
  inSource(
    "schedules",
    "simulation/**/slow/schedules",
    "simulation/slow/cuts",
    "fuzz/{client-cron,rows-schedules}",
    "process/schedule*",
    "interop/many-schedules",
    "repo/docs/schedules",
  ),
  inSource(
    "sidecar",
    "fuzz/callback-replies",
    "process/{sidecar,fetch-limit}",
    "repo/docs/sidecar",
  ),
  inSource(
    "spill",
    "simulation/scenarios/slow/spill-random",
    "fuzz/spill-*",
    "process/spill-handles",
    "interop/spill-trial",
  ),
  { paths: ["src/{actors,portable}/activities/**"], tests: ["simulation/slow/activit*"] },
  inSource(
    "actors",
    "simulation/slow/{ledgers,states,troubled-alarms}",
    "simulation/scenarios/slow/state-history",
    "contract/slow/*",
    "interop/inbox-{controls,trial}",
    "fuzz/{actor-calls,rows-alarms,steps}",
    "process/{actor-commands,actors,alarm-commands,inbox-commands,key-states,subscriptions}",
  ),
  inSource(
    "store",
    "contract/**/*",
    "fuzz/rows-*",
    "simulation/slow/postgres",
    "unit/node/postgres/round-trips",
  ),
  inSource("socket-io", "fuzz/socket-io", "repo/docs/live-updates", "repo/package/client-package"),
  inSource("topics", "simulation/slow/{feeds,topics}", "repo/docs/live-updates"),
  { paths: ["src/store/postgres/**"], tests: ["unit/**/postgres/*", "process/faults/postgres"] },
  {
    paths: ["src/store/login-throttle.ts", "src/store/postgres/connection/**"],
    tests: [
      "simulation/slow/refused-password",
      "unit/node/postgres/refused-password",
      "process/login-rotation",
    ],
  },
  { paths: ["src/store/spanner/**"], tests: ["unit/**/emulator/*"] },
  // A change of a stored format.
  {
    paths: [
      "src/store/*/{schema,ddl}.ts",
      "src/store/postgres/schema/**",
      "src/node/find-migration.ts",
    ],
    tests: ["process/dumps/*", "process/releases/{data,migration}"],
  },
  { paths: ["src/rpc/**"], tests: [CLIENT_RULES, "interop/replaced-texts"] },
  { paths: ["src/{keys,actors,cli/transfer}/**"], tests: ["simulation/slow/{erasure,moves}"] },
  {
    paths: [
      "src/{errors,limits,index,hedgerow,main,open-node,process}.ts",
      "src/gen/**",
      "proto/**",
    ],
    checks: ["generated:typescript"],
    isQuick: true,
    tests: [
      CLIENT_RULES,
      PAGE_CHECKS,
      "fuzz/*",
      "process/{serve,clients/*}",
      "process/releases/rolling-update",
      "repo/docs/{library,protocol}",
      "repo/package/{released*,types}",
    ],
  },
  { paths: ["proto/**"], checks: ["proto", "generated:go", "generated:python"] },
];

export const CHANGE_RULES: readonly ChangeRule[] = [
  ...SOURCE_RULES,
  {
    paths: ["lib/**", "clients/node/**"],
    checks: ["generated:typescript"],
    tests: ["repo/package/{*types,client-package,released-names}", "repo/house/slow/*"],
  },
  {
    paths: ["clients/go/**"],
    checks: ["generated:go"],
    tests: [
      "interop/go-client",
      "client-rules/{constants,go,faults/go}",
      CLIENT_FAULTS,
      "values/*",
    ],
  },
  {
    paths: ["clients/python/**"],
    checks: ["python", "generated:python"],
    tests: [
      "interop/python-client",
      "client-rules/{constants,python,faults/python}",
      CLIENT_FAULTS,
      "values/*",
    ],
  },
  { paths: ["clients/python/src/hedgerow/django/**"], tests: ["repo/docs/django/*"] },
  // The schedules of each client.
  {
    paths: [
      "src/client/schedules/**",
      "src/portable/*/{call-job,renewal-meter}.ts",
      "clients/go/{run,schedule}*.go",
      "clients/python/src/hedgerow/_schedule*.py",
      "clients/python/src/hedgerow/_shared_runs/**",
    ],
    tests: ["interop/many-schedules"],
  },
  {
    paths: ["examples/**"],
    tests: ["repo/docs/*", "process/{pod-examples,sidecar,subscriptions}", "unit/sidecar/examples"],
  },
  { paths: ["deploy/**"], tests: ["repo/deploy/*", "repo/docs/operate", PAGE_CHECKS] },
  { paths: ["bench/**"], tests: ["repo/bench/*", "interop/idle-items"] },
  { paths: ["test/client-rules/runners/*.py"], tests: ["client-rules/{python,faults/python}"] },
  { paths: ["test/client-rules/runners/*.ts"], tests: [CLIENT_RULES] },
  { paths: ["test/**"] },
];

/** A page is no source, even in a folder of source. So only this rule matches it. */
export const PAGE_RULE: ChangeRule = {
  paths: ["**/*.md", "docs/**"],
  tests: [PAGE_CHECKS],
};

/** These decide how all tests run. */
export const PATHS_OF_ALL_TESTS: readonly string[] = ["test/plan/*", "test/kit/preload.ts"];

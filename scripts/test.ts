// Runs the tests that need no built binary: `bun scripts/test.ts quick` or `slow`. Each test file is in exactly one of the
// two, or belongs to test:cluster or test:interop.
import { findTests, runBun } from "./bun.ts";

/** Files of test:cluster and test:interop. */
const BUILT = [
  "test/interop/**",
  "test/process/*",
  "test/process/{browser,clients,faults,members}/**",
];
/** Files that count processor time or memory, and so run alone. */
const MEASURED = ["test/process/measured/**"];
/** Files that need a database server or the git history, or take long. All others are quick. */
const SLOW = [
  "test/{fuzz,process/releases,repo/docs,repo/package}/**",
  "test/**/{postgres,emulator}/**",
  "test/**/*postgres*",
  "test/repo/house/examples.test.ts",
  "test/contract/{erasure,spanner}.test.ts",
  "test/unit/node/{database-outage,released}.test.ts",
  "test/unit/{cli/doctor-cluster,client/cluster,lease/row-name,members/swarm,router/processes}.test.ts",
  "test/simulation/{controls,go-contenders,key-controls,even-seeds,odd-seeds,owners,schedules/schedules}.test.ts",
  "test/simulation/scenarios/{cleaning,copies-of-writes,released-locks,rolling-restart,schedules,spill-random,ttl}.test.ts",
];
const LEFT_OUT = `Left out: PostgreSQL and Spanner, former releases, the package, the manual's programs, fuzzing, long simulations,
and the built binary under faults, in browsers and beside other programs. "bun run test:all" runs all tests.`;

const TIMEOUT = ["--timeout", "30000"];
const PARALLEL = ["--parallel=4", "--no-isolate"];

const [kind] = process.argv.slice(2);
if (kind === "quick") {
  process.on("exit", () => console.log(`\n${LEFT_OUT}`));
  runBun(["test", ...PARALLEL, ...TIMEOUT, ...findTests(["**"], [...BUILT, ...MEASURED, ...SLOW])]);
} else if (kind === "slow") {
  runBun(["test", ...PARALLEL, ...TIMEOUT, ...findTests(SLOW, [...BUILT, ...MEASURED])]);
  runBun(["test", ...TIMEOUT, ...findTests(MEASURED)]);
} else {
  console.error("bun scripts/test.ts quick | slow");
  process.exit(2);
}

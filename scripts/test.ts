// Runs the quick or the slow tests: `bun scripts/test.ts quick | slow | postgres [FLAG...]`. The flags go to `bun test`.
// A test's folder decides its kind. Each file is either quick or slow, or belongs to test:cluster, test:interop or accept.
import { findTests, runBun } from "./bun.ts";

/** Tests of test:cluster and test:interop. */
const BUILT = [
  "test/interop/**",
  "test/process/*",
  "test/process/{browser,clients,faults,members}/**",
];
const ACCEPT_ONLY = ["test/**/long/**", "test/{process/measured,release,repo/docs/frameworks}/**"];
const POSTGRES = ["test/**/postgres/**"];
/** Tests that need a database server or the git history, or take long. All others are quick. */
const SLOW = [
  ...POSTGRES,
  "test/**/{emulator,slow}/**",
  "test/{fuzz,process/releases,repo/docs,repo/package}/**",
];
/**
 * Slow tests that run alone. The emulator compares each key of a lookup with each row. With a quarter of a core, a
 * watch's full page takes it longer than a read may last.
 */
const SERIAL = ["test/contract/emulator/**"];
const LEFT_OUT = `Left out: PostgreSQL and Spanner, older releases, the package, the manual's programs, fuzzing, long simulations,
and the built binary under faults, in browsers and beside other programs. "bun run test:all" and "bun run accept" run them.`;

const PARALLEL = ["--parallel=4", "--no-isolate"];

const [kind, ...flags] = process.argv.slice(2);
const runTests = (words: readonly string[]) =>
  runBun(["test", "--timeout", "30000", ...flags, ...words]);

if (kind === "quick") {
  process.on("exit", () => console.log(`\n${LEFT_OUT}`));
  runTests([...PARALLEL, ...findTests(["**"], [...BUILT, ...ACCEPT_ONLY, ...SLOW])]);
} else if (kind === "slow") {
  const parallel = [...PARALLEL, ...findTests(SLOW, [...BUILT, ...ACCEPT_ONLY, ...SERIAL])];
  // The flags may select tests of only one run.
  for (const words of [parallel, findTests(SERIAL)]) runTests(["--pass-with-no-tests", ...words]);
} else if (kind === "postgres") {
  // Without this check the tests would be skipped, and the command would succeed.
  const { findPostgres } = await import("../test/kit/postgres/server.ts");
  if (findPostgres() === null) {
    console.error("PostgreSQL is missing: install it, as by apt-get install postgresql");
    process.exit(1);
  }
  runTests([...PARALLEL, ...findTests(POSTGRES, [...BUILT, ...ACCEPT_ONLY])]);
} else {
  console.error("bun scripts/test.ts quick | slow | postgres [FLAG...]");
  process.exit(2);
}

// Runs the quick tests, or those on PostgreSQL: `bun scripts/test.ts quick | postgres [FLAG...]`. The flags go to `bun test`.
import { quickFiles } from "../test/plan/ci.ts";
import { runBun } from "./bun.ts";
import { allTestFiles, matchesAny, TEST_TIMEOUT_FLAGS } from "./runner/part.ts";

const LEFT_OUT = `These were the quick tests. .ci/run adds PostgreSQL, Spanner, the clients, the last release, fuzzing, the manual's
programs, and the built binary under faults.`;

const [kind, ...flags] = process.argv.slice(2);

function runTests(files: readonly string[]): void {
  const paths = files.map((file) => `./${file}`);
  runBun(["test", ...TEST_TIMEOUT_FLAGS, "--parallel=4", "--no-isolate", ...flags, ...paths]);
}

if (kind === "quick") {
  process.on("exit", () => console.log(`\n${LEFT_OUT}`));
  runTests(quickFiles());
} else if (kind === "postgres") {
  // Without this check the tests would be skipped, and the command would succeed.
  const { findPostgres } = await import("../test/kit/postgres/server.ts");
  if (findPostgres() === null) {
    console.error("PostgreSQL is missing: install it, as by apt-get install postgresql");
    process.exit(1);
  }
  runTests(allTestFiles().filter((file) => matchesAny(["test/**/postgres/"], file)));
} else {
  console.error("bun scripts/test.ts quick | postgres [FLAG...]");
  process.exit(2);
}

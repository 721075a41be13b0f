// Runs the process tests in their full length: `bun scripts/accept.ts [PART [-t PATTERN]]`. PATTERN selects tests by name.
// All parts take about 70 minutes on two cores. Tests of network partitions and full disks need root, and are skipped
// without.
import { findTests, root, runBun } from "./bun.ts";

/** Files that run at the same time. The tests mostly wait. */
const LANES = 2;
/** Files that count processor time or memory, and so run alone. */
const MEASURED = "test/process/measured/";

/** Paths of files and folders. The longest come first, so the lanes end together. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  all: [
    "test/process/faults",
    "test/interop/client-trial.test.ts",
    "test/process/failover.test.ts",
    "test/unit/owners",
    "test/unit/store/postgres/migration.test.ts",
    "test/process/members",
    "test/process/revoke.test.ts",
    "test/repo/package",
    "test/simulation/schedules",
    "test/simulation/scenarios/ttl.test.ts",
    "test/unit/cli/spare-descriptors.test.ts",
    "test/unit/spill/memory.test.ts",
    "test/unit/router/connections.test.ts",
    "test/process",
  ],
  calls: ["test/process/many-calls.test.ts", "test/unit/cli/spare-descriptors.test.ts"],
  clients: ["test/interop/client-trial.test.ts"],
  expiry: ["test/simulation/scenarios/ttl.test.ts"],
  faults: ["test/process/faults"],
  load: ["test/process/measured/steady-load.test.ts"],
  members: ["test/process/members"],
  migration: ["test/unit/store/postgres/migration.test.ts"],
  operator: ["test/process/revoke.test.ts", "test/process/step-down.test.ts"],
  owners: [
    "test/unit/owners",
    "test/unit/router/connections.test.ts",
    "test/process/drill.test.ts",
  ],
  package: ["test/repo/package"],
  schedules: ["test/simulation/schedules"],
  spill: ["test/process/spill.test.ts", "test/unit/spill/memory.test.ts"],
  streams: ["test/process/streams.test.ts", "test/process/unread.test.ts"],
};

let hasRunTest = false;

/** Runs one file in a process of its own, and prints its output in one piece. Returns whether it passed. */
async function runFile(file: string, filter: readonly string[]): Promise<boolean> {
  const words = ["test", "--timeout", "60000", "--pass-with-no-tests", ...filter, file];
  const { exitCode, stdout, stderr } = await Bun.$`${process.execPath} ${words}`
    .cwd(root)
    .env({ ...process.env, HEDGEROW_LONG: "1" })
    .quiet()
    .nothrow();
  console.log(`${stdout}${stderr}`);
  hasRunTest ||= /^ *[1-9]\d* (pass|fail)$/m.test(Bun.stripANSI(`${stderr}`));
  return exitCode === 0;
}

/** Returns the files that failed. */
async function runFiles(
  files: readonly string[],
  lanes: number,
  filter: readonly string[],
): Promise<string[]> {
  const queue = files.values();
  const failed: string[] = [];
  const runLane = async () => {
    for (const file of queue) if (!(await runFile(file, filter))) failed.push(file);
  };
  await Promise.all(Array.from({ length: lanes }, runLane));
  return failed;
}

const [part = "all", ...filter] = process.argv.slice(2);
const tests = PARTS[part];
const isFilterValid = filter.length === 0 || (filter.length === 2 && filter[0] === "-t");
if (tests === undefined || !isFilterValid) {
  console.error(`bun scripts/accept.ts [${Object.keys(PARTS).join(" | ")}] [-t PATTERN]`);
  process.exit(2);
}
runBun(["scripts/build.ts", "--all", "--if-stale"]);
const files = [...new Set(tests.flatMap((path) => findTests([path, `${path}/**`])))];
const { alone = [], beside = [] } = Object.groupBy(files, (file) =>
  file.includes(MEASURED) ? "alone" : "beside",
);
const failed = [...(await runFiles(alone, 1, filter)), ...(await runFiles(beside, LANES, filter))];
if (failed.length === 0 && !hasRunTest) {
  console.error("no test ran: check the pattern, and the reasons for skipped tests");
  process.exit(1);
}
for (const file of failed) console.log(`failed: ${file}`);
console.log(`${files.length - failed.length} files passed, ${failed.length} failed`);
process.exit(failed.length === 0 ? 0 : 1);

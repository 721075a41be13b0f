// Runs the long trials, and the process tests in their full length: `bun scripts/accept.ts [PART [-t PATTERN]]`. PATTERN selects tests by name.
// All parts take over three hours on two cores. Tests of network partitions and full disks need root, and are
// skipped without.
import { findTests, root, runBun } from "./bun.ts";

/** Files that run at the same time. The tests mostly wait. */
const LANES = 2;
/** Files that run alone. They count processor time or memory, or keep two cores busy and would stall a neighbor's nodes. */
const SERIAL = [
  "test/process/measured/",
  "test/process/many-calls.test.ts",
  "test/process/faults/processes.test.ts",
  "test/process/revoke.test.ts",
  "test/interop/attach-trial.test.ts",
  "test/interop/client-trial.test.ts",
  "test/interop/update-trial.test.ts",
  "test/repo/long/oldest-bun.test.ts",
];
/** Simulations use one core each. They run beside each other, but not beside tests in real time. */
const SIMULATED = "test/simulation/";

/** Paths or patterns of files and folders. The longest come first, so the lanes end together. */
const PARTS: Readonly<Record<string, readonly string[]>> = {
  all: [
    "test/process/alerts.test.ts",
    "test/process/faults",
    "test/interop/attach-trial.test.ts",
    "test/interop/client-trial.test.ts",
    "test/interop/update-trial.test.ts",
    "test/interop/proxies.test.ts",
    "test/process/failover.test.ts",
    "test/interop/cron.test.ts",
    "test/interop/kube-apiserver.test.ts",
    "test/unit/owners",
    "test/unit/store/postgres/{faults,migration,table-order}.test.ts",
    "test/process/members",
    "test/process/revoke.test.ts",
    "test/release",
    "test/repo/long",
    "test/repo/package",
    "test/repo/docs/frameworks",
    "test/simulation/long",
    "test/simulation/slow/schedules.test.ts",
    "test/simulation/scenarios/slow/{rolling-restart,spill-random,ttl}.test.ts",
    "test/unit/cli/spare-descriptors.test.ts",
    "test/unit/spill/memory.test.ts",
    "test/unit/node/signals.test.ts",
    "test/unit/router/{connections,slow-reader,transparency}.test.ts",
    "test/process",
  ],
  alerts: ["test/process/alerts.test.ts"],
  attach: ["test/interop/attach-trial.test.ts"],
  bun14: ["test/repo/long/oldest-bun.test.ts"],
  calls: ["test/process/many-calls.test.ts", "test/unit/cli/spare-descriptors.test.ts"],
  cleaning: [
    "test/process/measured/expiring-keys.test.ts",
    "test/process/measured/lock-names.test.ts",
  ],
  clients: ["test/interop/client-trial.test.ts"],
  compatibility: ["test/process/releases", "test/process/released-holds.test.ts"],
  expiry: ["test/simulation/scenarios/slow/ttl.test.ts"],
  faults: ["test/process/faults"],
  frameworks: ["test/repo/docs/frameworks"],
  kubernetes: ["test/interop/kube-apiserver.test.ts"],
  load: ["test/process/measured/steady-load.test.ts"],
  measured: ["test/process/measured"],
  members: ["test/process/members"],
  migration: ["test/unit/store/postgres/migration.test.ts"],
  operator: ["test/process/revoke.test.ts", "test/process/step-down.test.ts"],
  owners: [
    "test/unit/owners",
    "test/unit/router/connections.test.ts",
    "test/process/drill.test.ts",
  ],
  package: ["test/repo/package"],
  release: ["test/release"],
  schedules: ["test/simulation/slow/schedules.test.ts", "test/interop/cron.test.ts"],
  simulation: ["test/simulation/long", "test/simulation/scenarios/slow/rolling-restart.test.ts"],
  spill: ["test/process/spill.test.ts", "test/unit/spill/memory.test.ts"],
  stores: [
    "test/process/failover.test.ts",
    "test/process/pause.test.ts",
    "test/process/locks.test.ts",
    "test/process/semaphore.test.ts",
    "test/process/serve.test.ts",
    "test/process/watch.test.ts",
  ],
  streams: ["test/process/streams.test.ts", "test/process/unread.test.ts"],
  transfer: ["test/process/measured/transfer.test.ts"],
  updates: ["test/interop/update-trial.test.ts"],
};

/** `empty`: all tests of the file were skipped, or none has a matching name. */
type Outcome = "passed" | "failed" | "empty";

const filesWithSkips: string[] = [];

/** Runs one file in a process of its own, and prints its output in one piece. */
async function runFile(file: string, filter: readonly string[]): Promise<Outcome> {
  const words = ["test", "--timeout", "60000", "--pass-with-no-tests", ...filter, file];
  const { exitCode, stdout, stderr } = await Bun.$`${process.execPath} ${words}`
    .cwd(root)
    .env({ ...process.env, HEDGEROW_LONG: "1" })
    .quiet()
    .nothrow();
  console.log(`${stdout}${stderr}`);
  const report = Bun.stripANSI(`${stderr}`);
  if (/^ *[1-9]\d* skip$/m.test(report)) filesWithSkips.push(file);
  if (exitCode !== 0) return "failed";
  return /^ *[1-9]\d* pass$/m.test(report) ? "passed" : "empty";
}

const filesByOutcome: Record<Outcome, string[]> = { passed: [], failed: [], empty: [] };

async function runFiles(
  files: readonly string[],
  lanes: number,
  filter: readonly string[],
): Promise<void> {
  const queue = files.values();
  const runLane = async () => {
    for (const file of queue) filesByOutcome[await runFile(file, filter)].push(file);
  };
  await Promise.all(Array.from({ length: lanes }, runLane));
}

function filesAt(path: string): string[] {
  const files = findTests([path, `${path}/**`]);
  if (files.length === 0) throw new Error(`${path} has no test file: correct PARTS`);
  return files;
}

function groupOf(file: string): "serial" | "simulated" | "parallel" {
  if (SERIAL.some((path) => file.includes(path))) return "serial";
  return file.includes(SIMULATED) ? "simulated" : "parallel";
}

const [part = "all", ...filter] = process.argv.slice(2);
const tests = PARTS[part];
const isFilterValid = filter.length === 0 || (filter.length === 2 && filter[0] === "-t");
if (tests === undefined || !isFilterValid) {
  console.error(`bun scripts/accept.ts [${Object.keys(PARTS).join(" | ")}] [-t PATTERN]`);
  process.exit(2);
}
const files = [...new Set(tests.flatMap(filesAt))];
runBun(["scripts/build.ts", "--all", "--if-stale"]);
const { serial = [], simulated = [], parallel = [] } = Object.groupBy(files, groupOf);
await runFiles(serial, 1, filter);
await runFiles(simulated, LANES, filter);
await runFiles(parallel, LANES, filter);
const { passed, failed, empty } = filesByOutcome;
if (passed.length + failed.length === 0) {
  console.error("no test ran: check the pattern, and the reasons for skipped tests");
  process.exit(1);
}
for (const file of filesWithSkips) console.log(`has skipped tests: ${file}`);
for (const file of failed) console.log(`failed: ${file}`);
console.log(`${passed.length} files passed, ${failed.length} failed, ${empty.length} ran no test`);
process.exit(failed.length === 0 ? 0 : 1);

// Runs the process tests in their full length: `bun scripts/accept.ts [PART [-t PATTERN]]`. PATTERN selects tests by name.
// All parts take about two and a half hours on two cores. Tests of network partitions and full disks need root,
// and are skipped without.
import { runBun } from "./bun.ts";

const PARTS: Readonly<Record<string, readonly string[]>> = {
  all: [
    "test/process",
    "test/unit/cli/spare-descriptors.test.ts",
    "test/unit/spill/memory.test.ts",
    "test/unit/owners",
    "test/unit/store/postgres/migration.test.ts",
    "test/repo/package",
    "test/interop/client-trial.test.ts",
    "test/simulation/scenarios/ttl.test.ts",
    "test/simulation/schedules",
    "test/unit/router/connections.test.ts",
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

const [part = "all", ...filter] = process.argv.slice(2);
const tests = PARTS[part];
const isFilterValid = filter.length === 0 || (filter.length === 2 && filter[0] === "-t");
if (tests === undefined || !isFilterValid) {
  console.error(`bun scripts/accept.ts [${Object.keys(PARTS).join(" | ")}] [-t PATTERN]`);
  process.exit(2);
}
runBun(["scripts/build.ts", "--all", "--if-stale"]);
runBun(["test", "--timeout", "60000", ...filter, ...tests], { HEDGEROW_LONG: "1" });

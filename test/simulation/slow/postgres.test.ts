import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { PostgresLocks, type Replication } from "../world/postgres.ts";
import { type RunResult, runSeed } from "../world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SEEDS = 6;
const SIMULATIONS = {
  synchronous: "postgresSynchronous",
  asynchronous: "postgresAsynchronous",
} as const;

/** Runs the fixed seeds, and fails on a violation. */
function run(postgres: Replication): RunResult[] {
  return Array.from({ length: SEEDS }, (_, i) =>
    cleanRun(SIMULATIONS[postgres], runSeed(i + 1, { postgres })),
  );
}

function sum(runs: readonly RunResult[], of: (run: RunResult) => number): number {
  return runs.reduce((total, each) => total + of(each), 0);
}

test("promotions of a synchronous PostgreSQL replica lose no version", () => {
  const runs = run("synchronous");
  expect(sum(runs, ({ promotions }) => promotions)).toBeGreaterThan(SEEDS);
  expect(sum(runs, ({ lostVersions }) => lostVersions)).toBe(0);
});

test("promotions of an asynchronous PostgreSQL replica lose only the latest versions", () => {
  const runs = run("asynchronous");
  expect(sum(runs, ({ promotions }) => promotions)).toBeGreaterThan(SEEDS);
  expect(sum(runs, ({ lostVersions }) => lostVersions)).toBeGreaterThan(SEEDS);
});

for (const postgres of ["synchronous", "asynchronous"] as const) {
  const name = `promotions of ${postgres} replicas break no promise`;
  testSeeds(name, SIMULATIONS[postgres], { short: 0, long: 30 }, (seed) => {
    const { violations, lostVersions } = runSeed(seed, { postgres });
    if (postgres === "synchronous") expect(lostVersions).toBe(0);
    return violations;
  });
}

test("control: if a promotion ends no claims, former leaders continue to lead and write", () => {
  using _ = spyOn(PostgresLocks.prototype, "promote").mockImplementation(() => {});
  expectFound(
    [2],
    (seed) => runSeed(seed, { postgres: "synchronous" }).violations,
    /leads, though null wrote the row/,
    /wrote as a former leader/,
  );
});

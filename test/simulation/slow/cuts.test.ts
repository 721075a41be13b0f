// Each fault at each step of the calls that grant, renew or end a lock, permit, attempt or attachment.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import * as brokenClients from "../cuts/broken-clients.ts";
import * as broken from "../cuts/broken-rules.ts";
import { FAULTS } from "../cuts/faults.ts";
import { runCuts } from "../cuts/run-cuts.ts";
import { WORKLOADS, type Workload } from "../cuts/workloads.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SHOWN_CASES = 10;
const FOLLOWER = { isFirstLeader: false, postgres: true };
const LEADER = { isFirstLeader: true, postgres: true };
/** The short form runs the costly workloads with only one role of the first node. */
const ONLY_ROLE = new Map<Workload, typeof LEADER>([
  [WORKLOADS.longLock, FOLLOWER],
  [WORKLOADS.longPermit, LEADER],
  [WORKLOADS.longAttempt, FOLLOWER],
  [WORKLOADS.longSharedAttempt, FOLLOWER],
  [WORKLOADS.groupedLock, FOLLOWER],
  [WORKLOADS.groupedPermit, LEADER],
  [WORKLOADS.sharedAttempt, FOLLOWER],
  [WORKLOADS.attachment, LEADER],
  [WORKLOADS.distantAttachment, LEADER],
]);

function settingsOf(workload: Workload) {
  const both = [FOLLOWER, LEADER];
  if (LONG) return [...both, ...both.map((setting) => ({ ...setting, postgres: false }))];
  return both.filter((setting) => setting === (ONLY_ROLE.get(workload) ?? setting));
}

for (const workload of Object.values(WORKLOADS)) {
  for (const setting of settingsOf(workload)) {
    const node = setting.isFirstLeader ? "the leader" : "a follower";
    const store = setting.postgres ? "PostgreSQL" : "SQLite";
    test(`${workload.name} at ${node} on ${store}: no fault at any step breaks a promise`, () => {
      const cases = [...runCuts(workload, setting)];
      console.log(`${workload.name} at ${node} on ${store}: ${cases.length} cases`);
      const failed = cases.filter(({ violations }) => violations.length > 0);
      if (failed[0] === undefined) return;
      const shown = failed
        .slice(0, SHOWN_CASES)
        .map(({ name, violations }) => `${name}: ${violations.join("; ")}`);
      const summary = `${failed.length} cases have failed. The trace above is that of the first.`;
      throw new Error([...failed[0].trace(), summary, ...shown].join("\n"));
    });
  }
}

/** Runs cases until each expected violation is found. Returns the others. */
function missedViolations(
  workload: Workload,
  setting: typeof LEADER,
  expected: RegExp[],
  faults = FAULTS,
) {
  let missed = expected;
  for (const { violations } of runCuts(workload, setting, faults)) {
    missed = missed.filter((what) => !violations.some((each) => what.test(each)));
    if (missed.length === 0) break;
  }
  return missed;
}

test("control: if a node withdraws a stored attempt, two processes run it, and an ok is erased", () => {
  using _ = broken.withdrawStoredAttempts();
  const expected = [/hold contested at once/, /was called before/, /but the history has undefined/];
  expect(missedViolations(WORKLOADS.attempt, FOLLOWER, expected)).toEqual([]);
});

test("control: if a node releases the lock of a broken call, two holders are found", () => {
  using _ = broken.releaseLocksOfBrokenCalls();
  expect(missedViolations(WORKLOADS.freeLock, FOLLOWER, [/hold contested at once/])).toEqual([]);
});

test("control: if a node withdraws the permit of a retry, two holders are found", () => {
  using _ = broken.withdrawSharedPermits();
  expect(missedViolations(WORKLOADS.freePermit, FOLLOWER, [/hold contested at once/])).toEqual([]);
});

test("control: if a node only pretends to renew a group, two holders are found", () => {
  using _ = broken.skipGroupRenewals();
  for (const workload of [WORKLOADS.groupedLock, WORKLOADS.groupedPermit])
    expect(missedViolations(workload, FOLLOWER, [/hold contested at once/])).toEqual([]);
});

const TWO_HOLDERS = /hold contested at once/;
const BEYOND_LEASE = /caller holds contested beyond its lease/;
const SINGLES = [WORKLOADS.longLock, WORKLOADS.longPermit, WORKLOADS.longAttempt];
const GROUPS = [WORKLOADS.groupedLock, WORKLOADS.groupedPermit, WORKLOADS.longSharedAttempt];
/** The groups whose claims have a row each, which can fail by itself. */
const GROUPS_OF_ROWS = [WORKLOADS.groupedLock, WORKLOADS.longSharedAttempt];

/** Expects the violation in each workload. To save time, only the faults with this text in their names run. */
function expectFound(workloads: readonly Workload[], violation: RegExp, faultText: string): void {
  const faults = FAULTS.filter(({ name }) => name.includes(faultText));
  const missing = workloads.filter(
    (each) => missedViolations(each, FOLLOWER, [violation], faults).length > 0,
  );
  expect(missing.map(({ name }) => name)).toEqual([]);
}

test("control: if a node only pretends to renew a group of attempts, two holders are found", () => {
  using _ = broken.skipRunRenewals();
  expectFound([WORKLOADS.longSharedAttempt], TWO_HOLDERS, "");
});

test("control: if a node marks an attempt as undelivered without a condition, an ok is erased", () => {
  using _ = broken.markWithoutCondition();
  expectFound([WORKLOADS.attempt], /returned, but the history has/, "from its next read");
});

test("control: if a node reports a failed renewal as a success, two holders are found", () => {
  using _ = broken.hideFailedRenewals();
  expectFound(GROUPS_OF_ROWS, TWO_HOLDERS, "the database fails");
});

test("control: if a client takes a failed renewal for a success, two holders are found", () => {
  using _ = brokenClients.ignoreFailedRenewals();
  expectFound(GROUPS_OF_ROWS, TWO_HOLDERS, "the database fails");
});

test("control: if a client counts a lease from the response, work beyond the lease is found", () => {
  using _ = brokenClients.countFromResponses();
  expectFound([...SINGLES, ...GROUPS], BEYOND_LEASE, "the response is late");
});

test("control: if an ended claim stays in its group, its renewal is found", () => {
  using _ = brokenClients.keepEndedClaims();
  expectFound(GROUPS, /has the ended contested/, "");
});

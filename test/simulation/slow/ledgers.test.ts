// Named alarms and calls with an id, under the faults of states.test.ts. Here the network also duplicates calls.
import { expect, setDefaultTimeout, test } from "bun:test";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import * as broken from "../states/broken-rules.ts";
import { runLedgerSeed } from "../states/ledger-seed.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds with faults in a control's run. */
const SHORT_MS = 6_000;

testSeeds(
  "named alarms and calls with an id break no promise under faults",
  "ledgers",
  { short: 0, long: 100 },
  (seed) => runLedgerSeed(seed).violations,
);

test("two runs break no promise, and cover alarms and unknown outcomes", () => {
  const runs = [1, 2].map((seed) => cleanRun("ledgers", runLedgerSeed(seed, 12_000)).counts);
  for (const { replied, settled, fired } of runs) {
    expect(replied).toBeGreaterThan(100);
    expect(settled).toBeGreaterThan(0);
    expect(fired).toBeGreaterThan(30);
  }
});

test.each([
  ["the leader misses named alarms", broken.missNamedAlarms, 1, /^49 not on time/],
  ["removed names stay", broken.keepRemovedNames, 1, /^49 misfired/],
  ["names share one alarm", broken.shareOneAlarm, 1, /^49 lost/],
  ["owners ignore ids", broken.ignoreCallIds, 1, /^50 doubled/],
  ["a result is stored before its step", broken.recordCallsFirst, 841, /^50 lost/],
])("control: if %s, the checkers find it", (_, breakRule, seed, expected) => {
  using _broken = breakRule();
  expectFound([seed], (each) => runLedgerSeed(each, SHORT_MS).violations, expected);
});

const runWithOperators = (seed: number, faultsMs?: number) =>
  runLedgerSeed(seed, faultsMs, "calls and operators");

testSeeds(
  "operators' retries, sets and cancellations under faults double no alarm, and lose none",
  "ledgerOperators",
  { short: 0, long: 100 },
  (seed) => runWithOperators(seed).violations,
);

test.each([1, 2])("run %d with operators breaks no promise, and meets running attempts", (seed) => {
  const { operated } = cleanRun("ledgerOperators", runWithOperators(seed, 10_000));
  expect(operated?.changed).toBeGreaterThan(20);
  expect(operated?.retried).toBeGreaterThan(5);
  expect(operated?.metAttempt).toBeGreaterThan(0);
});

test.each([
  ["writes back stale alarms", broken.editStaleAlarms, /^49 doubled by an operator/],
  ["misses the named alarms", broken.editWithoutNamedRow, /^49 lost by an operator/],
  ["makes waiting alarms due", broken.editAlarmsToNow, /^49 misfired/],
])("control: if an operator's change %s, the checkers find it", (_, breakRule, expected) => {
  using _broken = breakRule();
  expectFound([1], (seed) => runWithOperators(seed, SHORT_MS).violations, expected);
});

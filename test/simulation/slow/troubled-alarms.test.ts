// Healthy alarms beside alarms that block, hang and crash, and beside planned stops. All clocks agree.
import { expect, setDefaultTimeout, test } from "bun:test";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import * as broken from "../states/broken-rules.ts";
import { runTroubleSeed } from "../states/trouble-seed.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

testSeeds(
  "the trouble of other keys fails no healthy alarm, and no message passes a due one",
  "troubledAlarms",
  { short: 0, long: 120 },
  (seed) => runTroubleSeed(seed).violations,
);

test("six runs break no promise, and cover each trouble in the node and in a process", () => {
  const runs = [1, 2, 3, 4, 5, 6].map((seed) => cleanRun("troubledAlarms", runTroubleSeed(seed)));
  expect(runs.map(({ counts }) => counts.crashes >= 3)).toEqual([
    true,
    false,
    false,
    true,
    false,
    false,
  ]);
  expect(runs.reduce((sum, { counts }) => sum + counts.alarmsFirst, 0)).toBeGreaterThan(20);
});

test.each([
  ["messages do not give way", broken.overtakeAlarms, 4, [/^47 overtaken/]],
  ["alarms have no limits", broken.dropAlarmLimits, 6, [/^48 no room/, /^48 over the limit/]],
  ["deciding attempts run beside others", broken.shareDecidingAttempts, 4, [/^48 charged/]],
  ["planned stops count", broken.chargePlannedStops, 242, [/^48 charged/]],
  ["no crash decides", broken.excuseCrashes, 4, [/^48 not failed/]],
])("control: if %s, the checkers find it", (_, breakRule, seed, expected) => {
  using _broken = breakRule();
  expectFound([seed], (each) => runTroubleSeed(each).violations, ...expected);
});

// Nodes run the handlers in odd seeds, and attached processes in even seeds. After the faults the wall clocks jump
// ahead until each alarm has fired or failed, so these runs do not check how late an alarm is. An early alarm is
// excused within 35 s of a backward jump of its owner's clock, and the network duplicates no message to a key. Few
// seeds need the fence: scenarios/late-steps.test.ts makes that race on purpose.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { StepHistory } from "../../kit/histories/step-history.ts";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import * as broken from "../states/broken-rules.ts";
import { OWNER_FAULT_KINDS } from "../states/faults.ts";
import { runStateSeed, type StateRun } from "../states/run-seed.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { FAULT_KINDS } from "../world/faults.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds with faults in a control's run. */
const SHORT_MS = 6_000;

testSeeds(
  "keys with a state and an alarm break no promise under faults, and work again afterwards",
  "states",
  { short: 0, long: 300 },
  (seed) => runStateSeed(seed).violations,
);

test("four runs break no promise, and cover the faults, steps, alarms, direct writes and trimming", () => {
  const runs = [1, 12, 20, 27].map((seed) => cleanRun("states", runStateSeed(seed)));
  const total = (of: (run: StateRun) => number) => runs.reduce((sum, run) => sum + of(run), 0);
  const count = <List extends keyof StepHistory>(
    list: List,
    is: (each: StepHistory[List][number]) => boolean,
  ) => total(({ history }) => [...history[list]].filter(is).length);
  expect(count("messages", ({ outcome }) => outcome === "replied")).toBeGreaterThan(400);
  for (const outcome of ["rejected", "not done", "unknown"])
    expect(count("messages", (message) => message.outcome === outcome)).toBeGreaterThan(30);
  expect(total(({ chains }) => chains)).toBeGreaterThan(5);
  expect(count("runs", ({ message }) => message === undefined)).toBeGreaterThan(100);
  expect(count("ends", ({ alarm }) => alarm === "failed")).toBeGreaterThan(0);
  expect(
    count("commits", ({ isDirect, writer }) => isDirect === true && writer !== ""),
  ).toBeGreaterThan(20);
  expect(
    count("commits", ({ isDirect, writer }) => isDirect === true && writer === ""),
  ).toBeGreaterThan(20);
  expect(total(({ versions }) => versions.seen)).toBeGreaterThan(500);
  expect(total(({ versions }) => versions.trimmed)).toBeGreaterThan(0);
  expect(total(({ versions }) => versions.skipped)).toBeGreaterThan(0);
  const kinds = [...FAULT_KINDS, ...OWNER_FAULT_KINDS, "process crash", "process pause"];
  expect(kinds.filter((kind) => !runs.some(({ faults }) => faults.has(kind)))).toEqual([]);
});

// Few seeds show this, so scenarios/late-steps.test.ts also makes the race on purpose.
test("control: if commits have no fence, the checkers find one that lands behind the next owner's step", () => {
  using _ = broken.dropFences();
  expectFound([563, 367, 61], (seed) => runStateSeed(seed).violations, /^41 overlap/);
});

test.each([
  ["owners reply from their cache", broken.trustCache, 125, [/^41 stale/]],
  [
    "owners reply before the commit",
    broken.replyBeforeCommit,
    1,
    [/^41 overlap/, /^42 reply before/],
  ],
  ["commits check no versions", broken.dropVersions, 1, [/^42 lost/, /^46 replaced alarm/]],
  ["state and alarm have two commits", broken.splitCommits, 1, [/^42 not together/]],
  ["a state is written twice", broken.commitStatesTwice, 1, [/^43 wrong version/]],
  ["watches skip versions", broken.skipWatchedVersions, 1, [/^43 not watched/]],
  ["rejected steps are stored", broken.storeRejectedSteps, 1, [/^44 rejected step stored/]],
  ["a rejection loses its text", broken.dropRejectionTexts, 1, [/^44 wrong answer/]],
  ["a stored commit counts as refused", broken.denySomeCommits, 1, [/^45 doubled/]],
  ["owners ring by the leader's clock", broken.trustNotices, 1, [/^46 early/]],
  ["the leader misses new alarms", broken.missNewAlarms, 1, [/^46 never rang/]],
])("control: if %s, the checkers find it", (_, breakRule, seed, expected) => {
  using _broken = breakRule();
  expectFound([seed], (each) => runStateSeed(each, SHORT_MS).violations, ...expected);
});

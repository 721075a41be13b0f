// A negative control for each promise of activities. Each breaks one rule of the product, in the smallest run that shows it.
// The remaining checks get a history that is changed afterwards.
import { expect, setDefaultTimeout, test } from "bun:test";
import { ACTIVITY_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import type { Version } from "../../kit/histories/table-history.ts";
import { LONG } from "../../kit/long.ts";
import * as broken from "../activities/broken-rules.ts";
import { activityViolations } from "../activities/checks/activity-checks.ts";
import {
  ATTEMPT_BEGINS,
  CUT_ACTIVITIES,
  type CutActivities,
  QUICK,
  SLOW,
  starting,
} from "../activities/cut-activities.ts";
import { CUT_FAULTS } from "../activities/cut-faults.ts";
import { type ActivityHistory, type Attempt, PREFIX, type StepRun } from "../activities/history.ts";
import type { Plan } from "../activities/order-actor.ts";
import { runActivities } from "../activities/run-cuts.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** The fault, by its name, comes when the first attempt begins. */
type Control = [
  rule: string,
  breakRule: () => Disposable,
  expected: RegExp,
  activities: CutActivities,
  fault?: string,
];

const CANCELED = CUT_ACTIVITIES["a canceled activity"];
const RETRIED = starting({ ...QUICK, runs: ["throw", "return"] });
const RENDER: Plan = { name: "render", workMs: 2_000, runs: ["return"] };
const POISON: Plan = { ...QUICK, runs: ["kill"] };
const DELETION = "a call deletes the actor";

const CONTROLS: Control[] = [
  [
    "a start is stored without its step",
    broken.startWithoutState,
    /^no stored start: .* has run/,
    starting(QUICK),
  ],
  [
    "a step's cancellation is not stored",
    broken.dropCancellations,
    /^ran after its cancellation/,
    { ...RETRIED, cancelAfterMs: 100 },
  ],
  ["steps wait for attempts", broken.holdStepsDuringAttempts, /^call held up/, CANCELED],
  [
    "a worker ignores a lost lock",
    broken.ignoreLostLocks,
    /^overlap/,
    starting(SLOW),
    "the worker loses its requests",
  ],
  [
    "a write ignores its fence",
    broken.ignoreFences,
    /^stale write/,
    starting({ ...SLOW, ignoresSignal: true }),
    "the worker pauses",
  ],
  ["attempts share a fence", broken.repeatFences, /^no greater fence/, RETRIED],
  [
    "a large input is changed",
    broken.truncateLargeInputs,
    /^other input/,
    CUT_ACTIVITIES["a quick activity with a large input"],
  ],
  ["`done` leaves its activity stored", broken.keepEndedActivity, /^ended twice/, starting(QUICK)],
  [
    "a throw in `done` drops the result",
    broken.dropResultAtThrow,
    /^computed again/,
    starting({ ...QUICK, endingThrows: 1 }),
  ],
  [
    "attempts have no limit",
    broken.ignoreAttemptLimit,
    /^over the limit/,
    starting({ ...QUICK, runs: ["throw", "throw", "throw", "return"] }),
  ],
  ["a retry has no pause", broken.skipBackOff, /^no back-off/, RETRIED],
  ["a close counts", broken.countInterruptions, /^charged/, starting(SLOW), "the worker closes"],
  [
    "an outage counts",
    broken.countInterruptions,
    /^charged/,
    starting(SLOW),
    "the database refuses all calls",
  ],
  ["no worker learns of a cancellation", broken.withholdCancellations, /^late signal/, CANCELED],
  [
    "a canceled attempt's result is dropped",
    broken.dropResultsOfCanceled,
    /^lost result/,
    { ...starting({ ...RENDER, ignoresSignal: true }), cancelAfterMs: 200 },
  ],
  ["`failed` learns of no attempt", broken.forgetBegunAttempts, /^had begun/, CANCELED],
  [
    "a deletion leaves the activities",
    broken.rememberMarkers,
    /^created again/,
    starting(RENDER),
    DELETION,
  ],
  [
    "a new leader signals attempts",
    broken.signalAttemptsAtFailover,
    /^interrupted/,
    starting(SLOW),
    "the leader is killed",
  ],
  ["a waiting activity is rewritten", broken.rewriteWaitingActivities, /^written while/, RETRIED],
  [
    "the leader ignores capacities",
    broken.ignoreCapacities,
    /^over maxConcurrent/,
    starting(RENDER, RENDER),
  ],
  [
    "names share a capacity",
    broken.shareCapacities,
    /^late attempt/,
    { order: { start: [RENDER], alarm: { ms: 100, order: { start: [QUICK] } } } },
  ],
  ["no activity is blamed for a crash", broken.blameNoCrash, /^not stopped/, starting(POISON)],
  [
    "a crash stops all running activities",
    broken.stopAtFirstCrash,
    /^stopped without a cause/,
    starting(RENDER, POISON),
  ],
  ["activities without an actor stay", broken.keepOrphans, /^left behind/, RETRIED, DELETION],
  [
    "a marker has a wrong count",
    broken.miscountActivities,
    /^wrong marker/,
    starting(QUICK, QUICK),
  ],
];

for (const [rule, breakRule, expected, activities, faultName] of CONTROLS) {
  test(`control: if ${rule}, the checkers find it`, () => {
    const fault = CUT_FAULTS.find(({ name }) => name === faultName);
    const cut =
      fault === undefined ? null : { fault, isPoint: (line: string) => ATTEMPT_BEGINS.test(line) };
    if (LONG) expect(runActivities(activities, cut).violations).toEqual([]);
    using _broken = breakRule();
    expect(runActivities(activities, cut).violations).toContainEqual(
      expect.stringMatching(expected),
    );
  });
}

/** The history of an activity whose second attempt returns, with the parts that the changes need. */
interface Parts {
  readonly history: ActivityHistory;
  readonly attempts: [Attempt, Attempt];
  readonly done: StepRun;
  /** The versions of the activity's row: waiting, running, retrying, running, ending and deleted. */
  readonly rows: [Version, Version, Version, Version, Version, Version];
  readonly states: [Version, Version];
}

const { assign } = Object;

function withDeletedState({ history, states: [first] }: Parts, at: number): void {
  const versions = history.versions.toSpliced(history.versions.indexOf(first) + 1, 0, {
    ...first,
    mark: "deleted",
    at,
  });
  assign(history, { versions });
}

const CHANGES: [label: string, change: (parts: Parts) => unknown][] = [
  ["started apart from its step", ({ rows }) => assign(rows[0], { commit: rows[0].commit + 1 })],
  ["no stored attempt", ({ attempts }) => assign(attempts[1], { token: attempts[1].token + 1 })],
  ["not counted", ({ attempts }) => assign(attempts[1], { number: 1 })],
  ["ran after its end", ({ attempts }) => assign(attempts[0], { ending: "rejected" })],
  [
    "begun in a close",
    ({ attempts }) => assign(attempts[1].worker, { closedAt: attempts[0].endedAt }),
  ],
  ["ran after its actor's deletion", (parts) => withDeletedState(parts, parts.attempts[0].endedAt)],
  ["in another life", (parts) => withDeletedState(parts, parts.done.at)],
  ["created again", (parts) => withDeletedState(parts, parts.done.at)],
  ["lost state", (parts) => withDeletedState(parts, parts.done.at)],
  ["result not stored first", ({ rows, done }) => assign(rows[4], { at: done.at + 1 })],
  ["wrong result", ({ attempts }) => assign(attempts[1], { result: "another" })],
  ["late step", ({ done }) => assign(done, { at: done.at + 2_000 })],
  ["ended apart from its step", ({ rows }) => assign(rows[5], { commit: rows[5].commit + 1 })],
  ["lost", ({ states }) => assign(states[1], { value: states[0].value })],
  ["row created again", ({ rows }) => assign(rows[2], { mark: "deleted" })],
  [
    "failed without a cause",
    ({ done }) =>
      assign(done.ended as object, { failure: { reason: "exhausted", hasBegun: true } }),
  ],
  ["left behind", ({ history }) => assign(history, { heldLocks: ["a lock"] })],
];

test("control: the checkers find each change of a clean history", () => {
  const clean = runActivities(RETRIED, null);
  expect(clean.violations).toEqual([]);
  const missed = CHANGES.filter(([label, change]) => {
    const history = structuredClone(clean.history);
    const versionsOf = (root: string) => history.versions.filter(({ key }) => key.startsWith(root));
    const { attempts, steps } = history;
    change({
      history,
      attempts,
      done: steps[1],
      rows: versionsOf(ACTIVITY_ROWS),
      states: versionsOf(PREFIX),
    } as Parts);
    return !activityViolations(history).some((violation) => violation.startsWith(`${label}:`));
  });
  expect(missed.map(([label]) => label)).toEqual([]);
});

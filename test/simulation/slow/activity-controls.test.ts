// A negative control for each promise of activities. Each breaks one rule of the product, in the smallest run that shows it.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import * as broken from "../activities/broken-rules.ts";
import {
  ATTEMPT_BEGINS,
  CUT_ACTIVITIES,
  type CutActivities,
  QUICK,
  SLOW,
  starting,
} from "../activities/cut-activities.ts";
import { CUT_FAULTS } from "../activities/cut-faults.ts";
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

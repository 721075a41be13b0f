// Actors on workers behind a balancer, with the workloads and checkers of states.test.ts, ledgers.test.ts and
// troubled-alarms.test.ts, and with queued calls.
import { expect, setDefaultTimeout, test } from "bun:test";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import { runLedgerSeedOnWorkers } from "../states/ledger-seed.ts";
import { runTroubleSeedOnWorkers } from "../states/trouble-seed.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { runBacklogSeed } from "../workers/backlog-seed.ts";
import * as brokenInbox from "../workers/broken-inbox-rules.ts";
import * as broken from "../workers/broken-rules.ts";
import { WORKER_FAULT_KINDS } from "../workers/faults.ts";
import { runRolloutSeed } from "../workers/rollout-seed.ts";
import { runWorkerSeed } from "../workers/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds with faults in a control's run. */
const SHORT_MS = 8_000;

const steps = (seed: number) => runWorkerSeed(seed).violations;
const shortSteps = (seed: number) => runWorkerSeed(seed, SHORT_MS).violations;
const rollouts = (seed: number) => runRolloutSeed(seed).violations;
const troubles = (seed: number) => runTroubleSeedOnWorkers(seed).violations;
const backlogs = (seed: number) => runBacklogSeed(seed).violations;
const ledgers = (seed: number) => runLedgerSeedOnWorkers(seed).violations;

testSeeds(
  "steps and queued calls on workers break no promise under faults, and leave nothing behind",
  "workerSteps",
  { short: 0, long: 240 },
  steps,
);
testSeeds(
  "rollouts of workers and nodes fail no call, and no attempt counts",
  "workerRollouts",
  { short: 0, long: 120 },
  rollouts,
);
testSeeds(
  "named alarms and calls with an id on workers break no promise under faults",
  "workerLedgers",
  { short: 1, long: 60 },
  ledgers,
);
testSeeds(
  "the trouble of other keys in a worker fails no healthy alarm or queued call, and no message passes a due one",
  "workerTroubles",
  { short: 3, long: 60 },
  troubles,
);
testSeeds(
  "a backlog of queued calls runs as soon as its service has all methods",
  "workerBacklogs",
  { short: 1, long: 120 },
  backlogs,
);

test("equal seeds with workers give equal histories", () => {
  const hashOf = (seed: number) => runWorkerSeed(seed, 4_000).traceHash;
  expect(hashOf(1)).toBe(hashOf(1));
});

test("six runs break no promise, and cover the faults of workers, replies, alarms, the ends of queued calls and steps beside aborted ones", () => {
  const runs = [2, 3, 4, 5, 6, 7].map((seed) => cleanRun("workerSteps", runWorkerSeed(seed)));
  const messages = runs.flatMap(({ history }) => history.messages);
  const alarms = runs.flatMap(({ history }) => history.runs.filter(({ message }) => !message));
  expect(messages.filter(({ outcome }) => outcome === "replied").length).toBeGreaterThan(400);
  expect(runs.reduce((sum, { chains }) => sum + chains, 0)).toBeGreaterThan(5);
  expect(alarms.length).toBeGreaterThan(100);
  expect(runs.some(({ besideAborted }) => besideAborted > 0)).toBe(true);
  const queued = runs.map((run) => run.queued);
  expect(queued.reduce((sum, { done }) => sum + done, 0)).toBeGreaterThan(400);
  const kinds = [
    "rejected",
    "discarded",
    "rolledBack",
    "repeated",
    "late",
    "crash",
    "hang",
  ] as const;
  expect(kinds.filter((kind) => queued.every((counts) => counts[kind] === 0))).toEqual([]);
  const isSeen = (kind: string) => runs.some(({ faults }) => faults.has(kind));
  expect(WORKER_FAULT_KINDS.filter((kind) => !isSeen(kind))).toEqual([]);
});

test("four rollouts fail no call, and interrupt slow steps", () => {
  const runs = [1, 2, 5, 6].map((seed) => cleanRun("workerRollouts", runRolloutSeed(seed)).counts);
  for (const { replied, alarms, queued } of runs)
    expect([replied > 100, alarms > 20, queued > 30]).toEqual([true, true, true]);
  expect(runs.some(({ interrupted }) => interrupted > 0)).toBe(true);
});

test.each([
  [
    "a worker of any prefix ends the wait for one",
    broken.awaitWorkersOfAnyPrefix,
    troubles,
    1,
    /^47 overtaken/,
  ],
  ["a deciding attempt shares its worker", broken.shareReservedWorkers, troubles, 1, /^48 charged/],
  [
    "only the owners count attempts",
    broken.countAttemptsByOwner,
    troubles,
    3,
    /^48 over the limit/,
  ],
  [
    "an owner expects the newest version from each worker",
    broken.expectNewestVersion,
    rollouts,
    2,
    /^36 failed call/,
  ],
  ["a planned stop counts as a crash", broken.chargePlannedStops, rollouts, 2, /^36 failed call/],
  ["a worker's end moves shards", broken.moveShardsWithWorkers, shortSteps, 2, /has moved a shard/],
  [
    "a cancellation's timer outlasts its step",
    broken.keepCancelTimers,
    shortSteps,
    2,
    /^left behind: timers/,
  ],
  [
    "an owner waits for a lost response for ever",
    broken.awaitLostResponses,
    steps,
    685,
    /^left behind: steps/,
  ],
  [
    "a reservation outlasts its attempt",
    broken.keepReservations,
    steps,
    2,
    /^left behind: reservations/,
  ],
])("control: if %s, the checkers find it", (_, breakRule, violationsOf, seed, expected) => {
  using _broken = breakRule();
  expectFound([seed], violationsOf, expected);
});

test.each([
  [
    "a call is deleted after its commit",
    brokenInbox.deleteAfterCommit,
    shortSteps,
    3,
    [/^51 survived its removal/],
  ],
  [
    "a call is deleted before its commit",
    brokenInbox.deleteBeforeCommit,
    shortSteps,
    3,
    [/^51 lost/],
  ],
  [
    "the next call passes a failed one",
    brokenInbox.passFailedCalls,
    shortSteps,
    2,
    [/^51 out of order/, /^51 began early/],
  ],
  [
    "nodes see uncommitted calls",
    brokenInbox.readUncommittedCalls,
    shortSteps,
    2,
    [/^51 survived its rollback/, /^51 ran uncommitted/],
  ],
  [
    "a call runs without its key's turn",
    brokenInbox.runWithoutTurn,
    shortSteps,
    2,
    [/^(41 overlap|18 no signal)/],
  ],
  [
    "only the periodic sweep finds missed keys",
    brokenInbox.omitRequestedSweeps,
    shortSteps,
    126,
    [/^51 stalled/],
  ],
  ["owners ignore all sweeps", brokenInbox.ignoreSweeps, shortSteps, 126, [/^51 stuck/]],
  ["no attempt is taken back", brokenInbox.keepBegunAttempts, rollouts, 2, [/^51 charged/]],
  [
    "a deciding attempt shares its worker",
    broken.shareReservedWorkers,
    troubles,
    1,
    [/^51 charged/],
  ],
  ["no crash decides", broken.hideLoneCrashes, troubles, 1, [/^51 not stopped/]],
  ["a probe wakes no resting calls", brokenInbox.wakeNoRestingCalls, backlogs, 68, [/^51 stalled/]],
])(
  "control of queued calls: if %s, the checkers find it",
  (_, breakRule, violationsOf, seed, expected) => {
    using _broken = breakRule();
    expectFound([seed], violationsOf, ...expected);
  },
);

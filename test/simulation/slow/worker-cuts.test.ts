// Each fault of a worker or a node at each point of a step's way, from the owner through the home to the worker and back. The
// short form gives each fault one point in each test.
import { setDefaultTimeout, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import * as brokenInbox from "../workers/broken-inbox-rules.ts";
import * as broken from "../workers/broken-rules.ts";
import { cutFaultsOf } from "../workers/cut-faults.ts";
import type { CutLayout, CutStep } from "../workers/cut-story.ts";
import { expectCleanCuts, expectCutFinds, type WorkerCut } from "../workers/cut-cases.ts";
import { listWorkerCuts } from "../workers/run-cuts.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const APART: CutLayout = { name: "the leader forwards", forwarder: 0, owner: 1, home: 2 };
const TOGETHER: CutLayout = {
  name: "the leader is owner and home",
  owner: 0,
  home: 0,
  forwarder: 1,
};
const LEADING_HOME: CutLayout = { name: "the leader is the home", home: 0, owner: 1, forwarder: 2 };
/** A slow handler outlasts the move of its key. Its way back is that of a quick one, and is not cut. */
const STEPS = {
  "a quick message": { kind: "message", workMs: 20 },
  "a slow message": { kind: "message", workMs: 3 * LEASE_MS },
  "a quick alarm": { kind: "alarm", workMs: 20 },
  "a slow alarm": { kind: "alarm", workMs: 3 * LEASE_MS },
  "a quick queued call": { kind: "queued call", workMs: 20 },
  "a slow queued call": { kind: "queued call", workMs: 3 * LEASE_MS },
} as const satisfies Record<string, CutStep>;
type StepName = keyof typeof STEPS;

const SHORT_FORM: [CutLayout, StepName][] = [
  [APART, "a quick message"],
  [APART, "a slow alarm"],
  [TOGETHER, "a slow message"],
  [APART, "a quick queued call"],
];
const LONG_FORM = [APART, TOGETHER, LEADING_HOME].flatMap((layout) =>
  (Object.keys(STEPS) as StepName[]).map((name): [CutLayout, StepName] => [layout, name]),
);

/** The cases of each fault that has this text in its name. */
function cutsOf(layout: CutLayout, name: StepName, faultText = ""): WorkerCut[][] {
  const faults = cutFaultsOf(layout).filter((fault) => fault.name.includes(faultText));
  return listWorkerCuts(layout, STEPS[name], faults, name.includes("slow"));
}

for (const [layout, name] of LONG ? LONG_FORM : SHORT_FORM) {
  test(`${name}, where ${layout.name}: no fault at any point breaks a promise`, () => {
    const cases = cutsOf(layout, name).flatMap((ofFault, index) =>
      LONG ? ofFault : (ofFault.at(-1 - (index % ofFault.length)) as WorkerCut),
    );
    expectCleanCuts(`${name}, where ${layout.name}`, cases);
  });
}

test.each([
  [
    "a home keeps the steps of a silent owner",
    broken.keepStepsOfSilentOwners,
    "owner pauses",
    /^18 no signal/,
  ],
  [
    "an owner does not wait for a lost home's lease",
    broken.skipLeaseOfLostHome,
    "home pauses",
    /^18 no signal/,
  ],
  [
    "only the stream carries a cancellation",
    broken.omitCancellationsInRenewals,
    "holds back all streams, while the key's node pauses",
    /^18 no signal/,
  ],
  ["a planned stop counts as a crash", broken.chargePlannedStops, "home stops", /^48 charged/],
  [
    "a worker's end moves shards",
    broken.moveShardsWithWorkers,
    "worker closes",
    /has moved a shard/,
  ],
  ["a home frees no slot", broken.keepSlots, "worker loses its stream", /^left behind: slots/],
])("control: if %s, a cut finds it", (_, breakRule, faultText, expected) => {
  expectCutFinds(cutsOf(APART, "a slow alarm", faultText), breakRule, expected);
});

test.each([
  [
    "a call is deleted after its commit",
    brokenInbox.deleteAfterCommit,
    "a quick queued call",
    "owner is killed",
    /^51 stored 2 times/,
  ],
  [
    "no attempt is taken back",
    brokenInbox.keepBegunAttempts,
    "a slow queued call",
    "owner stops",
    /^51 charged/,
  ],
] as const)(
  "control of queued calls: if %s, a cut finds it",
  (_, breakRule, step, faultText, expected) => {
    expectCutFinds(cutsOf(APART, step, faultText), breakRule, expected);
  },
);

// Pure and plain actors with many concurrent callers, under the faults of states.test.ts and workers.test.ts.
import { expect, setDefaultTimeout, test } from "bun:test";
import * as broken from "../chains/broken-rules.ts";
import { runCalmSeed, runChainSeed, runFloodSeed, runKillSeed } from "../chains/run-seed.ts";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import {
  denySomeCommits,
  dropVersions,
  replyBeforeCommit,
  trustCache,
} from "../states/broken-rules.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds with calls in a short run. */
const SHORT_MS = 4_000;

const faults = (seed: number) => runChainSeed(seed).violations;
const shortFaults = (seed: number) => runChainSeed(seed, SHORT_MS).violations;
const calm = (seed: number) => runCalmSeed(seed).violations;
const shortCalm = (seed: number) => runCalmSeed(seed, SHORT_MS / 2).violations;
const flood = (seed: number) => runFloodSeed(seed).violations;
const kills = (seed: number) => runKillSeed(seed).violations;
const oneKill = (seed: number) => runKillSeed(seed, 1).violations;

testSeeds("chains break no promise under faults", "chains", { short: 0, long: 180 }, faults);
testSeeds(
  "without faults, chains keep all their rules",
  "calmChains",
  { short: 0, long: 36 },
  calm,
);
testSeeds(
  "a flood of calls exceeds no bound of a chain",
  "chainFloods",
  { short: 3, long: 3 },
  flood,
);
testSeeds(
  "a call that kills its worker fails no other call of its chain",
  "chainKills",
  { short: 0, long: 30 },
  kills,
);

test.each([
  ["nodes", 3],
  ["sidecars' processes", 1],
  ["workers", 14],
])("a run on %s breaks no promise, and covers chains, alarms and all verdicts", (_, seed) => {
  const { history, chains } = cleanRun("chains", runChainSeed(seed));
  const { runs, calls, commits } = history;
  expect(chains).toBeGreaterThan(10);
  expect(runs.filter(({ call }) => call === null).length).toBeGreaterThan(5);
  const versions = new Set(commits.map(({ writer }) => writer));
  expect(runs.filter(({ saw }) => saw !== "" && !versions.has(saw)).length).toBeGreaterThan(20);
  const outcomes = calls.flatMap(({ sendings }) => sendings.map(({ outcome }) => outcome));
  expect(new Set(outcomes).size).toBe(5);
});

test.each([
  ["nodes", 3],
  ["sidecars' processes", 1],
  ["workers, of which one ignores followers", 8],
])("a run without faults on %s breaks no rule, and covers each kind of call", (_, seed) => {
  const { runs, calls, activities } = cleanRun("calmChains", runCalmSeed(seed, SHORT_MS)).history;
  expect(new Set(runs.map(({ verb }) => verb)).size).toBe(11);
  expect(calls.some(({ isNested }) => isNested)).toBe(true);
  expect(new Set(activities.map(({ status }) => status)).size).toBe(2);
});

test("a run with calls that kill their workers breaks no promise, and has chains that die", () => {
  const { runs } = cleanRun("chainKills", runKillSeed(1)).history;
  const fatal = new Set(runs.filter(({ verb }) => verb === "kill").map(({ delivery }) => delivery));
  expect(runs.some(({ verb, delivery }) => verb !== "kill" && fatal.has(delivery))).toBe(true);
});

type Control = [
  brokenRule: string,
  breakRule: () => Disposable,
  violationsOf: (seed: number) => readonly string[],
  seed: number,
  ...expected: RegExp[],
];

/** In groups, by the rules of "Chains" in src/actors/DESIGN.md. */
const CONTROLS: Control[] = [
  ["verdicts leave before the commit", replyBeforeCommit, shortCalm, 3, /^42 verdict before/],
  ["a plain actor's chain passes a change", broken.treatAllAsPure, shortCalm, 3, /^41 unstored/],
  ["a failed step's state is passed on", broken.passOnRejectedStates, shortCalm, 3, /^42 failed/],
  ["a large step fails its chain", broken.failChainsOfLargeSteps, shortCalm, 603, /^innocent/],

  ["an id joins a chain twice", broken.joinRepeatedIds, shortCalm, 63, /^50 /],
  ["a chain reads one record", broken.readFirstRecord, shortCalm, 63, /^50 /],
  ["a chain stores one record", broken.storeFirstRecord, shortCalm, 3, /^50 /],

  ["followers overtake a due alarm", broken.overtakeAlarms, shortFaults, 483, /^47 overtaken/],
  ["a chain passes its own due alarm", broken.passOwnAlarms, shortCalm, 3, /^47 passed own/],

  ["a chain stores one start", broken.storeFirstStart, shortCalm, 3, /^52 activity not in/],
  ["a chain cannot cancel its own start", broken.keepOwnStarts, shortCalm, 3, /^54 activity/],
  [
    "activities commit later",
    broken.commitActivitiesLater,
    shortCalm,
    3,
    /^52 activity without/,
    /^54 /,
  ],

  ["a chain passes a deletion", broken.passDeletions, shortCalm, 3, /^passed deletion/],
  ["a nested call joins a chain", broken.joinNestedCalls, shortCalm, 3, /^chained nested/],
  ["calls overtake an operator's", broken.overtakeOperators, shortCalm, 3, /^operator overtaken/],

  ["the calls of a dead chain rejoin", broken.rerunAsChain, oneKill, 1, /^killed too often/],
  ["all calls of a dead chain fail", broken.failDeadChains, oneKill, 1, /^innocent/],

  ["a chain overwrites a direct write", dropVersions, shortCalm, 123, /^42 lost/],
  ["a chain's reads trust the cache", trustCache, shortCalm, 3, /^41 stale/],
  ["a refused chain counts as stored", broken.ignoreRefusedCommits, shortCalm, 3, /^42 unstored/],
  ["a stored chain counts as refused", denySomeCommits, shortCalm, 3, /^45 doubled/],
  ["followers of an unknown outcome run again", broken.rerunUnknownFollowers, shortCalm, 3, /^45 /],

  ["a joined call gets `moved`", broken.failJoinedCalls, faults, 3, /^45 (doubled|not done)/],
  ["an ended call begins", broken.ignoreFollowersDeadlines, flood, 3, /^begun after/],
  ["a chain has no bound in time", broken.dropTimeBound, flood, 3, /^too long/],
  [
    "an owner offers all calls",
    broken.offerAllCalls,
    flood,
    3,
    /^too many calls/,
    /^too large mes/,
  ],
  ["a chain's replies have no bound", broken.dropReplyBound, flood, 3, /^too large replies/],

  [
    "a worker gets a method that it lacks",
    broken.followInAnyWorker,
    shortCalm,
    2,
    /^innocent.*no method/,
  ],
  [
    "an owner expects chains of 0.11.0",
    broken.assumeFollowersRan,
    shortCalm,
    8,
    /^44 wrong answer/,
  ],
];

test.each(CONTROLS)(
  "control: if %s, the checkers find it",
  (_, breakRule, violationsOf, seed, ...expected) => {
    using _broken = breakRule();
    expectFound([seed], violationsOf, ...expected);
  },
);

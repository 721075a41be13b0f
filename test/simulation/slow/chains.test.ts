// Pure and plain actors with many concurrent callers, under the faults of states.test.ts and workers.test.ts.
import { expect, setDefaultTimeout, test } from "bun:test";
import * as broken from "../chains/broken-rules.ts";
import { runChainSeed, runKillSeed } from "../chains/run-seed.ts";
import { expectFound } from "../control.ts";
import { cleanRun, testSeeds } from "../seeds.ts";
import { denySomeCommits, replyBeforeCommit } from "../states/broken-rules.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds with faults in a control's run. */
const SHORT_MS = 4_000;

const faults = (seed: number) => runChainSeed(seed).violations;
const shortFaults = (seed: number) => runChainSeed(seed, SHORT_MS).violations;
const kills = (seed: number) => runKillSeed(seed).violations;
const oneKill = (seed: number) => runKillSeed(seed, 1).violations;

testSeeds("chains break no promise under faults", "chains", { short: 0, long: 180 }, faults);
testSeeds(
  "a call that kills its worker fails no other call of its chain",
  "chainKills",
  { short: 0, long: 30 },
  kills,
);

test.each([
  ["nodes", 3],
  ["sidecars' processes", 1],
  ["workers", 2],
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

test("a run with calls that kill their workers breaks no promise, and has chains that die", () => {
  const { runs } = cleanRun("chainKills", runKillSeed(1)).history;
  const fatal = new Set(runs.filter(({ verb }) => verb === "kill").map(({ delivery }) => delivery));
  expect(runs.some(({ verb, delivery }) => verb !== "kill" && fatal.has(delivery))).toBe(true);
});

test.each([
  ["verdicts leave before the commit", replyBeforeCommit, shortFaults, 3, /^42 verdict before/],
  ["a plain actor's chain passes a change", broken.treatAllAsPure, shortFaults, 3, /^41 unstored/],
  ["a failed step's state is passed on", broken.passOnRejectedStates, shortFaults, 3, /^42 failed/],
  ["a joined call gets `moved`", broken.failJoinedCalls, faults, 3, /^45 (doubled|not done)/],
  ["a stored chain counts as refused", denySomeCommits, shortFaults, 3, /^45 doubled/],
  [
    "followers of an unknown outcome run again",
    broken.rerunUnknownFollowers,
    shortFaults,
    3,
    /^45 /,
  ],
  ["an id joins a chain twice", broken.joinRepeatedIds, shortFaults, 3, /^50 /],
  ["followers overtake a due alarm", broken.overtakeAlarms, shortFaults, 3, /^47 overtaken/],
  ["the calls of a dead chain rejoin", broken.rerunAsChain, oneKill, 1, /^killed too often/],
])("control: if %s, the checkers find it", (_, breakRule, violationsOf, seed, expected) => {
  using _broken = breakRule();
  expectFound([seed], violationsOf, expected);
});

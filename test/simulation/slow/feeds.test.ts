// Checks promises 8, 25, 38 and 39 through the feeds of two TypeScript clients, one behind a load balancer. Limits of a
// few kilobytes make the clients remove items and drop unread responses.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ItemStream } from "../../../src/client/transport/feed/item-stream.ts";
import { expectFound } from "../control.ts";
import * as broken from "../feeds/broken-rules.ts";
import { runFeedSeed } from "../feeds/run-seed.ts";
import { testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Milliseconds of faults in the runs that need only a few. */
const SHORT_MS = 5_000;

testSeeds(
  "through feeds and random faults, watches of keys and prefixes miss nothing, and subscribers get each message or a gap",
  "feeds",
  { short: 1, long: 60 },
  (seed) => runFeedSeed(seed).violations,
);

test("a run with feeds covers broken feeds, removed items and dropped responses, and its seed repeats it", () => {
  using drops = spyOn(ItemStream.prototype, "dropUnread");
  const run = runFeedSeed(1, SHORT_MS);
  expect(run.violations).toEqual([]);
  for (const field of ["versions", "batches", "messages"] as const)
    expect(run[field], field).toBeGreaterThan(20);
  for (const field of ["gaps", "feeds", "changes"] as const)
    expect(run[field], field).toBeGreaterThan(1);
  expect(drops).toHaveBeenCalled();
  expect(runFeedSeed(1, SHORT_MS)).toEqual(run);
});

const MISSED_VERSION = /^a watcher of .* missed /;
const MISSED_MESSAGE = /^a subscriber of .* missed .* without a gap/;

test.each([
  ["a key's watch resumes at the newest version", broken.resumeKeysAtNewest, [MISSED_VERSION]],
  [
    "a prefix's watch resumes at an old cursor",
    broken.resumePrefixesAtOldCursor,
    [/: it got .* after /],
  ],
  ["a new confirmation yields no gap", broken.dropGapsOfConfirmations, [MISSED_MESSAGE]],
  [
    "an item stays in its feed without its unread responses",
    broken.dropWithoutRemoval,
    [MISSED_VERSION, /: it missed /, MISSED_MESSAGE],
  ],
])("control: if %s, the checkers find it", (_, breakRule, violations) => {
  using _broken = breakRule();
  expectFound([121, 1, 361], (seed) => runFeedSeed(seed, SHORT_MS).violations, ...violations);
});

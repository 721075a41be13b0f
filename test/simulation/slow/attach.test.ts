import { setDefaultTimeout, test } from "bun:test";
import * as broken from "../attach/broken-rules.ts";
import { runAttachSeed } from "../attach/run-seed.ts";
import { expectFound } from "../control.ts";
import { testSeeds } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const violationsOf = (seed: number) => runAttachSeed(seed).violations;

testSeeds(
  "attached processes with faults break no promise, and work again afterwards",
  "attach",
  { short: 0, long: 120 },
  violationsOf,
);

test.each([
  ["a node grants a token twice", broken.grantTokensTwice, [2], /gains .* with token \d+ after/],
  ["a process skips the turns of keys", broken.skipTurnsOfKeys, [61], /^two handlers of key/],
  ["a node delivers again after a loss", broken.redeliverAfterLoss, [1], /is handed over twice$/],
  ["a node denies a delivery after a loss", broken.redeliverAfterLoss, [1], /, and was handled$/],
  ["nodes ignore fences", broken.ignoreFences, [61], /^acknowledged .* is overwritten/],
  ["a node keeps a spent token", broken.keepSpentTokens, [61], /^no process holds shard/],
  ["nodes hide their processes", broken.hideProcesses, [4], /^no process holds the leadership/],
  [
    "a node chooses a crashed process",
    broken.chooseCrashedProcesses,
    [4],
    /^no healthy process keeps the leadership/,
  ],
  ["a node ignores a crash loop", broken.ignoreCrashLoops, [4], /^no healthy process keeps shard/],
])("control: if %s, the checkers find it", (_, breakRule, seeds, violation) => {
  using _broken = breakRule();
  expectFound(seeds, violationsOf, violation);
});

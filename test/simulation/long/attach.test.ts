import { expect, test } from "bun:test";
import * as broken from "../attach/broken-rules.ts";
import { isFound, runCleanSeed } from "../attach/seeds.ts";

/** The quick tests run the seeds before this one. */
const FIRST_SEED = 7;
const SEEDS_OF_A_TEST = 10;
const TESTS = 6;

test.each(Array.from({ length: TESTS }, (_, i) => FIRST_SEED + i * SEEDS_OF_A_TEST))(
  "attached processes with faults break no promise, and work again afterwards (from seed %i)",
  (from) => {
    for (let seed = from; seed < from + SEEDS_OF_A_TEST; seed++) runCleanSeed(seed);
  },
  120_000,
);

test.each([
  ["a node grants a token twice", broken.grantTokensTwice, /gains .* with token \d+ after/],
  ["a process skips the turns of keys", broken.skipTurnsOfKeys, /^two handlers of key/],
  ["a node delivers again after a loss", broken.redeliverAfterLoss, /is handed over twice$/],
  ["a node denies a delivery after a loss", broken.redeliverAfterLoss, /, and was handled$/],
  ["nodes ignore fences", broken.ignoreFences, /^acknowledged .* is overwritten/],
  ["a node keeps a spent token", broken.keepSpentTokens, /^no process holds shard/],
  ["nodes hide their processes", broken.hideProcesses, /^no process holds the leadership/],
])(
  "control: if %s, the checkers find it",
  (_, breakRule, violation) => {
    using _broken = breakRule();
    expect(isFound(violation)).toBe(true);
  },
  120_000,
);

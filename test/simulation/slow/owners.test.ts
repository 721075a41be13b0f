import { expect, setDefaultTimeout, test } from "bun:test";
import { endTurnWithSender } from "../../unit/owners/broken-rules.ts";
import { expectFound } from "../control.ts";
import { cleanRun } from "../seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import { runSeed } from "../world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Seeds whose keys have owners. */
const SEEDS = [5, 10, 15];

test("the runs cover acknowledged updates of owners, and senders that give up", () => {
  for (const seed of SEEDS) {
    const { updates, gaveUp } = cleanRun("cluster", runSeed(seed));
    expect(Math.min(updates, gaveUp)).toBeGreaterThan(20);
  }
});

test("control: if a key's turn ends when its sender leaves, handlers overlap and an update is lost", () => {
  using _ = endTurnWithSender();
  expectFound(
    [5],
    (seed) => runSeed(seed).violations,
    /^two handlers of .* at once/,
    /^acknowledged update .* is overwritten/,
  );
});

test("control: if the database drops acknowledged updates, they are missing", () => {
  const store = changedStore({
    log: (real) => ({
      commit: async (commit, fence) =>
        commit.rows.some(({ id }) => id.startsWith("update-"))
          ? { kind: "committed", timestamps: commit.rows.map(() => 1), time: await real.time() }
          : real.commit(commit, fence),
    }),
  });
  expectFound([5], (seed) => runSeed(seed, { store }).violations, /^update .* is missing/);
});

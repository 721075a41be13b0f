// A cluster grows and shrinks under load: from 10 to 100 nodes and back in the extended suite, and from 3 to 12 in CI.
import { expect, setDefaultTimeout, test } from "bun:test";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import { atEnd } from "../../kit/at-end.ts";
import { LONG } from "../../kit/long.ts";
import { scaled } from "../../kit/scaled.ts";
import { expectFound } from "../control.ts";
import { type Resize, runBurst } from "../scale/burst.ts";
import { testSeeds } from "../seeds.ts";
import * as broken from "../states/broken-rules.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SIZES = LONG ? { from: scaled(10), to: scaled(100) } : { from: 3, to: 12 };
const CONTROL_SIZES = { from: 2, to: 5 };

function describeTimes({ settledMs, longestVacancyMs }: Resize): string {
  const seconds = (ms: number) => `${(ms / 1e3).toFixed(2)} s`;
  return `all keys have their owners after ${seconds(settledMs)}, and none lacks one for over ${seconds(longestVacancyMs)}`;
}

testSeeds(
  `a burst from ${SIZES.from} to ${SIZES.to} nodes and back breaks no promise`,
  "bursts",
  { short: 2, long: 4 },
  (seed) => {
    const { up, down, work, violations } = runBurst(seed, SIZES);
    const back = seed % 2 === 0 ? "back, with crashes" : "back";
    console.log(`to ${SIZES.to}: ${describeTimes(up)}\n${back}: ${describeTimes(down)}`);
    for (const [kind, count] of Object.entries(work)) expect(count, kind).toBeGreaterThan(5);
    return violations;
  },
);

test("control: if owners reply before the commit, and watches skip versions, the checkers find both", () => {
  using _replies = broken.replyBeforeCommit();
  using _watches = broken.skipWatchedVersions();
  const violationsOf = (seed: number) => runBurst(seed, CONTROL_SIZES).violations;
  expectFound([1], violationsOf, /^42 reply before/, /^43 not watched/);
});

test("control: if a node uses its claim once more after another node has taken the shard, two holders are found", () => {
  const { claim } = ShardHolder.prototype;
  type Claims = Map<ShardHolder, ReturnType<typeof claim>>;
  const byShard = new Map<number, Claims>();
  atEnd(() => Object.assign(ShardHolder.prototype, { claim }));
  // A spy would record millions of calls.
  ShardHolder.prototype.claim = function (shard) {
    const claims = byShard.getOrInsertComputed(shard, () => new Map());
    const held = claim.call(this, shard);
    if (held !== null) claims.set(this, held);
    if (held !== null || claims.size < 2) return held;
    const former = claims.get(this) ?? null;
    claims.delete(this);
    return former;
  };
  expectFound([1], (seed) => runBurst(seed, CONTROL_SIZES).violations, /hold shard \d+ at once/);
});

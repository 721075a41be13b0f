// Clients whose requests wait at paused nodes. Controls remove a rule, and the checker of writes must notice.
import { expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../src/errors.ts";
import { VALID_UNTIL } from "../../src/keys/commit/log-clock.ts";
import { expectFound } from "./control.ts";
import { Story } from "./scenarios/world.ts";
import { testSeeds } from "./seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";
import { type ClientChanges, ClientWorkload } from "./world/client-workload.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SEEDS = [1, 2, 3];
/** The leader keeps its lease during short pauses. */
const LEASE_MS = 20_000;
/** Longer than the time after which a purge is erased, also if a leader must first take over. */
const LONG_PAUSE_MS = 120_000;

/** Pauses nodes for seconds, then one for minutes. Returns the violations, and the numbers of results by code. */
function run(seed: number, changes?: ClientChanges) {
  const story = new Story({ leaseMs: LEASE_MS, generations: true, drift: true }, seed);
  const { cluster } = story;
  const prng = cluster.prng.fork();
  const [leader] = story.leaderFirst();
  const clients = new ClientWorkload(cluster, changes);
  const pausesMs = [...Array.from({ length: 8 }, () => prng.between(1_500, 5_000)), LONG_PAUSE_MS];
  clients.start(story.now + 70_000);
  for (const pauseMs of pausesMs) {
    story.pass(2_000);
    const node = prng.chance(0.5) ? leader : prng.pick(cluster.nodes);
    cluster.pause(node);
    story.pass(pauseMs);
    cluster.resume(node);
  }
  story.pass(10_000);
  const codes = clients.calls.writes.map(({ attempts }) => {
    const outcome = attempts[0]?.end?.outcome;
    return outcome === undefined ? "open" : "code" in outcome ? outcome.code : "ok";
  });
  return { violations: [...story.wrong, ...clients.check()], codes };
}

function expectFoundWith(changes: ClientChanges, knownSeeds: number[], violation: RegExp): void {
  expectFound(knownSeeds, (seed) => run(seed, changes).violations, violation);
}

/** Reports the last attempt's conflict, whatever earlier attempts may do. */
const lastConflict = (error: HedgerowError) =>
  HedgerowError.is(error.cause, "conflict") ? error.cause : error;
const WRITTEN_AFTER_CONFLICT = /ended with conflict, and is in the table/;

test.each(SEEDS)("seed %d: no refused write is in the table, and none is written twice", (seed) => {
  const { violations, codes } = run(seed);
  expect(violations).toEqual([]);
  expect(codes).not.toContain("open");
  expect(codes).toEqual(expect.arrayContaining(["ok", "conflict", "outcome_unknown"]));
});

testSeeds(
  "late requests break no promise",
  "lateRequests",
  { short: 0, long: 30 },
  (seed) => run(seed).violations,
);

test("control: a node reports a conflict while the leader has a copy, which is written", () =>
  expectFoundWith({ nodeError: lastConflict }, [1], WRITTEN_AFTER_CONFLICT));

test("control: a client reports a conflict while a node has a copy, which is written", () =>
  expectFoundWith({ clientError: lastConflict }, [2], WRITTEN_AFTER_CONFLICT));

test("control: a node ignores the client's last valid time, and a purged value returns", () =>
  expectFoundWith(
    { options: (sent) => ({ ...sent, [VALID_UNTIL]: Infinity }) },
    [1],
    /is written twice/,
  ));

// Contenders of the Go system on the leader lock. The simulation pauses and crashes them at random.
import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { goStatements } from "../world/go-contender.ts";
import type { GoStatements } from "../world/go-statements.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const { renewEveryMs, takeoverAgeMs } = leaseTiming(LEASE_MS);
/** Time for a few calls to the database. */
const CALLS_MS = 50;
/** Maximum time from the last heartbeat to the next leader: expiry, and one retry. */
const FAILOVER_MS = takeoverAgeMs + 500;

let story: Story;
let go: GoStatements;

/** A Hedgerow leader has crashed. Its lease has expired for the Go system, and not yet for Hedgerow. */
beforeEach(() => {
  story = new Story();
  go = goStatements(story.cluster, "10.0.1.1:8080");
  story.cluster.crash(story.settledLeader());
  story.pass(LEASE_MS + CALLS_MS);
  expect(go.check().diffMs).toBeGreaterThanOrEqual(LEASE_MS);
});

afterEach(() => expect(story.wrong).toEqual([]));

test("Go takes the lock from a Hedgerow leader: its next put is fenced, and it leads again later", () => {
  const leader = story.settledLeader(FAILOVER_MS);
  const token = takeOver();
  const put = leader.core.log.put("key", "value", { timeoutMs: 20_000 });
  story.until("the put is fenced", CALLS_MS, () => !leader.core.isLeader);
  expectNextLeader(token);
  expect(story.outcome(put).error).toBeNull();
});

test("while Go renews the lock, no Hedgerow node leads", () => {
  const token = takeOver();
  for (let i = 0; i < 10; i++) {
    story.pass(LEASE_MS / 2);
    go.heartbeat(true);
    expect(story.cluster.leaders()).toEqual([]);
  }
  expectNextLeader(token);
});

test("Go inserts its marker and pauses: Hedgerow leads after a lease, and notices Go's late update of the row", () => {
  const token = go.insertMarker(go.readToken()) as number;
  const tookMs = story.until("a Hedgerow node leads", 2 * takeoverAgeMs, () =>
    story.cluster.leaders().some(({ core }) => core.isLeader),
  );
  expect(tookMs).toBeGreaterThanOrEqual(takeoverAgeMs);
  const leader = story.settledLeader();
  go.update(token);
  story.until("the leader notices", renewEveryMs + CALLS_MS, () => !leader.core.isLeader);
  expectNextLeader(token);
});

test("Go marks the token of a Hedgerow leader, which stops: the next node leads after a lease", () => {
  const leader = story.settledLeader(FAILOVER_MS);
  go.insertMarker(go.readToken());
  story.cluster.stop(leader);
  expect(story.untilAnotherLeads(leader, FAILOVER_MS)).toBeGreaterThanOrEqual(takeoverAgeMs);
});

/** Completes Go's takeover. Returns the token. */
function takeOver(): number {
  const token = go.insertMarker(go.readToken()) as number;
  go.update(token);
  expect(go.readToken()).toBe(token);
  return token;
}

/** Go has stopped: a Hedgerow node leads after a failover, under a greater token, and writes. */
function expectNextLeader(token: number): void {
  const { core } = story.settledLeader(FAILOVER_MS);
  story.value(core.log.put("key", "value"));
  expect(Number(core.token)).toBeGreaterThan(token);
}

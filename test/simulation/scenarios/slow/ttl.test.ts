// Keys with a time to live.
import { expect, setDefaultTimeout, test } from "bun:test";
import { DUE_PREFIX } from "../../../../src/store/reserved-names.ts";
import type { LogStore, Store } from "../../../../src/store/ports.ts";
import { LONG } from "../../../kit/long.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import {
  ERASURE_LATE_MS,
  HOUR_MS,
  LifetimeStory,
  LONG_LEASE_MS,
  MINUTE_MS,
  statsOf,
  twoClusters,
} from "../lifetime-kit.ts";
import { LEASE_MS } from "../world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const TTL_MS = 30_000;
const ttl = { ttl: TTL_MS };
/** Maximum time from the end of a ttl to the tombstone. */
const LATE_MS = 400;

let story: LifetimeStory;

function start() {
  story = new LifetimeStory();
  const nodes = story.leaderFirst();
  story.pass(100);
  return nodes;
}

/** Expects that the key stays for this time, and is purged right after it. */
function expectExpiryIn(ms: number, key = "key"): void {
  const tookMs = story.untilPurged(ms + LATE_MS, key);
  expect(tookMs).toBeGreaterThan(ms - 20); // the put's response took that long
}

const ttlRows = () => story.rows.filter(({ key }) => key.startsWith(`${DUE_PREFIX}ttl/`));

test.each([
  ["an appended version", {}],
  ["a `-` row", { noAppend: true }],
  ["a direct write", { directWrite: true }],
])(
  "%s with a ttl is purged when the ttl has passed, and its due row goes a minute later",
  (_, options) => {
    const [leader, follower] = start();
    story.put(follower, "key", "a", { ...ttl, ...options });
    expectExpiryIn(TTL_MS);
    story.pass(MINUTE_MS + ERASURE_LATE_MS);
    expect(ttlRows()).toEqual([]);
    expect(statsOf(leader).expiredKeys).toEqual({ ttl: 1, ephemeral: 0 });
    expect([...story.wrong, ...story.warnings]).toEqual([]);
  },
);

test("a renewal moves the end of the ttl, later or earlier", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  story.pass(TTL_MS - 1_000);
  story.put(leader, "key", "b", { ttl: "1h" });
  story.pass(TTL_MS);
  story.put(leader, "key", "c", { ttl: "5s" });
  expectExpiryIn(5_000);
  expect(story.history()).toEqual(["a", "b", "c", "purged"]);
});

test.each([false, true])("a put without a ttl ends the ttl (noAppend: %p)", (noAppend) => {
  const [leader] = start();
  story.put(leader, "key", "a", { ...ttl, noAppend });
  story.put(leader, "key", "b", { noAppend });
  story.pass(2 * TTL_MS);
  expect(story.history().at(-1)).toBe("b");
  expect(ttlRows()).toEqual([]);
});

test.each([false, true])(
  "a put that overtakes the expiry's commit stays, with its own ttl (noAppend: %p)",
  (noAppend) => {
    const [leader, follower] = start();
    story.put(follower, "key", "a", { ...ttl, noAppend });
    let isDelayed = false;
    story.cluster.storeFaults.lateMs = (address, what) => {
      if (isDelayed || address !== leader.address || what !== "commit") return 0;
      isDelayed = true;
      return 500;
    };
    story.until("the expiry is on its way", TTL_MS + LATE_MS, () => isDelayed);
    story.put(follower, "key", "b", { ...ttl, noAppend, directWrite: true });
    story.pass(1_000);
    expect(story.history().at(-1)).toBe("b");
    expect(ttlRows()).toHaveLength(1);
    expectExpiryIn(TTL_MS - 1_000);
    expect(story.warnings).toEqual([]);
  },
);

test("after a failover the key keeps its remaining time", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  const endsAt = story.now + TTL_MS;
  story.pass(TTL_MS / 2);
  story.failOver();
  expectExpiryIn(endsAt - story.now);
});

test("a key whose ttl passed without a leader is purged by the next leader at once", () => {
  const nodes = start().slice(0, 3);
  story.put(nodes[0] as SimulatedNode, "key", "a", ttl);
  for (const node of nodes) story.cluster.crash(node);
  story.pass(10 * MINUTE_MS);
  expect(story.history()).toEqual(["a"]);
  story.cluster.restart(nodes[1] as SimulatedNode);
  story.settledLeader();
  story.untilPurged(LATE_MS);
});

test("the database's clock jumps forward during a ttl: the key stays for its ttl", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  story.jumpDatabaseClock(HOUR_MS);
  expectExpiryIn(TTL_MS);
});

test("the database's clock jumps back during a ttl: the key stays for 1.06 times its ttl", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  story.jumpDatabaseClock(-HOUR_MS);
  expectExpiryIn(1.06 * TTL_MS);
});

test("the database's clock jumps back before a failover: the next leader waits for one ttl at most", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  story.jumpDatabaseClock(-HOUR_MS);
  story.failOver();
  expectExpiryIn(1.06 * TTL_MS);
});

test("the leader's clock runs 5 % fast: the key stays for its ttl", () => {
  story = new LifetimeStory(
    {},
    {
      clock: (clock) => ({
        bootId: clock.bootId,
        wallMicros: () => clock.wallMicros(),
        now: () => 1.05 * clock.now(),
        schedule: (ms, run) => clock.schedule(ms / 1.05, run),
      }),
    },
  );
  story.put(story.settledLeader(), "key", "a", ttl);
  expectExpiryIn(TTL_MS);
});

test("a leader that resumes after its successor's renewal purges nothing", () => {
  const [former, follower] = start();
  story.put(follower, "key", "a", ttl);
  story.cluster.pause(former);
  story.untilAnotherLeads(former, 3 * LEASE_MS);
  story.put(follower, "key", "b", { ttl: "1h" });
  story.pass(2 * TTL_MS);
  story.cluster.resume(former);
  story.pass(TTL_MS);
  expect(story.history()).toEqual(["a", "b"]);
});

test("the leaders of two clusters on one table write one tombstone, and each expires the other's keys", () => {
  story = twoClusters(LEASE_MS);
  const [alpha, beta] = story.cluster.nodes as [SimulatedNode, SimulatedNode];
  story.put(alpha, "key", "a", ttl);
  story.put(beta, "other", "a", { ttl: "2m" }); // makes beta read alpha's due row at once
  story.pass(TTL_MS + MINUTE_MS / 2);
  expect(story.history()).toEqual(["a", "purged"]);
  story.cluster.crash(beta);
  story.untilPurged(MINUTE_MS + 21_000, "other");
  expect(story.warnings).toEqual([]);
});

test("while commits fail the leader warns and shows a backlog, and afterwards it catches up", () => {
  const [leader] = start();
  story.put(leader, "key", "a", ttl);
  story.cluster.storeFaults.appendError = "store_failed";
  story.pass(TTL_MS + 90_000);
  expect(story.warnings).toContain("cannot expire keys: retrying");
  expect(story.warnings.filter((line) => line.includes("in time"))).toHaveLength(1);
  expect(statsOf(leader).backlogSeconds.expiry).toBeGreaterThan(85);
  story.cluster.storeFaults.appendError = null;
  story.untilPurged(2_000);
  story.pass(100);
  expect(statsOf(leader).backlogSeconds.expiry).toBe(0);
});

test("more keys than the leader keeps in memory expire on time, and none early", () => {
  story = new LifetimeStory({}, { nodes: 1, leaseMs: LONG_LEASE_MS });
  const leader = story.settledLeader();
  const startedAt = story.now;
  // Long keys, since the schedule's limit is in bytes. The first to expire are put last.
  const put = (i: number) =>
    leader.core.log.put(`${i}`.padEnd(4_000, "."), "", { ttl: (10 - (i >> 10)) * MINUTE_MS });
  for (let first = 0; first < 9 * 1_024; first += 256) {
    story.value(Promise.all(Array.from({ length: 256 }, (_, i) => put(first + i))));
  }
  story.jumpDatabaseClock(HOUR_MS);
  for (let minute = 2; minute <= 10; minute++) {
    story.pass(startedAt + minute * MINUTE_MS - 1 - story.now);
    expect(statsOf(leader).expiredKeys.ttl).toBe((minute - 2) * 1_024);
    story.pass(2_000);
    expect(statsOf(leader).expiredKeys.ttl).toBe((minute - 1) * 1_024);
  }
});

test("a lookup fails amid 3,000 due keys: all are purged, and in few commits unless the store limits them", () => {
  const calls = { lookUp: 0, commit: 0 };
  const countCalls = (log: LogStore): LogStore => ({
    ...log,
    async lookUp(lookup, options) {
      if (lookup.keys.length > 1 && ++calls.lookUp === 3) throw new Error("the lookup fails");
      return log.lookUp(lookup, options);
    },
    commit(commit, ...rest) {
      if (commit.expected.length > 0) calls.commit++;
      return log.commit(commit, ...rest);
    },
  });
  const store = (store: Store) => ({ ...store, log: store.log && countCalls(store.log) });
  story = new LifetimeStory({}, { nodes: 1, leaseMs: LONG_LEASE_MS, store });
  story.cluster.database.setAbilities({ versionsPerKey: "any" });
  story.putMany(story.settledLeader(), 3_000, () => ttl);
  story.pass(TTL_MS + 3_000);
  expect(story.marked("purged")).toBe(3_000);
  expect(story.warnings).toEqual(["cannot expire keys: retrying"]);
  expect(calls.commit).toBeLessThanOrEqual(14);
});

test("1,000 keys are due at once: no commit exceeds the store's rows for background writes", () => {
  let mostRows = 0;
  const countRows = (log: LogStore): LogStore => ({
    ...log,
    commit(commit, ...rest) {
      if (commit.expected.length > 0) mostRows = Math.max(mostRows, commit.rows.length);
      return log.commit(commit, ...rest);
    },
  });
  const store = (store: Store) => ({ ...store, log: store.log && countRows(store.log) });
  story = new LifetimeStory({}, { nodes: 1, leaseMs: LONG_LEASE_MS, store });
  story.cluster.database.setAbilities({
    versionsPerKey: "any",
    backgroundRowsPerCommit: 100,
  });
  story.putMany(story.settledLeader(), 1_000, () => ttl);
  story.pass(TTL_MS + 3_000);
  expect(story.marked("purged")).toBe(1_000);
  expect(mostRows).toBe(100);
});

const MANY = LONG ? 100_000 : 5_000;

test(`${MANY} keys are purged within 10 s of their time, and leave no row after an hour`, () => {
  story = new LifetimeStory({}, { nodes: 1, leaseMs: LONG_LEASE_MS });
  const leader = story.settledLeader();
  story.putMany(leader, MANY, () => ttl);
  story.pass(TTL_MS + 10_000);
  expect(story.marked("purged")).toBe(MANY);
  story.pass(HOUR_MS + MINUTE_MS);
  expect(story.rows.length).toBe(0);
  expect(statsOf(leader)).toMatchObject({ expiredKeys: { ttl: MANY }, erasedKeys: MANY });
  expect(story.warnings).toEqual([]);
});

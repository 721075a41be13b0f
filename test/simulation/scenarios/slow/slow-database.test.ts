// The leader's background work on a database that has become slow.
import { expect, setDefaultTimeout, test } from "bun:test";
import { SWEEP_EVERY_MS } from "../../../../src/claims/locks/released-locks.ts";
import type { NodeConfig } from "../../../../src/node/config.ts";
import { unknownOutcomeError } from "../../../../src/store/calls.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { changedStore } from "../../world/changed-store.ts";
import { LifetimeStory, LONG_LEASE_MS, MINUTE_MS, statsOf } from "../lifetime-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** The database rolls a commit back when its node abandons it. */
const COMMIT_TIMEOUT_MS = 2_000;

/** One node, whose database runs one write at a time. `cost` says how long each takes. */
function slowStory(config: Partial<NodeConfig> = {}) {
  const cost = { rowMs: 0, commitMs: 0 };
  let freeAt = 0;
  const work = (rows: number): Promise<void> => {
    freeAt = Math.max(freeAt, story.now) + cost.commitMs + rows * cost.rowMs;
    return new Promise((resolve) => story.cluster.scheduler.after(freeAt - story.now, resolve));
  };
  const delay = (rows: number): Promise<number> => work(rows).then(() => rows);
  const store = changedStore({
    log: (log) => ({
      async commit(commit, fence) {
        const rowsInTime = COMMIT_TIMEOUT_MS / cost.rowMs;
        await work(Math.min(commit.rows.length, rowsInTime));
        if (commit.rows.length > rowsInTime) throw unknownOutcomeError("commit", "the database");
        return await log.commit(commit, fence);
      },
      trim: (...given) => log.trim(...given).then(delay),
    }),
    lock: (lock) => ({ remove: (locks) => work(locks.length).then(() => lock.remove(locks)) }),
  });
  const story: LifetimeStory = new LifetimeStory(config, {
    nodes: 1,
    leaseMs: LONG_LEASE_MS,
    generations: true,
    store,
  });
  const leader = story.settledLeader();
  /** Puts a key twice a second until the work is done. Returns the milliseconds of the puts, slowest first. */
  const putUntil = (withinMs: number, isDone: () => boolean): number[] => {
    const latencies: number[] = [];
    for (const deadline = story.now + withinMs; !isDone(); story.pass(500)) {
      const startedAt = story.now;
      expect(startedAt).toBeLessThan(deadline);
      story.put(leader, "unrelated", "v", { noAppend: true });
      latencies.push(story.now - startedAt);
    }
    return latencies.sort((a, b) => b - a);
  };
  return { story, leader, cost, putUntil };
}

test.each([
  { keys: 3_000, rowMs: 8 },
  { keys: 700, rowMs: 30 },
])("$keys keys expire at $rowMs ms a row: they are purged, and puts pass", ({ keys, rowMs }) => {
  const { story, leader, cost, putUntil } = slowStory();
  story.putMany(leader, keys, () => ({ ttl: "10s" }));
  cost.rowMs = rowMs;
  const [slowestMs] = putUntil(70_000, () => statsOf(leader).expiredKeys.ttl === keys);
  expect(slowestMs).toBeLessThan(1_000);
  expect(story.warnings).toEqual([]);
});

test("the database slows down during an expiry, and a commit times out: smaller ones follow", () => {
  const { story, leader, cost, putUntil } = slowStory();
  story.putMany(leader, 600, (i) => ({ ttl: i < 300 ? "10s" : "13s" }));
  story.pass(12_000);
  cost.rowMs = 30;
  const [slowestMs] = putUntil(30_000, () => story.marked("purged") === 600);
  expect(slowestMs).toBeLessThan(2 * COMMIT_TIMEOUT_MS);
});

test("lists meet 1,000 due keys at 8 ms a row: their purges let puts pass", () => {
  const { story, leader, cost, putUntil } = slowStory();
  story.putMany(leader, 1_000, () => ({ ttl: "10s" }));
  cost.rowMs = 8;
  story.pass(13_000);
  const page = leader.core.log.reader.list();
  const [slowestMs] = putUntil(30_000, () => story.marked("purged") === 1_000);
  expect(slowestMs).toBeLessThan(1_500);
  story.value(page);
});

test.each([50, 400])(
  "each commit takes %d ms whatever its size: batches stay large",
  (commitMs) => {
    const { story, leader, cost } = slowStory();
    story.putMany(leader, 3_000, () => ({ ttl: "10s" }));
    cost.commitMs = commitMs;
    story.pass(11_000 + 30 * commitMs);
    expect(story.marked("purged")).toBe(3_000);
  },
);

test("old versions are deleted at 30 ms a row: puts pass", () => {
  const { story, leader, cost, putUntil } = slowStory({
    retention: { keepVersions: 1, keepAgeMs: null },
  });
  story.value(Promise.all(Array.from({ length: 600 }, () => leader.core.log.put("key", "v"))));
  cost.rowMs = 30;
  const [slowestMs] = putUntil(3 * MINUTE_MS, () => story.history().length === 1);
  expect(slowestMs).toBeLessThan(1_500);
});

test("the rows of released locks are deleted at 30 ms a row: puts pass", () => {
  const { story, cost, putUntil } = slowStory();
  const { locks } = story.cluster.database;
  const names = Array.from({ length: 600 }, (_, i) => `job-${i}`);
  const released = {
    writer: "a:1",
    leaseMs: 1_000,
    expectedToken: null,
    minAgeMs: 0,
    releases: true,
  };
  for (const name of names) locks.acquire({ ...released, name });
  cost.rowMs = 30;
  story.pass(SWEEP_EVERY_MS);
  const [slowestMs] = putUntil(
    2 * SWEEP_EVERY_MS,
    () => !names.some((name) => locks.rows.has(name)),
  );
  expect(slowestMs).toBeLessThan(1_500);
  expect(story.warnings).toEqual([]);
});

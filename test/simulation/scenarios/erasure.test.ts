// The erasure of purged and deleted keys.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { Retention } from "../../../src/keys/options.ts";
import type { Commit, StoredEntry } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import {
  ERASURE_LATE_MS,
  HOUR_MS,
  LifetimeStory,
  LONG_LEASE_MS,
  MINUTE_MS,
  statsOf,
  twoClusters,
} from "./lifetime-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: LifetimeStory;

function start(retention: Retention | null = null, nodes = 1): SimulatedNode {
  story = new LifetimeStory({ retention }, { nodes, leaseMs: LONG_LEASE_MS });
  const leader = story.settledLeader(MINUTE_MS);
  story.pass(100);
  return leader;
}

/** Expects that the key's rows stay as they are for this time, and are `after` soon after it. */
function expectErasureIn(ms: number, after: readonly string[]): void {
  const before = story.history();
  story.pass(ms - 100);
  expect(story.history()).toEqual(before);
  story.pass(100 + ERASURE_LATE_MS);
  expect(story.history()).toEqual([...after]);
}

test("a purge erases the history after a minute, and all other rows of the key after an hour", () => {
  const leader = start();
  story.put(leader, "key", "a", { ttl: "365d" });
  story.put(leader, "key", "b", { noAppend: true });
  story.put(leader, "key", "c", { ephemeral: true });
  const { timestamp } = story.purge(leader, "key");
  expectErasureIn(MINUTE_MS, ["purged"]);
  expect(story.floor).toBe(0);
  expectErasureIn(HOUR_MS - MINUTE_MS - ERASURE_LATE_MS, []);
  expect([story.rows, story.floor]).toEqual([[], timestamp]);
  expect(statsOf(leader)).toMatchObject({ erasedKeys: 1, deletedVersions: 4 });
  expect([...story.wrong, ...story.warnings]).toEqual([]);
});

test("a put with a ttl after a purge stays, and the hidden versions are erased all the same", () => {
  const leader = start();
  story.put(leader, "key", "secret");
  story.purge(leader, "key");
  story.put(leader, "key", "new", { ttl: "2h" });
  expectErasureIn(MINUTE_MS, ["purged", "new"]);
  story.pass(HOUR_MS);
  expect([story.history(), story.floor]).toEqual([["purged", "new"], 0]);
  story.pass(HOUR_MS - MINUTE_MS);
  expect(story.history().at(-1)).toBe("purged");
});

test("a key that is purged twice a minute does not grow", () => {
  const leader = start();
  for (let i = 0; i < 20; i++) {
    story.put(leader, "key", `v${i}`, { ttl: "10s" });
    story.pass(MINUTE_MS / 2);
    expect(story.history().length).toBeLessThanOrEqual(7);
  }
});

test("a key that is purged again and again is erased while the leader is far behind", () => {
  const leader = start();
  story.putMany(leader, 11_000, () => ({ ttl: "10s" })); // more than the leader reads ahead
  story.pass(11_000);
  story.put(leader, "key", "secret");
  story.purge(leader, "key");
  for (let i = 0; i < 8; i++) {
    story.put(leader, "key", `v${i}`);
    story.pass(10_000);
    story.purge(leader, "key");
  }
  expect(story.history()).not.toContain("secret");
});

test("a key that is purged 20 times a second keeps only its rows of the last minute", () => {
  const leader = start();
  for (let i = 0; i < 90 * 20; i++) {
    story.purge(leader, "key");
    story.pass(50);
  }
  expect(story.marked("purged")).toBeGreaterThan(1_000);
  const { timestamp: first } = story.rows[0] as StoredEntry;
  const { timestamp: last } = story.rows.at(-1) as StoredEntry;
  expect((last - first) / 1e3).toBeLessThan(MINUTE_MS + ERASURE_LATE_MS);
});

test("a purge whose id was erased is written again, while the due row of the first one stays", () => {
  const leader = start({ keepVersions: 1, keepAgeMs: null });
  const purge = () => story.value(leader.core.log.writer.remove("purge", "key", { id: "own" }));
  purge();
  story.put(leader, "key", "secret");
  story.pass(2 * MINUTE_MS);
  expect(story.history()).toEqual(["secret"]);
  purge();
  expectErasureIn(MINUTE_MS, ["purged"]);
});

test("a next leader erases what its predecessor purged, a minute after it learned of it", () => {
  const leader = start(null, 2);
  story.put(leader, "key", "a");
  story.purge(leader, "key");
  const purgedAt = story.now;
  story.failOver();
  expectErasureIn(MINUTE_MS + 50, ["purged"]);
  // The hour counts from the purge, or frequent failovers would keep the key for ever.
  expectErasureIn(purgedAt + HOUR_MS - story.now, []);
});

test("after hours without a leader, the due row still outlasts the versions that it hides by 15 s", () => {
  const leader = start();
  story.put(leader, "key", "secret");
  story.purge(leader, "key");
  story.put(leader, "key", "new");
  story.cluster.crash(leader);
  story.pass(2 * HOUR_MS);
  story.cluster.restart(leader);
  story.until("the secret is gone", 3 * MINUTE_MS, () => story.history().length === 2);
  const isOnlyKey = () => story.rows.every(({ key }) => key === "key");
  expect(story.until("the due row is gone", MINUTE_MS, isOnlyKey)).toBeGreaterThan(15_000);
  expect(story.history()).toEqual(["purged", "new"]);
});

test("the database's clock jumps forward: nothing is erased before its time", () => {
  const leader = start();
  story.put(leader, "key", "a");
  story.purge(leader, "key");
  story.jumpDatabaseClock(24 * HOUR_MS);
  expectErasureIn(MINUTE_MS, ["purged"]);
  expectErasureIn(HOUR_MS - MINUTE_MS - ERASURE_LATE_MS, []);
});

test("the database's clock is set back: erasure waits until that clock has caught up, and the leader warns", () => {
  const leader = start();
  story.put(leader, "key", "a");
  story.purge(leader, "key");
  story.jumpDatabaseClock(-5 * MINUTE_MS);
  expectErasureIn(6 * MINUTE_MS, ["purged"]);
  expect(story.warnings).toEqual([expect.stringContaining("cannot erase purged versions in time")]);
});

test.each([0, -5 * MINUTE_MS, 5 * MINUTE_MS])(
  "a late copy of a put never brings a purged value back (the database's clock jumps by %d ms)",
  (jumpMs) => {
    let copy: Commit | undefined;
    story = new LifetimeStory(
      {},
      {
        nodes: 1,
        store: (store) => ({
          ...store,
          log: store.log && {
            ...store.log,
            commit: (commit, ...rest) => {
              if (commit.rows[0]?.value === "secret") copy = commit;
              return (store.log as NonNullable<typeof store.log>).commit(commit, ...rest);
            },
          },
        }),
      },
    );
    const leader = story.settledLeader();
    story.put(leader, "key", "secret", { directWrite: true });
    story.purge(leader, "key");
    story.jumpDatabaseClock(jumpMs);
    for (let second = 0; second < 7 * 60; second++) {
      story.pass(1_000);
      expect(story.value(story.log.commit(copy as Commit, null)).kind).toBe("refused");
    }
    expect(story.history()).toEqual(["purged"]);
    // The control: without its last valid time the copy is written.
    story.value(story.log.commit({ ...(copy as Commit), validUntil: Infinity }, null));
    expect(story.history()).toEqual(["purged", "secret"]);
  },
);

test("two clusters on one table both erase, and the floor never falls", () => {
  story = twoClusters(LONG_LEASE_MS);
  const purges = Array.from({ length: 6 }, (_, i) => {
    story.pass(7_000);
    return story.purge(story.cluster.nodes[i % 2] as SimulatedNode, `key-${i}`);
  });
  story.pass(HOUR_MS - MINUTE_MS);
  for (let floor = 0, second = 0; second < 300; second++, floor = story.floor) {
    story.pass(1_000);
    expect(story.floor).toBeGreaterThanOrEqual(floor);
  }
  expect([story.rows, story.floor]).toEqual([[], purges.at(-1)?.timestamp as number]);
  expect(story.warnings).toEqual([]);
});

test("while the floor cannot be raised, the tombstone stays", () => {
  const leader = start();
  story.purge(leader, "key");
  story.cluster.storeFaults.appendError = "store_failed";
  story.pass(HOUR_MS + MINUTE_MS);
  expect(story.history()).toEqual(["purged"]);
  expect(story.warnings).toContain("cannot erase purged keys: retrying");
});

test.each([
  ["without retention stays with its history", null, Infinity],
  ["with keepVersions is erased after an hour", { keepVersions: 5, keepAgeMs: null }, HOUR_MS],
  [
    "with a longer keepAge is erased then",
    { keepVersions: 1, keepAgeMs: 2 * HOUR_MS },
    2 * HOUR_MS,
  ],
])("a deleted key %s", (_, retention, keptMs) => {
  const leader = start(retention);
  story.pass(2 * MINUTE_MS);
  story.put(leader, "key", "a", { ttl: "365d" });
  const { timestamp } = story.value(leader.core.log.writer.remove("delete", "key", {}));
  story.pass(Math.min(keptMs, 2 * HOUR_MS) - 100);
  expect(story.history()).toEqual(["a", "deleted"]);
  if (keptMs === Infinity) return;
  story.pass(11 * MINUTE_MS);
  expect([story.rows, story.floor]).toEqual([[], timestamp]);
});

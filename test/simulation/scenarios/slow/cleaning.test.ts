// The deletion of old versions.
import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { Retention } from "../../../../src/keys/options.ts";
import type { LogStore } from "../../../../src/store/ports.ts";
import { append } from "../../../kit/append.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import type { SimulatedNode } from "../../world/cluster.ts";
import { LifetimeStory, LONG_LEASE_MS, statsOf } from "../lifetime-kit.ts";
import { Watcher } from "../watcher.ts";
import { LEASE_MS, Story } from "../world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTE_MS = 60_000;
/** Maximum time until the next round finds a version that is due. */
const ROUND_MS = 11_000;

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

function start(retention: Partial<Retention> | null): SimulatedNode {
  const kept = retention && { keepVersions: 1, keepAgeMs: null, ...retention };
  story = new Story({ configure: () => ({ retention: kept }) });
  story.recordTrace();
  return story.settledLeader();
}

/** The log without the faults of the nodes' connections. */
const database = (): LogStore => story.cluster.database.connect().log as LogStore;

/** Writes as another program on the same database. */
function write(key: string, ...ids: string[]): void {
  for (const id of ids) {
    story.value(append(database(), [{ key, id, value: id, leader: "other:1" }]));
  }
}

const put = (node: SimulatedNode, id: string, key = "key") =>
  story.outcome(node.core.log.put(key, id, { id }));

const ids = (key = "key"): string[] => story.value(database().read(key, -1)).map(({ id }) => id);

describe("the cleaning of old versions", () => {
  test("by default no version is deleted, and no store call is made for it", () => {
    const leader = start(null);
    for (const id of ["a", "b", "c"]) put(leader, id);
    story.pass(5 * MINUTE_MS);
    expect(ids()).toEqual(["c", "b", "a"]);
    expect(story.count(/store (keys|trim)$/)).toBe(0);
  });

  test("older versions than the newest n are deleted a minute after they were replaced", () => {
    const leader = start({ keepVersions: 2 });
    for (const id of ["a", "b", "c", "d"]) put(leader, id);
    put(leader, "only", "other");
    story.pass(MINUTE_MS - 1_000);
    expect(ids()).toEqual(["d", "c", "b", "a"]);
    // One round deletes the versions before the first put of the minute, and the next round the others.
    story.pass(MINUTE_MS + 2 * ROUND_MS);
    expect(ids()).toEqual(["d", "c"]);
    expect(ids("other")).toEqual(["only"]);
    // A newer version postpones their removal.
    put(leader, "e");
    story.pass(MINUTE_MS - 1_000);
    expect(ids()).toEqual(["e", "d", "c"]);
    story.pass(ROUND_MS + 1_000);
    expect(ids()).toEqual(["e", "d"]);
  });

  test("the sweep deletes old versions of other writers, but not Hedgerow's own rows", () => {
    const leader = start({ keepVersions: 1 });
    write("key", "a", "b", "c");
    const own = ["__hedge/semaphore/s", "__hedgerow/ca", "__caller=a:1"];
    for (const key of own) write(key, "a", "b");
    for (let i = 0; i < 200; i++) write(`key-${String(i).padStart(3, "0")}`, "a", "b");
    story.cluster.crash(leader);
    story.settledLeader(3 * LEASE_MS);
    story.pass(MINUTE_MS + 2 * ROUND_MS);
    expect(ids()).toEqual(["c"]);
    for (const i of ["000", "063", "064", "127", "199"]) expect(ids(`key-${i}`)).toEqual(["b"]);
    for (const key of own) expect(ids(key)).toEqual(["b", "a"]);
  });

  test("versions below the maximum age stay, and the newest at any age", () => {
    const leader = start({ keepAgeMs: 10 * MINUTE_MS });
    for (const id of ["a", "b"]) put(leader, id);
    put(leader, "only", "other");
    story.pass(5 * MINUTE_MS);
    put(leader, "c");
    put(leader, "d");
    story.pass(4 * MINUTE_MS);
    expect(ids()).toEqual(["d", "c", "b", "a"]);
    // A sweep runs in each quarter of the age, and deletes a minute later.
    story.pass(5 * MINUTE_MS);
    expect(ids()).toEqual(["d", "c"]);
    story.pass(60 * MINUTE_MS);
    expect(ids()).toEqual(["d"]);
    expect(ids("other")).toEqual(["only"]);
  });

  test("a round deletes a limited number, and rounds continue until all are deleted", () => {
    const leader = start({ keepVersions: 1 });
    const all = Array.from({ length: 1_000 }, (_, i) => `${i}`.padStart(4, "0"));
    write("key", ...all);
    put(leader, "last");
    const least = new Set<number>();
    story.pass(MINUTE_MS - 1_000);
    for (let i = 0; i < 2_000 && ids().length > 1; i++) {
      story.pass(10);
      least.add(ids().length);
    }
    // Rounds grow from 16. The cursor takes 200 versions at a time.
    expect([...least]).toEqual([1_001, 985, 921, 802, 602, 402, 202, 2, 1]);
  });

  test("a former leader deletes nothing, since the transaction checks its token", () => {
    const leader = start({ keepVersions: 1 });
    write("key", "a", "b");
    put(leader, "c");
    const { lock } = story.cluster.database.connect();
    // Another node takes the lease while the deletion is on its way to the store.
    story.cluster.storeFaults.lateMs = (_, what) => {
      if (what === "trim") {
        void lock.acquire({
          name: "hedge/spindle/lockname/simulated",
          writer: "10.9.9.9:8080",
          expectedToken: Number(leader.core.token),
          leaseMs: MINUTE_MS,
          minAgeMs: 0,
        });
      }
      return 0;
    };
    story.until("the leader learns of the takeover", 2 * MINUTE_MS, () => !leader.core.isLeader);
    expect(story.count(/store trim$/)).toBe(1);
    expect(ids()).toEqual(["c", "b", "a"]);
  });

  test("the deletion continues after failures of the store", () => {
    const leader = start({ keepVersions: 1 });
    for (const id of ["a", "b", "c"]) put(leader, id);
    story.cluster.storeFaults.refusal = 0.5;
    story.pass(2 * MINUTE_MS);
    story.cluster.storeFaults.refusal = 0;
    story.settledLeader(3 * LEASE_MS);
    story.pass(2 * MINUTE_MS);
    expect(ids()).toEqual(["c"]);
  });

  test("a running watcher misses no version, even with the shortest retention", () => {
    const leader = start({ keepVersions: 1 });
    const watcher = new Watcher(story.follower());
    story.pass(100);
    const expected: string[] = [];
    for (let i = 0; i < 40; i++) {
      put(leader, `v${i}`);
      expected.push(`v${i}`);
      story.pass(i % 7 === 0 ? 90_000 : 5_000);
    }
    expect(watcher.values).toEqual(expected);
    expect(ids().length).toBeLessThan(15);
  });

  test("a slow watcher continues if all later versions exist, and otherwise ends with `expired`", () => {
    const leader = start({ keepVersions: 2 });
    let waitMs = 0;
    const slowly = () => new Promise<void>((go) => story.cluster.scheduler.after(waitMs, go));
    const slow = new Watcher(story.follower(), "", "key", slowly);
    put(leader, "a");
    story.pass(1_000);
    waitMs = 3 * MINUTE_MS;
    put(leader, "b");
    story.pass(1_000);
    put(leader, "c");
    // The watcher paused for minutes, but its last version and all later ones still exist.
    story.pass(3 * MINUTE_MS);
    expect(slow.values).toEqual(["a", "b", "c"]);
    for (const id of ["d", "e", "f", "g"]) put(leader, id);
    story.pass(4 * MINUTE_MS);
    expect(slow.values).toEqual(["a", "b", "c"]);
    expect(slow.error?.code).toBe("expired");
    expect(slow.error?.message).toContain('"c"');
  });

  test("a watcher that has received no version, or only a `-` row, ends with `expired` if it may have missed versions", () => {
    for (const noAppend of [false, true]) {
      const leader = start({ keepVersions: 1 });
      const node = story.follower();
      const watcher = new Watcher(node);
      story.pass(1_000);
      if (noAppend) story.outcome(leader.core.log.put("key", "-", { noAppend }));
      story.pass(1_000);
      story.cluster.storeFaults.cutOff = new Set([node.address]);
      for (const id of ["a", "b", "c"]) put(leader, id);
      story.pass(3 * MINUTE_MS);
      expect(ids()).toEqual(noAppend ? ["c", "-"] : ["c"]);
      story.cluster.storeFaults.cutOff = new Set();
      story.pass(MINUTE_MS);
      expect(watcher.error?.code).toBe("expired");
    }
  });

  test("without deletion, a watcher that has received no version continues after an outage", () => {
    const leader = start(null);
    const node = story.follower();
    const watcher = new Watcher(node);
    story.pass(1_000);
    story.cluster.storeFaults.cutOff = new Set([node.address]);
    for (const id of ["a", "b"]) put(leader, id);
    story.pass(3 * MINUTE_MS);
    story.cluster.storeFaults.cutOff = new Set();
    story.pass(MINUTE_MS);
    expect(watcher.values).toEqual(["a", "b"]);
  });

  test("the leader's wall clock jumps an hour, forward or back: versions below the maximum age stay", () => {
    for (const jumpMs of [60 * MINUTE_MS, -60 * MINUTE_MS]) {
      const leader = start({ keepAgeMs: 10 * MINUTE_MS });
      for (const id of ["a", "b", "c"]) put(leader, id);
      story.cluster.jump(leader.machine, jumpMs);
      story.pass(9 * MINUTE_MS);
      expect(ids()).toEqual(["c", "b", "a"]);
      expect(story.cluster.leaders()).toEqual([leader]);
      story.cluster.jump(leader.machine, -jumpMs);
      story.pass(6 * MINUTE_MS);
      expect(ids()).toEqual(["c"]);
    }
  });

  test("a watch that starts after a deleted version is rejected", () => {
    const leader = start({ keepVersions: 1 });
    for (const id of ["a", "b", "c"]) put(leader, id);
    story.pass(3 * MINUTE_MS);
    const watcher = new Watcher(story.follower(), "a");
    story.pass(100);
    expect(watcher.error?.code).toBe("invalid_argument");
    expect(watcher.error?.message).toContain("or no longer");
    const oldest = new Watcher(story.follower(), "");
    story.pass(100);
    expect(oldest.values).toEqual(["c"]);
  });
});

test("cleaning that falls a minute behind warns, and shows its backlog", () => {
  const slow = new LifetimeStory({ retention: { keepVersions: 1, keepAgeMs: null } }, { nodes: 1 });
  story = slow;
  const leader = slow.settledLeader();
  slow.cluster.storeFaults.lateMs = (_, what) => (what === "trim" ? 8_000 : 0);
  for (let round = 0; round < 2; round++) slow.putMany(leader, 1_500, () => ({}));
  slow.pass(2.5 * MINUTE_MS);
  expect(slow.warnings).toEqual([expect.stringContaining("cannot delete old versions in time")]);
  expect(statsOf(leader).backlogSeconds.cleaning).toBeGreaterThan(60);
  slow.pass(3 * MINUTE_MS);
  expect([slow.rows.length, statsOf(leader).backlogSeconds.cleaning]).toEqual([1_500, 0]);
});

test("12,000 keys, each written every 30 s, are all cleaned, and keep their versions of the last minute", () => {
  const retention = { keepVersions: 1, keepAgeMs: null };
  const busy = new LifetimeStory({ retention }, { nodes: 1, leaseMs: LONG_LEASE_MS });
  story = busy;
  const leader = busy.settledLeader();
  for (let round = 0; round < 6; round++) {
    const endsAt = busy.now + 30_000;
    busy.putMany(leader, 12_000, () => ({}));
    busy.pass(endsAt - busy.now);
  }
  // The versions of the last two rounds are less than a minute old, so those of the round before stay too.
  const histories = [...Map.groupBy(busy.rows, ({ key }) => key).values()];
  expect(histories.filter(({ length }) => length === 3).length).toBe(12_000);
  expect(busy.warnings).toEqual([]);
});

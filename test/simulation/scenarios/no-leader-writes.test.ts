// Writes while the leader is gone or silent.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { Commit, Fence } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Longer than every silence in these tests, so no other node takes over. */
const LEASE_MS = 30_000;

let story: Story;
/** The fence of each commit with rows. */
let fences: (Fence | null)[];
afterEach(() => expect(story.wrong).toEqual([]));

function start(change: (commit: Commit) => Commit = (commit) => commit) {
  fences = [];
  const store = changedStore({
    log: (real) => ({
      commit: (commit, fence, options) => {
        if (commit.rows.length > 0) fences.push(fence);
        return real.commit(change(commit), fence, options);
      },
    }),
  });
  story = new Story({ leaseMs: LEASE_MS, store });
  return story.leaderFirst();
}

const values = (key: string) =>
  story.cluster.database
    .logRows()
    .filter((row) => row.key === key)
    .map(({ value }) => value);
const put = ({ core }: SimulatedNode, value: string, options = {}) =>
  story.outcome(core.log.put("key", value, options));

test("the leader has crashed: a put is written at once, and a noAppend put waits", () => {
  const [leader, node] = start();
  story.cluster.crash(leader);
  const { error, tookMs } = put(node, "1");
  expect([error, fences]).toEqual([null, [null]]);
  expect(tookMs).toBeLessThan(50);
  expect(put(node, "2", { noAppend: true, timeoutMs: 2_000 }).error?.code).toBe("unavailable");
  expect(values("key")).toEqual(["1"]);
});

test("the leader pauses: a put is written within 1.3 s, and once, and later puts go to the resumed leader", () => {
  const [leader, node] = start();
  story.cluster.pause(leader);
  const first = put(node, "1");
  expect(first.error).toBeNull();
  expect(first.tookMs).toBeLessThan(1_300);
  expect(put(node, "2").tookMs).toBeLessThan(50);
  story.cluster.resume(leader);
  story.pass(300);
  expect(values("key")).toEqual(["1", "2"]);
  fences.length = 0;
  expect(put(node, "3").error).toBeNull();
  expect(fences).toEqual([expect.objectContaining({ token: Number(leader.core.token) })]);
});

test("the database is slow, and the leader responds to pings: no other node commits", () => {
  const [, node] = start();
  story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? 1_800 : 0);
  const { error, tookMs } = put(node, "1");
  expect(error).toBeNull();
  expect(tookMs).toBeGreaterThan(1_800);
  expect(fences).not.toContain(null);
});

test("the leader's response is lost: the sender finds its conditional put, and acknowledges it", () => {
  const [leader, node] = start();
  story.cluster.network.cut(leader.address, node.address);
  const { value } = put(node, "1", { ifVersion: "" });
  const rows = story.cluster.database.logRows().filter(({ key }) => key === "key");
  expect(rows).toMatchObject([{ leader: leader.address, timestamp: value?.timestamp }]);
});

test("without a leader, conditions and fences still count", () => {
  const [leader, node] = start();
  const held = story.value(node.core.locks.lock("mine").acquire());
  story.cluster.crash(leader);
  expect(put(node, "1", { fence: held, ifVersion: "" }).error).toBeNull();
  expect(put(node, "2", { ifVersion: "" }).error?.code).toBe("conflict");
  expect(put(node, "3", { fence: { name: "mine", token: "1" } }).error?.code).toBe("fenced");
  expect(values("key")).toEqual(["1"]);
});

test("a node was idle for minutes, and the leader is silent: its put is written", () => {
  const [leader, node] = start();
  put(node, "1");
  story.pass(400_000);
  story.cluster.pause(leader);
  expect(put(node, "2").error).toBeNull();
  expect(values("key")).toEqual(["1", "2"]);
});

/** A put is committed by its sender, and erased. Then the leader's copy reaches the database. */
function lateCopy(change?: (commit: Commit) => Commit): string[] {
  const [leader, node] = start(change);
  const { storeFaults, database, network } = story.cluster;
  storeFaults.lateMs = (address, what) =>
    address === leader.address && what === "commit" ? 61_000 : 0;
  network.cut(leader.address, node.address);
  expect(put(node, "secret", { timeoutMs: 2_000 }).error).toBeNull();
  story.pass(59_000);
  story.value(
    database.connect().log?.trim([{ key: "key", before: 2 ** 52 }], 0, 10, null) as Promise<number>,
  );
  story.pass(5_000);
  return values("key");
}

test("a copy reaches the database after its id was erased: the database refuses it", () => {
  expect(lateCopy()).toEqual([]);
});

test("control: without its last valid time, that copy brings the value back", () => {
  expect(lateCopy((commit) => ({ ...commit, validUntil: Infinity }))).toEqual(["secret"]);
});

test("a cluster without writes sends no pings", () => {
  const [, node] = start();
  put(node, "1");
  story.pass(1_000);
  story.recordTrace();
  story.pass(10_000);
  expect(story.count(/LogService/)).toBe(0);
});

test("a lock's signal aborts while a put is in flight: the outcome is unknown", () => {
  const [leader, node] = start();
  story.cluster.network.cut(leader.address, node.address);
  const lock = new AbortController();
  story.cluster.scheduler.after(100, () => lock.abort(new HedgerowError("claim_lost", "lost")));
  expect(put(node, "1", { signal: lock.signal }).error?.code).toBe("outcome_unknown");
  expect(values("key")).toEqual(["1"]);
});

test("a conditional put is repeated after its id was erased: the outcome is unknown, not a conflict", () => {
  const [leader, node] = start();
  const { storeFaults, database, network } = story.cluster;
  const ifVersion = put(node, "1").value?.version;
  storeFaults.cutOff = new Set([node.address]);
  network.cut(leader.address, node.address);
  const repeated = node.core.log.put("key", "2", { ifVersion, timeoutMs: 120_000 });
  story.pass(100);
  network.cut(node.address, leader.address);
  expect(values("key")).toEqual(["1", "2"]);
  story.pass(61_000);
  story.value(
    database.connect().log?.trim([{ key: "key", before: 2 ** 52 }], 0, 10, null) as Promise<number>,
  );
  storeFaults.cutOff = new Set();
  expect(story.outcome(repeated).error?.code).toBe("outcome_unknown");
});

test("commits hang while the leader keeps its lease: writes whose callers have left leave its queue", () => {
  const [leader] = start();
  story.cluster.storeFaults.lateMs = (_, what) => (what === "commit answer" ? Infinity : 0);
  for (let i = 0; i < 20; i++) put(leader, `${i}`, { timeoutMs: 500 });
  story.pass(3_000);
  expect([leader.core.isLeader, leader.core.log.stats.waiting]).toEqual([true, 0]);
});

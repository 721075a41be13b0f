// Lists, watches and mirrors of a prefix, where time or faults matter. test/contract/reader.ts has the rest.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { MirrorChange } from "../../../src/api/watches.ts";
import type { HedgerowError } from "../../../src/errors.ts";
import { FLOOR_KEY } from "../../../src/keys/expiry/floor.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { append } from "../../kit/append.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { ChangeReads, PrefixWatcher } from "./prefix-watcher.ts";
import { Watcher } from "./watcher.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const RETENTION = { configure: () => ({ retention: { keepVersions: 1, keepAgeMs: null } }) };

const reads = new ChangeReads();
let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

function start(options: Partial<ClusterOptions> = {}) {
  story = new Story({ ...options, store: reads.wrap });
  return story.leaderFirst();
}

const put = (node: SimulatedNode, key: string, value = "v") =>
  story.value(node.core.log.put(key, value));

/** The log without the faults of the nodes' connections. */
const database = () => story.cluster.database.connect().log as LogStore;

/** Writes the keys `p/0000` and following as another program. */
function fill(count: number): void {
  for (let i = 0; i < count; i++) {
    story.cluster.database.insertLogRow(`p/${`${i}`.padStart(4, "0")}`, `${i}`, "v", "other:1");
  }
}

/** Erases a deleted key as the leader does after an hour. */
function erase(key: string, tombstone: number): void {
  const floor = { key: FLOOR_KEY, id: "-", value: `${tombstone}`, leader: "other:1" };
  story.value(append(database(), [floor]));
  story.value(database().trim([{ key, before: tombstone + 1 }], 0, 100, null));
}

/** A consumer that stops at each batch until it is released. */
function gate() {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { wait: () => promise, release: resolve };
}

const untilSynced = (...watchers: PrefixWatcher[]) =>
  story.until("the watchers are synced", 60_000, () => watchers.every(({ synced }) => synced));

test("a change reaches mirrors on all nodes within 16 ms, and a transaction in one step", () => {
  const [leader] = start();
  put(leader, "p/a", "1");
  const steps: string[][] = [];
  const onChange = (changes: readonly MirrorChange[]) =>
    void steps.push(changes.map((c) => `${c.key} ${c.previous?.value} ${c.entry?.value}`));
  const mirrors = story.cluster.nodes.map(({ core }) =>
    story.value(core.log.reader.mirror("p/", { onChange })),
  );
  story.pass(100);
  const move = { put: [{ key: "p/b", value: "1" }], delete: ["p/a"] };
  story.value(leader.core.log.writer.transact(move));
  story.until("all have it", 16, () => mirrors.every((mirror) => mirror.has("p/b")));
  expect(steps).toEqual(Array(3).fill(["p/b undefined 1", "p/a 1 undefined"]));
  for (const mirror of mirrors) expect([...mirror.keys()]).toEqual(["p/b"]);
});

test("if only other keys are written, the cursor advances with each periodic read, and the leader signals nothing", () => {
  const [leader, node] = start();
  const watcher = new PrefixWatcher(node, "p/");
  untilSynced(watcher);
  story.pass(100);
  reads.count = 0;
  const { timestamp } = put(leader, "other");
  story.pass(5_000);
  expect(reads.count).toBe(0);
  story.until("the cursor advances", 30_000, () => watcher.cursor === `${timestamp}`);
  story.pass(120_000);
  expect(watcher.batches.map(({ entries, synced }) => [entries, synced])).toEqual([
    [[], true],
    [[], true],
  ]);
});

test("watchers of a prefix that started at different positions share one read for each commit", () => {
  const [leader, node] = start();
  const watchers = Array.from({ length: 20 }, () => {
    put(leader, "other");
    const watcher = new PrefixWatcher(node, "p/");
    untilSynced(watcher);
    return watcher;
  });
  story.pass(100);
  story.recordTrace();
  reads.count = 0;
  for (let i = 0; i < 5; i++) {
    put(leader, "p/a", `${i}`);
    story.pass(50);
  }
  expect([reads.count, story.count(/store look up$/)]).toEqual([5, 0]);
  for (const { changes } of watchers)
    expect(changes).toEqual([0, 1, 2, 3, 4].map((i) => `p/a=${i}`));
});

test("a snapshot with a later `-` row is not synced by another watcher's read from before that row", () => {
  const [leader, node] = start();
  fill(1_001); // only a later part of a snapshot can have such a row
  untilSynced(new PrefixWatcher(node, "p/"));
  story.pass(100);
  const lateMs: Record<string, number> = { newest: 100, "changes answer": 200 };
  story.cluster.storeFaults.lateMs = (_, what) => lateMs[what] ?? 0;
  const watcher = new PrefixWatcher(node, "p/");
  story.until("it has the first part", 1_000, () => watcher.entries.length > 0);
  story.pass(20);
  node.core.log.reader.committed(null, ["p/"]); // starts the other watcher's read
  story.pass(20);
  put(leader, "p/first");
  story.value(leader.core.log.put("p/second", "v", { noAppend: true }));
  untilSynced(watcher);
  expect(watcher.changes).toContainValues(["p/first=v", "p/second=v"]);
});

test("a list of one page takes one read of the store", () => {
  const [leader, node] = start();
  put(leader, "p/a");
  const calls: string[] = [];
  story.cluster.storeFaults.lateMs = (_, what) => {
    calls.push(what);
    return 0;
  };
  expect(story.value(node.core.log.reader.list({ prefix: "p/" })).entries).toHaveLength(1);
  expect(calls.filter((what) => /^(end|time|newest|look up)$/.test(what))).toEqual(["newest"]);
});

test("the watch of a quiet prefix catches up after 5,000 other keys, so no change waits for a long scan", () => {
  const [leader, node] = start();
  const watcher = new PrefixWatcher(node, "p/");
  untilSynced(watcher);
  story.pass(100);
  const writeOthers = (count: number) => {
    const keys = Array.from({ length: 100 }, (_, i) => ({ key: `other/${i}`, value: "" }));
    for (let n = 0; n < count; n += keys.length) {
      story.value(leader.core.log.writer.transact({ put: keys }));
    }
    story.pass(600);
  };
  reads.count = 0;
  writeOthers(4_000);
  expect(reads.count).toBe(0);
  writeOthers(1_000);
  reads.count = 0;
  put(leader, "p/a");
  story.until("the watcher has the change", 100, () => watcher.entries.length === 1);
  expect(reads.count).toBe(1);
});

test("a watch whose signal aborts between two batches ends without another call", () => {
  const [, node] = start();
  const { reader } = node.core.log;
  const caller = new AbortController();
  story.value(reader.watchPrefix({ prefix: "p/", signal: caller.signal }).next());
  expect(reader.watching).toBe(1);
  caller.abort();
  story.pass(1);
  expect(reader.watching).toBe(0);
});

test("a consumer that stops makes its watch read nothing, delays no other, and misses nothing", () => {
  const [leader, node] = start();
  const stop = gate();
  const slow = new PrefixWatcher(node, "p/", undefined, stop.wait);
  untilSynced(slow);
  story.pass(100);
  reads.count = 0;
  for (let i = 0; i < 30; i++) put(leader, `p/${i}`);
  expect(reads.count).toBe(0);
  const quick = new PrefixWatcher(node, "p/", slow.cursor);
  untilSynced(quick);
  story.pass(120_000);
  stop.release();
  story.until("the slow one has all", 100, () => slow.entries.length === 30);
  expect(slow.changes).toEqual(quick.changes);
});

test("with retention a snapshot expires after 50 s, and without it lasts", () => {
  for (const [options, code] of [
    [RETENTION, "expired"],
    [{}, undefined],
  ] as const) {
    const [leader, node] = start(options);
    fill(1_500);
    const stop = gate();
    const watcher = new PrefixWatcher(node, "p/", undefined, stop.wait);
    const first = story.value(leader.core.log.reader.list({ prefix: "p/" }));
    const next = () =>
      node.core.log.reader.list({ prefix: "p/", pageToken: first.nextPageToken ?? "" });
    story.pass(49_000);
    expect(story.value(next()).entries).toHaveLength(500);
    story.pass(2_000);
    stop.release();
    story.pass(100);
    expect<unknown>([story.outcome(next()).error?.code, watcher.error?.code]).toEqual([code, code]);
  }
});

test("a cursor before an erased tombstone expires, and a cursor at it continues", () => {
  const [leader, node] = start();
  const before = put(leader, "p/a").timestamp;
  const live = new PrefixWatcher(node, "p/");
  const stop = gate();
  const paused = new PrefixWatcher(node, "p/", undefined, stop.wait);
  untilSynced(live, paused);
  const tombstone = story.value(leader.core.log.writer.remove("delete", "p/a")).timestamp;
  story.pass(60_000);
  erase("p/a", tombstone);
  stop.release();
  const early = new PrefixWatcher(node, "p/", `${before}`);
  const exact = new PrefixWatcher(node, "p/", `${tombstone}`);
  put(leader, "p/b");
  story.pass(100);
  expect([early.error?.code, paused.error?.code]).toEqual(["expired", "expired"]);
  expect([exact.changes, live.changes]).toEqual([["p/b=v"], ["p/a=v", "p/a deleted", "p/b=v"]]);
});

test("a quiet prefix's watcher checks the floor only if it was not at the table's end for 50 s", () => {
  const [leader, node] = start();
  const [short, long] = [gate(), gate()];
  const [live, early, late] = [undefined, short.wait, long.wait].map(
    (consume) => new PrefixWatcher(node, "p/", undefined, consume),
  ) as [PrefixWatcher, PrefixWatcher, PrefixWatcher];
  untilSynced(live, early, late);
  // A floor above all their cursors shows who checks it.
  erase("other", put(leader, "other").timestamp + 3_600_000_000);
  story.pass(49_000);
  short.release();
  story.pass(2_000);
  long.release();
  story.pass(120_000);
  expect([live.error, early.error, late.error?.code]).toEqual([null, null, "expired"]);
});

test.each([false, true])(
  "a key's late watcher whose key was erased gets `expired` (noAppend: %p)",
  (noAppend) => {
    const [leader, node] = start();
    story.value(leader.core.log.put("key", "v", { noAppend }));
    const stop = gate();
    const late = new Watcher(node, "", "key", stop.wait);
    const live = new Watcher(node, "");
    story.pass(100);
    const { timestamp } = story.value(leader.core.log.writer.remove("delete", "key"));
    story.pass(60_000);
    erase("key", timestamp);
    stop.release();
    story.pass(120_000);
    expect([late.error?.code, live.error, live.values]).toEqual(["expired", null, ["v", ""]]);
  },
);

test("a key's late watcher whose last version was purged and erased continues at the tombstone", () => {
  const [leader, node] = start();
  put(leader, "key", "secret");
  const stop = gate();
  const late = new Watcher(node, "", "key", stop.wait);
  story.pass(100);
  const { timestamp } = story.value(leader.core.log.writer.remove("purge", "key"));
  story.pass(60_000);
  story.value(database().trim([{ key: "key", before: timestamp }], 0, 100, null));
  stop.release();
  story.pass(100);
  expect([late.error, late.seen.map(({ deleted }) => deleted)]).toEqual([null, [undefined, true]]);
});

test("a mirror without its store keeps its entries and says why, and after `expired` changes in one step", () => {
  const [leader, node] = start();
  fill(2_500);
  const errors: HedgerowError[] = [];
  const steps: string[][] = [];
  const mirror = story.value(
    node.core.log.reader.mirror("p/", {
      onError: (error) => void errors.push(error),
      onChange: (changes) => void steps.push(changes.map(({ key }) => key)),
    }),
  );
  story.cluster.storeFaults.cutOff = new Set([node.address]);
  const { timestamp } = story.value(leader.core.log.writer.remove("delete", "p/0000"));
  put(leader, "p/new");
  put(leader, "p/2499", "changed");
  story.pass(60_000);
  expect([mirror.synced, mirror.error?.code, mirror.size]).toEqual([false, "timeout", 2_500]);
  erase("p/0000", timestamp);
  story.cluster.storeFaults.cutOff = new Set();
  story.until("the mirror is synced", 20_000, () => {
    expect([mirror.size, mirror.has("p/0000")]).toEqual([2_500, !mirror.has("p/new")]);
    return mirror.synced;
  });
  expect(errors.map(({ code }) => code)).toEqual(["timeout", "expired"]);
  expect([steps, mirror.error]).toEqual([[["p/0000", "p/2499", "p/new"]], null]);
});

// With the long lease the cut-off leader goes on leading, so only its own scans can find the outage.
test.each([
  ["follower", LEASE_MS],
  ["leader", LEASE_MS],
  ["leader", 30_000],
])(
  "a mirror on a %s with a lease of %d ms that loses its peers and its store is not synced 5 s after a write of the others",
  (role, leaseMs) => {
    const [leader, follower, writer] = start({ leaseMs });
    const node = role === "leader" ? leader : follower;
    const mirror = story.value(node.core.log.reader.mirror("p/"));
    story.pass(1_000);
    story.cluster.partition([node], false);
    story.cluster.storeFaults.cutOff = new Set([node.address]);
    put(writer, "p/a");
    story.pass(5_000);
    expect([mirror.synced, mirror.error?.message]).toEqual([
      false,
      expect.stringMatching(/database/),
    ]);
    story.cluster.heal();
    story.until("the mirror has the write", 20_000, () => mirror.synced && mirror.has("p/a"));
  },
);

test("a mirror that reads more slowly than its prefix is written says so once after 5 s, and catches up", () => {
  const [leader, node] = start();
  const errors: HedgerowError[] = [];
  const onError = (error: HedgerowError) => void errors.push(error);
  const mirror = story.value(node.core.log.reader.mirror("p/", { onError }));
  story.cluster.storeFaults.lateMs = (_, what) => (what === "changes" ? 1_000 : 0);
  fill(12_000);
  put(leader, "p/last");
  story.pass(5_000);
  expect(mirror.synced).toBe(true);
  story.until("the mirror reports its lag", 1_200, () => errors.length > 0);
  expect([mirror.synced, mirror.error?.code, mirror.size]).toEqual([false, "unavailable", 0]);
  story.until("the mirror is synced", 120_000, () => mirror.synced);
  story.pass(60_000);
  expect([mirror.synced, mirror.size, errors.length]).toEqual([true, 12_001, 1]);
});

test("while an async onChange runs the mirror goes on, and the next call has one change for each key", () => {
  const [leader, node] = start();
  const { wait, release } = gate();
  const calls: string[][] = [];
  const onChange = (changes: readonly MirrorChange[]) => {
    calls.push(changes.map((it) => `${it.key} ${it.previous?.value} ${it.entry?.value}`));
    return wait();
  };
  const mirror = story.value(node.core.log.reader.mirror("p/", { onChange }));
  for (const value of ["1", "2", "3"]) {
    put(leader, "p/a", value);
    if (value === "2") put(leader, "p/brief");
    if (value === "3") story.value(leader.core.log.writer.remove("delete", "p/brief"));
    story.pass(100);
  }
  expect([calls.length, mirror.get("p/a")?.value]).toEqual([1, "3"]);
  release();
  story.pass(100);
  expect(calls).toEqual([["p/a undefined 1"], ["p/a 1 3"]]);
});

test("a mirror that cannot sync in time fails with the cause, and leaves no watch", () => {
  const [, node] = start();
  story.cluster.storeFaults.cutOff = new Set([node.address]);
  const { error } = story.outcome(node.core.log.reader.mirror("p/", { timeoutMs: 8_000 }));
  expect(error?.message).toMatch(/^mirror: not done within 8000 ms \(.+\)$/);
  expect(node.core.log.stats.watching).toBe(0);
});

test("watches that are not iterated yet hold nothing, and their loops get all later changes", () => {
  const [leader, node] = start();
  const versions = node.core.log.watch("p/a");
  const batches = node.core.log.reader.watchPrefix({ prefix: "p/" });
  story.pass(60_000);
  expect(node.core.log.stats.watching).toBe(0);
  put(leader, "p/a");
  expect(story.value(versions.next()).value.key).toBe("p/a");
  expect(story.value(batches.next()).value).toMatchObject({ entries: [], synced: true });
  expect(story.value(batches.next()).value.entries).toMatchObject([{ key: "p/a" }]);
});

test("a mirror outlasts a failing callback, and ends with `close` and with its node", () => {
  const [leader, node] = start();
  const codes: string[] = [];
  const options = {
    onChange: () => Promise.reject(new Error("a bug")),
    onError: ({ code }: HedgerowError) => void codes.push(code),
  };
  const open = story.value(node.core.log.reader.mirror("p/", options));
  const closed = story.value(node.core.log.reader.mirror("p/", options));
  story.value(closed.close());
  put(leader, "p/a");
  story.pass(100);
  expect([open.size, open.synced, closed.size, closed.synced]).toEqual([1, true, 0, false]);
  story.outcome(node.core.stop());
  story.pass(100);
  expect([codes, open.error?.code, open.size]).toEqual([
    ["handler_failed", "handler_failed", "stopped"], // the second call follows the first back-off
    "stopped",
    1,
  ]);
});

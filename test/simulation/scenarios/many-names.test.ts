// A node that watches more keys and prefixes than its requests list.
import { afterEach, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { type AwaitCommitsRequest, ClaimService } from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { MAX_LISTED_NAMES } from "../../../src/keys/watch/commit-notice-client.ts";
import { PrefixPageSource } from "../../../src/keys/watch/prefix-page-source.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { append } from "../../kit/append.ts";
import { atEnd } from "../../kit/at-end.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { PrefixWatcher } from "./prefix-watcher.ts";
import { Watcher } from "./watcher.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Just enough names for a request of all keys. */
const MANY = MAX_LISTED_NAMES + 20;
const RETENTION = { configure: () => ({ retention: { keepVersions: 1, keepAgeMs: null } }) };
const ORDERED = { versionsPerKey: "any" } as const;
const TABLES = {
  "with an index of its order": ORDERED,
  "that is scanned for changes": { ...ORDERED, scansForChanges: true },
} as const;

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

function start(options: Partial<ClusterOptions> = {}) {
  story = new Story(options);
  return story.leaderFirst();
}

const range = (count: number) => Array.from({ length: count }, (_, i) => i);
const keyOf = (i: number) => `user/${i}/key`;
const watchKeys = (node: SimulatedNode, count: number, fromId?: string) =>
  range(count).map((i) => new Watcher(node, fromId, keyOf(i)));
const watchPrefixes = (node: SimulatedNode, count: number, cursor?: string) =>
  range(count).map((i) => new PrefixWatcher(node, `user/${i}/`, cursor));
const put = (node: SimulatedNode, key: string, value = "v") =>
  story.value(node.core.log.put(key, value));
const reads = (what = "read on|look up|changes|newest|get") =>
  story.count(new RegExp(`store (${what})$`));

/** Commits keys as another program does. Returns the timestamp of the last. */
function writeUnreported(keys: readonly string[], id: string, value = "v"): number {
  const log = story.cluster.database.connect().log as LogStore;
  const rows = keys.map((key) => ({ key, id, value, leader: "other:1" }));
  return story.value(append(log, rows)).at(-1) as number;
}

/** Passes time until the condition holds. A check after each event would cost more than the events. */
function passUntil(what: string, withinMs: number, condition: () => boolean): void {
  const deadline = story.now + withinMs;
  while (!condition() && story.now < deadline) story.pass(Math.min(50, deadline - story.now));
  expect(condition(), what).toBe(true);
}

/** Changes how the leader serves AwaitCommits. */
function serveAwaitCommits(leader: SimulatedNode, wrap: (route: PeerRoute) => PeerRoute["handle"]) {
  const routes = leader.core.routes.map((route) =>
    route.method === ClaimService.method.awaitCommits ? { ...route, handle: wrap(route) } : route,
  );
  story.cluster.network.listen(leader.address, leader.machine, routes);
}

test("with many names a request lists none, a new name costs no request, and a put costs one read", () => {
  const [leader, node] = start();
  const listed: number[] = [];
  serveAwaitCommits(leader, (route) => (request, call) => {
    listed.push((request as AwaitCommitsRequest).keys.length);
    return route.handle(request, call);
  });
  const watchers = watchKeys(node, MANY);
  story.pass(1_250); // between two of the responses that an idle feed gets
  listed.length = 0;
  const [byKey, byPrefix] = [new Watcher(node, "", "new"), new PrefixWatcher(node, "p/")];
  story.pass(50);
  expect(listed).toEqual([]);
  story.recordTrace();
  put(leader, "new");
  story.until("the key's watcher has it", 16, () => byKey.seen.length === 1);
  put(leader, "p/a");
  story.until("the prefix's watcher has it", 16, () => byPrefix.entries.length === 1);
  put(leader, "unwatched");
  story.pass(20);
  expect([listed, reads("read on"), reads("look up")]).toEqual([[0, 0, 0], 1, 0]);
  for (const watcher of watchers) watcher.end();
  story.pass(600);
  expect(listed.at(-1)).toBe(1);
  put(leader, "new");
  story.until("the watcher has it with few names", 16, () => byKey.seen.length === 2);
});

test("10,500 idle watchers cost a query in 26 s for each 500, and none expires", () => {
  const [, node] = start(RETENTION);
  const watchers = [...watchKeys(node, 10_000), ...watchPrefixes(node, 500)];
  story.pass(1_000);
  story.recordTrace();
  story.pass(60_000);
  expect(reads()).toBeWithin(2 * 21, 3 * 21 + 10);
  writeUnreported([keyOf(0), keyOf(9_999)], "id");
  story.pass(30_100);
  const hasVersion = (each: Watcher | PrefixWatcher) =>
    (each instanceof Watcher ? each.seen : each.entries).length === 1;
  expect(range(watchers.length).filter((i) => hasVersion(watchers[i] as Watcher))).toEqual([
    0, 9_999, 10_000,
  ]);
  expect(watchers.filter(({ error }) => error !== null)).toEqual([]);
});

test("1,000 watchers that arrive with their versions share their first reads", () => {
  const [, node] = start();
  writeUnreported(range(1_000).map(keyOf), "seen");
  writeUnreported(range(100).map(keyOf), "missed");
  story.recordTrace();
  const watchers = watchKeys(node, 1_000, "seen");
  story.pass(500);
  expect(watchers.map(({ seen }) => seen.length)).toEqual(range(1_000).map((i) => +(i < 100)));
  expect(reads("read on")).toBeWithin(100, 120);
  expect(reads("look up|get")).toBeLessThan(30);
});

test("watchers of prefixes that arrive with their cursors share a scan, and each gets its own changes", () => {
  const [leader, node] = start();
  const cursors = range(200).map((i) => writeUnreported([keyOf(i)], "seen", "seen"));
  writeUnreported(
    range(1_000).map((i) => `other/${i}`),
    "id",
  );
  writeUnreported(range(100).map(keyOf), "missed", "missed");
  story.value(leader.core.log.writer.remove("purge", keyOf(0)));
  put(leader, "__schedule/row");
  story.recordTrace();
  const watchers = cursors.map((at, i) => new PrefixWatcher(node, `user/${i}/`, `${at}`));
  const all = new PrefixWatcher(node, "", `${cursors[0]}`);
  const hidden = new PrefixWatcher(node, "__s", `${cursors[0]}`);
  const beyond = new PrefixWatcher(node, "user/", `${(cursors[0] as number) + 50_000_000}`);
  story.pass(500);
  expect(watchers.map(({ changes }) => changes.join())).toEqual(
    range(200).map((i) => (i >= 100 ? "" : `${keyOf(i)}${i === 0 ? " deleted" : "=missed"}`)),
  );
  expect([...watchers, all, hidden].every(({ synced }) => synced)).toBe(true);
  expect([all.entries.length, hidden.entries, beyond.error?.code]).toEqual([1_299, [], "expired"]);
  expect(reads()).toBeLessThan(40); // a page of the simulated store scans 200 rows
});

test("a few prefixes skip large values of other keys in the database, and do not scan them", () => {
  const [, node] = start();
  const cursor = writeUnreported(["first"], "id");
  for (const i of range(40)) writeUnreported([`user/large/${i}`], `${i}`, "v".repeat(600_000));
  story.recordTrace();
  const watchers = watchPrefixes(node, 10, `${cursor}`);
  story.until("all are synced", 500, () => watchers.every(({ synced }) => synced));
  expect(reads("changes")).toBeWithin(11, 25); // a scan would take a page for each value
});

test("new watchers of prefixes read one snapshot each, and share their other reads", () => {
  const [, node] = start();
  story.recordTrace();
  const watchers = watchPrefixes(node, 1_000);
  passUntil("all are synced", 1_000, () => watchers.every(({ synced }) => synced));
  expect(reads("newest")).toBe(1_000);
  expect(reads("changes|look up")).toBeLessThan(100);
});

test("quiet prefixes catch up with a shared scan, which wakes no watcher", () => {
  const [leader, node] = start();
  const watchers = watchPrefixes(node, MANY);
  story.pass(1_000);
  story.recordTrace();
  const others = range(100).map((i) => ({ key: `other/${i}`, value: "" }));
  for (const _ of range(51)) story.value(leader.core.log.writer.transact({ put: others }));
  story.pass(100);
  expect(reads("changes")).toBeWithin(25, 30); // one scan of 5,000 rows, 200 in a page
  expect(watchers.map(({ batches }) => batches.length)).toEqual(Array(MANY).fill(1));
  put(leader, keyOf(7));
  story.until("the watcher has its change", 16, () => watchers[7]?.entries.length === 1);
});

test("prefixes that have caught up pause for 0.1 ms each before they do so again", () => {
  const [leader, node] = start();
  watchPrefixes(node, 1_000);
  story.pass(2_000);
  const token = story.observer.tokens.at(-1) as number;
  const reportCommits = () => leader.core.log.reader.committed(token, Array(5_000).fill("other"));
  const catchUp = spyOn(PrefixPageSource.prototype, "catchUp");
  atEnd(() => catchUp.mockRestore());
  reportCommits();
  story.until("the first prefixes catch up", 50, () => catchUp.mock.calls.length > 0);
  reportCommits();
  story.pass(50);
  expect(catchUp).toHaveBeenCalledTimes(1_000);
  story.pass(100);
  expect(catchUp).toHaveBeenCalledTimes(2_000);
});

test("after more puts than the leader remembers, a lookup finds the written keys", () => {
  const [leader, node] = start();
  const watchers = watchKeys(node, 1_000);
  story.pass(1_000);
  story.recordTrace();
  writeUnreported([keyOf(999)], "id");
  const token = story.observer.tokens.at(-1) as number;
  // The first commit ends the node's wait. The others come before its next request.
  for (const keys of [["other"], [keyOf(999)], Array(5_000).fill("other")])
    leader.core.log.reader.committed(token, keys);
  story.until("the watcher has it", 50, () => watchers[999]?.seen.length === 1);
  expect([reads("read on"), reads("look up")]).toEqual([1, 1]);
});

test("a new leader makes all watchers read, with few queries, also for a commit that no scan finds", () => {
  const [leader, node] = start();
  const watchers = watchKeys(node, 1_000);
  story.pass(1_000);
  writeUnreported([keyOf(500)], "old");
  story.pass(2_000);
  writeUnreported(["other"], "id"); // a first scan looks back from the table's end
  story.pass(100);
  expect(watchers[500]?.seen).toEqual([]);
  story.recordTrace();
  story.cluster.stop(leader);
  story.untilAnotherLeads(leader, 2_000);
  story.until("the watcher has it", 300, () => watchers[500]?.seen.length === 1);
  expect(reads("read on")).toBe(1);
  expect(reads("look up")).toBeLessThan(15);
});

describe.each(Object.entries(TABLES))("on a table %s, watchers of many keys", (_, abilities) => {
  function startWatching() {
    story = new Story({ leaseMs: 8_000 });
    story.cluster.database.setAbilities(abilities);
    const [leader, writer, node] = story.leaderFirst();
    const watchers = watchKeys(node, MANY);
    story.pass(1_000);
    story.recordTrace();
    /** Puts five keys. Each must reach its watcher in time, with few reads of single keys. */
    const expectPrompt = (withinMs: number) => {
      for (const i of range(5)) {
        put(writer, keyOf(i));
        story.until("the watcher has it", withinMs, () => watchers[i]?.seen.length === 1);
      }
      expect(reads("read on")).toBeLessThan(15);
    };
    return { leader, writer, expectPrompt };
  }

  test("get the commits of a node without a leader", () => {
    const { leader, expectPrompt } = startWatching();
    story.cluster.crash(leader);
    story.pass(1_100);
    expectPrompt(250);
  });

  test("get the commits of a member that is cut off", () => {
    const { writer, expectPrompt } = startWatching();
    story.cluster.partition([writer], false);
    story.pass(3_000);
    expectPrompt(250);
  });
});

test("a slow store makes no read of many watchers time out", () => {
  const [, node] = start();
  writeUnreported(range(300).map(keyOf), "id");
  new Watcher(node); // the leader's first response would make all watchers read again
  story.pass(100);
  // The store runs one read in 20 ms, so the last of 300 reads at once would wait for 6 s.
  let freeAt = 0;
  story.cluster.storeFaults.lateMs = (_, what) => {
    if (what !== "read on" && what !== "newest") return 0;
    freeAt = Math.max(freeAt, story.now) + 20;
    return freeAt - story.now;
  };
  story.recordTrace();
  const [keys, prefixes] = [watchKeys(node, 300, ""), watchPrefixes(node, 300)];
  story.pass(15_000);
  expect(keys.every(({ seen }) => seen.length === 1)).toBe(true);
  expect(prefixes.map(({ batches }) => batches.length)).toEqual(Array(300).fill(1));
  expect(reads("read on|newest")).toBe(600);
});

test("without its store, each of many new watchers of prefixes reports the outage after one timeout, and recovers", () => {
  const [, node] = start();
  story.cluster.storeFaults.cutOff = new Set([node.address]);
  const watchers = watchPrefixes(node, 300);
  story.pass(5_100);
  expect(watchers.map(({ batches }) => batches[0]?.error?.code)).toEqual(
    Array(300).fill("timeout"),
  );
  story.cluster.storeFaults.cutOff = new Set();
  passUntil("all are synced", 15_000, () => watchers.every(({ synced }) => synced));
});

test("without its store, each of many new watchers of keys fails after one timeout", () => {
  const [, node] = start();
  story.cluster.storeFaults.cutOff = new Set([node.address]);
  const watchers = watchKeys(node, 100);
  story.pass(10_100);
  expect(watchers.map(({ error }) => error?.code)).toEqual(Array(100).fill("timeout"));
});

test.each([
  ["first lookups", "look up|get", (node: SimulatedNode) => watchKeys(node, 300), 2],
  ["reads of keys", "read on", (node: SimulatedNode) => watchKeys(node, 300, ""), 33],
] as const)(
  "the waiting %s of watchers that have left cost no query",
  (_, what, watch, running) => {
    const [, node] = start();
    writeUnreported(range(300).map(keyOf), "id");
    const isRead = new RegExp(`^(${what})$`);
    story.cluster.storeFaults.lateMs = (_, call) => (isRead.test(call) ? 1_000 : 0);
    story.recordTrace();
    const watchers = watch(node);
    story.pass(100);
    for (const watcher of watchers) watcher.end();
    story.pass(12_000);
    expect(reads(what)).toBe(running);
  },
);

test("a waiting read is made for a watcher that has joined it, although its first watcher has left", () => {
  const [leader, node] = start();
  const [firsts, seconds] = [watchKeys(node, MANY), watchKeys(node, MANY)];
  story.pass(1_000);
  story.cluster.storeFaults.lateMs = (_, what) => (what === "read on" ? 500 : 0);
  for (const i of range(MANY)) void leader.core.log.put(keyOf(i), "v");
  story.pass(200);
  for (const watcher of firsts) watcher.end();
  story.pass(3_000);
  expect(seconds.map(({ values }) => values.join())).toEqual(Array(MANY).fill("v"));
});

test("watchers start and poll while lookups wait for an abandoned commit", () => {
  let hasAbandoned = false;
  const store = changedStore({
    log: (real) => ({
      lookUp: (lookup, options) =>
        hasAbandoned && !options?.ignoresAbandonedCommits
          ? new Promise(() => {})
          : real.lookUp(lookup, options),
    }),
  });
  const [, node] = start({ store });
  const cursor = writeUnreported(range(MANY).map(keyOf), "seen");
  hasAbandoned = true;
  const [keys, prefixes] = [watchKeys(node, MANY, "seen"), watchPrefixes(node, 10, `${cursor}`)];
  story.pass(1_000);
  expect(prefixes.every(({ synced }) => synced)).toBe(true);
  writeUnreported([keyOf(7)], "late");
  passUntil("the watcher has it", 30_100, () => keys[7]?.seen.length === 1);
});

test("after an outage of a minute, only the watcher whose version was erased meanwhile expires", () => {
  const [, node] = start();
  writeUnreported(range(MANY).map(keyOf), "id");
  const watchers = watchKeys(node, MANY, "id");
  story.pass(1_000);
  story.cluster.storeFaults.cutOff = new Set([node.address]);
  story.pass(60_000);
  const log = story.cluster.database.connect().log as LogStore;
  story.value(log.trim([{ key: keyOf(3), before: 2 ** 52 }], 0, 100, null));
  story.cluster.storeFaults.cutOff = new Set();
  story.pass(30_000);
  expect(watchers.flatMap(({ key, error }) => (error ? [[key, error.code]] : []))).toEqual([
    [keyOf(3), "expired"],
  ]);
});

test("a stopped node with many names has no timer left", () => {
  const [leader] = start({ nodes: 1 });
  watchKeys(leader, 600);
  watchPrefixes(leader, 100);
  story.pass(5);
  story.outcome(leader.core.stop());
  story.pass(1_000);
  const { events } = story.cluster.scheduler;
  story.pass(10 * 60_000);
  expect(story.cluster.scheduler.events).toBe(events);
});

test("a name beyond the node's limit is refused, until another watch ends", () => {
  const [, node] = start();
  // 4,096 keys of 4,096 bytes reach the limit of length, which is cheaper to test than that of 100,000 names.
  const watchers = range(4_096).map((i) => new Watcher(node, "", `${i}`.padEnd(4_096)));
  const [known, refused] = [new Watcher(node, "", watchers[1]?.key), new Watcher(node)];
  watchers[0]?.end();
  story.pass(10);
  const accepted = new Watcher(node);
  story.pass(10);
  expect([known.error, refused.error?.code, accepted.error]).toEqual([null, "overloaded", null]);
});

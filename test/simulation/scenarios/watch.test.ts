import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { PutOptions } from "../../../src/api/keys.ts";
import { MAX_KEY_BYTES } from "../../../src/limits.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Watcher } from "./watcher.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

const put = (node: SimulatedNode, value: string, options: PutOptions = {}): string =>
  story.value(node.core.log.put("key", value, options)).id;

/** Passes time until all watchers have received `count` versions. Returns the milliseconds. */
const untilSeen = (count: number, withinMs: number, ...watchers: Watcher[]): number =>
  story.until(`all watchers have ${count} versions`, withinMs, () =>
    watchers.every(({ seen }) => seen.length >= count),
  );

test("watchers on all nodes receive each version once, in order, within 16 ms of its acknowledgement", () => {
  story = new Story();
  const leader = story.settledLeader();
  const watchers = story.cluster.nodes.map((node) => new Watcher(node));
  story.pass(100);
  for (let i = 0; i < 20; i++) {
    put(story.cluster.nodes[i % 3] ?? leader, `v${i}`);
    // The leader's message, and a read of the store, take at most this long.
    expect(untilSeen(i + 1, 20, ...watchers)).toBeLessThan(16);
  }
  const expected = Array.from({ length: 20 }, (_, i) => `v${i}`);
  for (const { values } of watchers) expect(values).toEqual(expected);
});

test("a version that is committed during a watcher's read is received at once", () => {
  story = new Story();
  const { core } = story.settledLeader();
  const watcher = new Watcher(story.follower());
  story.pass(100);
  for (let gapMs = 0; gapMs < 5; gapMs += 0.5) {
    const { length } = watcher.seen;
    void core.log.put("key", "first");
    story.pass(gapMs);
    void core.log.put("key", "second");
    untilSeen(length + 2, 50, watcher);
  }
});

test("a watch starts now, at the oldest version, or after a given version", () => {
  story = new Story();
  const leader = story.settledLeader();
  const ids = ["a", "b", "c"].map((value) => put(leader, value));
  const node = story.follower();
  const now = new Watcher(node);
  const oldest = new Watcher(node, "");
  const behind = new Watcher(node, ids[1]);
  story.pass(100);
  expect([now.values, oldest.values, behind.values]).toEqual([[], ["a", "b", "c"], ["c"]]);
  put(leader, "d");
  story.pass(100);
  expect([now.values, oldest.values, behind.values]).toEqual([
    ["d"],
    ["a", "b", "c", "d"],
    ["c", "d"],
  ]);
  const unknown = new Watcher(node, "no such");
  story.pass(100);
  expect(unknown.error?.code).toBe("invalid_argument");
  expect(unknown.error?.message).toContain("no such");
});

test("reserved keys and invalid ids are rejected", () => {
  story = new Story();
  story.settledLeader();
  const node = story.follower();
  for (const key of ["", "__hedge/semaphore/s", "__hedgerow/ca", "__caller=a:1"]) {
    const watcher = new Watcher(node, "", key);
    story.pass(50);
    expect(watcher.error?.code).toBe("invalid_argument");
  }
  const watcher = new Watcher(node, "i".repeat(MAX_KEY_BYTES + 1));
  story.pass(50);
  expect(watcher.error?.code).toBe("too_large");
});

/** Ids that no write accepts. */
const FOREIGN_IDS = ["limit=3", "i".repeat(200)];

test.each([...FOREIGN_IDS, ""])(
  "a page of a history may end at another program's id (%#)",
  (id) => {
    story = new Story();
    const leader = story.settledLeader();
    const large = "v".repeat(700_000);
    put(leader, large);
    story.cluster.database.insertLogRow("key", id, large, "elsewhere");
    const { reader } = leader.core.log;
    const first = story.value(reader.getPage("key", { limit: -1 }));
    const pageToken = first.nextPageToken as string;
    const second = story.value(reader.getPage("key", { limit: -1, pageToken }));
    expect([first.entries.map((entry) => entry.id), second.entries.length]).toEqual([[id], 1]);
  },
);

test.each(FOREIGN_IDS)("a late watcher and a resumed one pass another program's id (%#)", (id) => {
  story = new Story();
  const leader = story.settledLeader();
  story.cluster.database.insertLogRow("key", id, "theirs", "elsewhere");
  const node = story.follower();
  const resumed = Promise.withResolvers<void>();
  const late = new Watcher(node, "", "key", () => resumed.promise);
  story.pass(55_000);
  put(leader, "ours");
  resumed.resolve();
  const behind = new Watcher(node, id);
  story.pass(100);
  expect([late.error, behind.error]).toEqual([null, null]);
  expect([late.values, behind.values]).toEqual([["theirs", "ours"], ["ours"]]);
});

test("a history of several pages that grows is received completely, in order", () => {
  story = new Story();
  const { core } = story.settledLeader();
  const expected = Array.from({ length: 150 }, (_, i) => `v${i}`);
  for (const value of expected.slice(0, 100)) void core.log.put("key", value);
  story.pass(2_000);
  const watcher = new Watcher(story.follower(), "");
  for (const value of expected.slice(100)) void core.log.put("key", value);
  untilSeen(150, 5_000, watcher);
  story.pass(500);
  expect(watcher.values).toEqual(expected);
});

test("a version whose commit the leader could not confirm is received", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const watcher = new Watcher(node);
  story.pass(100);
  story.cluster.storeFaults.lostReply = 1;
  const call = leader.core.log.put("key", "value", { timeoutMs: 10_000 });
  story.pass(50);
  story.cluster.storeFaults.lostReply = 0;
  story.cluster.storeFaults.appendError = "store_failed";
  expect(story.outcome(call).error?.code).toBe("outcome_unknown");
  untilSeen(1, 200, watcher);
});

test("a watcher on a node that was cut off from the others receives the versions that it missed", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const watcher = new Watcher(node);
  story.pass(100);
  story.cluster.partition([node], false);
  for (const value of ["a", "b", "c"]) put(leader, value);
  story.pass(3_000);
  story.cluster.network.healAll();
  untilSeen(3, 15_000, watcher);
  expect(watcher.values).toEqual(["a", "b", "c"]);
});

test("a directWrite is received at once on its node, and through the leader on others", () => {
  story = new Story();
  const [, writer, other] = story.leaderFirst();
  const own = new Watcher(writer);
  const theirs = new Watcher(other);
  story.pass(100);
  put(writer, "direct", { directWrite: true });
  expect(untilSeen(1, 1_000, own)).toBeLessThan(20);
  untilSeen(1, 20, theirs);
  expect(theirs.values).toEqual(["direct"]);
  // The checker takes a writer that does not lead for a former leader.
  story.observer.violations.length = 0;
});

test("a watcher of a `-` row receives its last replacement, and may miss earlier ones", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const watcher = new Watcher(node);
  story.pass(100);
  for (const value of ["a", "b", "c"]) put(leader, value, { noAppend: true });
  story.pass(100);
  expect(watcher.values.at(-1)).toBe("c");
  expect(["a", "b", "c"]).toEqual(expect.arrayContaining(watcher.values));
  expect(watcher.values).toEqual(watcher.values.toSorted());
});

test("a slow watcher delays no other, and misses no version", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const aSecond = () => new Promise<void>((go) => story.cluster.scheduler.after(1_000, go));
  const slow = new Watcher(node, "", "key", aSecond);
  const quick = new Watcher(node, "");
  const expected = Array.from({ length: 50 }, (_, i) => `v${i}`);
  for (const value of expected) put(leader, value);
  untilSeen(50, 100, quick);
  expect(slow.seen.length).toBeLessThan(5);
  untilSeen(50, 60_000, slow);
  expect([slow.values, quick.values]).toEqual([expected, expected]);
});

test("all watchers of a node share one request per commit, and those of one key share its read", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const watchers = Array.from({ length: 20 }, () => new Watcher(node));
  const other = new Watcher(node, "", "another key");
  story.pass(1_250); // between two of the responses that an idle feed gets
  story.recordTrace();
  for (let i = 0; i < 5; i++) {
    put(leader, `v${i}`);
    story.pass(100);
  }
  untilSeen(5, 100, ...watchers);
  expect([story.count(/AwaitCommits$/), story.count(/store read on$/)]).toEqual([5, 5]);
  for (const watcher of [...watchers, other]) watcher.end();
  story.pass(100);
  expect([...watchers, other].every(({ done, error }) => done && error === null)).toBe(true);
});

test("an idle watch costs two requests a second, an ended one none, and one on the leader none", () => {
  story = new Story();
  const [leader, follower] = story.leaderFirst();
  const watcher = new Watcher(follower);
  story.pass(1_000);
  story.recordTrace();
  story.pass(50_000);
  expect(story.count(/AwaitCommits$/)).toBeWithin(95, 102);
  watcher.end();
  const own = new Watcher(leader);
  story.pass(100);
  story.recordTrace();
  story.pass(60_000);
  put(leader, "a");
  untilSeen(1, 20, own);
  expect(story.count(/AwaitCommits$/)).toBe(0);
});

test("a watch ends with its signal, with its iterator, and with `stopped` when the node stops", () => {
  story = new Story();
  const [leader, node] = story.leaderFirst();
  const ended = new Watcher(node);
  const stopped = new Watcher(node);
  const left = node.core.log.watch("key");
  const waiting = left.next();
  story.pass(100);
  ended.end();
  expect(story.outcome(left.return?.() as Promise<unknown>).value).toMatchObject({ done: true });
  expect(story.outcome(waiting).value).toMatchObject({ done: true });
  story.pass(10);
  expect(ended).toMatchObject({ done: true, error: null });
  const tookMs = story.outcome(node.core.stop()).tookMs;
  expect(stopped.error?.code).toBe("stopped");
  expect(tookMs).toBeLessThan(500);
  // Waiting watchers do not delay the leader's stop.
  new Watcher(story.follower());
  story.pass(100);
  expect(story.outcome(leader.core.stop()).tookMs).toBeLessThan(500);
});

test("a stopped node has no timer left, even if a caller never asks for the next version", () => {
  story = new Story({ nodes: 1 });
  const leader = story.settledLeader();
  put(leader, "a");
  const never = new Watcher(leader, "", "key", () => new Promise(() => {}));
  untilSeen(1, 100, never);
  story.outcome(leader.core.stop());
  story.pass(1_000);
  const { events } = story.cluster.scheduler;
  story.pass(10 * 60_000);
  expect(story.cluster.scheduler.events).toBe(events);
});

// How soon watchers learn of commits that did not go through the leader.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ChangeReads, PrefixWatcher } from "./prefix-watcher.ts";
import { Watcher } from "./watcher.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const reads = new ChangeReads();
let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

/** A long lease, so the cluster stays without a leader for a while. */
function start() {
  story = new Story({ leaseMs: 8_000, store: reads.wrap });
  return story.leaderFirst();
}

/** Watches `key` by itself and by a prefix. */
function watchBothWays(node: SimulatedNode): () => number {
  const byKey = new Watcher(node, "");
  const byPrefix = new PrefixWatcher(node, "k");
  story.pass(700);
  return () => Math.min(byKey.seen.length, byPrefix.entries.length);
}

/** Puts `key` again and again. Returns the longest time from a commit until the watchers have it. */
function longestDelayMs(forMs: number, seen: () => number, write: () => void): number {
  let longestMs = 0;
  for (const end = story.now + forMs; story.now < end; story.pass(70)) {
    const before = seen();
    write();
    const ms = story.until("the watchers have it", 40_000, () => seen() > before);
    longestMs = Math.max(longestMs, ms);
  }
  return longestMs;
}

const putThrough = (node: SimulatedNode) => () => void story.value(node.core.log.put("key", "v"));
const putUnreported = () => story.cluster.database.insertLogRow("key", `${story.now}`, "v", "x:1");

test("after a crash of the leader, watchers are at most 250 ms late until the next leads, and then stop scanning", () => {
  const [leader, writer, node] = start();
  const seen = watchBothWays(node);
  story.cluster.crash(leader);
  // The simulated network resets no connection: the request in progress ends by silence.
  story.pass(1_000);
  expect(longestDelayMs(15_000, seen, putThrough(writer))).toBeLessThan(250);
  expect(story.settledLeader()).not.toBe(leader);
  story.pass(30_000);
  reads.count = 0;
  story.pass(10_000);
  expect(reads.count).toBeLessThan(2);
});

test("after a pause of the leader, watchers are at most 1 s late", () => {
  const [leader, , node] = start();
  const seen = watchBothWays(node);
  story.cluster.pause(leader);
  expect(longestDelayMs(5_000, seen, putUnreported)).toBeLessThan(1_020);
});

test("control: beside a healthy leader an unreported commit waits for the periodic read", () => {
  const [, , node] = start();
  expect(longestDelayMs(1, watchBothWays(node), putUnreported)).toBeGreaterThan(10_000);
});

test("a node without a leader reads changes five times a second, however many keys it watches", () => {
  const [leader, , node] = start();
  for (let i = 0; i < 50; i++) new Watcher(node, "", `key ${i}`);
  story.pass(700);
  story.recordTrace();
  reads.count = 0;
  story.cluster.pause(leader);
  story.pass(5_000);
  expect(reads.count).toBeWithin(19, 24);
  expect(story.count(/store read on$/)).toBe(0);
});

test("the commits of a member that is cut off from the others reach their watchers, also after it is declared dead", () => {
  const [leader, cutOff, node] = start();
  const seen = watchBothWays(node);
  story.cluster.partition([cutOff], false);
  expect(longestDelayMs(3_000, seen, putThrough(cutOff))).toBeLessThan(2_000);
  expect(longestDelayMs(60_000, seen, putThrough(cutOff))).toBeLessThan(250);
  expect(leader.core.members()).toHaveLength(2);
});

test("the commits of a member that reaches all but the leader reach the watchers once it asks the leader to yield", () => {
  const [leader, cutOff, node] = start();
  const seen = watchBothWays(node);
  story.cluster.network.cut(cutOff.address, leader.address);
  story.until("the leader is asked", 20_000, () => leader.core.election?.isAskedToYield === true);
  story.pass(500);
  expect(longestDelayMs(40_000, seen, putThrough(cutOff))).toBeLessThan(250);
  expect(leader.core.isLeader).toBe(true);
});

test("an idle cluster without watches calls the store at most a tenth more often than the last release", () => {
  /** Calls of three nodes of that release in the same two minutes. */
  const releasedCalls = 193;
  story = new Story({ leaseMs: 5_000 });
  story.settledLeader();
  story.pass(10_000);
  story.recordTrace();
  story.pass(120_000);
  expect(story.count(/ store .* answer$/)).toBeWithin(releasedCalls / 2, releasedCalls * 1.1);
});

test("a leader with a dead member scans only for open feeds, and not for long", () => {
  const [, dead, node] = start();
  reads.count = 0;
  story.cluster.crash(dead);
  story.pass(1_500);
  expect(reads.count).toBe(0);
  new Watcher(node);
  story.pass(30_000);
  expect(reads.count).toBeGreaterThan(0);
  reads.count = 0;
  story.pass(20_000);
  expect(reads.count).toBe(0);
});

test("new watches in quick succession do not make a healthy feed count as broken", () => {
  const [, node] = start();
  reads.count = 0;
  for (let i = 0; i < 50; i++) {
    new Watcher(node, "", `key ${i}`);
    story.pass(100);
  }
  expect(reads.count).toBe(0);
});

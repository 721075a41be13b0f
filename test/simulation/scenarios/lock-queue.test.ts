// The order in which waiters get a lock.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { HeldLock } from "../../../src/claims/locks/held-lock.ts";
import { HANDOVER_MS, REFRESH_MS } from "../../../src/claims/locks/lock-queue-server.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { EXPIRY_MS, HAND_OVER_MS, lockOf, LockStory } from "./lock-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: LockStory;
afterEach(() => expect(story.wrong).toEqual([]));

test("a released lock goes to the next waiter within a few round trips, without a read of the row", () => {
  story = new LockStory();
  const [, holder, other] = story.leaderFirst();
  // The leader knows a holder that has waited.
  const first = story.taken(other);
  const second = story.waiting(holder);
  story.pass(100);
  void first.release();
  expect(story.untilHeld(second, 100)).toBeLessThan(HAND_OVER_MS);
  const held = second.claim as HeldLock;
  const next = story.waiting(other);
  story.pass(1_200); // between two polls
  story.recordTrace();
  void held.release();
  expect(story.untilHeld(next, 100)).toBeLessThan(HAND_OVER_MS);
  expect([story.count(/store read$/), story.count(/store acquire$/)]).toEqual([0, 1]);
  // The holder knows the next waiter, and informs it directly.
  expect(story.count(/LockTurn$/)).toBe(1);
  expect(story.count(new RegExp(`${holder.address} > ${other.address} .*LockTurn$`))).toBe(1);
});

test.each([
  ["has crashed", "crash", HAND_OVER_MS],
  ["is paused", "pause", HANDOVER_MS + HAND_OVER_MS],
] as const)("if the next waiter %s, the one after it gets the lock soon", (_, fault, withinMs) => {
  story = new LockStory({ nodes: 4 });
  const [, holder, first, second] = story.leaderFirst();
  const held = story.taken(holder);
  story.waiting(first);
  const next = story.waiting(second);
  story.cluster[fault](first);
  void held.release();
  expect(story.untilHeld(next, 2 * HANDOVER_MS)).toBeLessThan(withinMs);
});

test("a holder that releases and acquires again at once comes last", () => {
  story = new LockStory();
  const [, greedy, patient] = story.leaderFirst();
  const held = story.taken(greedy);
  const next = story.waiting(patient);
  const again = held.release().then(() => lockOf(greedy).acquire());
  story.untilHeld(next, 100);
  void next.claim?.release();
  expect(story.outcome(again).tookMs).toBeLessThan(HAND_OVER_MS + 10);
});

test("200 waiters on four nodes get the lock in FIFO order, with one takeover each", () => {
  story = new LockStory({ nodes: 4 });
  const nodes = story.leaderFirst();
  const held = story.taken(nodes[0]);
  const waiters = Array.from({ length: 200 }, (_, i) =>
    story.waiting(nodes[i % 4] as (typeof nodes)[0]),
  );
  story.pass(2_000);
  story.recordTrace();
  void held.release();
  const startedAt = story.now;
  for (const waiter of waiters) {
    story.untilHeld(waiter, HANDOVER_MS / 2);
    void waiter.claim?.release();
  }
  expect(story.now - startedAt).toBeLessThan(200 * HAND_OVER_MS);
  // Only the first waiter of a node reads the row, once.
  expect(story.count(/store acquire$/)).toBeLessThanOrEqual(202);
  expect(story.count(/store read$/)).toBeLessThanOrEqual(8);
});

test("waiters keep their order when another node leads", () => {
  for (let seed = 1; seed <= 10; seed++) {
    story = new LockStory({ nodes: 5 }, seed);
    const [leader, holder, ...others] = story.leaderFirst();
    const held = story.taken(holder);
    const waiters = others.map((node) => story.waiting(node));
    story.cluster.crash(leader);
    story.settledLeader();
    story.pass(500);
    void held.release();
    for (const waiter of waiters) {
      story.untilHeld(waiter, 2 * HANDOVER_MS);
      story.pass(50);
      expect(waiters.filter(({ claim }) => claim !== null).at(-1)).toBe(waiter);
      void waiter.claim?.release();
    }
  }
});

test("without a leader callers can acquire and release, and the next leader informs the waiters", () => {
  story = new LockStory({ nodes: 4 });
  const [leader, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(other);
  story.cluster.crash(leader);
  story.value(story.taken(holder, "another").release());
  expect(story.cluster.leaders()).toEqual([]);
  story.value(held.release());
  expect(next.claim).toBeNull();
  story.settledLeader();
  story.untilHeld(next, 200);
});

test("a waiter that times out or is canceled leaves the queue at once", () => {
  story = new LockStory({ nodes: 4 });
  const [, holder, other, patient] = story.leaderFirst();
  const held = story.taken(holder);
  const controller = new AbortController();
  const late = story.waiting(other, { timeoutMs: 700 });
  const canceled = story.waiting(other, { signal: controller.signal });
  const next = story.waiting(patient);
  story.pass(300);
  controller.abort();
  story.pass(1);
  expect(canceled.error?.code).toBe("canceled");
  story.pass(400);
  expect(late.error?.code).toBe("timeout");
  void held.release();
  expect(story.untilHeld(next, HANDOVER_MS)).toBeLessThan(HAND_OVER_MS);
});

test("a waiter that is canceled when it gets the lock releases the lock", () => {
  for (let ms = 1; ms < 15; ms++) {
    story = new LockStory({ nodes: 4 }, ms);
    const [, holder, other, patient] = story.leaderFirst();
    const held = story.taken(holder);
    const controller = new AbortController();
    const canceled = story.waiting(other, { signal: controller.signal });
    const next = story.waiting(patient);
    void held.release();
    story.pass(ms);
    controller.abort();
    story.pass(1);
    void canceled.claim?.release();
    story.untilHeld(next, 2 * HANDOVER_MS);
  }
});

test("a waiter that cannot reach the leader gets the lock once the holder's lease has expired", () => {
  story = new LockStory({ nodes: 4 });
  const [, holder, lonely, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(lonely);
  story.cluster.partition([lonely], false);
  story.pass(100);
  void held.release();
  story.untilHeld(next, EXPIRY_MS);
  story.cluster.network.healAll();
  void next.claim?.release();
  expect(story.outcome(lockOf(other).acquire()).tookMs).toBeLessThan(HANDOVER_MS);
});

test("a waiter that was cut off returns to the queue", () => {
  for (let seed = 1; seed <= 12; seed++) {
    story = new LockStory({ nodes: 4 }, seed);
    const [, holder, lonely, other] = story.leaderFirst();
    const first = story.taken(holder);
    const cutOff = story.waiting(lonely);
    const second = story.waiting(other);
    story.pass(2 * HANDOVER_MS);
    story.cluster.partition([lonely], false);
    // Otherwise a periodic read of `cutOff` might find the free lock.
    story.cluster.storeFaults.cutOff = new Set([lonely.address]);
    void first.release();
    story.untilHeld(second, 2 * HANDOVER_MS);
    story.cluster.storeFaults.cutOff = new Set();
    story.cluster.network.healAll();
    story.pass(2 * REFRESH_MS);
    expect(cutOff.claim).toBeNull();
    void second.claim?.release();
    expect(story.untilHeld(cutOff, 2 * HANDOVER_MS)).toBeLessThan(HAND_OVER_MS);
  }
});

test("after a release without waiters no node sends messages about the lock", () => {
  story = new LockStory();
  const [, holder] = story.leaderFirst();
  story.value(story.taken(holder).release());
  story.pass(100);
  story.recordTrace();
  story.pass(60_000);
  expect(story.count(/ClaimService/)).toBe(0);
});

// A client releases its lock at the node that knows the next waiter.
import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import type { HeldLock } from "../../../src/claims/locks/held-lock.ts";
import { HANDOVER_MS } from "../../../src/claims/locks/lock-queue-server.ts";
import { RELEASE_AFTER_MS } from "../../../src/claims/locks/pass-lock.ts";
import { revokeLock } from "../../../src/claims/locks/revoke-lock.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { HAND_OVER_MS, LOCK_LEASE_MS, LockStory } from "./lock-kit.ts";
import type { Waiter } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: LockStory;
let holder: SimulatedNode;
let waiterNode: SimulatedNode;
let token: string;
let next: Waiter<HeldLock>;
let cancelNext: AbortController;
let last: Waiter<HeldLock>;

beforeEach(() => {
  story = new LockStory({ nodes: 4 });
  const nodes = story.leaderFirst();
  [, holder, waiterNode] = nodes;
  const first = story.taken(nodes[0]);
  const request = { name: "jobs", leaseMs: LOCK_LEASE_MS, waitMs: 60_000, waitedMs: 0 };
  const acquiring = holder.core.locks.leases.acquire(request, {});
  story.pass(100);
  cancelNext = new AbortController();
  next = story.waiting(waiterNode, { signal: cancelNext.signal });
  story.pass(100);
  last = story.waiting(nodes[3]);
  story.pass(100);
  void first.release();
  ({ token } = story.value(acquiring));
  story.pass(2_000);
});
afterEach(() => expect(story.wrong).toEqual([]));

const release = () => story.outcome(holder.core.locks.leases.release("jobs", token, {}));

test("the first waiter takes the lock over without a release, and the second follows it", () => {
  story.recordTrace();
  expect(release().value).toBe(true);
  expect(Number(next.claim?.token)).toBeGreaterThan(Number(token));
  expect([story.count(/store release$/), story.count(/store acquire$/)]).toEqual([0, 1]);
  expect(release().value).toBe(false);
  expect(story.count(/LocksReleased$/)).toBe(1);
  void next.claim?.release();
  story.untilHeld(last, 2 * HAND_OVER_MS);
});

test("a paused waiter delays the release briefly, and does not take the lock from the next holder", () => {
  story.cluster.pause(waiterNode);
  const { value, tookMs } = release();
  expect(value).toBe(true);
  expect(tookMs).toBeLessThan(RELEASE_AFTER_MS + HAND_OVER_MS);
  story.untilHeld(last, HANDOVER_MS + HAND_OVER_MS);
  story.cluster.resume(waiterNode);
  story.pass(1_000);
  expect(next.claim).toBeNull();
});

test("a release succeeds if the waiter's takeover is confirmed late", () => {
  const { storeFaults } = story.cluster;
  storeFaults.lateMs = (_, what) => (what === "acquire answer" ? 4 * RELEASE_AFTER_MS : 0);
  expect(release().value).toBe(true);
  expect(next.claim).not.toBeNull();
});

test("a release that fails after the waiter was asked has an unknown outcome", () => {
  story.cluster.pause(waiterNode);
  story.cluster.storeFaults.down = true;
  expect(release().error?.code).toBe("outcome_unknown");
});

test("the holder's ephemeral keys go at once, also if its node crashes during the hand-over", () => {
  const { log } = story.leaderFirst()[0].core;
  story.value(log.put("address", "old", { ephemeral: true, fence: { name: "jobs", token } }));
  story.pass(1_000); // the leader has read the lock
  holder.core.locks.leases.release("jobs", token, {}).catch(() => {}); // ends with its node
  story.untilHeld(next, HAND_OVER_MS);
  story.cluster.crash(holder);
  story.pass(HAND_OVER_MS);
  expect(story.outcome(log.put("address", "new", { ifVersion: "" })).error).toBeNull();
});

test.each([0, 1, 2, 3, 4, 6, 8])(
  "a waiter that is canceled %d ms into the hand-over leaves the lock to the next one",
  (ms) => {
    const releasing = holder.core.locks.leases.release("jobs", token, {});
    story.pass(ms);
    cancelNext.abort();
    expect(story.value(releasing)).toBe(true);
    void next.claim?.release();
    story.untilHeld(last, 3 * HAND_OVER_MS);
  },
);

test("a revoked lock is not passed", () => {
  const operator = {
    store: story.cluster.database.connect().lock,
    runtime: { clock: holder.machine, random: story.cluster.prng.fork() },
    shutdown: new AbortController().signal,
  };
  story.value(revokeLock(operator, "jobs", {}));
  expect(release().value).toBe(false);
  story.pass(LOCK_LEASE_MS / 2);
  expect([next.claim, last.claim]).toEqual([null, null]);
});

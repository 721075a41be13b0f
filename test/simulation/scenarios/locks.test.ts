// Locks of users.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HANDOVER_MS } from "../../../src/claims/locks/lock-queue-server.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { EXPIRY_MS, LOCK_LEASE_MS, lockOf, LockStory, timing } from "./lock-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: LockStory;
afterEach(() => expect(story.wrong).toEqual([]));

test("tryAcquire reads the row once, and fails with `taken` if another node holds the lock", () => {
  story = new LockStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  story.recordTrace();
  expect(story.outcome(lockOf(other).tryAcquire()).error?.code).toBe("taken");
  expect([story.count(/store read$/), story.count(/store acquire$/)]).toEqual([1, 0]);
  story.value(held.release());
  expect(story.outcome(lockOf(other).tryAcquire()).error).toBeNull();
});

test("a holder that is paused past its lease knows of the loss before it does anything else", () => {
  story = new LockStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const heard: string[] = [];
  held.signal.addEventListener("abort", () => heard.push(held.signal.reason.code));
  const next = story.waiting(other);
  story.cluster.pause(holder);
  expect(story.untilHeld(next, EXPIRY_MS)).toBeGreaterThan(timing.holdMs);
  // No timer of the holder has run, but its clock shows the loss.
  expect([held.signal.aborted, held.heldForMs]).toEqual([true, 0]);
  story.cluster.resume(holder);
  story.pass(100);
  expect(heard).toEqual(["claim_lost"]);
  // Its release does not affect the new holder.
  expect(story.outcome(held.release()).error).toBeNull();
  story.pass(2 * LOCK_LEASE_MS);
  expect(next.claim?.signal.aborted).toBe(false);
});

test("the signal of a holder that is cut off from the database aborts before another caller can hold the lock", () => {
  story = new LockStory();
  const [, holder] = story.leaderFirst();
  const { signal } = story.value(lockOf(holder).acquire());
  story.cluster.storeFaults.down = true;
  const lostMs = story.until("the signal aborts", LOCK_LEASE_MS, () => signal.aborted);
  expect(lostMs).toBeLessThanOrEqual(timing.holdMs);
  expect(signal.reason).toMatchObject({ code: "claim_lost" });
});

test("a takeover whose response is lost gives no lock: the caller waits for the expiry, and gets another token", () => {
  story = new LockStory();
  const [, node] = story.leaderFirst();
  const { storeFaults } = story.cluster;
  const tokens = () => story.observer.named.get("jobs") ?? [];
  story.recordTrace();
  const waiter = story.waiter(node, "jobs", lockOf(node).acquire());
  story.until("the leader is asked", 100, () => story.count(/FindLockQueues$/) === 1);
  storeFaults.lostReply = 1;
  story.until("the takeover is committed", 100, () => tokens().length === 1);
  storeFaults.lostReply = 0;
  expect(story.untilHeld(waiter, 2 * EXPIRY_MS)).toBeGreaterThan(timing.takeoverAgeMs - 10);
  expect(tokens().map(String).slice(1)).toEqual([waiter.claim?.token as string]);
});

test("a leader stops: its lock goes to the next waiter, and its own waiters fail with `stopped`", () => {
  story = new LockStory();
  const [leader, other] = story.leaderFirst();
  const held = story.taken(leader);
  story.taken(other, "another");
  const own = story.waiting(leader, {}, "another");
  const next = story.waiting(other);
  story.cluster.stop(leader);
  expect(held.signal.reason).toMatchObject({ code: "claim_lost" });
  story.untilHeld(next, HANDOVER_MS);
  expect(own.error?.code).toBe("stopped");
  for (const late of [lockOf(leader).acquire(), lockOf(leader).tryAcquire()]) {
    expect(story.outcome(late).error?.code).toBe("stopped");
  }
});

test.each(["acquire", "tryAcquire"] as const)(
  "a node that stops during %s does not keep the lock until it expires",
  (method) => {
    for (let ms = 0; ms < 10; ms++) {
      story = new LockStory({ nodes: 4 }, 100 + ms);
      const [, node, other] = story.leaderFirst();
      story.waiter(node, "jobs", lockOf(node)[method]());
      story.pass(ms);
      story.cluster.stop(node);
      story.untilHeld(story.waiting(other), 2 * HANDOVER_MS);
    }
  },
);

test("a node renews each of its locks three times per lease", () => {
  story = new LockStory();
  const [, node, other] = story.leaderFirst();
  const names = Array.from({ length: 50 }, (_, i) => `job-${i}`);
  const all = names.map((name) => story.value(lockOf(node, name).acquire()));
  story.recordTrace();
  story.pass(3 * LOCK_LEASE_MS);
  expect(all.every(({ signal }) => !signal.aborted)).toBe(true);
  expect(story.observer.named.get("job-0")?.length).toBe(1);
  const leadersOwn = (3 * LOCK_LEASE_MS) / leaseTiming(LEASE_MS).renewEveryMs;
  expect(story.count(/store renew$/)).toBeLessThanOrEqual(50 * 9 + leadersOwn + 1);
  story.value(Promise.all(all.map((held) => held.release())));
  for (const name of names) story.value(lockOf(other, name).tryAcquire());
});

test("a store that fails all calls: the timeout names the reason", () => {
  story = new LockStory();
  const node = story.settledLeader();
  story.cluster.storeFaults.refusal = 1;
  const { error, tookMs } = story.outcome(lockOf(node).acquire({ timeoutMs: 1_500 }));
  expect(error?.code).toBe("timeout");
  expect(error?.message).toContain("store: read refused");
  expect(tookMs).toBeCloseTo(1_500, 0);
  expect(story.outcome(lockOf(node).tryAcquire()).error?.code).toBe("unavailable");
});

test("reserved names and invalid leases are rejected", () => {
  story = new LockStory();
  const { locks } = story.settledLeader().core;
  const rejected = (code: string) => expect.objectContaining({ code });
  for (const name of ["", "hedge/spindle/x", "hedge/spindle/lockname/simulated"])
    expect(() => locks.lock(name)).toThrow(rejected("invalid_argument"));
  expect(() => locks.lock("x".repeat(1025))).toThrow(rejected("too_large"));
  for (const leaseMs of [999, Number.NaN, Infinity, -1])
    expect(() => locks.lock("x", { leaseMs })).toThrow(rejected("invalid_argument"));
  for (const name of ["demo_", "demo_123", "_0", "demo_123x", "demo_canary", "hedge", "名前\n%"])
    expect(locks.lock(name).name).toBe(name);
});

test.each([
  ["jobs", "jobs"],
  ["order_42", "hedge/spindle/named/order/42"],
])(
  "%s: a put that the lock's fence rejects tells the holder at once that the lock is lost",
  (name, row) => {
    story = new LockStory();
    const [, holder] = story.leaderFirst();
    const held = story.taken(holder, name);
    story.cluster.database.deleteLockRow(row);
    expect(held.signal.aborted).toBe(false);
    const fence = { name, token: held.token };
    const put = story.outcome(holder.core.log.put("key", "value", { fence }));
    expect(put.error?.code).toBe("fenced");
    expect(put.tookMs).toBeLessThan(100);
    expect(held.signal.aborted).toBe(true);
  },
);

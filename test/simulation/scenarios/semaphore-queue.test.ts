// The order in which waiters get permits, limits, and stops.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { HeldPermit } from "../../../src/claims/permits/held-permit.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { EXPIRY_MS, FAILOVER_MS, HAND_OVER_MS, SemaphoreStory, timing } from "./semaphore-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: SemaphoreStory;
afterEach(() => expect(story.wrong).toEqual([]));

test("a released permit goes to the next waiter: one message, one transaction, one message", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(other);
  story.pass(10 * timing.pollMs);
  story.recordTrace();
  void held.release();
  story.untilHeld(next, HAND_OVER_MS);
  expect(story.count(/store change permits answer$/)).toBe(1);
  expect(story.count(/store read permits/)).toBe(0);
  expect(story.count(/AwaitPermits reply$/)).toBe(1);
});

test("waiting costs no store call, and one request per node for all its waiters", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  story.taken(holder);
  for (let i = 0; i < 20; i++) story.waiting(other, { owner: `owner-${i}` });
  story.pass(100);
  story.recordTrace();
  story.pass(20 * timing.pollMs);
  // The only calls are the reads for the holder's renewals.
  expect(story.count(/store .*permits$/)).toBe(story.count(/RenewPermits reply$/));
  expect(story.count(/AwaitPermits reply$/)).toBeWithin(18, 21);
  expect(story.count(/AcquirePermit/)).toBe(0);
});

test("a node without permits and waiters sends no messages about semaphores", () => {
  story = new SemaphoreStory();
  const [, holder] = story.leaderFirst();
  story.value(story.taken(holder).release());
  story.pass(10);
  story.recordTrace();
  story.pass(10 * timing.leaseMs);
  expect([story.count(/ClaimService/), story.count(/store .*permits/)]).toEqual([0, 0]);
});

test("tryAcquire fails while others wait for the free permit", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(other, { owner: "waits" });
  void held.release();
  story.pass(1.5);
  expect(story.try(other, { owner: "tries" }).error?.code).toBe("taken");
  story.untilHeld(next, HAND_OVER_MS);
});

test("waiters on all nodes get permits in FIFO order, also after a change of leader", () => {
  story = new SemaphoreStory({ nodes: 5 });
  const [leader, ...others] = story.leaderFirst();
  let held = story.taken(others[0]);
  const waiters = Array.from({ length: 9 }, (_, i) => {
    const node = others[(i * 5) % 4] as (typeof others)[0];
    const waiter = story.waiting(node, { owner: `owner-${i}` });
    story.pass(20);
    return waiter;
  });
  story.cluster.crash(leader);
  story.pass(FAILOVER_MS);
  for (const [i, waiter] of waiters.entries()) {
    void held.release();
    story.untilHeld(waiter, HAND_OVER_MS);
    expect(waiters.filter(({ claim }) => claim !== null).length).toBe(i + 1);
    held = waiter.claim as HeldPermit;
  }
});

test("1,500 waiters on one node, more than one request names, keep their order when another node leads", () => {
  story = new SemaphoreStory();
  const [leader, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const semaphore = other.core.semaphores.semaphore("jobs", 1);
  const order: number[] = [];
  for (let i = 0; i < 1_500; i++) {
    void semaphore.acquire({ owner: `owner-${i}` }).then((permit) => {
      order.push(i);
      return permit.release();
    });
    story.pass(10);
  }
  story.cluster.crash(leader);
  story.pass(FAILOVER_MS);
  void held.release();
  story.until("all had a permit", 60_000, () => order.length === 1_500);
  expect(order).toEqual(order.map((_, i) => i));
});

test("a waiter that times out or is canceled leaves the queue, and the timeout names the reason", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const controller = new AbortController();
  const late = story.waiting(other, { owner: "late", timeoutMs: 500 });
  const canceled = story.waiting(other, { owner: "canceled", signal: controller.signal });
  const next = story.waiting(other, { owner: "next" });
  story.pass(300);
  controller.abort();
  story.pass(300);
  expect(canceled.error?.code).toBe("canceled");
  expect(late.error).toMatchObject({
    code: "timeout",
    message: 'semaphore "jobs": not done within 500 ms (the one permit is held)',
  });
  void held.release();
  story.untilHeld(next, HAND_OVER_MS);
  story.pass(1_000);
  expect(story.owners()).toEqual(["next"]);
});

test("a waiter crashes before it learns of its permit: the next waiter gets the permit after its lease", () => {
  story = new SemaphoreStory({ nodes: 4 });
  const [, holder, dead, other] = story.leaderFirst();
  const held = story.taken(holder);
  story.waiting(dead);
  const next = story.waiting(other);
  story.cluster.crash(dead);
  void held.release();
  story.untilHeld(next, EXPIRY_MS + HAND_OVER_MS);
});

test.each([
  ["briefly", timing.pollMs / 2],
  ["until the leader has forgotten it", 3 * (timing.pollMs + timing.waiterExpiryMs)],
])("a waiter that is cut off %s keeps its position", (_, cutMs) => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const first = story.waiting(other, { owner: "first" });
  story.pass(100);
  const second = story.waiting(holder, { owner: "second" });
  story.cluster.partition([other], false);
  story.pass(cutMs);
  story.cluster.network.healAll();
  story.pass(timing.pollMs + timing.pollGraceMs);
  void held.release();
  story.untilHeld(first, HAND_OVER_MS);
  expect(second.claim).toBeNull();
});

test("the limit can be raised while permits are held, and callers with a lower limit wait for it", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const first = story.taken(holder, { limit: 1, owner: "a" });
  const second = story.taken(other, { limit: 2, owner: "b" });
  expect(story.rows().limit).toBe(2);
  const lower = story.waiting(other, { limit: 1, owner: "c" });
  story.value(first.release());
  story.pass(100);
  expect(lower.claim).toBeNull();
  void second.release();
  story.untilHeld(lower, 100);
});

test("each caller uses its own limit, also at a leader that does not know the semaphore yet", () => {
  story = new SemaphoreStory();
  const [leader, holder, other] = story.leaderFirst();
  const narrow = holder.core.semaphores.semaphore("jobs", 1);
  story.value(story.value(narrow.acquire()).release());
  const wide = ["a", "b"].map((owner) => story.taken(other, { limit: 2, owner }));
  expect(story.rows().limit).toBe(2);
  expect(story.outcome(narrow.tryAcquire()).error?.code).toBe("taken");
  for (const permit of wide) story.value(permit.release());
  const again = story.value(narrow.acquire());
  expect(story.rows().limit).toBe(1);
  story.value(again.release());
  story.cluster.crash(leader);
  story.settledLeader(FAILOVER_MS);
  story.taken(other, { limit: 7 });
  expect(story.outcome(narrow.tryAcquire()).error?.code).toBe("taken");
});

test("a stopping node informs its holders, and keeps their permits until they release them", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const heard: string[] = [];
  held.signal.addEventListener("abort", () => heard.push(held.signal.reason.code));
  const next = story.waiting(other);
  story.cluster.stop(holder);
  expect(heard).toEqual(["claim_lost"]);
  story.pass(2_000);
  expect(story.rows().permits).toHaveLength(1);
  expect(held.held).toBe(true);
  void held.release();
  story.untilHeld(next, HAND_OVER_MS);
});

test("a single node that stops releases its permits", () => {
  story = new SemaphoreStory({ nodes: 1 });
  const [alone] = story.leaderFirst();
  for (const owner of ["first", "second"]) story.taken(alone, { limit: 2, owner });
  story.cluster.stop(alone);
  story.until("the node has stopped", 2_000, () => !alone.machine.alive);
  expect(story.rows()).toEqual({ limit: null, permits: [] });
});

test("a stopping node keeps detached permits until their lease expires, and its waiters fail with `stopped`", () => {
  story = new SemaphoreStory();
  const [leader, holder, other] = story.leaderFirst();
  const held = story.taken(holder, { detached: true });
  const waiter = story.waiting(leader);
  const next = story.waiting(other);
  story.cluster.stop(leader);
  story.pass(10);
  expect(waiter.error?.code).toBe("stopped");
  const late = leader.core.semaphores.semaphore("x", 1).acquire();
  expect(story.outcome(late).error?.code).toBe("stopped");
  story.untilAnotherLeads(leader, 1_000);
  story.cluster.stop(holder);
  story.until("the holder has stopped", 2_000, () => !holder.machine.alive);
  expect([held.signal.aborted, story.owners()]).toEqual([true, [holder.address]]);
  story.untilHeld(next, EXPIRY_MS + FAILOVER_MS);
});

test("a node that cannot reach the store stops within its time limit", () => {
  story = new SemaphoreStory();
  const leader = story.settledLeader();
  story.taken(leader);
  story.cluster.storeFaults.down = true;
  story.cluster.stop(leader);
  story.until("the node has stopped", 1_000 + 4_000 + LEASE_MS, () => !leader.machine.alive);
});

test("a waiter whose permit could not be written, and whose node died, delays the next waiter by seconds only", () => {
  story = new SemaphoreStory();
  const [, dying, other] = story.leaderFirst();
  const { storeFaults } = story.cluster;
  storeFaults.lateMs = (_, what) => (what === "change permits" ? Infinity : 0);
  story.waiting(dying, { owner: "dead" });
  story.cluster.crash(dying);
  storeFaults.lateMs = () => 0;
  story.pass(2_100); // the write's timeout
  story.untilHeld(story.waiting(other, { owner: "next" }), timing.waiterExpiryMs + 100);
});

test("the permit of a crashed leader expires a lease after the next term's start, also if other semaphores are used", () => {
  story = new SemaphoreStory();
  const [leader, other] = story.leaderFirst();
  story.taken(leader);
  story.cluster.crash(leader);
  story.untilAnotherLeads(leader, 10_000);
  story.pass(timing.revokeAfterMs - 1_000);
  story.value(story.taken(other, { name: "another" }).release());
  story.untilHeld(story.waiting(other), 1_500);
});

test("waiters that give up while the semaphore's rows are out of reach do not delay the next one", () => {
  let isAway = false;
  const fail = () => Promise.reject(new HedgerowError("unavailable", "the rows are out of reach"));
  const store = changedStore({
    semaphores: (real) => ({
      read: (...call) => (isAway ? fail() : real.read(...call)),
      change: (...call) => (isAway ? fail() : real.change(...call)),
    }),
  });
  story = new SemaphoreStory({ store });
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  for (const owner of ["a", "b", "c"]) story.waiting(other, { owner, timeoutMs: 1_000 });
  const patient = story.waiting(other);
  isAway = true;
  void held.release();
  story.pass(2 * EXPIRY_MS);
  isAway = false;
  story.untilHeld(patient, EXPIRY_MS / 2);
});

test("a caller beyond the 10,000 waiters of a semaphore is refused at once, and holds up no other semaphore", () => {
  story = new SemaphoreStory({ leaseMs: 30_000 });
  const [leader, first, second] = story.leaderFirst();
  story.taken(second);
  const acquire = ({ core }: SimulatedNode, owner: string) =>
    core.semaphores.semaphore("jobs", 1).acquire({ owner });
  for (let i = 0; i < 10_000; i++) acquire(leader, `waiter-${i}`).catch(() => {});
  story.pass(1_000);
  const refused = Array.from({ length: 200 }, (_, i) =>
    acquire(first, `late-${i}`).catch((error) => error),
  );
  const { value: errors, tookMs } = story.outcome(Promise.all(refused), 1_000);
  expect(new Set(errors?.map(({ code, message }) => `${code}: ${message}`))).toEqual(
    new Set(["overloaded: semaphore: 10000 callers wait already: try again later"]),
  );
  expect(tookMs).toBeLessThan(100);
  expect([story.try(first).error?.code, story.try(first, { name: "other" }).error]).toEqual([
    "taken",
    null,
  ]);
});

// Permits whose rows other programs write and delete.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { sleep } from "../../../src/runtime/operation.ts";
import { GO_PERMIT_EXPIRY_MS } from "../../../src/claims/permits/go-permits.ts";
import type { SemaphoreStore } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { goStatements } from "../world/go-contender.ts";
import { SemaphoreStory, timing } from "./semaphore-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const GO = "10.0.1.1:8080";
/** Time for a few calls to the leader and the database. */
const CALLS_MS = 50;

let story: SemaphoreStory;
afterEach(() => expect(story.wrong).toEqual([]));

/** Deletes the permits' rows without a leader. */
function deleteRows(semaphore = "jobs", count = Infinity): void {
  const store = story.cluster.database.connect().semaphores as SemaphoreStore;
  const release = story.rows(semaphore).permits.slice(0, count);
  const change = { semaphore, limit: 1, release, acquire: [] };
  story.value(store.change([change], null));
}

function insertGoPermit(): void {
  story.cluster.database.insertLogRow(`__caller=${GO}`, "__hedge/semaphore/jobs", GO, GO);
  story.pass(1);
}

/** A client's call that acquires or renews its permit. */
function renewLease({ core }: SimulatedNode, hold = "first") {
  const request = { semaphore: "leased", limit: 1, owner: "client", hold, waitMs: 0 };
  return story.outcome(core.semaphores.leases.acquire(request, { timeoutMs: 10_000 }));
}

test.each([0.1, 0.5, 0.9])(
  "if a permit's row is deleted %p of the way between two renewals, the next renewal tells the holder",
  (share) => {
    story = new SemaphoreStory();
    const [, holder, other] = story.leaderFirst();
    const permit = story.taken(holder);
    story.pass((5 + share) * timing.renewEveryMs);
    deleteRows();
    story.pass((1 - share) * timing.renewEveryMs + CALLS_MS);
    expect(permit.signal.reason?.code).toBe("claim_lost");
    story.taken(other);
  },
);

test("if a client's row is deleted, its renewal through any node fails with claim_lost, and a new hold gets a permit", () => {
  story = new SemaphoreStory();
  const [, first, second] = story.leaderFirst();
  expect(renewLease(first).error).toBeNull();
  story.pass(timing.renewEveryMs);
  deleteRows("leased");
  expect(renewLease(second).error?.code).toBe("claim_lost");
  expect(renewLease(first).error?.code).toBe("claim_lost");
  expect(renewLease(first, "next").error).toBeNull();
});

test("if the reads of the rows are slower than the renewals, the holder keeps its permit", () => {
  let delayMs = 0;
  const store = changedStore({
    semaphores: (real) => ({
      read: (name) => sleep(story.follower().machine, delayMs).then(() => real.read(name)),
    }),
  });
  story = new SemaphoreStory({ store });
  const permit = story.taken(story.leaderFirst()[1]);
  delayMs = 2 * timing.renewEveryMs;
  story.pass(5 * timing.leaseMs);
  expect(permit.held).toBe(true);
});

test("with a lease of a minute, a client renews its permit while the semaphore's rows are out of reach", () => {
  let hangs = false;
  const never = new Promise<never>(() => {});
  const store = changedStore({
    semaphores: (real) => ({
      read: (...call) => (hangs ? never : real.read(...call)),
      change: (...call) => (hangs ? never : real.change(...call)),
    }),
  });
  story = new SemaphoreStory({ store, leaseMs: 60_000 });
  const [, node] = story.leaderFirst();
  expect(renewLease(node).error).toBeNull();
  hangs = true;
  story.waiting(node, { name: "leased", limit: 2 });
  story.pass(5_000);
  expect(renewLease(node).error).toBeNull();
});

test("if a client without a permit tries a full semaphore, the leader reads no rows", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  story.taken(holder, { name: "leased" });
  story.pass(CALLS_MS);
  story.recordTrace();
  expect(renewLease(other).error?.code).toBe("taken");
  expect(story.count(/store .*read permits$/)).toBe(0);
});

test("the renewals of 200 semaphores read at most 100 of them per second", () => {
  story = new SemaphoreStory();
  const [, holder] = story.leaderFirst();
  const acquire = (_: unknown, i: number) =>
    holder.core.semaphores.semaphore(`pool-${i}`, 1).acquire();
  story.value(Promise.all(Array.from({ length: 200 }, acquire)));
  story.recordTrace();
  story.pass(10_000);
  expect(story.count(/store .*read permits$/)).toBeWithin(500, 1_001);
});

/** Lets a follower hold all permits of a semaphore, and deletes the row of one. */
function deleteOneRowOf(limit: number, hasOtherWriters = false) {
  story = new SemaphoreStory({ store: changedStore({ semaphores: () => ({ hasOtherWriters }) }) });
  const [leader, holder] = story.leaderFirst();
  const acquire = (_: unknown, i: number) =>
    holder.core.semaphores.semaphore("jobs", limit).acquire({ owner: `owner-${i}` });
  const permits = story.value(Promise.all(Array.from({ length: limit }, acquire)));
  deleteRows("jobs", 1);
  story.pass(2 * timing.leaseMs);
  return { leader, countLost: () => permits.filter(({ held }) => !held).length };
}

test("if one of 2,000 rows is deleted, a renewal tells its holder", () => {
  expect(deleteOneRowOf(2_000).countLost()).toBe(1);
});

test("if one of 2,001 rows is deleted in a store that Go may write, a renewal tells its holder", () => {
  expect(deleteOneRowOf(2_001, true).countLost()).toBe(1);
});

test("if one of 2,001 rows is deleted, the permit still counts, and the next leader tells its holder", () => {
  const { leader, countLost } = deleteOneRowOf(2_001);
  expect(countLost()).toBe(0);
  expect(story.try(leader, { limit: 2_001 }).error?.code).toBe("taken");
  story.cluster.stop(leader);
  story.pass(2 * timing.leaseMs);
  expect(countLost()).toBe(1);
});

test("when Go takes the leader's lock, holders lose their permits at the next renewal, and waiters fail", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const permit = story.taken(holder);
  const waiter = story.waiting(other);
  expect(renewLease(holder).error).toBeNull();
  const go = goStatements(story.cluster, GO);
  go.update(go.insertMarker(go.readToken()) as number);
  story.until("the holder's node knows", 2 * timing.renewEveryMs, () => holder.core.leader === GO);
  go.heartbeat(true);
  story.pass(timing.renewEveryMs + CALLS_MS);
  expect(permit.signal.reason?.message).toContain(`the leader ${GO} is a node of Go's`);
  expect(renewLease(holder).error?.code).toBe("claim_lost");
  expect(waiter.error?.code).toBe("other_cluster");
});

test("when Go releases its permit, tryAcquire gets it at once", () => {
  story = new SemaphoreStory();
  const [, node] = story.leaderFirst();
  insertGoPermit();
  expect(story.try(node).error?.code).toBe("taken");
  deleteRows();
  expect(story.try(node).error).toBeNull();
});

test("when Go releases its permit, a waiter gets it within a second", () => {
  story = new SemaphoreStory();
  const [, node] = story.leaderFirst();
  insertGoPermit();
  const waiter = story.waiting(node);
  story.pass(timing.leaseMs);
  deleteRows();
  story.untilHeld(waiter, 1_000 + CALLS_MS);
});

test("a permit that Go acquires late in a term counts", () => {
  story = new SemaphoreStory({ nodes: 1 });
  const [node] = story.leaderFirst();
  story.pass(GO_PERMIT_EXPIRY_MS);
  insertGoPermit();
  expect(story.try(node).error?.code).toBe("taken");
  expect(story.owners()).toEqual([GO]);
});

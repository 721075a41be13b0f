// Locks of crashed holders.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { leaseTiming } from "../../../src/lease/timing.ts";
import type { LockStore } from "../../../src/store/ports.ts";
import { markerName } from "../../../src/store/spanner/lock-row.ts";
import { BARE_ROW, type LockColumns } from "../../kit/memory-store/lock-table.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { HAND_OVER_MS, LOCK_LEASE_MS, lockOf, LockStory, timing } from "./lock-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Maximum time from a holder's last heartbeat to the release: the next sweep, the lease and its grace, and the calls. */
const FREED_MS = LEASE_MS + timing.takeoverAgeMs + 100;

let story: LockStory;
afterEach(() => expect(story.wrong).toEqual([]));

function startOnPostgres(options: Partial<ClusterOptions> = {}) {
  story = new LockStory({ postgres: true, generations: true, nodes: 4, ...options });
  return story.leaderFirst();
}

const rowOf = (name = "jobs") => story.cluster.database.locks.read(name);
const isFree = (name?: string) => rowOf(name)?.ageMs === Infinity;

/** Tries the lock once. Returns the code of the error; null if the node holds the lock now. */
function tryOnce(node: SimulatedNode): string | null {
  const waiter = story.waiter(node, "jobs", lockOf(node).tryAcquire());
  story.until("the attempt ends", 1_000, () => waiter.claim !== null || waiter.error !== null);
  return waiter.error?.code ?? null;
}

test("after a holder's crash the lock leaves the list, and a node's first attempt gets it with a greater token", () => {
  const [leader, holder, other] = startOnPostgres();
  const { token } = story.taken(holder);
  story.cluster.crash(holder);
  story.pass(FREED_MS);
  expect(story.value(leader.core.claims.list("", {})).locks).toEqual([]);
  expect(tryOnce(other)).toBeNull();
  expect(rowOf()?.token).toBeGreaterThan(Number(token));
});

test("a waiter that comes late gets a crashed holder's lock when the leader frees it", () => {
  const [, holder, other] = startOnPostgres();
  const { token } = story.taken(holder);
  story.cluster.crash(holder);
  const waitedMs = LOCK_LEASE_MS - 1_000;
  story.pass(waitedMs);
  const waiter = story.waiting(other);
  story.until(
    "the lock has another token",
    FREED_MS - waitedMs,
    () => rowOf()?.token !== Number(token),
  );
  story.untilHeld(waiter, HAND_OVER_MS);
});

test("a paused holder keeps its lock for its own lease and the grace, and its fence fails afterwards", () => {
  const [leader, holder] = startOnPostgres();
  const leaseMs = 60_000;
  const held = story.waiter(holder, "jobs", holder.core.locks.lock("jobs", { leaseMs }).acquire());
  story.untilHeld(held, 1_000);
  story.cluster.pause(holder);
  const freedAfterMs = story.until("the lock is free", 2 * leaseMs, isFree);
  expect(freedAfterMs).toBeGreaterThan(leaseTiming(leaseMs).takeoverAgeMs - HAND_OVER_MS);
  expect(rowOf()?.leaseMs).toBe(leaseMs);
  const fence = { name: "jobs", token: held.claim?.token ?? "" };
  expect(story.outcome(leader.core.log.put("key", "late", { fence })).error?.code).toBe("fenced");
});

test("a holder that renews keeps its lock, and the leader sends no takeover", () => {
  const [, holder] = startOnPostgres();
  const held = story.taken(holder);
  story.recordTrace();
  story.pass(5 * FREED_MS);
  expect([held.held, story.count(/store acquire$/)]).toEqual([true, 0]);
});

/** Lets a client renew its expired lock while the leader's takeover is on its way. Returns whether it keeps the lock. */
function survivesLateTakeover(options: Partial<ClusterOptions>): boolean {
  const [, node] = startOnPostgres(options);
  const { leases } = node.core.locks;
  const request = { name: "jobs", leaseMs: LOCK_LEASE_MS, waitMs: 0, waitedMs: 0 };
  const { token } = story.value(leases.acquire(request, {}));
  let isSent = false;
  story.cluster.storeFaults.lateMs = (_, what) => {
    isSent ||= what === "acquire";
    return what === "acquire" ? 500 : 0;
  };
  story.until("the leader sends its takeover", FREED_MS, () => isSent);
  story.value(leases.renew("jobs", LOCK_LEASE_MS, token, {}));
  story.pass(1_000);
  return rowOf()?.token === Number(token) && !isFree();
}

test("a renewal that overtakes the leader's takeover keeps the lock", () => {
  expect(survivesLateTakeover({})).toBe(true);
});

test("control: if the takeover ignores the heartbeat, the renewed lock is lost", () => {
  const lock = (real: LockStore): Partial<LockStore> => ({
    acquire: (takeover) =>
      real.acquire(takeover.releases === true ? { ...takeover, minAgeMs: 0 } : takeover),
  });
  expect(survivesLateTakeover({ store: changedStore({ lock }) })).toBe(false);
});

test.each(["held", "released"])(
  "after a promotion the leader watches a %s lock for a whole lease again, since the replica may lack a holder",
  (state) => {
    const [, holder, later] = startOnPostgres();
    const held = story.taken(holder);
    story.value(held.release());
    if (state === "held") story.taken(holder);
    story.cluster.crash(holder);
    story.pass(LOCK_LEASE_MS / 2);
    const { rows } = story.cluster.database.locks;
    const replicated = rows.get("jobs") as LockColumns;
    const lost = story.taken(later);
    rows.set("jobs", replicated);
    story.cluster.postgres?.promote();
    story.observer.promoted([], story.now);
    const freedAfterMs = story.until("the lock is free", 2 * FREED_MS, isFree);
    expect(freedAfterMs).toBeGreaterThan(timing.takeoverAgeMs);
    expect(lost.held).toBe(false);
  },
);

test("the next leader frees the lock that a crashed leader held", () => {
  const [leader, other] = startOnPostgres();
  story.taken(leader);
  story.cluster.crash(leader);
  story.untilAnotherLeads(leader, 3 * LEASE_MS);
  story.pass(FREED_MS);
  expect(tryOnce(other)).toBeNull();
});

test("after an outage of the database at the moment of the takeover, the leader still frees the lock", () => {
  const [, holder, other] = startOnPostgres();
  story.taken(holder);
  story.cluster.crash(holder);
  story.pass(LOCK_LEASE_MS);
  story.cluster.storeFaults.down = true;
  story.pass(LOCK_LEASE_MS);
  story.cluster.heal();
  story.pass(3 * LEASE_MS + FREED_MS);
  expect(tryOnce(other)).toBeNull();
});

test("a lock behind several pages of held locks is freed", () => {
  const pageOfTwo = (real: LockStore): Partial<LockStore> => ({
    listUnreleased: (after) => real.listUnreleased(after, 2),
  });
  const [leader, holder] = startOnPostgres({ store: changedStore({ lock: pageOfTwo }) });
  const kept = ["a", "b", "c", "d", "e"].map((name) => story.taken(leader, name));
  story.taken(holder);
  story.cluster.crash(holder);
  story.until("the lock is free", FREED_MS, isFree);
  expect(kept.filter(({ held }) => !held)).toEqual([]);
});

/** On a store with ages: a holder and a Go contender with a marker crash. `leaseMs`: the lease that the row shows. */
function crashBesideMarker(leaseMs: number | null): SimulatedNode {
  story = new LockStory({ leaseMs: 30_000 });
  const [leader, holder] = story.leaderFirst();
  const { token } = story.taken(holder);
  story.cluster.crash(holder);
  const { rows } = story.cluster.database.locks;
  rows.set(markerName("jobs", Number(token)), BARE_ROW);
  rows.set("jobs", { ...(rows.get("jobs") as LockColumns), leaseMs });
  story.pass(300_000 + FREED_MS);
  return leader;
}

test("a lock whose age the marker of a crashed Go contender hides is freed within minutes", () => {
  expect(tryOnce(crashBesideMarker(LOCK_LEASE_MS))).toBeNull();
});

test("a lock whose row has no lease is left to its contenders", () => {
  expect(tryOnce(crashBesideMarker(null))).toBe("taken");
});

test("on a store with ages, a crashed holder's lock leaves no row, a held one stays, and tokens still grow", () => {
  story = new LockStory({ leaseMs: 30_000 });
  const [leader, holder] = story.leaderFirst();
  const kept = story.taken(leader, "kept");
  const { token } = story.taken(holder);
  story.cluster.crash(holder);
  story.pass(290_000);
  expect(rowOf()?.token).toBe(Number(token));
  story.until("the row is deleted", 22 * 60_000, () => rowOf() === null);
  expect(kept.held).toBe(true);
  expect(Number(story.taken(leader).token)).toBeGreaterThan(Number(token));
});

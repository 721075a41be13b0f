// Callers that find a lock free, and waiters beside them.
import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { ClaimService } from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { type PeerRoute, serve } from "../../../src/rpc/port.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { HAND_OVER_MS, LOCK_LEASE_MS, lockOf, LockStory } from "./lock-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const { findLockQueues } = ClaimService.method;

let story: LockStory;
afterEach(() => expect(story.wrong).toEqual([]));

const requestOf = (name = "jobs") => ({
  name,
  leaseMs: LOCK_LEASE_MS,
  waitMs: 60_000,
  waitedMs: 0,
});
const batched = ({ core }: SimulatedNode, name?: string) =>
  core.locks.leases.acquireIfFree(requestOf(name), {});
const alone = ({ core }: SimulatedNode, name?: string) =>
  core.locks.leases.acquire(requestOf(name), {});
const NEWCOMERS = { batched, alone, library: (node: SimulatedNode) => lockOf(node).acquire() };
const NAMES = Array.from({ length: 50 }, (_, i) => `job-${i}`);

/** Replaces the leader's method that finds queues. Without another it lacks that method, as Go's hedge does. */
function replaceRoutes({ address, machine, core }: SimulatedNode, ...others: PeerRoute[]): void {
  const kept = core.routes.filter(({ method }) => method !== findLockQueues);
  story.cluster.network.listen(address, machine, [...kept, ...others], core.streamRoutes);
}

test("50 free locks, new or used, cost the leader one message", () => {
  story = new LockStory();
  const [, node] = story.leaderFirst();
  for (let round = 0; round < 2; round++) {
    story.recordTrace();
    const held = story.value(Promise.all(NAMES.map((name) => batched(node, name))));
    expect([story.count(/FindLockQueues$/), story.count(/(Await|Leave)Lock$/)]).toEqual([1, 0]);
    const releases = NAMES.map((name, i) =>
      node.core.locks.leases.release(name, held[i]?.token ?? "", {}),
    );
    expect(story.value(Promise.all(releases))).not.toContain(false);
    story.pass(100);
    expect(node.core.locks.stats).toEqual({ held: 0, waiting: 0 });
  }
});

test("a batched caller gets null for a held lock, and leaves no waiter", () => {
  story = new LockStory();
  const [leader, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  expect(story.value(batched(other))).toBeNull();
  expect(leader.core.locks.queues.queues.size).toBe(0);
  story.value(held.release());
  expect(story.value(batched(other))).not.toBeNull();
});

describe.each(Object.entries(NEWCOMERS))("a newcomer (%s) during a hand-over", (_, arrive) => {
  /** Counts the seeds in which the newcomer gets the lock before the waiter. */
  function countOvertakes(prepare: (leader: SimulatedNode) => void): number {
    let overtakes = 0;
    for (let seed = 1; seed <= 12; seed++) {
      story = new LockStory({ nodes: 4 }, seed);
      const [leader, holder, slow, other] = story.leaderFirst();
      prepare(leader);
      const held = story.taken(holder);
      const waiter = story.waiting(slow);
      story.pass(100);
      story.cluster.pause(slow);
      void held.release();
      story.pass(seed);
      let hasOvertaken = false;
      void arrive(seed % 3 === 0 ? holder : other).then((got) => (hasOvertaken = got !== null));
      story.pass(100);
      story.cluster.resume(slow);
      story.pass(HAND_OVER_MS);
      expect(waiter.claim === null).toBe(hasOvertaken);
      expect(story.wrong).toEqual([]);
      if (hasOvertaken) overtakes++;
    }
    return overtakes;
  }

  test("does not overtake the waiter", () => {
    expect(countOvertakes(() => {})).toBe(0);
  });

  test("does not overtake the waiter under a leader that cannot find queues", () => {
    expect(countOvertakes((leader) => replaceRoutes(leader))).toBe(0);
  });

  test("control: overtakes the waiter if the leader hides its queues", () => {
    const hiding = serve(findLockQueues, async () => ({ names: [] }));
    expect(countOvertakes((leader) => replaceRoutes(leader, hiding))).toBeGreaterThan(6);
  });
});

test("a leader passes on 50 releases of one turn", () => {
  story = new LockStory();
  const [, holder, other] = story.leaderFirst();
  const held = NAMES.map((name) => story.taken(holder, name));
  const waiters = NAMES.map((name) => story.waiting(other, {}, name));
  story.pass(100);
  Object.assign(story.cluster.storeFaults, { minDelayMs: 1, maxDelayMs: 1 });
  story.recordTrace();
  for (const each of held) void each.release();
  for (const waiter of waiters) story.untilHeld(waiter, 2 * HAND_OVER_MS);
  expect(story.count(/LocksReleased$/)).toBeLessThan(5);
});

test("a caller that is canceled while it takes a free lock leaves the lock free", () => {
  for (let ms = 0; ms < 12; ms++) {
    story = new LockStory({}, ms + 1);
    const [, node, other] = story.leaderFirst();
    const controller = new AbortController();
    const canceled = story.waiter(
      node,
      "jobs",
      lockOf(node).acquire({ signal: controller.signal }),
    );
    story.pass(ms);
    controller.abort();
    story.pass(1);
    void canceled.claim?.release();
    story.untilHeld(story.waiting(other), 3 * HAND_OVER_MS);
  }
});

describe.each([
  ["at once", {}],
  ["in the queue", { acquireFree: undefined }],
])("a client's call that is canceled while it takes a lock %s", (_, changes) => {
  /** Cancels the call after its takeover has committed. The store's response is `lateMs` late. */
  function cancelTakeover(waitMs: number, lateMs: number) {
    story = new LockStory({ store: changedStore({ lock: () => changes }) });
    const [, node, other] = story.leaderFirst();
    const { storeFaults } = story.cluster;
    storeFaults.lateMs = (_, what) => (what === "acquire answer" ? lateMs : 0);
    const controller = new AbortController();
    const { signal } = controller;
    const call = node.core.locks.leases.acquire({ ...requestOf(), waitMs }, { signal });
    story.pass(50);
    storeFaults.lateMs = () => 0;
    controller.abort();
    const { error, tookMs } = story.outcome(call);
    expect(error?.code).toBe("canceled");
    return { tookMs, isFree: () => story.outcome(lockOf(other).tryAcquire()).error === null };
  }

  test.each([60_000, 0])("ends when the lock is free again (wait: %d ms)", (waitMs) => {
    expect(cancelTakeover(waitMs, 300).isFree()).toBe(true);
  });

  test("waits 1 s for a slow store, and the release follows", () => {
    const { tookMs, isFree } = cancelTakeover(60_000, 1_500);
    expect(tookMs).toBeWithin(990, 1_010);
    expect(isFree()).toBe(false);
    story.pass(500);
    expect(isFree()).toBe(true);
  });
});

test("a grant that arrives after its lease is not held, and is released", () => {
  story = new LockStory();
  const [, node, other] = story.leaderFirst();
  const { storeFaults } = story.cluster;
  storeFaults.lateMs = (_, what) => (what === "acquire answer" ? 0.95 * LOCK_LEASE_MS : 0);
  expect(story.value(batched(node))).toBeNull();
  storeFaults.lateMs = () => 0;
  expect(story.value(batched(other))).not.toBeNull();
});

test.each([60_000, 0])(
  "a batched grant that arrives after its call has expired is released (wait: %d ms)",
  (waitMs) => {
    story = new LockStory();
    const [, node, other] = story.leaderFirst();
    const call = { signal: new AbortController().signal };
    const late = node.core.locks.leases.acquireIfFree({ ...requestOf(), waitMs }, call);
    call.signal = AbortSignal.abort(new HedgerowError("timeout", "late")); // as `CallBatch` does
    expect(story.outcome(late).error?.code).toBe("timeout");
    expect(story.value(batched(other))).not.toBeNull();
  },
);

test("on a store that cannot take a lock without a read, callers queue", () => {
  story = new LockStory({ store: changedStore({ lock: () => ({ acquireFree: undefined }) }) });
  const [, node] = story.leaderFirst();
  expect(story.value(batched(node))).toBeNull();
  expect(story.outcome(alone(node)).tookMs).toBeLessThan(HAND_OVER_MS);
  expect(story.outcome(lockOf(node, "another").tryAcquire()).error).toBeNull();
});

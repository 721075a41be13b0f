import { expect, setDefaultTimeout, test } from "bun:test";
import { REFRESH_MS } from "../../../src/claims/locks/lock-queue-server.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LOCK_LEASE_MS, LockStory } from "./lock-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("every node lists the leader's lease, and locks and semaphores with holders and waiters", () => {
  const story = new LockStory();
  const [leader, holder, other] = story.leaderFirst();
  const { token } = story.taken(holder, "order_42");
  story.waiting(other, {}, "order_42");
  const semaphore = holder.core.semaphores.semaphore("imports", 1);
  for (const owner of ["first", "second"]) {
    story.waiter(holder, "imports", semaphore.acquire({ owner }));
    story.pass(50);
  }
  story.pass(1_000);
  for (const { core } of [leader, holder, other]) {
    const list = story.value(core.claims.list("", { timeoutMs: 1_000, signal: undefined }));
    expect(list).toMatchObject({
      locks: [
        {
          name: "order_42",
          token,
          holders: [{ node: holder.address }],
          waiters: [{ node: other.address, waited: { seconds: 1n } }],
        },
      ],
      semaphores: [
        {
          name: "imports",
          limit: 1,
          holders: [{ node: holder.address, owner: "first" }],
          waiters: [{ node: holder.address, owner: "second", waited: { seconds: 1n } }],
        },
      ],
      leftOut: 0,
    });
    const leftMs = Number(list.locks?.[0]?.leaseLeft?.seconds) * 1e3;
    expect(leftMs).toBeWithin(LOCK_LEASE_MS / 2, LOCK_LEASE_MS + 1_001);
    expect(Number(list.leaseLeft?.seconds) * 1e3).toBeWithin(LEASE_MS / 3, LEASE_MS);
  }
});

function locksOf(story: LockStory, { core }: SimulatedNode) {
  return story.value(core.claims.list("", { timeoutMs: 1_000, signal: undefined })).locks;
}

test("a waiter whose node has crashed is soon not listed any more", () => {
  const story = new LockStory();
  const [leader, holder, other] = story.leaderFirst();
  story.taken(holder);
  story.waiting(other);
  story.cluster.crash(other);
  expect(locksOf(story, leader)).toMatchObject([{ waiting: 1 }]);
  story.pass(4 * REFRESH_MS);
  expect(locksOf(story, leader)).toMatchObject([{ held: 1, waiting: 0 }]);
});

test("a node that leads again does not list the waiters of its former term", () => {
  const story = new LockStory();
  const [leader, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(other);
  story.cluster.pause(leader);
  story.untilAnotherLeads(leader, 10_000);
  story.cluster.resume(leader);
  void held.release();
  story.untilHeld(next, 2_000);
  void next.claim?.release();
  story.pass(1_000);
  for (const node of [holder, other]) story.cluster.crash(node);
  story.until("it leads again", 10_000, () => leader.core.isLeader);
  expect(locksOf(story, leader)).toEqual([]);
});

// Permits after lost messages, crashes, restarts and pauses.
import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { GossipService, Liveness, PeerState } from "../../../src/gen/hedgerow/v1/gossip_pb.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import { EXPIRY_MS, FAILOVER_MS, HOLD_MS, SemaphoreStory, timing } from "./semaphore-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: SemaphoreStory;
afterEach(() => expect(story.wrong).toEqual([]));

describe("the response to a granted request is lost", () => {
  test.each(["the same leader", "the next leader"])(
    "%s gives the caller the same permit",
    (who) => {
      story = new SemaphoreStory();
      const [leader, holder] = story.leaderFirst();
      story.cluster.network.cut(leader.address, holder.address);
      const waiter = story.waiting(holder);
      story.until("the permit is committed", 100, () => story.owners().length === 1);
      const { permits } = story.rows();
      story.pass(1_000);
      expect(waiter.claim).toBeNull();
      if (who === "the next leader") story.cluster.crash(leader);
      else story.cluster.network.healAll();
      story.untilHeld(waiter, FAILOVER_MS);
      story.pass(3 * timing.leaseMs);
      expect(waiter.claim?.held).toBe(true);
      expect(story.rows().permits).toEqual(permits);
    },
  );

  test.each(["again", "no more"])(
    "the caller times out, and asks %s: the permit is not lost",
    (asks) => {
      story = new SemaphoreStory();
      const [leader, holder, other] = story.leaderFirst();
      story.cluster.network.cut(leader.address, holder.address);
      expect(story.try(holder, { timeoutMs: 500 }).error?.code).toBe("timeout");
      expect(story.owners()).toEqual([holder.address]);
      story.cluster.network.healAll();
      const next = story.waiting(asks === "again" ? holder : other);
      story.untilHeld(next, 4_000);
    },
  );

  test("the store's response is lost: the leader reads the table before it grants more", () => {
    story = new SemaphoreStory();
    const [, holder, other] = story.leaderFirst();
    const held = story.taken(holder);
    const next = story.waiting(other);
    story.cluster.storeFaults.lostReply = 1;
    void held.release();
    story.pass(50);
    expect([story.owners(), next.claim]).toEqual([[other.address], null]);
    story.cluster.storeFaults.lostReply = 0;
    story.untilHeld(next, 2_500);
    expect(story.owners()).toEqual([other.address]);
  });
});

test("a repeated request that arrives after the release takes no permit", () => {
  story = new SemaphoreStory();
  const [, holder] = story.leaderFirst();
  Object.assign(story.cluster.network.faults, { duplication: 1, maxDelayMs: 40 });
  for (let i = 0; i < 50; i++) {
    story.value(story.taken(holder).release());
    story.pass(100);
    expect(story.owners()).toEqual([]);
  }
});

describe("a running holder keeps its permit", () => {
  test("that others declare dead, while the leader hears from it", () => {
    story = new SemaphoreStory({ nodes: 4 });
    const [leader, holder, other] = story.leaderFirst();
    const held = story.taken(holder);
    const next = story.waiting(other);
    for (const node of story.cluster.nodes) {
      if (node === leader || node === holder) continue;
      story.cluster.network.cut(node.address, holder.address);
      story.cluster.network.cut(holder.address, node.address);
    }
    story.pass(2 * timing.leaseMs);
    expect([held.signal.aborted, next.claim]).toEqual([false, null]);
  });

  test("that is cut off for less than its lease, even if the leader has dropped it as a member", () => {
    story = new SemaphoreStory();
    const [leader, holder, other] = story.leaderFirst();
    const held = story.taken(holder);
    const next = story.waiting(other);
    story.cluster.partition([holder], false);
    story.until("the leader has dropped the holder", 4_000, () =>
      leader.core.members().every(({ address }) => address !== holder.address),
    );
    story.cluster.network.healAll();
    story.pass(2 * timing.leaseMs);
    expect([held.signal.aborted, next.claim]).toEqual([false, null]);
  });

  test("whose address has a greater incarnation that its process does not know", () => {
    story = new SemaphoreStory();
    const [leader, holder, other] = story.leaderFirst();
    const held = story.taken(holder);
    const next = story.waiting(other);
    story.cluster.partition([holder], false);
    announceIncarnation(leader, holder);
    story.pass(1_000);
    expect([held.held, next.claim]).toEqual([true, null]);
    // Then the process takes a greater incarnation, and gives up its permits.
    story.cluster.network.healAll();
    story.untilHeld(next, 5_000);
    expect(held.signal.aborted).toBe(true);
  });
});

test("after losing its permit an owner can acquire another one before the leader revokes the old one", () => {
  story = new SemaphoreStory();
  const [, holder] = story.leaderFirst();
  const held = story.taken(holder);
  story.cluster.partition([holder], false);
  story.until("the holder stops", HOLD_MS, () => held.signal.aborted);
  story.cluster.network.healAll();
  story.untilHeld(story.waiting(holder), 1_000);
  expect(story.owners()).toEqual([holder.address]);
});

test("a node that must use a greater incarnation loses its permits before others take it for a new process", () => {
  story = new SemaphoreStory();
  const [, holder, other] = story.leaderFirst();
  const held = story.taken(holder);
  const next = story.waiting(other);
  announceIncarnation(holder, holder);
  expect(held.signal.aborted).toBe(true);
  story.untilHeld(next, 2_000);
  void next.claim?.release();
  story.taken(holder);
  story.pass(2 * timing.leaseMs);
  expect(story.owners()).toEqual([holder.address]);
});

describe("a holder crashes", () => {
  test("its node restarts: the permit is free at once, unless it is detached", () => {
    for (const detached of [false, true]) {
      story = new SemaphoreStory();
      const [, holder, other] = story.leaderFirst();
      story.taken(holder, { detached });
      const next = story.waiting(other);
      story.cluster.crash(holder);
      story.pass(500);
      story.cluster.restart(holder);
      story.pass(1_000);
      expect(next.claim !== null).toBe(!detached);
      if (!detached) continue;
      story.pass(HOLD_MS - 2_000);
      expect(next.claim).toBeNull();
      story.untilHeld(next, EXPIRY_MS - HOLD_MS + 1_000);
    }
  });

  test("its node restarts, and acquires the permit again without waiting for gossip", () => {
    story = new SemaphoreStory();
    const [, holder] = story.leaderFirst();
    story.taken(holder);
    story.cluster.crash(holder);
    story.pass(500);
    story.cluster.restart(holder);
    story.until("the node runs", 1_000, () => holder.core.running && holder.core.leader !== null);
    expect(story.try(holder).error).toBeNull();
    expect(story.owners()).toEqual([holder.address]);
  });

  test("its node restarts with a wall clock that is an hour behind: the node joins, acquires and leads", () => {
    story = new SemaphoreStory();
    const [leader, node, other] = story.leaderFirst();
    story.taken(node);
    const next = story.waiting(other);
    story.cluster.crash(node);
    story.cluster.jump(node.machine, -3_600_000);
    story.cluster.restart(node);
    story.until("the node has joined", 1_000, () => node.core.members().length === 3);
    story.untilHeld(next, 1_000);
    void next.claim?.release();
    story.taken(node);
    story.cluster.stop(other);
    story.cluster.stop(leader);
    story.until("the node leads", 1_000, () => node.core.isLeader);
  });

  test("its permit is deleted after the lease, even without waiters", () => {
    story = new SemaphoreStory();
    const [, holder] = story.leaderFirst();
    story.taken(holder);
    story.cluster.crash(holder);
    story.until("the permit is deleted", EXPIRY_MS, () => story.owners().length === 0);
    expect(story.rows()).toEqual({ limit: null, permits: [] });
  });
});

test("a permit of the Go system is revoked after ten minutes, or when a Hedgerow node runs at its address", () => {
  story = new SemaphoreStory();
  const [, node, other] = story.leaderFirst();
  const owners = ["10.9.9.9:8080", node.address];
  for (const owner of owners) {
    const row = { key: `__caller=${owner}`, id: "__hedge/semaphore/jobs", value: owner };
    story.cluster.database.insertLogRow(row.key, row.id, row.value, owner);
  }
  story.pass(1);
  expect(story.owners()).toEqual(owners);
  const [, second] = ["a", "b"].map((owner) => story.waiting(other, { owner, limit: 2 }));
  story.pass(1_000);
  expect(story.owners()).toEqual(["10.9.9.9:8080", "a"]);
  story.pass(590_000);
  expect(second?.claim).toBeNull();
  story.untilHeld(second as NonNullable<typeof second>, 15_000);
});

/** Tells `listener` that an earlier process of `node`, whose wall clock was ahead, is alive. */
function announceIncarnation(listener: SimulatedNode, node: SimulatedNode): void {
  const record = (address: string, incarnation: bigint) => ({
    name: address,
    address,
    incarnation,
    version: 1,
    liveness: Liveness.ALIVE,
    state: PeerState.PARTICIPANT,
  });
  const { network, scheduler } = story.cluster;
  const third = "10.9.9.9:8080";
  const ping = network
    .peersOf(third, new Machine(scheduler))
    .unary(listener.address, GossipService.method.ping, {
      label: "simulated",
      target: listener.address,
      self: record(third, 1n),
      updates: [record(node.address, 1_800_000_000_000n)],
    });
  story.value(ping);
}

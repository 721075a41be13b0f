// Revocations and step-downs, with changes of leader between their steps.
import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import {
  AcquirePermitRequestSchema,
  AcquirePermitResponse_Outcome as Outcome,
} from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { revokeLock } from "../../../src/claims/locks/revoke-lock.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { EXPIRY_MS, HOLD_MS, SemaphoreStory, timing } from "./semaphore-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: SemaphoreStory;
let nodes: ReturnType<SemaphoreStory["leaderFirst"]>;
beforeEach(() => {
  story = new SemaphoreStory();
  nodes = story.leaderFirst();
});
afterEach(() => expect(story.wrong).toEqual([]));

const LEASE = { semaphore: "jobs", limit: 1, owner: "stuck", hold: "h1", waitMs: 0 };

const revoke = ({ core }: SimulatedNode) =>
  story.value(core.claims.revokePermit("jobs", "stuck", {}));

/** Returns the next leader. */
function stepDown(to?: SimulatedNode): SimulatedNode {
  story.value(nodes[2].core.handover.stepDown({ to: to?.address }));
  return story.settledLeader();
}

test("a permit stays revoked if the leader changes before its next renewal", () => {
  const [, holder, other] = nodes;
  const permit = story.taken(holder, { owner: "stuck" });
  const next = story.waiting(other);
  revoke(other);
  stepDown(other);
  expect(permit.held).toBe(true);
  story.until("the holder has lost its permit", timing.renewEveryMs + 100, () => !permit.held);
  story.value(permit.release());
  expect(story.untilHeld(next, EXPIRY_MS)).toBeGreaterThan(HOLD_MS);
});

test.each(["renews", "releases"])(
  "if the leader crashes and the client then %s, a revoked hold stays refused and counts for a lease",
  (first) => {
    const [leader, , other] = nodes;
    const { leases } = other.core.semaphores;
    story.value(leases.acquire(LEASE, {}));
    revoke(other);
    story.cluster.crash(leader);
    story.untilAnotherLeads(leader, 10_000);
    if (first === "releases") story.value(leases.release("jobs", "stuck", {}));
    expect(story.outcome(leases.acquire(LEASE, {})).error?.code).toBe("claim_lost");
    expect(story.outcome(leases.acquire({ ...LEASE, hold: "h2" }, {})).error?.code).toBe("taken");
    expect(story.untilHeld(story.waiting(other, { limit: 1 }), EXPIRY_MS)).toBeGreaterThan(HOLD_MS);
    expect(story.outcome(leases.acquire(LEASE, {})).error?.code).toBe("claim_lost");
  },
);

test("a release that is the next leader's first request does not free a revoked permit", () => {
  const [, holder, other] = nodes;
  const permit = story.taken(holder, { owner: "stuck" });
  revoke(other);
  stepDown(other);
  story.value(permit.release());
  expect(story.untilHeld(story.waiting(other), EXPIRY_MS)).toBeGreaterThan(HOLD_MS);
});

test("a leader that has stepped down leaves the lock to a third node if its successor leaves, too", () => {
  for (let round = 0; round < 10; round++) {
    story.pass(LEASE_MS);
    const leaders = [story.settledLeader(), stepDown(), stepDown()];
    expect(new Set(leaders).size).toBe(3);
  }
});

test("a leader that has stepped down leads again at once if it is named, and after a second if no other can", () => {
  const [first, second, third] = nodes;
  stepDown(second);
  let since = story.now;
  expect(stepDown(first)).toBe(first);
  expect(story.now - since).toBeLessThan(100);
  expect(stepDown(third)).toBe(third);
  since = story.now;
  expect(stepDown()).not.toBe(third);
  expect(story.now - since).toBeWithin(1_000, 1_200);
});

test("the leader's term ends while a step-down waits for its task: its next term is not released", () => {
  const [leader, ...followers] = nodes;
  const { storeFaults } = story.cluster;
  leader.core.tasks.whileLeader(() => new Promise(() => {}));
  const first = leader.core.token;
  // The term ends, and the next one begins, within the second for which the step-down waits.
  storeFaults.cutOff = new Set(nodes.map(({ address }) => address));
  story.pass((leader.core.election?.lease.heldForMs ?? 0) - 20);
  const stepping = followers[0].core.handover.stepDown().catch((error) => error.code);
  story.pass(10);
  storeFaults.cutOff = new Set(followers.map(({ address }) => address));
  story.until("the term has ended", 100, () => !leader.core.isLeader);
  story.until("the node leads again", 950, () => leader.core.isLeader);
  const second = leader.core.token;
  expect(second).not.toBe(first);
  story.pass(500);
  expect([leader.core.isLeader, leader.core.token]).toEqual([true, second]);
  expect(story.value(stepping)).toBe("not_enough_nodes");
});

test("if the leader is paused, a step-down and a list end when another node leads", () => {
  const [leader, , { core }] = nodes;
  story.cluster.pause(leader);
  const calls = Promise.all([core.handover.stepDown(), core.claims.list("", {})]);
  const { value, tookMs } = story.outcome(calls);
  expect(value?.[0]).toMatchObject({
    former: leader.address,
    leader: story.settledLeader().address,
  });
  expect(tookMs).toBeLessThan(2 * LEASE_MS);
});

test("a node that repeats its request after a lost grant and a revocation waits for another permit", () => {
  const [leader, , other] = nodes;
  const claim = { semaphore: "jobs", owner: "stuck", grant: "g1" };
  const holder = { holder: other.address, incarnation: 1n, detached: true };
  const request = create(AcquirePermitRequestSchema, { claim, limit: 1, wait: true, ...holder });
  const ask = () => story.value(leader.core.semaphores.server.serveAcquire(request)).outcome;
  expect(ask()).toBe(Outcome.ACQUIRED);
  revoke(leader);
  expect(ask()).toBe(Outcome.OTHER_LIMIT);
  story.pass(EXPIRY_MS);
  expect(ask()).toBe(Outcome.ACQUIRED);
});

test("a revoked lock stays locked for its holder's lease, although the waiter's is shorter", () => {
  const [, holder, other] = nodes;
  const request = { name: "jobs", leaseMs: 60_000, waitMs: 0, waitedMs: 0 };
  story.value(holder.core.locks.leases.acquire(request, {}));
  const operator = {
    store: story.cluster.database.connect().lock,
    runtime: { clock: other.machine, random: story.cluster.prng.fork() },
    shutdown: new AbortController().signal,
  };
  story.value(revokeLock(operator, "jobs", {}));
  const next = story.waiter(other, "lock", other.core.locks.lock("jobs").acquire());
  expect(story.untilHeld(next, 70_000)).toBeGreaterThan(request.leaseMs);
});

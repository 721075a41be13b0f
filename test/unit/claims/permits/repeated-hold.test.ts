// Clients repeat a call with its `hold` after the connection broke, through the same node or another one.
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import {
  ReleasePermitRequestSchema,
  RenewPermitsRequestSchema,
} from "../../../../src/gen/hedgerow/v1/claims_pb.ts";
import { LEASE_PREFIX } from "../../../../src/claims/permits/lease-grants.ts";
import { SemaphoreServer } from "../../../../src/claims/permits/leader/semaphore-server.ts";
import { HOLD_MS, SemaphoreStory } from "../../../simulation/scenarios/semaphore-kit.ts";
import type { SimulatedNode } from "../../../simulation/world/cluster.ts";

let story: SemaphoreStory;
beforeEach(() => {
  story = new SemaphoreStory();
});
afterEach(() => expect(story.wrong).toEqual([]));

const REQUEST = { semaphore: "jobs", limit: 1, owner: "a", hold: "call", waitMs: 60_000 };

function acquire({ core }: SimulatedNode, signal?: AbortSignal) {
  return core.semaphores.leases.acquire(REQUEST, { signal, timeoutMs: 60_000 });
}

test.each([
  ["before the repeated call arrives", "another node", 0],
  ["before the repeated call arrives", "the same node", 0],
  ["after the repeated call has arrived", "another node", 2_000],
  ["after the repeated call has arrived", "the same node", 2_000],
])(
  "the first node notices the broken call %s at %s: the caller gets its permit",
  (_, at, pollGraceMs) => {
    const [leader, second, third] = story.leaderFirst();
    const blocker = story.taken(leader, { owner: "blocker" });
    const connection = new AbortController();
    acquire(second, connection.signal).catch(() => {}); // its response is lost
    story.pass(100);
    if (pollGraceMs === 0) connection.abort();
    story.pass(100);
    const repeated = acquire(at === "the same node" ? second : third);
    story.pass(pollGraceMs);
    connection.abort();
    story.pass(100);
    story.value(blocker.release());
    expect(story.outcome(repeated)).toMatchObject({ error: null, value: expect.any(Number) });
    story.pass(HOLD_MS / 2);
    expect(story.owners()).toEqual(["a"]);
  },
);

test("a withdrawal that reaches the leader late does not end the permit of the repeated call", () => {
  const [, second, third] = story.leaderFirst();
  story.cluster.partition([second], false);
  const connection = new AbortController();
  acquire(second, connection.signal).catch(() => {});
  story.pass(100);
  connection.abort();
  story.value(acquire(third));
  story.pass(100);
  story.cluster.network.healAll();
  story.pass(HOLD_MS - 500);
  expect(story.owners()).toEqual(["a"]);
});

test("a repeated call does not look for the permit while the broken call at its node can withdraw it", () => {
  const [leader, second] = story.leaderFirst();
  const blocker = story.taken(leader, { owner: "blocker" });
  using find = spyOn(SemaphoreServer.prototype, "serveFind");
  const calls = Promise.all([acquire(second), acquire(second)]);
  story.pass(1_000);
  expect(find).not.toHaveBeenCalled();
  story.value(blocker.release());
  expect(story.value(calls)).toEqual([expect.any(Number), expect.any(Number)]);
});

test.each(["the same node", "another node"])(
  "a retried try at %s has renewed the grant: a late withdrawal of the broken call does not end it",
  (at) => {
    const [, second, third] = story.leaderFirst();
    const tryAt = ({ core }: SimulatedNode) =>
      story.value(core.semaphores.leases.acquire({ ...REQUEST, waitMs: 0 }, { timeoutMs: 60_000 }));
    using renew = spyOn(SemaphoreServer.prototype, "serveRenew");
    tryAt(second); // its response is lost
    const server = renew.mock.contexts[0] as SemaphoreServer;
    expect(tryAt(at === "the same node" ? second : third)).toBeGreaterThan(0);
    const claim = { semaphore: "jobs", owner: "a", grant: `${LEASE_PREFIX}call` };
    story.value(
      server.serveRelease(
        create(ReleasePermitRequestSchema, { claim, withdrawnBy: second.address }),
      ),
    );
    story.pass(100);
    expect(story.owners()).toEqual(["a"]);
  },
);

test("a broken call that reaches the leader after its retry does not withdraw the retry's permit", () => {
  const [, second, third] = story.leaderFirst();
  story.value(acquire(third));
  const connection = new AbortController();
  acquire(second, connection.signal).catch(() => {});
  story.pass(0);
  connection.abort();
  story.pass(1_000);
  expect(story.owners()).toEqual(["a"]);
});

test("a retried try does not get a permit whose withdrawal waits for the database", () => {
  const [leader, second, third] = story.leaderFirst();
  const tryAt = ({ core }: SimulatedNode, owner = "a") =>
    core.semaphores.leases.acquire({ ...REQUEST, limit: 2, owner, hold: owner, waitMs: 0 }, {});
  story.value(tryAt(second)); // its response is lost
  story.cluster.storeFaults.lateMs = (_, what) => (what === "change permits" ? 800 : 0);
  void tryAt(leader, "b");
  story.pass(10);
  const claim = { semaphore: "jobs", owner: "a", grant: `${LEASE_PREFIX}a` };
  const withdrawal = create(ReleasePermitRequestSchema, { claim, withdrawnBy: second.address });
  void leader.core.semaphores.server.serveRelease(withdrawal);
  story.value(tryAt(third));
  story.pass(3_000);
  expect(story.owners()).toContain("a");
});

test("a retried try that waits for another claim of its request loses no permit to a withdrawal", () => {
  const [leader, second] = story.leaderFirst();
  const { server } = leader.core.semaphores;
  story.taken(leader, { owner: "other", limit: 2 });
  const claim = { semaphore: "jobs", owner: "a", grant: `${LEASE_PREFIX}a` };
  const claims = [claim, { ...claim, semaphore: "unread", grant: `${LEASE_PREFIX}b` }];
  story.cluster.storeFaults.lateMs = (_, what) => (what === "read permits" ? 800 : 0);
  const renewal = server.serveRenew(create(RenewPermitsRequestSchema, { claims }));
  story.pass(10);
  const broken = { ...REQUEST, limit: 2, hold: "a" };
  story.value(second.core.semaphores.leases.acquire(broken, {})); // its response is lost
  const { lost } = story.value(renewal);
  story.cluster.storeFaults.lateMs = () => 0;
  const withdrawal = create(ReleasePermitRequestSchema, { claim, withdrawnBy: second.address });
  story.value(server.serveRelease(withdrawal));
  const isGranted = !lost.some(({ grant }) => grant === claim.grant);
  expect(story.owners().includes("a")).toBe(isGranted);
});

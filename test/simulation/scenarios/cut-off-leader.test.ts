// A leader that reaches the store, but not the nodes that call it.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

/** Cuts the leader and some followers off from the others. Returns the leader, and one of the others. */
function cutOff(followers = 0): [SimulatedNode, SimulatedNode] {
  const [leader, ...others] = story.leaderFirst();
  story.cluster.partition([leader, ...others.slice(0, followers)], false);
  return [leader, others[followers] as SimulatedNode];
}

/** A call that needs the leader. */
const send = ({ core }: SimulatedNode) =>
  story.outcome(core.messaging.sendToLeader("hello", { timeoutMs: 3 * LEASE_MS, retries: 10 }));

test("a leader that no other node reaches yields: messages of the others arrive within three leases", () => {
  story = new Story();
  const [former, other] = cutOff();
  const { error, tookMs } = send(other);
  expect(error).toBeNull();
  expect(tookMs).toBeLessThan(3 * LEASE_MS);
  // The former leader does not take over again, and follows once it is reachable.
  const takeovers = story.observer.tokens.length;
  story.pass(10 * LEASE_MS);
  story.cluster.network.healAll();
  expect(story.settledLeader()).not.toBe(former);
  expect(story.observer.tokens.length).toBe(takeovers);
});

test.each(Array.from({ length: 20 }, (_, n) => n))(
  "on PostgreSQL they also arrive within three leases, after a cut at %d twentieths of a lease",
  (phase) => {
    story = new Story({ postgres: true }, phase + 1);
    story.settledLeader();
    story.pass((phase / 20) * LEASE_MS);
    const { error, tookMs } = send(cutOff()[1]);
    expect(error).toBeNull();
    expect(tookMs).toBeLessThan(3 * LEASE_MS);
  },
);

test.each([
  [2, 0],
  [4, 1],
])(
  "of %d nodes, a leader that reaches as many as the others do stays leader",
  (nodes, followers) => {
    story = new Story({ nodes });
    const [leader] = cutOff(followers);
    story.pass(10 * LEASE_MS);
    expect(leader.core.isLeader).toBe(true);
    expect(story.observer.tokens.length).toBe(1);
  },
);

test("no node asks a leader to yield after a crash or a short partition", () => {
  const names = new Set<string>();
  const store = changedStore({
    lock: (real) => ({
      acquire: (takeover, options) => {
        names.add(takeover.name);
        return real.acquire(takeover, options);
      },
    }),
  });
  story = new Story({ store });
  const [leader] = cutOff();
  story.pass(LEASE_MS / 2);
  story.cluster.network.healAll();
  story.pass(3 * LEASE_MS);
  expect(leader.core.isLeader).toBe(true);
  story.cluster.crash(leader);
  story.settledLeader();
  expect(story.observer.tokens.length).toBe(2);
  expect([...names]).toEqual(["hedge/spindle/lockname/simulated"]);
});

test("control: without requests to yield, no message reaches a leader that is cut off", () => {
  story = new Story({ store: changedStore({ lock: () => ({ list: async () => [] }) }) });
  const [leader, other] = cutOff();
  expect(send(other).error?.code).toBe("timeout");
  expect(leader.core.isLeader).toBe(true);
});

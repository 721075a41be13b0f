// A planned stop delivers the node's last messages to other nodes, and does not wait long for an absent part.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { NodeConfig } from "../../../src/node/config.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LifetimeStory, LONG_LEASE_MS } from "./lifetime-kit.ts";
import { LockStory } from "./lock-kit.ts";
import { PrefixWatcher } from "./prefix-watcher.ts";
import type { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Time for a few messages and reads. */
const AT_ONCE_MS = 50;
const DIRECT = { directWrite: true };

/** Stops a node, and ends its process. Returns the milliseconds. */
function stop(story: Story, node: SimulatedNode): number {
  story.cluster.stop(node);
  return story.until("the node has stopped", 120_000, () => !node.machine.alive);
}

test.each([
  ["follower", 1],
  ["leader", 0],
] as const)(
  "a watcher at another node has the last direct write of a stopped %s at once",
  (_, index) => {
    const story = new LifetimeStory();
    const nodes = story.leaderFirst();
    const watcher = new PrefixWatcher(nodes[2], "app/");
    story.pass(1_000);
    // The second report waits behind the first.
    for (const value of ["first", "last"]) story.put(nodes[index], "app/key", value, DIRECT);
    expect(stop(story, nodes[index])).toBeLessThan(2 * AT_ONCE_MS);
    story.pass(AT_ONCE_MS);
    expect(watcher.changes).toEqual(["app/key=first", "app/key=last"]);
  },
);

test("a key with a lifetime that a node wrote directly before its stop expires on time", () => {
  const story = new LifetimeStory({}, { leaseMs: LONG_LEASE_MS });
  const [, node] = story.leaderFirst();
  story.pass(1_000);
  story.put(node, "key", "value", { ...DIRECT, ttl: 1_000 });
  stop(story, node);
  story.untilPurged(1_500);
});

test("if the leader is silent, a stop waits one second for its last report", () => {
  const story = new LifetimeStory({}, { leaseMs: LONG_LEASE_MS });
  const [leader, node] = story.leaderFirst();
  story.cluster.pause(leader);
  story.put(node, "key", "value", DIRECT);
  expect(stop(story, node)).toBeWithin(1_000, 2_000);
});

test("the only node stops at once after direct writes", () => {
  const story = new LifetimeStory({}, { nodes: 1 });
  const [node] = story.leaderFirst();
  story.pass(1_000);
  for (const value of ["first", "last"]) story.put(node, "key", value, DIRECT);
  expect(stop(story, node)).toBeLessThan(AT_ONCE_MS);
});

test("a stopping node repeats its report of a client's release, so the next waiter need not poll", () => {
  const story = new LockStory();
  const [, first, node] = story.leaderFirst();
  const request = { name: "jobs", leaseMs: 10_000, waitMs: 0, waitedMs: 0 };
  const { token } = story.value(first.core.locks.leases.acquire(request, {}));
  const waiter = story.waiting(first);
  story.pass(100);
  story.value(node.core.resign());
  story.cluster.partition([node], true);
  story.value(node.core.locks.leases.release("jobs", token, {}));
  story.pass(AT_ONCE_MS);
  story.cluster.network.healAll();
  stop(story, node);
  story.untilHeld(waiter, AT_ONCE_MS);
});

test.each([1, 3])(
  "without the database, one of %i nodes with shards drops them, and stops long before a lease",
  (nodes) => {
    const config: Partial<NodeConfig> = { sharding: { shards: 7, placement: "rendezvous" } };
    const story = new LifetimeStory(config, { nodes, leaseMs: LONG_LEASE_MS });
    story.settledLeader();
    story.pass(2_000);
    const node = story.cluster.nodes.find(({ core }) => core.owners.shardHolder.stats.held > 0);
    const { shardHolder } = (node as SimulatedNode).core.owners;
    story.cluster.storeFaults.down = true;
    story.pass(LONG_LEASE_MS / 2);
    expect(shardHolder.claims()).not.toEqual([]);
    expect(stop(story, node as SimulatedNode)).toBeLessThan(5_000);
    expect(shardHolder.claims()).toEqual([]);
    expect(story.wrong).toEqual([]);
  },
);

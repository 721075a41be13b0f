import { expect, test } from "bun:test";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, ScaleStory, SHARDS } from "./scale-story.ts";

/** A node sees the last heartbeat a renewal later, and waits for a lease. The rest is for the transactions. */
const TAKEOVER_MS = LEASE_MS + LEASE_MS / 3 + 300;

function storyOf(nodes: number) {
  const story = new ScaleStory({ nodes, watches: 0, subscribes: false });
  const byAddress = story.running.toSorted((a, b) => (a.address < b.address ? -1 : 1));
  return { story, byAddress };
}

/** Passes time until each running node knows each shard's holder. Returns the costs. */
function takeOver(story: ScaleStory, crashed: SimulatedNode) {
  const hasHolder = (shard: number) => {
    const holders = story.running.map(({ core }) => core.owners.shardHolder);
    const holder = story.running[holders.findIndex((each) => each.claim(shard) !== null)];
    return holders.every((each) => each.ownerOf(shard)?.address === holder?.address);
  };
  return story.measure(() => {
    story.cluster.crash(crashed);
    story.poll("the shards have holders", TAKEOVER_MS, () =>
      Array.from({ length: SHARDS }, (_, shard) => shard).every(hasHolder),
    );
    story.pass(LEASE_MS);
  });
}

test.each([7, 12])("among %d nodes, at most two notify the others of a crash", (nodes) => {
  const { story, byAddress } = storyOf(nodes);
  const notifiers = byAddress.slice(-3).map((crashed) => {
    const costs = takeOver(story, crashed);
    expect(costs.total("calls", "ReleaseShards")).toBeLessThanOrEqual(2 * (nodes - 2));
    return story.running.filter((node) => costs.of(node).total("calls", "ReleaseShards") > 0);
  });
  expect(Math.max(...notifiers.map(({ length }) => length))).toBeWithin(1, 3);
  expect(story.wrong).toEqual([]);
});

test("if the two notifiers die before their notices, the shards are taken over in time", () => {
  const { story, byAddress } = storyOf(6);
  const [crashed] = byAddress.splice(-1) as [SimulatedNode];
  const shards = crashed.core.owners.shardHolder.claims().map(({ shard }) => shard);
  const [notifiers, others] = [byAddress.slice(0, 2), byAddress.slice(2)];
  story.cluster.crash(crashed);
  story.pass(LEASE_MS / 2);
  for (const node of notifiers) story.cluster.crash(node);
  story.pass(TAKEOVER_MS - LEASE_MS / 2);
  for (const { core, address } of others) {
    const holder = core.owners.shardHolder;
    const owners = shards.map((shard) => holder.ownerOf(shard)?.address);
    expect(owners).not.toContain(crashed.address);
    const own = shards.filter((_, i) => owners[i] === address);
    expect(own.filter((shard) => holder.claim(shard) === null)).toEqual([]);
  }
  story.pass(LEASE_MS / 2);
  const held = others.flatMap(({ core }) => core.owners.shardHolder.claims());
  expect(held).toHaveLength(SHARDS);
  expect(story.wrong).toEqual([]);
});

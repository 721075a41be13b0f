// Gaps while running nodes have declared each other dead.
import { expect, setDefaultTimeout, test } from "bun:test";
import { GAP_INTERVAL_MS } from "../../../src/topics/followed-rings.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { TopicStory } from "./topic-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Time in which the nodes notice a fault, or its end. */
const SETTLE_MS = 15_000;

/** Subscribes at the nodes once the cluster has settled, and returns their numbers of gaps in three intervals. */
function countGaps(story: TopicStory, nodes: readonly SimulatedNode[]): number[] {
  story.pass(SETTLE_MS);
  const subscribers = nodes.map((node) => story.subscribe(node));
  for (const { seen } of subscribers) seen.length = 0;
  story.pass(3 * GAP_INTERVAL_MS);
  return subscribers.map(({ seen }) => seen.length);
}

test.each([
  ["one of two nodes", 2, 1, 2],
  ["two followers of five nodes", 5, 3, 5],
  ["the leader of three nodes", 3, 0, 1],
])("while a partition cuts off %s, all nodes have a gap every 5 s", (_, nodes, from, to) => {
  const story = new TopicStory({ nodes });
  story.cluster.partition(story.nodes.slice(from, to), false);
  expect(countGaps(story, story.nodes)).toEqual(Array(nodes).fill(3));
  story.cluster.network.healAll();
  expect(countGaps(story, story.nodes)).toEqual(Array(nodes).fill(0));
});

test("a node that loses its members and the database has a gap every 5 s", () => {
  const story = new TopicStory();
  const [, , c] = story.nodes;
  story.cluster.partition([c], false);
  story.cluster.storeFaults.cutOff = new Set([c.address]);
  expect(countGaps(story, [c])).toEqual([3]);
});

test.each([
  ["the leader", 0],
  ["a follower", 1],
] as const)("when %s crashes during a partition, the gaps end", (_, index) => {
  const story = new TopicStory({ nodes: 2 });
  story.cluster.partition([story.nodes[index]], false);
  story.pass(SETTLE_MS);
  story.cluster.crash(story.nodes[index]);
  expect(countGaps(story, story.nodes.toSpliced(index, 1))).toEqual([0]);
});

test("an outage of the database, long after a crash, causes no gap", () => {
  const story = new TopicStory();
  const [a, b, c] = story.nodes;
  story.cluster.crash(a);
  story.pass(SETTLE_MS);
  story.cluster.storeFaults.down = true;
  expect(countGaps(story, [b, c])).toEqual([0, 0]);
});

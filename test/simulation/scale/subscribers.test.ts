// What idle subscribers cost, and when they get a gap although the heartbeats between nodes pause.
import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { Link } from "../../../src/peers/link/link.ts";
import { LinkStreams } from "../../../src/peers/link/link-streams.ts";
import { atEnd } from "../../kit/at-end.ts";
import { GAP, publish } from "../scenarios/topic-kit.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { SILENT_MEMBER_GAP_MS, silentPairGapMs } from "../topics/checkers.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ScaleStory } from "./scale-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** A cluster whose heartbeats pause. Try others with, for example, SUBSCRIBER_NODES=100. */
const LARGE = Number(process.env.SUBSCRIBER_NODES ?? 12);
const IDLE_MS = 10_000;

const start = (nodes: number) =>
  new ScaleStory({ nodes, watches: 0, configure: () => ({ sharding: undefined }) });

function idleWritesPerNode(story: ScaleStory): number {
  const costs = story.measure(() => story.pass(IDLE_MS));
  expect(costs.total("connections", "bulk")).toBe(0);
  return costs.total("linkWrites") / story.running.length;
}

function gapsAt(story: ScaleStory, node: SimulatedNode): number {
  return story.serviceAt(node).messages.filter((text) => text === GAP).length;
}

/** Cuts a node from the others. Returns the milliseconds until all have a gap. */
function cutUntilGaps(story: ScaleStory, node: SimulatedNode, others: SimulatedNode[]): number {
  const before = new Map([node, ...others].map((each) => [each, gapsAt(story, each)]));
  for (const { address } of others) {
    story.cluster.network.cut(node.address, address);
    story.cluster.network.cut(address, node.address);
  }
  return story.poll("all get a gap", 60_000, () =>
    before.entries().every(([each, gaps]) => gapsAt(story, each) > gaps),
  );
}

/** Cuts three pairs of nodes, one after another. Returns the longest time until a pair's gaps. */
function slowestPairGapMs(story: ScaleStory): number {
  const [node, ...others] = story.followers as [SimulatedNode, ...SimulatedNode[]];
  const times = others.slice(0, 3).map((other) => {
    const tookMs = cutUntilGaps(story, node, [other]);
    story.cluster.network.healAll();
    story.pass(6_400);
    return tookMs;
  });
  return Math.max(...times);
}

test(`an idle node writes no more to its links among ${LARGE} nodes than among 4`, () => {
  const story = start(LARGE);
  expect(idleWritesPerNode(story)).toBeLessThanOrEqual(idleWritesPerNode(start(4)));
  publish(story.follower(), "hello");
  story.pass(10);
  for (const node of story.running) expect(story.serviceAt(node).messages).toEqual(["hello"]);
});

describe.each([10, LARGE])("among %d nodes", (nodes) => {
  test("a silent pair, and a node that is cut from all, get their gaps in the promised times", () => {
    const story = start(nodes);
    expect(slowestPairGapMs(story)).toBeLessThanOrEqual(silentPairGapMs(nodes));
    const node = story.follower(5);
    const others = story.running.filter((other) => other !== node);
    expect(cutUntilGaps(story, node, others)).toBeLessThanOrEqual(SILENT_MEMBER_GAP_MS);
  });
});

test("control: if heartbeats pause for longer, a late gap is found", () => {
  const pause = spyOn(LinkStreams.prototype, "allowedPauseMs").mockReturnValue(7_000);
  atEnd(() => pause.mockRestore());
  expect(slowestPairGapMs(start(5))).toBeGreaterThan(silentPairGapMs(5));
});

test("if nodes ignore the request for a pause, as older releases do, no link breaks", () => {
  const { onFrame } = Link.prototype;
  const ignoring = spyOn(Link.prototype, "onFrame").mockImplementation(function (
    this: Link,
    frame,
  ) {
    onFrame.call(this, { ...frame, pauseMs: undefined });
  });
  atEnd(() => ignoring.mockRestore());
  const story = start(12);
  expect(idleWritesPerNode(story)).toBeCloseTo((2 * 11 * IDLE_MS) / 250, -1);
  expect(story.running.map((node) => gapsAt(story, node))).toEqual(Array(12).fill(0));
});

// A subscription moves from a stopping node to the next. Its messages are complete, or it has a gap.
import { expect, spyOn, test } from "bun:test";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../src/limits.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { TopicContext } from "../../../src/topics/context.ts";
import { MAX_BACKLOG_READS } from "../../../src/topics/hand-over/backlog-read-budget.ts";
import { BacklogServer } from "../../../src/topics/hand-over/backlog-server.ts";
import { BACKLOG_STREAM } from "../../../src/topics/hand-over/backlog-wire.ts";
import { CHECKPOINT_MS } from "../../../src/topics/hand-over/delivery-checkpoint.ts";
import {
  CATCH_UP_MS,
  MAX_REPLAY_BYTES,
  MAX_REPLAYS,
} from "../../../src/topics/hand-over/replay-cache.ts";
import { RING_STREAM } from "../../../src/topics/ring-wire.ts";
import { RING_BYTES } from "../../../src/topics/topic-ring.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { GAP, publish, TopicStory } from "./topic-kit.ts";

type Nodes = Record<"old" | "next" | "other", SimulatedNode>;

/** A subscriber's stream at `old` has just ended with a token. `before` runs while it is subscribed. */
function handOver(before: (nodes: Nodes) => void = () => {}) {
  const story = new TopicStory();
  const [next, old, other] = story.nodes;
  const first = story.subscribe(old);
  story.pass(1_000);
  before({ old, next, other });
  story.pass(50);
  const token = old.core.topics.issueResumeToken() as string;
  first.unsubscribe();
  const resume = (node = next, topic = "room") => story.subscribe(node, topic, token);
  return { story, old, next, other, seenBefore: first.seen, resume };
}

function flood(story: TopicStory, node: SimulatedNode, bytes: number): void {
  for (let sent = 0; sent <= bytes; sent += MAX_TOPIC_MESSAGE_BYTES) {
    publish(node, "x".repeat(MAX_TOPIC_MESSAGE_BYTES), { topic: "flood" });
    story.pass(10);
  }
}

test.each(["has no subscriber", "has a subscriber", "has just joined"])(
  "if the next node %s, equal messages of the library in all rings arrive once each",
  (kind) => {
    const publishAtAll = (nodes: Nodes) => {
      for (const node of Object.values(nodes)) publish(node, "same");
    };
    const { story, old, next, other, seenBefore, resume } = handOver(publishAtAll);
    if (kind === "has a subscriber") story.subscribe(next);
    publishAtAll({ old, next, other });
    publish(other, "of another topic", { topic: "hall" });
    story.stop(old);
    const { seen } = resume(
      kind === "has just joined" ? story.started(story.cluster.add("10.0.1.1:8080")) : next,
    );
    publish(other, "later");
    story.pass(6_000);
    expect(seenBefore).toEqual(["same", "same", "same"]);
    expect(seen).toEqual(["same", "same", "same", "later"]);
  },
);

test("a request that the stopping node still held follows its predecessor, and the publisher goes on without a wait", () => {
  const { story, old, next, other, seenBefore, resume } = handOver(({ other }) => {
    publish(other, "1", { sequence: 1 });
    publish(other, "3", { sequence: 3 });
    publish(other, "library");
  });
  publish(old, "2", { sequence: 2 });
  story.stop(old);
  const { seen } = resume(other);
  publish(next, "4", { sequence: 4 });
  story.pass(50);
  expect([seenBefore, seen]).toEqual([
    ["1", "library"],
    ["2", "3", "4"],
  ]);
});

test.each(["before", "after"])(
  "a request that comes again %s the resumption causes a gap in its topic alone, and no repetition",
  (when) => {
    const { story, old, next, resume } = handOver(({ old }) => publish(old, "1", { sequence: 1 }));
    story.stop(old);
    if (when === "before") publish(next, "1", { sequence: 1 });
    const { seen } = resume();
    if (when === "after") publish(next, "1", { sequence: 1 });
    expect([seen, resume().seen, resume(next, "hall").seen]).toEqual([[GAP], [GAP], []]);
  },
);

test("the messages of a node that joins, publishes and stops during the hand-over arrive, though it had adopted the backlog", () => {
  const { story, old, resume } = handOver();
  const script = story.started(story.cluster.add("10.0.1.1:8080"));
  story.pass(1_000);
  story.stop(old);
  publish(script, "1");
  story.stop(script);
  expect(resume().seen).toEqual(["1"]);
});

test("the ring of a node that had stopped before the subscription is not replayed", () => {
  const story = new TopicStory();
  const [next, old, other] = story.nodes;
  publish(other, "earlier");
  story.stop(other);
  story.pass(1_000);
  story.subscribe(old);
  const token = old.core.topics.issueResumeToken() as string;
  story.stop(old);
  expect(story.subscribe(next, "room", token).seen).toEqual([]);
});

test.each(["has no subscriber", "has a subscriber"])(
  "if the stopping node has raised its incarnation, and the next node %s, the subscription has no gap",
  (kind) => {
    const story = new TopicStory();
    const [next, old] = story.nodes;
    story.stop(old);
    story.cluster.jump(old.machine, -3_600_000);
    story.cluster.restart(old);
    story.started(old);
    story.pass(3_000);
    if (kind === "has a subscriber") story.subscribe(next);
    story.subscribe(old);
    const token = old.core.topics.issueResumeToken() as string;
    publish(old, "1");
    story.stop(old);
    expect(story.subscribe(next, "room", token).seen).toEqual(["1"]);
  },
);

test("a subscription that resumes after another also gets the messages in between", () => {
  const { story, old, other, resume } = handOver();
  publish(old, "1");
  story.stop(old);
  const first = resume();
  publish(other, "2");
  story.pass(5_000);
  expect([first.seen, resume().seen]).toEqual([
    ["1", "2"],
    ["1", "2"],
  ]);
});

test("a subscription that moves twice gets each message once", () => {
  const { story, old, next, other, resume } = handOver();
  publish(old, "1");
  story.stop(old);
  const second = resume();
  const token = next.core.topics.issueResumeToken() as string;
  second.unsubscribe();
  publish(next, "2");
  story.stop(next);
  expect([second.seen, story.subscribe(other, "room", token).seen]).toEqual([["1"], ["2"]]);
});

test("if two nodes stop together, the large messages of both rings arrive", () => {
  const { story, old, other, resume } = handOver();
  for (const node of [old, other]) flood(story, node, 3 * MAX_TOPIC_MESSAGE_BYTES);
  story.cluster.stop(other);
  story.stop(old);
  const lengths = resume(undefined, "flood").seen.map(({ length }) => length);
  expect(lengths).toEqual(Array(8).fill(MAX_TOPIC_MESSAGE_BYTES));
});

test("unknown tokens fail within 200 ms, and then keep out no valid token", () => {
  const { story, next, resume } = handOver();
  for (let i = 0; i < MAX_REPLAYS; i++) next.core.topics.subscribe("room", () => {}, `stale ${i}`);
  story.pass(200);
  expect(resume().seen).toEqual([]);
});

test("if the first adopter is silent, a second member adopts the backlog within 900 ms", () => {
  const { story, old, resume } = handOver();
  const newest = story.started(story.cluster.add("10.0.1.1:8080"));
  story.pass(1_000);
  publish(old, "1");
  story.cluster.pause(newest);
  using reads = spyOn(BacklogServer.prototype, "read");
  story.cluster.stop(old);
  story.pass(900);
  expect(reads.mock.calls.map(([wanted]) => wanted.case)).toEqual(["everything"]);
  story.until("the node ends", 5_000, () => !old.machine.alive);
  story.cluster.resume(newest);
  expect(resume().seen).toEqual(["1"]);
});

test("if all members are silent, the search for an adopter delays a stop by at most 1 s", () => {
  const stopMs = () => {
    const story = new TopicStory({ nodes: 6 });
    const [, old] = story.nodes;
    publish(old, "1");
    story.pass(1_000);
    for (const node of story.cluster.nodes) if (node !== old) story.cluster.pause(node);
    return story.stop(old);
  };
  const withAdoptionMs = stopMs();
  using _ = spyOn(BacklogServer.prototype, "requestAdoption").mockReturnValue(null);
  const delayMs = withAdoptionMs - stopMs();
  expect(delayMs).toBeGreaterThan(500);
  expect(delayMs).toBeLessThanOrEqual(1_000);
});

test("if more tokens come than the budget of reads allows, the first resume, and the others get a gap until the next period", () => {
  const members = 15;
  const story = new TopicStory({ nodes: members + 1 });
  const [next, old] = story.nodes;
  story.subscribe(old);
  const issueToken = () => {
    publish(old, "before");
    return old.core.topics.issueResumeToken() as string;
  };
  using reads = spyOn(
    (next.core.topics as unknown as { context: TopicContext }).context.peers,
    "stream",
  );
  for (let i = 0; i < MAX_REPLAYS; i++) next.core.topics.subscribe("room", () => {}, issueToken());
  story.pass(CHECKPOINT_MS);
  const backlogReads = reads.mock.calls.filter(([, kind]) => kind.name === BACKLOG_STREAM.name);
  expect(backlogReads.length).toBe(MAX_BACKLOG_READS);
  expect(next.core.topics.stats.gaps.hand_over).toBe(
    MAX_REPLAYS - MAX_BACKLOG_READS / (2 * members),
  );
  expect(story.subscribe(next, "room", issueToken()).seen).toEqual([]);
});

test("if a ring grows before the next node's stream of it opens, the catch-up still reads the entries only once", () => {
  const story = new TopicStory({ nodes: 2 });
  const [next, other] = story.nodes;
  story.subscribe(other);
  const token = other.core.topics.issueResumeToken() as string;
  const { peers } = (next.core.topics as unknown as { context: TopicContext }).context;
  const open = peers.stream.bind(peers);
  using streams = spyOn(peers, "stream").mockImplementation(async (address, kind, ...rest) => {
    if (kind.name === RING_STREAM.name) await sleep(next.machine, 100);
    return await open(address, kind, ...rest);
  });
  story.cluster.scheduler.after(50, () => publish(other, "1"));
  expect(story.subscribe(next, "room", token).seen).toEqual(["1"]);
  // One read finds the checkpoint. A third would spend the budget of reads, and one of the two retries after a loss.
  const reads = streams.mock.calls.filter(([, kind]) => kind.name === BACKLOG_STREAM.name);
  expect(reads).toHaveLength(2);
});

type Fault = (given: ReturnType<typeof handOver>) => void;

test.each<[string, Fault]>([
  ["the stopping node crashes", ({ story, old }) => story.cluster.crash(old)],
  ["another member crashes", ({ story, other }) => story.cluster.crash(other)],
  [
    "a node joins, publishes and stops without an adopter",
    ({ story }) => {
      const script = story.started(story.cluster.add("10.0.1.1:8080"));
      using _ = spyOn(BacklogServer.prototype, "requestAdoption").mockReturnValue(null);
      publish(script, "lost");
      story.stop(script);
      story.pass(500);
    },
  ],
  ["the token is too old", ({ story }) => story.pass(CHECKPOINT_MS + 100)],
  ["a ring has dropped entries", ({ story, other }) => flood(story, other, RING_BYTES)],
  [
    "the replay has outgrown its memory",
    ({ story, other, resume }) => {
      resume();
      flood(story, other, MAX_REPLAY_BYTES);
    },
  ],
  [
    "the next node has had a gap since the replay began",
    ({ next, resume }) => {
      resume();
      next.core.topics.onPartition();
    },
  ],
  [
    "the next node has too many replays",
    ({ next }) => {
      for (let i = 0; i < MAX_REPLAYS; i++)
        next.core.topics.subscribe("room", () => {}, `unknown ${i}`);
    },
  ],
])("if %s, the subscription continues in time with a gap", (_, fault) => {
  const given = handOver();
  fault(given);
  const { seen, waitedMs } = given.resume();
  publish(given.next, "later");
  expect([seen[0], seen.at(-1)]).toEqual([GAP, "later"]);
  expect(given.next.core.topics.stats.gaps.hand_over).toBeGreaterThan(0);
  expect(waitedMs).toBeLessThanOrEqual(CATCH_UP_MS + 100);
});

test("a lone node issues no token", () => {
  const { story, old, next, other } = handOver();
  story.stop(old);
  story.stop(other);
  story.subscribe(next);
  expect(next.core.topics.issueResumeToken()).toBeNull();
});

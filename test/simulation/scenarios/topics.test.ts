// How a node follows the rings of its members: at their start and stop, and through faults.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { MAX_TOPIC_MESSAGE_BYTES } from "../../../src/limits.ts";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import {
  FIRST_WAIT_MS,
  GAP_INTERVAL_MS,
  UNREACHABLE_MS,
} from "../../../src/topics/followed-rings.ts";
import { RING_AGE_MS, RING_BYTES } from "../../../src/topics/topic-ring.ts";
import { LINGER_MS } from "../../../src/topics/topics.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { GAP, publish, TopicStory } from "./topic-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SEEDS = [1, 2, 3];
const LARGEST = "x".repeat(MAX_TOPIC_MESSAGE_BYTES);
const NEW_ADDRESS = "10.0.0.9:8080";
/** A silent member stays listed for minutes. */
const PATIENT = { configure: () => ({ gossip: { ...FAST_PROFILE, suspicionFactor: 1_000 } }) };

describe("without a fault", () => {
  test("subscribers at all nodes get the later messages of their topic, even without the database", () => {
    const story = new TopicStory();
    const [a, b, c] = story.nodes;
    publish(a, "too early");
    const subscribers = [a, b, b, c].map((node) => story.subscribe(node));
    const other = story.subscribe(b, "hall");
    story.cluster.storeFaults.down = true;
    story.until("no node leads", 10_000, () => story.cluster.leaders().length === 0);
    publish(a, "one");
    publish(a, "elsewhere", { topic: "hall" });
    publish(a, "");
    story.pass(10);
    for (const { seen } of subscribers) expect(seen).toEqual(["one", ""]);
    expect(other.seen).toEqual(["elsewhere"]);
    expect(subscribers.map(({ waitedMs }) => waitedMs < 10)).not.toContain(false);
    expect(subscribers[2]?.waitedMs).toBe(0);
  });

  test("a node follows until 30 s after its last subscriber", () => {
    const story = new TopicStory();
    const [a, b] = story.nodes;
    story.subscribe(b).unsubscribe();
    story.pass(LINGER_MS - 1_000);
    const second = story.subscribe(b);
    expect(second.waitedMs).toBe(0);
    story.pass(2_000);
    publish(a, "still followed");
    story.pass(10);
    second.unsubscribe();
    second.unsubscribe();
    story.pass(LINGER_MS + 100);
    publish(a, "not followed");
    const third = story.subscribe(b);
    story.pass(10);
    expect(third.waitedMs).toBeGreaterThan(0);
    expect([second.seen, third.seen]).toEqual([["still followed"], []]);
    expect(b.core.topics.stats.subscriptions).toBe(1);
  });

  test.each(SEEDS)(
    "a stop drains a ring of 3 MiB, and the next process is read from its start (seed %d)",
    (seed) => {
      const story = new TopicStory({}, seed);
      const [, b, c] = story.nodes;
      const { seen } = story.subscribe(c);
      for (let i = 0; i < 12; i++) publish(b, LARGEST);
      const { topics } = b.core;
      expect(story.stop(b)).toBeLessThan(500);
      expect(() => topics.publish({ messages: [], publisher: "", sequence: 0n })).toThrow(
        "stopping",
      );
      story.cluster.restart(b);
      publish(story.started(b), "again");
      story.pass(10_000);
      expect(seen.map((text) => text.slice(0, 5))).toEqual([...Array(12).fill("xxxxx"), "again"]);
    },
  );

  test.each(SEEDS)(
    "a node that starts, publishes and stops at once reaches all subscribers (seed %d)",
    (seed) => {
      const story = new TopicStory({ nodes: 5 }, seed);
      const subscribers = story.nodes.map((node) => story.subscribe(node));
      const script = story.started(story.cluster.add(NEW_ADDRESS));
      publish(script, "hello");
      story.stop(script);
      story.pass(10_000);
      for (const { seen } of subscribers) expect(seen).toEqual(["hello"]);
    },
  );

  test("a node that leaves before it is followed causes a gap only if it has published", () => {
    const seenAfter = (texts: readonly string[]) => {
      const story = new TopicStory();
      const { seen } = story.subscribe(story.nodes[0]);
      const script = story.cluster.add(NEW_ADDRESS);
      story.cluster.network.listen(NEW_ADDRESS, script.machine, script.core.routes, []);
      story.started(script);
      for (const text of texts) publish(script, text);
      story.stop(script);
      story.pass(10_000);
      return seen;
    };
    expect(seenAfter([])).toEqual([]);
    expect(seenAfter(["lost"])).toEqual([GAP]);
  });
});

describe("with a fault", () => {
  test("a broken stream resumes at its position, without a gap", () => {
    const story = new TopicStory(PATIENT);
    const [a, b] = story.nodes;
    const { seen } = story.subscribe(b);
    publish(a, "before");
    story.pass(10);
    story.cluster.partition([b], false);
    story.until("the streams break", 2_000, () => b.core.topics.unreachableMembers === 2);
    publish(a, "meanwhile");
    story.cluster.network.healAll();
    story.pass(10_000);
    expect(seen).toEqual(["before", "meanwhile"]);
  });

  test("unreachable members cause one gap every 5 s and one warning each, and the others' messages do not wait", () => {
    const warnings: unknown[] = [];
    const warn = (text: string, fields?: LogFields) => {
      if (text.startsWith("topics")) warnings.push(fields?.member);
    };
    const configure = () => ({ ...PATIENT.configure(), logger: { ...silentLogger, warn } });
    const story = new TopicStory({ nodes: 4, configure });
    const [a, b, c, d] = story.nodes;
    const { seen } = story.subscribe(b);
    for (const node of [c, d]) story.cluster.pause(node);
    story.until("the first gap", 2_000 + UNREACHABLE_MS, () => seen.length === 1);
    publish(a, "prompt");
    story.pass(5);
    expect(seen).toEqual([GAP, "prompt"]);
    story.pass(2 * GAP_INTERVAL_MS);
    expect(seen).toEqual([GAP, "prompt", GAP, GAP]);
    for (const node of [c, d]) story.cluster.resume(node);
    story.pass(3 * GAP_INTERVAL_MS);
    expect(seen).toHaveLength(4);
    expect(warnings.sort()).toEqual([c.address, d.address].sort());
  });

  test.each([
    ["is a gap if it has published meanwhile", ["missed"], [GAP]],
    ["is no gap otherwise", [], []],
  ])(
    "the first subscription waits 250 ms for a frozen member, whose late stream %s",
    (_, texts, expected) => {
      const story = new TopicStory();
      const [a, b] = story.nodes;
      publish(a, "before the subscription");
      story.cluster.pause(a);
      const { seen, waitedMs } = story.subscribe(b);
      expect(waitedMs).toBeCloseTo(FIRST_WAIT_MS);
      story.pass(10);
      for (const text of texts) publish(a, text);
      story.pass(100);
      story.cluster.resume(a);
      story.pass(5_000);
      expect(seen).toEqual(expected);
    },
  );

  test("a frozen follower delays no other, and gets a gap once the ring has overrun it", () => {
    const story = new TopicStory();
    const [a, b, c] = story.nodes;
    const [frozen, other] = [story.subscribe(b), story.subscribe(c)];
    story.cluster.pause(b);
    const count = (3 * RING_BYTES) / MAX_TOPIC_MESSAGE_BYTES;
    for (let i = 1; i <= count; i++) {
      publish(a, LARGEST);
      story.until("the other gets the message", 20, () => other.seen.length === i);
    }
    story.cluster.resume(b);
    story.pass(500);
    publish(a, "after");
    story.pass(10);
    expect(frozen.seen.slice(-2)).toEqual([GAP, "after"]);
    expect(frozen.seen.length).toBeLessThan(count);
    expect(b.core.topics.stats.gaps.overrun).toBe(1);
    expect(other.seen).not.toContain(GAP);
  });

  test("a crash is a gap, also if the next process starts at once", () => {
    const story = new TopicStory();
    const [, b, c] = story.nodes;
    const { seen } = story.subscribe(c);
    publish(b, "lost");
    story.cluster.crash(b);
    story.cluster.restart(b);
    publish(story.started(b), "again");
    story.pass(10_000);
    expect(seen).toEqual([GAP, "again"]);
  });

  test("a frozen follower delays a stop by a second, and gets a gap for what it misses", () => {
    const story = new TopicStory();
    const [, b, c] = story.nodes;
    const { seen } = story.subscribe(c);
    story.cluster.network.cut(b.address, c.address);
    story.cluster.pause(c);
    publish(b, "lost");
    expect(story.stop(b)).toBeLessThan(1_600);
    story.cluster.resume(c);
    story.pass(10_000);
    expect([...new Set(seen)]).toEqual([GAP]);
  });

  test.each([
    ["new", 0, ["meanwhile"]],
    ["old", RING_AGE_MS + 1, [GAP]],
  ])(
    "a member that returns after a partition repeats nothing, and has %s messages",
    (_, waitMs, expected) => {
      const story = new TopicStory();
      const [a, , c] = story.nodes;
      const { seen } = story.subscribe(a);
      publish(c, "before");
      story.pass(10);
      story.cluster.partition([c], false);
      story.until("the member is dropped", 20_000, () => a.core.members().length === 2);
      expect([seen[0], seen.at(-1)]).toEqual(["before", GAP]);
      publish(c, "meanwhile");
      story.pass(waitMs);
      seen.length = 0;
      story.cluster.network.healAll();
      story.pass(10_000);
      expect(seen).toEqual(expected);
    },
  );
});

// The times of streams to attached processes.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { DRAIN_MS } from "../../../src/messaging/service-bounds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AttachStory, SHARDING } from "./attach-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const HANDLER = { roles: { leads: true, owns: true, handlesStream: true } };
/** A simulated node has a handler of its own, which would reply like the demo. */
const WITHOUT_DEMO = { configure: () => ({ sharding: SHARDING, onStream: undefined }) };

const repliesOf = ({ core }: SimulatedNode) => Array.fromAsync(core.streams.toLeader([]));

describe.each([
  ["a stop", (story: AttachStory, node: SimulatedNode) => story.cluster.stop(node)],
  ["a step-down", (_: AttachStory, node: SimulatedNode) => void node.core.handover.stepDown()],
] as const)("%s", (_, begin) => {
  function handling() {
    const story = new AttachStory({ ...WITHOUT_DEMO, leaseMs: 10_000 });
    const process = story.attachAll(HANDLER);
    const replies = repliesOf(story.follower());
    replies.catch(() => {}); // each test reads the outcome later
    story.until("the delivery", 100, () => process.deliveries.length === 1);
    begin(story, process.node);
    story.pass(DRAIN_MS - 100);
    return { story, process, replies };
  }

  test("lets a stream end that needs less than half a second", () => {
    const { story, process, replies } = handling();
    process.reply();
    expect(story.value(replies)).toEqual([]);
    story.until("the loss", 20, () => process.token("leader") === null);
  });

  test("fails a longer stream with not_leader", () => {
    const { story, replies } = handling();
    const { error, tookMs } = story.outcome(replies);
    expect(error?.code).toBe("not_leader");
    expect(tookMs).toBeLessThan(150);
  });
});

test("a stream that waits at a leader without a process reaches the process of the next leader, once", () => {
  const story = new AttachStory(WITHOUT_DEMO);
  const [, sender, next] = story.leaderFirst();
  const replies = repliesOf(sender);
  story.pass(1_000);
  const process = story.attach(next, HANDLER);
  story.until("the delivery", 5_000, () => process.deliveries.length > 0);
  process.reply();
  expect(story.value(replies)).toEqual([]);
  expect(process.deliveries).toHaveLength(1);
});

test("without a process a stream fails before the default timeout: unavailable if the cluster has had a handler", () => {
  const story = new AttachStory(WITHOUT_DEMO);
  const [leader, sender] = story.leaderFirst();
  const never = story.outcome(repliesOf(sender));
  expect(never.error?.code).toBe("no_handler");

  const process = story.attach(leader, HANDLER);
  story.pass(1_000);
  process.close();
  story.pass(1_000);
  const restarting = story.outcome(repliesOf(sender));
  expect(restarting.error?.code).toBe("unavailable");
  for (const { tookMs } of [never, restarting]) expect(tookMs).toBeWithin(9_000, 9_500);
});

test("a stream that has waited at an earlier leader still gets the cause from the next one", () => {
  const story = new AttachStory(WITHOUT_DEMO);
  const [leader, sender, next] = story.leaderFirst();
  const replies = repliesOf(sender);
  story.pass(3_000);
  story.value(leader.core.handover.stepDown({ to: next.core.config.address }));
  const { error } = story.outcome(replies);
  expect(error?.message).toContain(`no attached process on ${next.core.config.address}`);
});

test("a node's streams to itself share one limit of unread bytes", () => {
  const story = new AttachStory(WITHOUT_DEMO);
  const process = story.attachAll(HANDLER);
  const message = new Uint8Array(16 * 1024);
  let sentBytes = 0;
  function* endless() {
    for (; ; sentBytes += message.length) yield message;
  }
  for (let i = 0; i < 50; i++) process.node.core.streams.toLeader(endless());
  story.pass(1_000);
  expect(process.deliveries).toHaveLength(50);
  expect(sentBytes).toBeWithin(4 * 2 ** 20, 10 * 2 ** 20);
});

// Messages to attached processes while shards move and members return.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AttachStory } from "./attach-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const relayOf = ({ core }: SimulatedNode) => (core.attachServer as AttachServer).relay;

/** Moves a key while it has two messages. Returns the node of each handler, and whether its signal had aborted at its end. */
function handlersDuringMove(handlerMs: number): string[] {
  const story = new AttachStory({ leaseMs: 10_000 });
  story.attachAll();
  const [former] = story.leaderFirst();
  const keys = Array.from({ length: 100 }, (_, i) => `key-${i}`);
  const key = keys.find((each) => former.core.owners.messages.owned(each) !== null) as string;
  for (const node of story.cluster.nodes) {
    spyOn(relayOf(node), "onKey").mockImplementation(async (_, { signal }) => {
      await sleep(node.machine, handlerMs);
      const outcome = signal.aborted ? "aborted" : "whole";
      return new TextEncoder().encode(`${node === former ? "former" : "next"} ${outcome}`);
    });
  }
  const send = () => story.follower().core.owners.messages.send(key, "");
  const replies = Promise.all([send(), send()]);
  story.pass(20);
  void former.core.changeState("terminating");
  return story.value(replies).map((reply) => new TextDecoder().decode(reply));
}

test("a move lets the running handler finish before its signal aborts, and begins no other", () => {
  expect(handlersDuringMove(400).toSorted()).toEqual(["former whole", "next whole"]);
});

test("a move aborts the signal of a handler that needs over half a second", () => {
  expect(handlersDuringMove(1_200).toSorted()).toEqual(["former aborted", "next whole"]);
});

test("during a partition the processes on both sides get a gap every 5 s", () => {
  const story = new AttachStory();
  story.cluster.partition([story.leaderFirst()[1]], false);
  story.pass(15_000);
  const reports = story.cluster.nodes.map((node) => spyOn(relayOf(node), "reportGap"));
  story.pass(10_000);
  for (const reportGap of reports) expect(reportGap).toHaveBeenCalledTimes(2);
});

test.each([true, false])(
  "a member that joins is told of a gap only by a node that has broadcast: %p",
  (hasBroadcast) => {
    const story = new AttachStory();
    const sender = story.settledLeader();
    story.pass(1_000);
    if (hasBroadcast) story.value(Array.fromAsync(sender.core.messaging.broadcast("drop")));
    const reportGap = spyOn(relayOf(story.cluster.add("10.0.0.4:8080")), "reportGap");
    story.pass(2_000);
    expect(reportGap).toHaveBeenCalledTimes(hasBroadcast ? 1 : 0);
  },
);

test.each([
  [200, 50],
  [2_000, 200],
  [30_000, 500],
])(
  "without an owner, a message with a timeout of %d ms fails %d ms early, and asks for no further attempt",
  (timeoutMs, marginMs) => {
    const story = new AttachStory();
    const { messages } = story.settledLeader().core.owners;
    const { error, tookMs } = story.outcome(messages.send("k", "", { timeoutMs }));
    expect(error).toMatchObject({ code: "unavailable", retryDelayMs: marginMs });
    expect(tookMs).toBeCloseTo(timeoutMs - marginMs, -1);
  },
);

test.each(["send", "sendToOwner"] as const)(
  "%s is overloaded while a process has 64 MiB of such messages whose senders have left",
  (call) => {
    const story = new AttachStory({ nodes: 1 });
    const roles = { leads: true, handlesSend: true, owns: true, handlesKey: true };
    const process = story.attachAll({ roles });
    const { messaging, owners } = process.node.core;
    const data = new Uint8Array(4 * 1024 * 1024);
    let keys = 0;
    const options = { timeoutMs: 200 };
    const calls = {
      send: () => messaging.send(data, options),
      sendToOwner: () => owners.messages.send(`key-${keys++}`, data, options),
    };
    story.value(Promise.allSettled(Array.from({ length: 16 }, calls[call])));
    story.pass(100);
    expect(process.deliveries).toHaveLength(16);
    expect(story.outcome(calls[call]()).error).toMatchObject({
      code: "overloaded",
      message: expect.stringContaining("64 MiB of messages whose senders have left"),
    });
    story.outcome(calls[call === "send" ? "sendToOwner" : "send"]());
    expect(process.deliveries).toHaveLength(17);
    process.reply();
    story.pass(100);
    story.outcome(calls[call]());
    expect(process.deliveries).toHaveLength(18);
  },
);

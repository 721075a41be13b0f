// Messages whose handler has begun when their call ends. The error must not say that nothing was done.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { BroadcastOptions, BroadcastReply } from "../../../src/api/messages.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
let handled: number;
afterEach(() => expect(story.wrong).toEqual([]));

/** A cluster whose handlers never return. */
function start() {
  handled = 0;
  const hang = () => new Promise<string>(() => handled++);
  const sharding = { shards: 7, placement: "rendezvous" } as const;
  const onStream = async function* () {
    yield await hang();
  };
  const handlers = { onSend: hang, onKey: hang, onBroadcast: hang, onStream };
  story = new Story({ configure: () => ({ ...handlers, onStreamBroadcast: onStream, sharding }) });
  return story.leaderFirst();
}

type Send = (node: SimulatedNode, signal: AbortSignal) => Promise<unknown>;
const SENDS: [string, Send][] = [
  ["send", ({ core }, signal) => core.messaging.send("x", { signal })],
  ["sendToLeader", ({ core }, signal) => core.messaging.sendToLeader("x", { signal })],
  [
    "sendToOwner",
    ({ core, address }, signal) => core.owners.messages.send(address, "x", { signal }),
  ],
  ["streamToLeader", ({ core }, signal) => core.streams.toLeader(["x"], { signal }).next()],
  [
    "broadcast",
    ({ core }, signal) => throwFirstError(core.messaging.broadcast("x", toFirstNode(signal))),
  ],
  [
    "streamBroadcast",
    ({ core }, signal) => throwFirstError(core.streams.toAll(["x"], toFirstNode(signal))),
  ],
];

function toFirstNode(signal: AbortSignal): BroadcastOptions {
  return { signal, onlySendTo: story.cluster.nodes.slice(0, 1).map(({ address }) => address) };
}

async function throwFirstError(replies: AsyncIterable<BroadcastReply>): Promise<void> {
  for await (const reply of replies) if ("error" in reply) throw reply.error;
}

test.each(SENDS)("a lock's signal aborts a %s: the outcome is unknown", (_, send) => {
  start();
  for (const [earlier, node] of story.cluster.nodes.entries()) {
    const lock = new AbortController();
    const sent = send(node, lock.signal);
    story.pass(3_000);
    expect(handled).toBe(earlier + 1);
    lock.abort(new HedgerowError("claim_lost", "the lock is lost"));
    const { error } = story.outcome(sent);
    expect(error?.code, error?.message).toBe("outcome_unknown");
  }
});

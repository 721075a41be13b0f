// The case for a step's fence. The versions stop a former owner's commit only if the next owner has written the key.
import { expect, setDefaultTimeout, test } from "bun:test";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { dropFences } from "../states/broken-rules.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/**
 * An owner is cut off during the second move, and keeps trying its commit. The next owner rejects a message, and then the
 * faults end. Returns the moves that the rejection has seen, the reply to the second move, and the moves in the end.
 */
function afterLateCommit(): unknown[] {
  const story = new StepStory({ nodes: 3 });
  const { cluster, handlers, owner: former } = story;
  const others = cluster.nodes.filter((node) => node !== former);
  const send = ({ core }: SimulatedNode, message: string) =>
    core.owners.messages.send(KEY, message, { timeoutMs: 30_000 }).then(textOf);
  story.send("move");
  handlers.beforeMessage = () => {
    handlers.beforeMessage = () => {};
    cluster.partition([former], false);
    cluster.storeFaults.cutOff = new Set([former.address]);
  };
  const move = send(former, "move");
  const findOwner = () => others.find(({ core }) => core.owners.messages.owned(KEY) !== null);
  story.until("another node owns the key", 8_000, () => findOwner() !== undefined);
  const { error } = story.outcome(send(findOwner() as SimulatedNode, "reject"));
  cluster.heal();
  const reply = story.value(move);
  return [error?.rejection?.text, reply, story.game?.moves, handlers.seen];
}

test("a former owner's commit cannot land behind a rejection of the next owner, so its step runs again", () => {
  expect(afterLateCommit()).toEqual(["1", "2", 2, [0, 1, 1, 1]]);
});

test("control: without the fence, a step is stored that began before the rejection", () => {
  using _ = dropFences();
  expect(afterLateCommit()).toEqual(["1", "2", 2, [0, 1, 1]]);
});

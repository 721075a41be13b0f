// Calls to a key whose owner is paused, or cut off.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { SendToOwnerOptions } from "../../../src/api/messages.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

function startCall(story: StepStory, options: SendToOwnerOptions): Promise<string> {
  return story.client.core.owners.messages.send(KEY, "move", options).then(textOf);
}

test.each(["paused", "cut off"])(
  "a call with an id follows its key as soon as that has left an owner that is %s, and takes effect once",
  (fault) => {
    const story = new StepStory({ nodes: 3 });
    story.send("move");
    const { owner, cluster } = story;
    const others = cluster.nodes.filter((node) => node !== owner);
    if (fault === "paused") cluster.pause(owner);
    else
      for (const { address } of others) {
        cluster.network.cut(address, owner.address);
        cluster.network.cut(owner.address, address);
      }
    const call = startCall(story, { id: "a", timeoutMs: 50_000 });
    story.until("another node owns the key", 30_000, () =>
      others.some(({ core }) => core.owners.messages.owned(KEY) !== null),
    );
    const { value, tookMs } = story.outcome(call);
    expect(value).toBe("2");
    expect(tookMs).toBeLessThan(100);
    if (fault === "paused") cluster.resume(owner);
    cluster.network.healAll();
    story.pass(10_000);
    expect(story.game?.moves).toBe(2);
  },
);

test("a call with an id keeps its retry if its owner hands the key over", () => {
  const story = new StepStory({ nodes: 3 });
  story.send("move");
  const attempts: number[] = [];
  story.handlers.beforeMessage = ({ attempt }) => {
    attempts.push(attempt);
    return story.sleep(800);
  };
  const call = startCall(story, { id: "a" });
  story.pass(50);
  void story.owner.core.owners.participate(false);
  expect(story.value(call)).toBe("2");
  expect(attempts).toEqual([1, 1]);
});

test("a call without an id is not sent again, and its timeout names the silent owner", () => {
  const story = new StepStory({ nodes: 3 });
  story.send("move");
  const { owner, cluster } = story;
  const call = startCall(story, { timeoutMs: 20_000 });
  cluster.pause(owner);
  const { error } = story.outcome(call);
  expect(error?.code).toBe("timeout");
  expect(error?.message).toBe(
    `sendToOwner: ${owner.address}, the owner of "${KEY}", is silent, so the call may or may not take effect: check its effect, and see \`hedgerow doctor\`. Only a call with an id follows its key to the next owner`,
  );
  expect(story.handlers.seen).toEqual([0]);
});

// Broadcasts that are on their way while a member ends.
import { expect, mock, setDefaultTimeout, test } from "bun:test";
import type { BroadcastReply } from "../../../src/api/messages.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

/** Ends a member, while another broadcasts each millisecond. Returns the replies. */
function repliesAt(
  end: "stop" | "crash",
  seed: number,
  onBroadcast: () => string | Promise<string>,
) {
  const story = new Story({ configure: () => ({ onBroadcast }) }, seed);
  const [, sender, ending] = story.leaderFirst();
  const sent: Promise<BroadcastReply[]>[] = [];
  for (let ms = 0; ms < 200; ms++) {
    if (ms === 20) story.cluster[end](ending);
    const onlySendTo = [ending.address];
    sent.push(Array.fromAsync(sender.core.messaging.broadcast("x", { onlySendTo })));
    story.pass(1);
  }
  const replies = story.value(Promise.all(sent)).flat();
  expect(story.wrong).toEqual([]);
  return replies;
}

function errorCodesOf(replies: readonly BroadcastReply[]) {
  const errors = replies.flatMap((reply) => ("error" in reply ? reply.error : []));
  return [...new Set(errors.map((error) => HedgerowError.from(error).code))];
}

test("a broadcast that crosses a member's good-bye has a reply if it was handled, and no error", () => {
  const handler = mock(() => "here");
  const replies = SEEDS.flatMap((seed) => repliesAt("stop", seed, handler));
  expect(errorCodesOf(replies)).toEqual([]);
  expect(handler).toHaveBeenCalled();
  expect(handler).toHaveBeenCalledTimes(replies.length);
});

test("a member that stops during its handler has an error as its reply", () => {
  expect(errorCodesOf(repliesAt("stop", 1, () => new Promise(() => {})))).toEqual(["timeout"]);
});

test("a member that crashes has an error as its reply", () => {
  expect(errorCodesOf(repliesAt("crash", 1, () => "here"))).toContain("unavailable");
});

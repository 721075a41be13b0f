import { expect, test } from "bun:test";
import { withReservation } from "../../../src/http/reply-reservations.ts";
import { MAX_VALUE_BYTES } from "../../../src/limits.ts";
import { CLIENT_METHODS } from "../../../src/rpc/client-services.ts";
import { ReplyReservation, UnsentReplies } from "../../../src/rpc/unsent-replies.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test.each([
  "getActor",
  "alarms",
  "retryAlarms",
  "listActivities",
  "retryActivities",
  "listQueuedCalls",
] as const)("%s has reserved memory for the largest value when it begins to read", async (name) => {
  const all = new UnsentReplies(new ManualClock());
  const reply = new ReplyReservation(
    all,
    () => all.connection("client"),
    () => {},
  );
  let reserved = 0;
  const handle = async (): Promise<object> => {
    reserved = reply.reserved;
    return {};
  };
  await withReservation({ method: CLIENT_METHODS[name], handle }).handle(
    {},
    { timeoutMs: 1_000, reply },
  );
  expect(reserved).toBeGreaterThan(MAX_VALUE_BYTES);
});

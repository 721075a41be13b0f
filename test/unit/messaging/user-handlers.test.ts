import { expect, test } from "bun:test";
import { demoHandlers } from "../../../src/http/demo.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { Story } from "../../simulation/scenarios/world.ts";

const LIBRARY = "10.0.0.9:8080";

test("while a member with the library has a handler, the demo refuses only that kind of message or stream", () => {
  const demo = demoHandlers({ hostname: "pod", address: () => "demo", clock: systemClock() });
  const story = new Story({
    nodes: 1,
    configure: (address) =>
      address === LIBRARY
        ? { onSend: () => "mine", onStream: (messages) => messages, onBroadcast: undefined }
        : { ...demo, demoHandlers: Object.keys(demo) },
  });
  const { messaging, streams } = story.settledLeader().core;
  const codes = () =>
    [messaging.send("x"), Array.fromAsync(streams.toLeader(["x"]))]
      .map((call) => Promise.allSettled([call]))
      .map((settled) => story.value(settled)[0])
      .map((result) => (result.status === "fulfilled" ? "ok" : result.reason.code));
  expect(codes()).toEqual(["ok", "ok"]);

  const library = story.cluster.add(LIBRARY);
  story.settledLeader();
  expect(codes()).toEqual(["no_handler", "no_handler"]);
  const replies = story.value(
    Array.fromAsync(messaging.broadcast("x", { onlySendTo: [story.settledLeader().address] })),
  );
  expect(replies).toEqual([{ node: expect.any(String), data: expect.any(Uint8Array) }]);

  story.cluster.stop(library);
  story.pass(2_000);
  expect(codes()).toEqual(["ok", "ok"]);
});

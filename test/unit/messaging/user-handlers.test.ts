import { expect, test } from "bun:test";
import { demoHandlers } from "../../../src/http/demo.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { Story } from "../../simulation/scenarios/world.ts";

const MEMBER = "10.0.0.9:8080";

test.each([
  ["a service", { demoHandlers: [] }],
  ["the library", {}],
])(
  "while %s has a handler, a node with demo replies refuses only that kind of message or stream",
  (_, options) => {
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    const demo = demoHandlers({ hostname: "pod", address: () => "demo", clock: systemClock() });
    const story = new Story({
      nodes: 1,
      configure: (address) =>
        address === MEMBER
          ? {
              onSend: () => "mine",
              onStream: (messages) => messages,
              onBroadcast: undefined,
              ...options,
            }
          : { ...demo, logger, demoHandlers: Object.keys(demo), demoReplies: true },
    });
    const { messaging, streams } = story.settledLeader().core;
    const codes = () =>
      [messaging.send("x"), Array.fromAsync(streams.toLeader(["x"]))]
        .map((call) => Promise.allSettled([call]))
        .map((settled) => story.value(settled)[0])
        .map((result) => (result.status === "fulfilled" ? "ok" : result.reason.code));
    expect(codes()).toEqual(["ok", "ok"]);

    const member = story.cluster.add(MEMBER);
    story.settledLeader();
    expect([...codes(), ...codes()]).toEqual(Array(4).fill("no_handler"));
    const replies = story.value(
      Array.fromAsync(messaging.broadcast("x", { onlySendTo: [story.settledLeader().address] })),
    );
    expect(replies).toEqual([{ node: expect.any(String), data: expect.any(Uint8Array) }]);

    expect(warnings.filter((each) => each.includes("discards its messages"))).toHaveLength(1);

    story.cluster.stop(member);
    story.pass(2_000);
    expect(codes()).toEqual(["ok", "ok"]);
  },
);

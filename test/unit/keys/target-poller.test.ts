import { expect, test } from "bun:test";
import { TargetPoller } from "../../../src/keys/watch/target-poller.ts";
import type { Runtime } from "../../../src/runtime/runtime.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test("a poll of all targets has no pause within it, also after targets were added during the previous one", () => {
  const clock = new ManualClock();
  const runtime = { clock, random: { next: () => 0 } } as unknown as Runtime;
  const poller = new TargetPoller({ runtime, pollMs: 30_000 });
  let polls = 0;
  const addTargets = () => {
    for (let i = 0; i < 1_000; i++) poller.add({ markChanged: () => void polls++ });
  };
  addTargets();
  poller.pollAll();
  addTargets();
  clock.pass(1_000);
  polls = 0;
  poller.pollAll();
  clock.pass(0);
  expect(polls).toBe(2_000);
  poller.pollAll();
  clock.pass(199);
  expect(polls).toBe(2_000);
  clock.pass(1);
  expect(polls).toBe(4_000);
});

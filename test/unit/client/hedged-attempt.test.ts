// test/client-rules has the other rules of hedges.
import { expect, test } from "bun:test";
import { HedgeLimit } from "../../../src/client/transport/hedge-limit.ts";
import { hedgedAttempt } from "../../../src/client/transport/hedged-attempt.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

test("after a block of the process, a hedge leaves time to read the response", () => {
  const clock = new ManualClock();
  const silent = new Promise<void>(() => {});
  let hedges = 0;
  const send = () => {
    hedges++;
    return silent;
  };
  const hedging = { limit: new HedgeLimit(), delayMs: () => 5_000, send, isDecision: () => false };
  void hedgedAttempt(clock, silent, hedging);
  clock.block(6_000);
  expect(hedges).toBe(0);
  clock.pass(250);
  expect(hedges).toBe(1);
});

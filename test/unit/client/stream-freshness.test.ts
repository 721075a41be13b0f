import { expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { StreamFreshness } from "../../../src/client/transport/stream-freshness.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";

/** Returns a function that takes a response's arrival and `elapsed`, and gives the milliseconds for which it counts. */
function receiver() {
  let now = 0;
  const freshness = new StreamFreshness({ now: () => now } as Clock);
  const receive = (at: number, elapsedMs?: number) => {
    now = at;
    return (
      freshness.freshUntil(elapsedMs === undefined ? undefined : durationFromMs(elapsedMs)) - at
    );
  };
  return { freshness, receive };
}

test("a response's delay counts against it, until the delay is gone or the estimate restarts", () => {
  const { freshness, receive } = receiver();
  expect([receive(700, 0), receive(4_700, 1_000), receive(9_700, 9_000)]).toEqual([
    5_000, 2_010, 5_000,
  ]);
  freshness.restart();
  expect(receive(20_000, 3)).toBe(5_000);
});

test.each([0.999, 1.001])(
  "a day with a node's clock at the rate %d adds no lag, and hides none",
  (rate) => {
    const { receive } = receiver();
    const day = 86_400_000;
    for (let at = 0; at < day; at += 2_000) receive(at, at * rate);
    expect(receive(day + 6_000, day * rate)).toBeCloseTo(-1_000, -2);
  },
);

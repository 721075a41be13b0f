import { expect, test } from "bun:test";
import { systemClock } from "../../../../src/runtime/system.ts";
import { measure } from "../../../../src/store/spanner/doctor.ts";

const START_MS = Date.parse("2026-11-21T00:00:00Z");

/** Measures a database whose clock is ahead by `aheadMs`. */
function measured(aheadMs: number, halfTripMs: number) {
  let nowMs = 5_000;
  const clock = {
    ...systemClock(),
    now: () => nowMs,
    wallMicros: () => (START_MS + nowMs) * 1_000,
  };
  const connection = {
    time: async () => {
      nowMs += halfTripMs;
      const timeMicros = (START_MS + nowMs + aheadMs) * 1_000;
      nowMs += halfTripMs;
      return timeMicros;
    },
  };
  return measure(connection, clock);
}

test.each([0, 1_500, -250, 3_600_000])(
  "the round trip does not change the measured difference of clocks: %d ms",
  async (aheadMs) => {
    expect(await measured(aheadMs, 40)).toEqual({ roundTripMs: 80, aheadMs });
  },
);

// The relations on which "Why a key has one handler" in src/actors/workers/DESIGN.md rests.
import { describe, expect, test } from "bun:test";
import { MIN_CLOCK_RATE } from "../../../../src/attach/grant-ledger.ts";
import { leaseTiming } from "../../../../src/lease/timing.ts";
import { workerTiming } from "../../../../src/actors/workers/worker-timing.ts";

/** The drift of each clock that the guarantees allow. */
const DRIFT = 0.05;

describe.each([2_000, 5_000, 30_000, 3_600_000])("with a lease of %d ms", (leaseMs) => {
  const timing = workerTiming(leaseMs);
  /** Milliseconds that a step's lease has left just before the home learns of the session's next renewal. */
  const minHealthyMs = leaseTiming(leaseMs).holdMs - timing.sessionEveryMs - timing.syncEveryMs;
  const slowLeaseEndMs = timing.maxStepLeaseMs / (1 - DRIFT);

  test("a slow worker's step is signaled before a fast node ends its owner's session", () => {
    expect(slowLeaseEndMs).toBeLessThan(leaseMs / (1 + DRIFT));
  });

  test("a slow worker's step is signaled before a fast owner stops waiting for it", () => {
    expect(slowLeaseEndMs).toBeLessThan(timing.stepLeaseOverMs / (1 + DRIFT));
  });

  test("a healthy owner's step shortens no grant, and waits for none", () => {
    expect(timing.grantMs).toBeLessThanOrEqual(MIN_CLOCK_RATE * minHealthyMs);
  });

  test("a step outlasts a pause of its owner for a quarter of a lease", () => {
    const pauseMs = leaseMs / 4;
    expect(minHealthyMs - pauseMs).toBeGreaterThan(timing.minStepLeaseMs);
    expect(timing.syncEveryMs + pauseMs).toBeLessThan(timing.silenceMs);
  });

  test("a grant that an ending step shortens outlasts the longest pause between renewals, a tenth of a lease", () => {
    expect(MIN_CLOCK_RATE * timing.minStepLeaseMs).toBeGreaterThan(1.5 * (leaseMs / 10));
  });
});

test("with the default lease, a worker that renews after a quarter of its grant may pause for 2 s", () => {
  expect(0.75 * workerTiming(5_000).grantMs).toBeGreaterThan(2_000);
});

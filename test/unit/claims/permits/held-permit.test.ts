import { expect, test } from "bun:test";
import { HeldPermit } from "../../../../src/claims/permits/held-permit.ts";
import { permitTiming } from "../../../../src/claims/permits/timing.ts";
import { leaseTiming } from "../../../../src/lease/timing.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";
import { Machine } from "../../../simulation/world/machine.ts";

const CLAIM = { semaphore: "s", owner: "o", grant: "g" };

function held(deadline: number) {
  const scheduler = new Scheduler();
  const machine = new Machine(scheduler);
  const told = { lost: 0, givenBack: 0 };
  const permit = new HeldPermit(CLAIM, deadline, {
    clock: machine,
    onLost: () => told.lost++,
    onRelease: async () => void told.givenBack++,
  });
  return { permit, scheduler, machine, told };
}

test("a permit is lost at its deadline, once", () => {
  const { permit, scheduler, told } = held(1_000);
  const { signal } = permit;
  scheduler.runUntil(999);
  expect([permit.held, permit.heldForMs, signal.aborted]).toEqual([true, 1, false]);
  scheduler.runUntil(1_000);
  expect([permit.held, permit.heldForMs, signal.aborted]).toEqual([false, 0, true]);
  expect(signal.reason).toMatchObject({
    code: "claim_lost",
    message: "permit of s is lost: not renewed in time",
  });
  permit.lose("again");
  expect(told).toEqual({ lost: 1, givenBack: 0 });
});

test("a renewal extends a permit, never shortens it, and is too late after the deadline", () => {
  const { permit, scheduler } = held(1_000);
  permit.extend(3_000);
  permit.extend(2_000);
  scheduler.runUntil(2_999);
  expect(permit.heldForMs).toBe(1);
  scheduler.runUntil(3_000);
  permit.extend(9_000);
  expect([permit.held, permit.signal.aborted]).toEqual([false, true]);
});

test("after a pause a permit is lost by the clock, even if no timer has run", () => {
  const { permit, scheduler, machine } = held(1_000);
  machine.pause();
  scheduler.runUntil(5_000);
  permit.extend(9_000);
  expect(permit.held).toBe(false);
  expect(permit.signal.aborted).toBe(true);
});

test("a release ends a permit at once, is sent once, and is no loss", async () => {
  const { permit, scheduler, told } = held(1_000);
  const first = permit.release();
  expect([permit.held, permit.signal.aborted]).toEqual([false, false]);
  await Promise.all([first, permit.release(), permit[Symbol.asyncDispose]()]);
  scheduler.runUntil(5_000);
  permit.lose("late");
  expect(told).toEqual({ lost: 0, givenBack: 1 });
  expect(permit.signal.aborted).toBe(false);
});

test("a lost permit can still be released", async () => {
  const { permit, scheduler, told } = held(1_000);
  scheduler.runUntil(2_000);
  await permit.release();
  expect(told).toEqual({ lost: 1, givenBack: 1 });
});

test.each([2_000, 5_000, 30_000, 86_400_000])(
  "a lease of %d ms: permits outlast a failover, and end before they are given away",
  (nodeLeaseMs) => {
    const timing = permitTiming(nodeLeaseMs);
    const holdMs = timing.heldUntil(0, timing.leaseMs);
    // Both clocks are off by 5 %, in the wrong directions.
    expect(holdMs / 0.95).toBeLessThan(timing.revokeAfterMs / 1.05);
    // This also holds for a grant after the longest poll.
    const waited = timing.heldUntil(0, timing.leaseMs + timing.pollMs);
    expect(waited / 0.95).toBeLessThan(timing.pollMs / 1.05 + timing.revokeAfterMs / 1.05);
    // A leader dies right before a renewal: the rest of the lease exceeds the time until another node leads.
    const leftMs = holdMs - timing.renewEveryMs;
    const { takeoverAgeMs, retryMs } = leaseTiming(nodeLeaseMs);
    expect(leftMs).toBeGreaterThan(takeoverAgeMs + retryMs + 500);
    // A node that polls again after a late response keeps its queue positions.
    expect(timing.waiterExpiryMs).toBeGreaterThan(timing.pollGraceMs);
  },
);

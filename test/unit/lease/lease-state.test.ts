import { expect, test } from "bun:test";
import {
  acquired,
  takeOverReleased,
  type Contending,
  contendFrom,
  decideTakeover,
  lost,
  nextStep,
  renewalFailed,
  renewalSent,
  renewed,
} from "../../../src/lease/lease-state.ts";
import { type LeaseTiming, leaseTiming } from "../../../src/lease/timing.ts";
import { mayTakeOver } from "../../../src/store/store-rules.ts";

const timing = leaseTiming(30_000);
const row = (ageMs: number | null, beat = "b1") => ({
  token: 7,
  writer: "a:1",
  heartbeatId: beat,
  ageMs,
  leaseMs: null,
});

test("the time limits for leases of 30 s and 2 s", () => {
  expect(timing).toMatchObject({ renewEveryMs: 10_000, holdMs: 26_900, takeoverAgeMs: 31_000 });
  expect(leaseTiming(2_000)).toMatchObject({ holdMs: 1_700, takeoverAgeMs: 2_500 });
});

test("with clocks 5% apart a holder stops before a contender may take over, at any lease", () => {
  for (const leaseMs of [1_000, 2_000, 5_000, 30_000, 600_000]) {
    const { holdMs, takeoverAgeMs } = leaseTiming(leaseMs);
    expect(holdMs / 0.95).toBeLessThan(takeoverAgeMs / 1.05);
  }
});

test("a contender reads the row when the lease may have expired, plus its delay", () => {
  const state = contendFrom(50);
  expect(nextStep(state, 49)).toEqual({ kind: "wait", until: 50 });
  expect(nextStep(state, 50)).toEqual({ kind: "read" });
  expect(nextStep(state, 549, 500)).toEqual({ kind: "wait", until: 550 });
  expect(nextStep(state, 550, 500)).toEqual({ kind: "read" });
});

test("an attempt for a released row succeeds only if the row is free and has that token", () => {
  const takeover = { name: "jobs", writer: "a:1", leaseMs: 1_000, ...takeOverReleased(7) };
  expect(mayTakeOver(row(Infinity), takeover)).toBe(true);
  expect(mayTakeOver(row(600_000_000), takeover)).toBe(false);
  expect(mayTakeOver(row(null), takeover)).toBe(false);
  expect(mayTakeOver({ ...row(Infinity), token: 8 }, takeover)).toBe(false);
  expect(mayTakeOver(null, takeover)).toBe(false);
});

test("no row: a contender takes over at once, if there still is no row", () => {
  const { attempt } = decideTakeover(contendFrom(0), null, 0, timing);
  expect(attempt).toEqual({ expectedToken: null, minAgeMs: 31_000 });
});

test("a new heartbeat: a contender reads again when the lease may have expired", () => {
  const { state, attempt } = decideTakeover(contendFrom(0), row(1_000), 5_000, timing);
  expect(attempt).toBeNull();
  expect(state.attemptAt).toBe(35_000);
});

test("an old heartbeat, or a released row: a contender takes over with the token that it read", () => {
  for (const ageMs of [31_000, Infinity]) {
    const { attempt } = decideTakeover(contendFrom(0), row(ageMs), 5_000, timing);
    expect(attempt).toEqual({ expectedToken: 7, minAgeMs: 31_000 });
  }
});

test("the holder's lease counts if it is longer or unknown", () => {
  const looksAgainAt = (leaseMs: number | null, own: LeaseTiming) =>
    decideTakeover(contendFrom(0), { ...row(0), leaseMs }, 0, own).state.attemptAt;
  expect(looksAgainAt(30_000, leaseTiming(5_000))).toBe(31_000);
  expect(looksAgainAt(2_000, leaseTiming(5_000))).toBe(6_000);
  expect(looksAgainAt(null, leaseTiming(5_000, 30_000))).toBe(31_000);
  expect(looksAgainAt(null, leaseTiming(5_000))).toBe(6_000);
});

test("a heartbeat of another boot is watched for one lease and grace, and again after a change", () => {
  let state: Contending = contendFrom(0);
  const look = (beat: string, now: number) => {
    const judged = decideTakeover(state, row(null, beat), now, timing);
    state = judged.state;
    return judged.attempt;
  };
  expect(look("b1", 0)).toBeNull();
  expect(state.attemptAt).toBe(31_000);
  expect(look("b2", 30_000)).toBeNull();
  expect(state.attemptAt).toBe(61_000);
  expect(look("b2", 60_999)).toBeNull();
  expect(look("b2", 61_000)).toMatchObject({ expectedToken: 7, watchedHeartbeatId: "b2" });
});

test("a leader renews, and steps down at its deadline whatever else is due", () => {
  const leading = acquired(7, 0, timing);
  expect(nextStep(leading, 9_999)).toEqual({ kind: "wait", until: 10_000 });
  expect(nextStep(leading, 10_000)).toEqual({ kind: "renew", state: leading });
  expect(nextStep(leading, 26_900)).toEqual({ kind: "step-down" });
});

test("a renewal extends the deadline from its send time, not from its response", () => {
  expect(renewed(acquired(7, 0, timing), 10_000, 17_000, timing).deadline).toBe(36_900);
});

test("a response at or after the deadline does not restore the lease", () => {
  const leading = acquired(7, 0, timing);
  expect(renewed(leading, 20_000, 26_900, timing)).toBe(leading);
});

test("a later renewal's deadline stays when an earlier one succeeds afterwards", () => {
  const leading = renewed(acquired(7, 0, timing), 15_000, 16_000, timing);
  expect(renewed(leading, 10_000, 17_000, timing)).toBe(leading);
});

test("after a renewal without a response the next renewals follow after three quarters of the remaining time", () => {
  for (const leaseMs of [1_000, 2_000, 5_000, 30_000]) {
    const leaseOf = leaseTiming(leaseMs);
    let state = acquired(7, 0, leaseOf);
    const sentAt: number[] = [];
    while (state.renewAt < state.deadline) {
      sentAt.push(state.renewAt);
      state = renewalSent(state, state.renewAt, leaseOf);
    }
    const { renewEveryMs, holdMs } = leaseOf;
    expect(sentAt[0]).toBe(renewEveryMs);
    const pauseMs = Math.min(renewEveryMs, 0.75 * (holdMs - renewEveryMs));
    expect(sentAt[1]).toBeCloseTo(renewEveryMs + pauseMs);
    expect(sentAt.length).toBeWithin(3, 7);
  }
});

test("a failed renewal is retried soon, with the same deadline", () => {
  const sent = renewalSent(acquired(7, 0, timing), 10_000, timing);
  const failed = renewalFailed(sent, 10_000, 12_000, 500);
  expect(failed).toMatchObject({ deadline: 26_900, renewAt: 12_500 });
});

test("a failed renewal changes nothing if a later one has succeeded", () => {
  const leading = renewed(acquired(7, 0, timing), 15_000, 16_000, timing);
  expect(renewalFailed(leading, 10_000, 17_000, 500)).toBe(leading);
});

test("a missing row counts as held for a lease and its grace", () => {
  let { state } = decideTakeover(contendFrom(0), row(1_000), 5_000, timing);
  const look = (now: number) => {
    const judged = decideTakeover(state, null, now, timing);
    ({ state } = judged);
    return judged.attempt;
  };
  // The holder may have renewed the row until now.
  expect(look(35_000)).toBeNull();
  expect(state.attemptAt).toBe(66_000);
  expect(look(65_999)).toBeNull();
  expect(look(66_000)).toEqual({ expectedToken: null, minAgeMs: 31_000 });
});

test("a missing row counts as held for its holder's lease if that is longer", () => {
  const seen = decideTakeover(contendFrom(0), { ...row(0), leaseMs: 60_000 }, 0, timing);
  expect(decideTakeover(seen.state, null, 1_000, timing).state.attemptAt).toBe(62_000);
});

test("a missing row that was free before is free", () => {
  const { state } = decideTakeover(contendFrom(0), row(Infinity), 5_000, timing);
  expect(decideTakeover(state, null, 6_000, timing).attempt).not.toBeNull();
});

test("a holder whose row is missing takes the lock again at once before its deadline, and later like other nodes", () => {
  const leading = acquired(7, 0, timing);
  expect(
    decideTakeover(lost(leading, 26_899, timing), null, 26_899, timing).attempt,
  ).not.toBeNull();
  const late = decideTakeover(lost(leading, 26_900, timing), null, 27_000, timing);
  expect(late.attempt).toBeNull();
  expect(late.state.attemptAt).toBe(57_900);
});

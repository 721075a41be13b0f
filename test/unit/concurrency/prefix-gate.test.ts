import { expect, test } from "bun:test";
import { type PrefixCall, PrefixGate } from "../../../src/concurrency/prefix-gate.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const callOf = (prefix: string, more: Partial<PrefixCall> = {}): PrefixCall => ({
  service: prefix,
  prefix,
  depth: 0,
  bytes: 0,
  timeoutMs: 60_000,
  ...more,
});

/** Enters until the gate refuses. Returns the admissions, and the refusal. */
function fill(gate: PrefixGate, call: PrefixCall) {
  const admissions: Disposable[] = [];
  try {
    for (;;) admissions.push(gate.enter(call));
  } catch (error) {
    return { admissions, error };
  }
}

test("each service leaves calls to the next, and 24 full ones stay within the limit", () => {
  const gate = new PrefixGate(new ManualClock(), () => 10_000);
  const counts = Array.from(
    { length: 24 },
    (_, n) => fill(gate, callOf(`${n}/`)).admissions.length,
  );
  expect(counts.slice(0, 6)).toEqual([6_750, 1_688, 422, 105, 50, 50]);
  expect(counts.reduce((sum, each) => sum + each)).toBeLessThanOrEqual(10_000);
});

test.each([
  [1, 6_750, 1_688],
  [2, 7_714, 965],
  [20, 8_307, 520],
  [200, 8_307, 520],
])(
  "a service with %d full prefixes takes %d calls, and leaves %d to the next",
  (count, own, left) => {
    const gate = new PrefixGate(new ManualClock(), () => 10_000);
    const calls = Array.from({ length: count }, (_, n) => callOf(`${n}/`, { service: "greedy" }));
    const taken = calls.flatMap((call) => fill(gate, call).admissions);
    expect([taken.length, fill(gate, callOf("next/")).admissions.length]).toEqual([own, left]);
  },
);

test("a service's hung prefixes leave calls to its other prefixes", () => {
  const gate = new PrefixGate(new ManualClock(), () => 10_000);
  const counts = ["a/", "b/", "c/"].map(
    (prefix) => fill(gate, callOf(prefix, { service: "one" })).admissions.length,
  );
  expect(counts).toEqual([6_750, 964, 50]);
});

test("bytes are divided as calls are, and the error names the limit", () => {
  const gate = new PrefixGate(
    new ManualClock(),
    () => 10_000,
    () => 1_000,
  );
  const [first, second] = ["a/", "b/"].map((prefix) => fill(gate, callOf(prefix, { bytes: 10 })));
  expect([first?.admissions.length, second?.admissions.length]).toEqual([68, 17]);
  expect(first?.error).toMatchObject({
    code: "overloaded",
    message: expect.stringMatching(/^68 calls for "a\/" .* memory limit$/),
  });
});

test("a full prefix keeps out no call that its handlers make", () => {
  const gate = new PrefixGate(new ManualClock(), () => 1);
  fill(gate, callOf("a/"));
  expect(fill(gate, callOf("a/", { depth: 1 })).admissions).toHaveLength(1);
});

test("a retained call counts until its second disposal", () => {
  const gate = new PrefixGate(new ManualClock(), () => 1);
  const admission = gate.enter(callOf("a/"));
  admission.retain();
  const fitsAfterDisposal = () => {
    admission[Symbol.dispose]();
    return fill(gate, callOf("a/")).admissions.length;
  };
  expect([fitsAfterDisposal(), fitsAfterDisposal()]).toEqual([0, 1]);
});

test.each([
  [30, 10_000, 30],
  [9_000, 4_000, 2_000],
  [9_000, 60_000, 5_000],
])(
  "behind a call of %d ms, one with a timeout of %d ms is asked to wait for %d ms",
  (ageMs, timeoutMs, retryDelayMs) => {
    const clock = new ManualClock();
    const gate = new PrefixGate(clock, () => 1);
    gate.enter(callOf("a/"));
    clock.pass(ageMs);
    expect(fill(gate, callOf("a/", { timeoutMs })).error).toMatchObject({ retryDelayMs });
  },
);

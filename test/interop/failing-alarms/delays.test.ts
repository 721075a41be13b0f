import { expect, test } from "bun:test";
import { latenessOf, listDelaysOf, metricDelaysOf, secondFailuresOf, summaryOf } from "./delays.ts";

const RENEW = { key: "a", name: "renew", dueAt: 100 };
const SECOND_FAILURES = [
  { key: "b", at: 20 },
  { key: "a", at: 30 },
];

test("an alarm is as late as its last run, and early if that precedes its time", () => {
  const runsAt = (...times: number[]) => times.map((at) => ({ ...RENEW, at }));
  expect(latenessOf([RENEW], runsAt(900, 105))).toEqual([800]);
  expect(latenessOf([RENEW], runsAt(99))).toEqual([-1]);
});

test("the run of another key, name or time does not count for a missed alarm", () => {
  const others = [{ key: "b" }, { name: "charge" }, { dueAt: 50 }];
  const runs = others.map((other) => ({ ...RENEW, at: 100, ...other }));
  expect(latenessOf([RENEW], runs)).toEqual([Infinity]);
});

test("second failures are found in the logs of several processes", () => {
  const failures = Object.entries({ a: [70, 10, 30], b: [20, 5], c: [1] }).flatMap(([key, times]) =>
    times.map((at) => ({ key, at })),
  );
  expect(secondFailuresOf(failures)).toEqual(SECOND_FAILURES);
});

test("an alarm that the list or the metric omits has an infinite delay", () => {
  expect(listDelaysOf(SECOND_FAILURES, new Map([["a", 45]]))).toEqual([Infinity, 15]);
  const samples = [0, 1, 1].map((value, i) => ({ at: 25 * (i + 1), value }));
  expect(metricDelaysOf(SECOND_FAILURES, samples)).toEqual([30, Infinity]);
});

test("one missed alarm among 200 shows in the maximum", () => {
  const delays = [Infinity, ...Array.from({ length: 199 }, (_, i) => i + 1)];
  expect(summaryOf(delays)).toEqual({ count: 200, min: 1, median: 100, p99: 198, max: Infinity });
});

import { expect, test } from "bun:test";
import type { PodEvent } from "./pod-program.ts";
import { doubleOwners, doubleRuns, lostWrites } from "./traffic.ts";

const pods = (...histories: PodEvent[][]) =>
  histories.map((events, i) => ({ address: `pod-${i}`, events }));

test("control: a missing, repeated or reordered write is found, a failed one may be stored or not", () => {
  const count = (...stored: number[]) =>
    lostWrites("key", { acknowledged: [1, 3], failed: [2] }, stored).length;
  expect([count(1, 3), count(1, 2, 3)]).toEqual([0, 0]);
  expect([count(1, 2), count(1, 1, 3), count(3, 1)]).toEqual([1, 1, 1]);
});

test("control: owners that overlap or share a token are found", () => {
  const owned = (token: string, ...times: number[]): PodEvent[] =>
    times.map((time) => ({ kind: "owned", key: "key", token, from: time, to: time + 1 }));
  expect(doubleOwners(pods(owned("1", 10, 20), owned("2", 30, 40)))).toEqual([]);
  expect(doubleOwners(pods(owned("1", 10, 35), owned("2", 30, 40)))).toHaveLength(1);
  expect(doubleOwners(pods(owned("2", 10, 20), owned("1", 30, 40)))).toHaveLength(1);
  expect(doubleOwners(pods(owned("1", 10, 20), owned("1", 30, 40)))).not.toEqual([]);
});

test("control: a scheduled time that runs twice is found, unless as the next attempt", () => {
  const run = (attempt: number): PodEvent[] => [{ kind: "run", time: 1, attempt }];
  expect(doubleRuns(pods(run(1), run(2)))).toEqual([]);
  expect(doubleRuns(pods(run(1), run(1)))).toHaveLength(1);
});

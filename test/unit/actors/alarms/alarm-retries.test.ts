import { expect, test } from "bun:test";
import { pauseAfter } from "../../../../src/actors/alarms/attempts/alarm-retries.ts";

const HOUR_MS = 3_600_000;
const DAILY = { attempts: Infinity, firstPauseMs: 24 * HOUR_MS, longestPauseMs: 48 * HOUR_MS };
/** The least, the middle and the greatest random number. */
const RANDOM = [0, 0.5, 1];

const hoursAfter = (attempt: number, policy = DAILY) =>
  RANDOM.map((random) => pauseAfter(policy, attempt, random) / HOUR_MS);

test("with jitter, a pause of 24 h lasts from 24 to 36 h", () => {
  expect(hoursAfter(1)).toEqual([24, 30, 36]);
});

test("jitter never makes a pause longer than the longest", () => {
  expect(hoursAfter(1, { ...DAILY, longestPauseMs: 27 * HOUR_MS })).toEqual([24, 27, 27]);
  for (const attempt of [2, 3, 5_000]) expect(hoursAfter(attempt)).toEqual([48, 48, 48]);
});

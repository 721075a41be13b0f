import { expect } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { markerOf } from "../../src/actors/activities/activity-marker.ts";
import { afterAttempt } from "../../src/actors/activities/attempt-rules.ts";
import {
  canceledActivity,
  formatActivity,
  parseActivity,
  phaseOf,
  retriedActivity,
} from "../../src/actors/activities/stored-activity.ts";
import { attemptOutcomeOf } from "../../src/actors/activities/worker-requests.ts";
import { parseNamedAlarms } from "../../src/actors/alarms/stored-alarm.ts";
import { FinishedAttemptSchema } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

const NOW = 1_700_000_000_000;
const BEGUN = { name: "mail", life: "life", startedAt: NOW, input: "1", attempts: 2, unended: 1 };
const RUNNING = {
  token: "7",
  worker: "w",
  process: "pod",
  sequence: 3,
  since: NOW,
  aloneMs: 250,
  policy: { attempts: 5, firstPauseMs: 1_000, longestPauseMs: 60_000 },
};
const ROWS = [
  { ...BEGUN, at: NOW, error: "declined" },
  { ...BEGUN, running: RUNNING },
  { ...BEGUN, outcome: { kind: "result", result: "2" }, ending: { at: NOW, attempts: 1 } },
].map((row) => JSON.stringify(row));

test("any value of an activity's row has a phase, and no change of it makes a valid row invalid", async () => {
  expect(ROWS.map((row) => phaseOf(parseActivity(row)))).toEqual(["retrying", "running", "ending"]);
  await rounds(2_000, (prng) => {
    const value = prng.chance(0.1) ? randomJson(prng) : mutateJson(prng, prng.pick(ROWS));
    const activity = parseActivity(value);
    const inputs = { now: NOW, random: 0.5 };
    const changes = [
      canceledActivity(activity, NOW),
      retriedActivity(activity, NOW),
      afterAttempt(activity, "7", { kind: "failure", error: "no ink" }, inputs),
      afterAttempt(activity, "7", { kind: "refused" }, inputs),
    ];
    for (const changed of changes) {
      const stored = parseActivity(formatActivity(changed));
      expect([stored.name, phaseOf(stored)]).toEqual([activity.name, phaseOf(changed)]);
    }
    expect(typeof (activity.running?.aloneMs ?? 0)).toBe("number");
  });
});

test("any row of named alarms has no marker, or one with a life and a whole count", async () => {
  const value = '{"activities:life:12":{"at":253370764800000}}';
  expect(markerOf(parseNamedAlarms(value))).toEqual({ life: "life", count: 12 });
  await rounds(500, (prng) => {
    const { life = "none", count = 0 } = markerOf(parseNamedAlarms(mutateJson(prng, value))) ?? {};
    expect(life !== "" && Number.isSafeInteger(count)).toBe(true);
  });
});

test("any result of a worker is stored as JSON, or as the attempt's failure", async () => {
  const attempt = {
    prefix: "a/",
    key: "a/1",
    id: "00000000-0000-4000-8000-000000000000",
    token: "7",
  };
  await rounds(500, (prng) => {
    const value = mutateJson(prng, '{"receipt":[1,"two"]}');
    const given = create(FinishedAttemptSchema, { ...attempt, outcome: { case: "result", value } });
    const outcome = attemptOutcomeOf(given);
    if (outcome.kind === "result") expect(() => JSON.parse(outcome.result)).not.toThrow();
    else expect(outcome.kind).toBe("failure");
  });
});

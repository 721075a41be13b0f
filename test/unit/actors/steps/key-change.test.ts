import { expect, test } from "bun:test";
import type { StepOutcome } from "../../../../src/api/step-runner.ts";
import type { KeyChange, StoredKey } from "../../../../src/actors/steps/stored-keys.ts";
import { keyChangeOf } from "../../../../src/actors/steps/key-change.ts";

type Outcome = Omit<StepOutcome, "reply">;

const NOW = 1_000.25;
const LONGEST_MS = 50 * 365 * 86_400_000;
const row = <Value>(value: Value) => ({ value, version: "", timestamp: 0 });
const ABSENT: StoredKey = { state: row(null), alarm: row(null), token: "1", checkedAt: 0 };
const PRESENT: StoredKey = {
  ...ABSENT,
  state: row("{}"),
  alarm: row({ attempts: 10, error: "broken" }),
};
const FAILING = { at: 3_000, attempts: 2, error: "broken" };
const PAUSED: StoredKey = { ...PRESENT, alarm: row(FAILING) };
const OVERDUE: StoredKey = { ...PRESENT, alarm: row({ at: 900 }) };
const deepState = (levels: number) => `${'{"a":'.repeat(levels)}1${"}".repeat(levels)}`;
const DEEP: StoredKey = { ...ABSENT, state: row(deepState(101)) };
const stateOf = (bytes: number) => `{"a":"${"é".repeat((bytes - 8) / 2)}"}`;

test.each<[string, StoredKey, Outcome, KeyChange | null]>([
  ["the stored state", PRESENT, { state: "{}" }, null],
  ["the deletion of nothing", ABSENT, { delete: true }, null],
  ["a deletion", PRESENT, { delete: true }, { state: null, alarm: null }],
  ["a canceled alarm", PRESENT, { cancelAlarm: true }, { alarm: null }],
  ["a negative delay", PRESENT, { alarmInMs: -5 }, { alarm: { at: 1_001 } }],
  ["the longest delay", PRESENT, { alarmInMs: LONGEST_MS }, { alarm: { at: LONGEST_MS + 1_001 } }],
  ["a time beside a delay", PRESENT, { alarmInMs: 1, alarmAtMs: 5_000 }, { alarm: { at: 5_000 } }],
  ["a time long ago", PRESENT, { alarmAtMs: 0 }, { alarm: { at: 1_001 } }],
  ["the time of the overdue alarm", OVERDUE, { alarmAtMs: 900 }, null],
  ["a past time for a failing alarm", PAUSED, { alarmInMs: 0, alarmAtMs: 900 }, null],
  [
    "no delay for a failing alarm",
    PAUSED,
    { alarmInMs: 0 },
    { alarm: { ...PAUSED.alarm.value, at: 1_001 } },
  ],
  ["a later time for a failing alarm", PAUSED, { alarmAtMs: 2_000 }, { alarm: { at: 2_000 } }],
  ["the largest state", ABSENT, { state: stateOf(65_536) }, { state: stateOf(65_536) }],
  ["a state that was too deep already", DEEP, { state: deepState(102) }, { state: deepState(102) }],
])("an outcome with %s changes only the rows that differ", (_, stored, outcome, change) => {
  expect(keyChangeOf("k", stored, outcome, NOW)).toEqual(change);
});

test.each<[string, Outcome]>([
  ["65538 bytes", { state: stateOf(65_538) }],
  ["the limit is 100 levels", { state: deepState(101) }],
  ["no JSON object", { state: "" }],
  ["no JSON object", { state: "null" }],
  ["no JSON object", { state: '{"a":"\ud800"}' }],
  ["invalid delay", { state: "{}", alarmInMs: Number.NaN }],
  ["invalid delay", { state: "{}", alarmInMs: LONGEST_MS + 1 }],
  ["invalid time", { state: "{}", alarmAtMs: Number.NaN }],
  ["sets the alarm and cancels it", { state: "{}", alarmInMs: 1, cancelAlarm: true }],
  ["without a state", { alarmInMs: 1 }],
  ["deletion alone", { delete: true, state: "{}" }],
  ["deletion alone", { delete: true, alarmInMs: 0 }],
])("an invalid outcome is refused with %p", (problem, outcome) => {
  expect(() => keyChangeOf("k", ABSENT, outcome, NOW)).toThrow(problem);
});

import { expect } from "bun:test";
import {
  formatNamedAlarms,
  parseAlarm,
  parseNamedAlarms,
} from "../../src/actors/alarms/stored-alarm.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

test("any value of an alarm's key is an alarm with a time, or a failed one with an error", async () => {
  const alarm = { at: 1_700_000_000_000, attempts: 2, unended: 1, error: "declined" };
  const value = JSON.stringify(alarm);
  expect(parseAlarm(value)).toEqual(alarm);
  await rounds(2_000, (prng) => {
    const parsed = parseAlarm(prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, value));
    const { at, attempts = 1, unended = 1, error } = parsed;
    if (at === undefined) expect(error).toBeString();
    else expect(new Date(at).getTime()).not.toBeNaN();
    expect([attempts, unended].every((count) => Number.isInteger(count) && count > 0)).toBe(true);
    expect(parseAlarm(JSON.stringify(parsed))).toEqual({ ...parsed, ...(at === 0 && { at: 0 }) });
  });
});

test("any value of the row of named alarms has names with a time or an error, unless it is an empty object", async () => {
  const value = '{"charge":{"at":1700000000000,"attempts":2,"error":"declined"},"renew":{"at":1}}';
  expect(formatNamedAlarms(parseNamedAlarms(value))).toBe(value);
  await rounds(1_000, (prng) => {
    const stored = prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, value);
    const alarms = parseNamedAlarms(stored);
    expect(alarms.size === 0).toBe(/^\s*\{\s*\}\s*$/.test(stored));
    for (const [name, { at, error }] of alarms) {
      expect(name).not.toBe("");
      expect(at ?? error).toBeDefined();
    }
  });
});

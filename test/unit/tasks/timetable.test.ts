import { expect, test } from "bun:test";
import { defineSchedule } from "../../../src/tasks/schedule-definition.ts";
import { Timetable } from "../../../src/tasks/timetable.ts";

const at = (text: string) => Date.parse(`${text}Z`);
const NOON = at("2026-03-02T12:00:30");

test("an expression gives its next time, and its last times in a period", () => {
  const often = Timetable.parse("*/5 * * * *", "UTC");
  const nightly = Timetable.parse("30 2 * * *", "UTC");
  expect(often.next(NOON)).toBe(at("2026-03-02T12:05"));
  expect(often.last(2, 0, NOON)).toEqual([at("2026-03-02T11:55"), at("2026-03-02T12:00")]);
  expect(nightly.last(5, at("2026-03-01T02:30"), NOON)).toEqual([at("2026-03-02T02:30")]);
  expect(nightly.last(1, at("2026-03-02T02:30"), NOON)).toEqual([]);
  expect(Timetable.parse("0 0 1 1 *", "UTC").last(1, 0, NOON)).toEqual([at("2026-01-01T00:00")]);
});

test("when clocks change for summer time, a nightly time occurs once that night", () => {
  const nightly = Timetable.parse("30 2 * * *", "Europe/Berlin");
  const night = (day: string) => nightly.last(9, at(`${day}T00:00`), at(`${day}T12:00`));
  expect(night("2026-03-29")).toEqual([at("2026-03-29T01:30")]);
  expect(night("2026-10-25")).toEqual([at("2026-10-25T00:30")]);
});

test("aliases of a zone and other spacing give an equal timetable", () => {
  const utc = Timetable.parse("30 2 * * *", "UTC");
  expect(utc.equals(Timetable.parse(" 30  2 * * *", "Etc/UTC"))).toBe(true);
  expect(utc.equals(Timetable.parse("30 2 * * *", "Europe/London"))).toBe(false);
});

test.each([
  ["every day", {}, /"every day" is not a cron expression: give five fields/],
  ["0 0 30 2 *", {}, /never occurs/],
  ["* * * * *", { timeZone: "Berlin" }, /"Berlin" is not a time zone: give an IANA name/],
  ["* * * * *", { attempts: 0 }, /attempts is 0: give a whole number from 1/],
  ["* * * * *", { retries: 1.5 }, /retries is 1.5: give a whole number from 0/],
  ["* * * * *", { timeoutMs: 0 }, /timeoutMs is 0: give 1 ms to 24 days/],
  ["* * * * *", { graceMs: Infinity }, /graceMs is Infinity: give 0 ms to 24 days/],
])("the schedule %p with %j is refused", (cron, options, message) => {
  expect(() => defineSchedule("job", cron, options)).toThrow(message);
});

import { expect, test } from "bun:test";
import { parseCron } from "../../../src/api/checks/cron-expression.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { outdatedZoneWarning } from "../../../src/schedules/zone-rules.ts";
import { CronTimetable } from "../../../src/schedules/cron-timetable.ts";

const at = (text: string) => Date.parse(`${text}Z`);
const NOON = at("2026-03-02T12:00:30");

test("an expression gives its next time, and its last times in a period", () => {
  const often = CronTimetable.parse("*/5 * * * *", "UTC");
  const nightly = CronTimetable.parse("30 2 * * *", "UTC");
  expect(often.next(NOON)).toBe(at("2026-03-02T12:05"));
  expect(often.last(2, 0, NOON)).toEqual([at("2026-03-02T11:55"), at("2026-03-02T12:00")]);
  expect(nightly.last(5, at("2026-03-01T02:30"), NOON)).toEqual([at("2026-03-02T02:30")]);
  expect(nightly.last(1, at("2026-03-02T02:30"), NOON)).toEqual([]);
  expect(CronTimetable.parse("0 0 1 1 *", "UTC").last(1, 0, NOON)).toEqual([
    at("2026-01-01T00:00"),
  ]);
});

test("when clocks change for summer time, a nightly time occurs once that night", () => {
  const nightly = CronTimetable.parse("30 2 * * *", "Europe/Berlin");
  const night = (day: string) => nightly.last(9, at(`${day}T00:00`), at(`${day}T12:00`));
  expect(night("2026-03-29")).toEqual([at("2026-03-29T01:30")]);
  expect(night("2026-10-25")).toEqual([at("2026-10-25T00:30")]);
});

test("aliases of a zone and other spacing give an equal timetable", () => {
  const utc = CronTimetable.parse("30 2 * * *", "UTC");
  expect(utc.equals(CronTimetable.parse(" 30  2 * * *", "Etc/UTC"))).toBe(true);
  expect(utc.equals(CronTimetable.parse("30 2 * * *", "Europe/London"))).toBe(false);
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

test("parseCron refuses exactly the dates for which Bun finds no time", () => {
  for (const days of ["29", "30", "31", "30-31", "31,1", "30/2", "*/31"]) {
    for (const months of ["2", "FEB,apr", "2-4/2", "2-3", "4/7", "4/2", "*/5"]) {
      for (const weekdays of ["*", "1"]) {
        const cron = `0 0 ${days} ${months} ${weekdays}`;
        const parse = expect(() => parseCron(cron), cron);
        (Bun.cron.parse(cron, 0) === null ? parse : parse.not).toThrow("never occurs");
      }
    }
  }
});

function timesOf(cron: string, timeZone: string, from: string, until: string): number[] {
  return defineSchedule("job", cron, { timeZone }).timetable.last(999, at(from), at(until));
}

test.each([
  ["15,45 2 * * *", "Europe/Berlin", "2027-03-27", ["03-28T01:15", "03-28T01:45"]],
  ["15 2,3 * * *", "Europe/Berlin", "2027-03-27", ["03-28T01:15"]],
  ["15,40 2 * * *", "Australia/Lord_Howe", "2027-10-02", ["10-02T15:40", "10-02T15:45"]],
])("when the clocks jump ahead, each time of %p in %s runs once", (cron, zone, day, times) => {
  const until = new Date(at(`${day}T12:00`) + 86_400_000).toISOString().slice(0, -1);
  expect(timesOf(cron, zone, `${day}T12:00`, until)).toEqual(times.map((t) => at(`2027-${t}`)));
});

test.each([
  ["0 3 */1 * 1", "0 3 * * 1", 52, null],
  ["0 3 1 * */1", "0 3 1 * *", 12, null],
  ["0 3 ? * MON", "0 3 * * MON", 52, null],
  ["0 3 * * MON-SUN", "0 3 * * MON-7", 365, null],
  ["*/60 3 * * *", "*/60 3 * * *", 365, null],
  ["*/90 3 * * *", "*/90 3 * * *", 365, "does not run every 90 minutes"],
  ["0 3 1-7 * */7", "0 3 1-7 * */7", 124, "in cronie only if both do"],
  ["0 3 1,* * 1", "0 3 1,* * 1", 365, "in Kubernetes only if both do"],
  ["0 3 * * 1/2", "0 3 * * 1/2", 209, "runs on Sundays, too"],
])("%p is stored as %p, and runs %d times in 2027", (cron, stored, count, mistake) => {
  const { timetable, mistakes } = defineSchedule("job", cron, { timeZone: "UTC" });
  expect(timesOf(cron, "UTC", "2027-01-01T00:00", "2028-01-01T00:00")).toHaveLength(count);
  expect(timetable.cron).toBe(stored);
  expect(mistakes.slice(0, 1)).toEqual(mistake === null ? [] : [expect.stringContaining(mistake)]);
});

test.each([
  ["*/100 * * * *", '"@every 100m"'],
  ["0 */36 * * *", '"@every 36h"'],
  ["0 0 */45 * *", '"@every 1080h"'],
  ["0 0 * * */14", '"@every 336h"'],
  ["0 0 1 */18 *", "let the job check the date"],
])("the fix for the long step of %p keeps its length", (cron, fix) => {
  expect(parseCron(cron).mistakes).toEqual([expect.stringContaining(fix)]);
});

test.each([
  ["0 0 L-1 * *", /L with an offset, a range or a step is not supported: give L alone/],
  ["0 0 25-L * *", /L with an offset, a range or a step is not supported/],
  ["0 0 LW * *", /W, the nearest working day, is not supported: give/],
  ["0 0 * * 5L", /weekday of the month .* is not supported: give the weekday alone/],
  ["0 24 L * *", /give 0 to 23 as the hour/],
  ["0 0 15W * *", /W, the nearest working day, is not supported: give/],
  ["0 0 * * 5#2", /weekday of the month .* is not supported: give the weekday alone/],
  ["@every", /is not an interval: give a duration in h, m and s/],
  ["@every 30", /is not an interval: give a duration in h, m and s/],
  ["@every 1d", /is not an interval: give a duration in h, m and s/],
  ["@every 1M", /is not an interval: give a duration in h, m and s/],
  ["@every -5s", /is not an interval: give a duration in h, m and s/],
  ["@every 0s", /is not an interval: give whole seconds, from 1s to 8784h/],
  ["@every 1500ms", /give whole seconds/],
  ["@every 8784h1s", /give whole seconds/],
  ["0 0 3 * * *", /seconds or years is not supported: give five fields/],
  ["CRON_TZ=UTC 0 3 * * *", /a zone in the expression is not supported: give/],
  ["0 22-2 * * *", /runs backwards, so write 22-23,0-2/],
])("%p is refused with a way around", (cron, message) => {
  expect(() => defineSchedule("job", cron)).toThrow(message);
});

test.each([
  ["@every 1s", "@every 1s", 1],
  ["@every 90s", "@every 1m30s", 90],
  [" @EVERY  1h30m", "@every 1h30m", 5_400],
  ["@every 1.1h", "@every 1h6m", 3_960],
  ["@every 7000ms", "@every 7s", 7],
  ["@every 168h0m0s", "@every 168h", 604_800],
])("%p is stored as %p, and its times are the multiples of %d s", (cron, stored, seconds) => {
  const { timetable, mistakes } = defineSchedule("job", cron, { timeZone: "America/Havana" });
  expect([timetable.cron, timetable.timeZone, mistakes]).toEqual([stored, "UTC", []]);
  const ms = seconds * 1e3;
  const last = NOON - (NOON % ms);
  expect(timetable.last(3, 0, NOON)).toEqual([last - 2 * ms, last - ms, last]);
  expect([timetable.next(last - 1), timetable.next(last)]).toEqual([last, last + ms]);
});

test("a zone whose rules are known to be outdated gets a warning", () => {
  expect(outdatedZoneWarning("America/Havana")).toContain("an hour off");
  expect(outdatedZoneWarning("Europe/Berlin")).toBeNull();
});

// The times of `L` beside a walk through the calendar, which uses no cron parser.
import { expect, test } from "bun:test";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";

/** Berlin's clocks change on 31 March 2024 and 31 October 2027, and Beirut skips the midnight of that 31 March. */
const ZONES = ["Europe/Berlin", "Asia/Beirut", "Australia/Lord_Howe", "America/New_York"];
/** Four years with a leap day. */
const [FIRST_YEAR, END_YEAR] = [2024, 2028];

interface Day {
  readonly month: number;
  readonly day: number;
  readonly weekday: number;
  readonly isLast: boolean;
}

function daysOf(matches: (day: Day) => boolean): string[] {
  const days: string[] = [];
  for (let n = 1; new Date(Date.UTC(FIRST_YEAR, 0, n)).getUTCFullYear() < END_YEAR; n++) {
    const date = new Date(Date.UTC(FIRST_YEAR, 0, n));
    const isLast = new Date(Date.UTC(FIRST_YEAR, 0, n + 1)).getUTCDate() === 1;
    const [month, day, weekday] = [date.getUTCMonth() + 1, date.getUTCDate(), date.getUTCDay()];
    if (matches({ month, day, weekday, isLast })) days.push(date.toISOString().slice(0, 10));
  }
  return days;
}

/** A skipped time is late by the jump, and a repeated time is the earlier one. */
function instantOf(local: string, zone: string): number {
  return Temporal.PlainDateTime.from(local).toZonedDateTime(zone).epochMilliseconds;
}

const CASES: [string, string[], (day: Day) => boolean][] = [
  ["0 0 L * *", ["00:00"], ({ isLast }) => isLast],
  ["15,45 2 l * ?", ["02:15", "02:45"], ({ isLast }) => isLast],
  ["59 23 L * */1", ["23:59"], ({ isLast }) => isLast],
  ["0 9 L FEB *", ["09:00"], ({ isLast, month }) => isLast && month === 2],
  ["0 9 30,L 2 *", ["09:00"], ({ isLast, month }) => isLast && month === 2],
  ["0 9 1,L,30 * *", ["09:00"], ({ isLast, day }) => isLast || day === 1 || day === 30],
  ["0 9 L * MON", ["09:00"], ({ isLast, weekday }) => isLast || weekday === 1],
  [
    "0 9 15,L 3 5",
    ["09:00"],
    (d) => d.month === 3 && (d.isLast || d.day === 15 || d.weekday === 5),
  ],
  ["0 9 L,* 2 1", ["09:00"], ({ month }) => month === 2],
];

test.each(CASES)(
  "%p has the calendar's times for four years in four zones",
  (cron, times, matches) => {
    const locals = daysOf(matches).flatMap((day) => times.map((time) => `${day}T${time}`));
    for (const timeZone of ZONES) {
      const { timetable } = defineSchedule("job", cron, { timeZone });
      const after = instantOf(`${FIRST_YEAR}-01-01`, timeZone) - 1;
      const until = instantOf(`${END_YEAR}-01-01`, timeZone) - 1;
      const expected = locals.map((local) => instantOf(local, timeZone));
      expect(timetable.last(999, after, until), timeZone).toEqual(expected);
      // A search may begin at any moment.
      expect(
        expected.map((time) => timetable.next(time - 1)),
        timeZone,
      ).toEqual(expected);
    }
  },
);

// Nodes whose rules for a zone differ by an hour.
import { expect, test } from "bun:test";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { SchedulePlan } from "../../../src/schedules/schedule-plan.ts";
import type { ScheduleState } from "../../../src/schedules/schedule-state.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const definition = defineSchedule("job", "0 9 * * *", { timeZone: "America/Vancouver" });
const TIME = definition.timetable.next(Date.parse("2027-01-15T00:00Z"));

function planAfter(time: number, now: number): SchedulePlan {
  const { cron, timeZone } = definition.timetable;
  const progress = { time, attempt: 1, done: true };
  const counts = { crashes: 0, failures: 0, runs: [] };
  const state: ScheduleState = { cron, timeZone, since: 0, declaredBy: "", progress, ...counts };
  const own = {
    name: "a",
    address: "a:1",
    host: "a:1",
    declaredAt: 0,
    cluster: "shop",
    isNew: false,
    unstartedTokens: new Set<string>(),
  };
  const contender = { ...own, definition, abandoned: null, hasLeft: () => false, refusal: null };
  return new SchedulePlan(
    { state, progress, progressWrittenAt: time, pauseChange: null },
    contender,
    now,
  );
}

test("a time that another node has run an hour early does not run again", () => {
  const { run, pollAt } = planAfter(TIME - HOUR_MS, TIME);
  expect([run, pollAt]).toEqual([null, TIME + DAY_MS]);
});

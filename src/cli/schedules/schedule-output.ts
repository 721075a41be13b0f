import { HedgerowError } from "../../errors.ts";
import type { RunStatus, ScheduleStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { table } from "../output.ts";
import { outcomeCell, runJson, timeCell, timeJson } from "./run-output.ts";

const HEADING = ["NAME", "CRON", "ZONE", "NEXT", "LAST", "OUTCOME", "NOTE"];

export function scheduleJson(schedule: ScheduleStatus) {
  const { name, cron, timeZone, next, pausedAt, lastSuccess, runs } = schedule;
  return {
    name,
    cron,
    timeZone,
    next: timeJson(next),
    pausedAt: timeJson(pausedAt),
    lastSuccess: timeJson(lastSuccess),
    runs: runs.map(runJson),
  };
}

export function schedulesTable(schedules: readonly ScheduleStatus[]): string {
  return table([HEADING, ...schedules.map(scheduleRow)]);
}

export function requireSchedule(schedule: ScheduleStatus | undefined): ScheduleStatus {
  if (schedule !== undefined) return schedule;
  const fix = 'check with "hedgerow schedules"';
  throw new HedgerowError("outcome_unknown", `the response does not have the schedule: ${fix}`);
}

function scheduleRow(schedule: ScheduleStatus): string[] {
  const { name, cron, timeZone, next, pausedAt } = schedule;
  const last = lastRunOf(schedule);
  const times = [pausedAt === undefined ? timeCell(next) : "paused", timeCell(last?.time)];
  return [name, cron || "-", timeZone || "-", ...times, outcomeCell(last), noteCell(schedule)];
}

/** The repetition of an old time must not hide that the latest one has failed. */
function lastRunOf({ runs }: ScheduleStatus): RunStatus | undefined {
  return runs.find(({ superseded, outcome }) => !superseded || outcome === "") ?? runs[0];
}

function noteCell(schedule: ScheduleStatus): string {
  const { pausedAt } = schedule;
  const last = lastRunOf(schedule);
  return pausedAt === undefined ? (last?.error ?? "") : `paused since ${timeCell(pausedAt)}`;
}

import { HedgerowError, usageError } from "../errors.ts";
import { CronTimetable } from "./cron-timetable.ts";
import {
  type RepeatRequest,
  type ScheduleState,
  settledUntil,
  type StoredRun,
} from "./schedule-state.ts";

/** A schedule with its history. */
export interface RepeatedSchedule {
  /** How error messages name the schedule. */
  readonly what: string;
  readonly state: ScheduleState;
  /** The schedule's recorded runs, newest first. */
  readonly history: readonly StoredRun[];
}

/**
 * The request to run a schedule's job again for a past `time`. Throws `invalid_argument` if the schedule has no such
 * time, and `taken` if the schedule itself will still run that time.
 */
export function repeatRequest(
  schedule: RepeatedSchedule,
  time: number,
  now: number,
): RepeatRequest {
  checkTime(schedule, time, now);
  const { state, history } = schedule;
  // The repetition continues the numbering of the time's attempts. If the history has none, it is attempt 2, not 1: the
  // time may have run before the oldest entry, and a job may look for half-done work only if its attempt is above 1.
  const attempts = history.filter((run) => run.time === time).map(({ attempt }) => attempt);
  const attempt = 1 + (attempts.length === 0 ? 1 : Math.max(...attempts));
  const reached = history.filter(supersedesEarlierTimes).map((run) => run.time);
  const isSuperseded = time < (reached.length === 0 ? state.progress.time : Math.max(...reached));
  return { time, attempt, requestedAt: now, ...(isSuperseded && { superseded: true }) };
}

/**
 * Whether this entry of the history shows that the schedule has reached the entry's time. A repetition of an earlier
 * time is then marked `superseded`, and its outcome changes neither `lastSuccess` nor `lastFailure`, which alerts
 * compare. So a successful repetition of 06:00 does not end the alert for a failure at 07:00. A time that a pause
 * skipped does not count, unless it was repeated too: operators pause a failing schedule before they repeat the failed
 * run, and that run's success should end the alert.
 */
function supersedesEarlierTimes({ manual, paused, requestedAt, superseded }: StoredRun): boolean {
  return manual ? requestedAt !== undefined && !superseded : !paused;
}

function checkTime({ what, state, history }: RepeatedSchedule, time: number, now: number): void {
  const { progress } = state;
  const text = new Date(time).toISOString();
  const timetable = CronTimetable.parse(state.cron, state.timeZone);
  const isRecorded = history.some((run) => run.time === time);
  if (!isRecorded && (time > now || timetable.next(time - 1) !== time)) {
    const problem = `${text} is not a past time of ${what}, which runs at ${timetable}`;
    throw usageError(`${problem}: give a time from its history`);
  }
  const isPending =
    time === progress.time ? !progress.done : !isRecorded && time > settledUntil(state, timetable);
  if (!isPending) return;
  const fix = "wait for its outcome, or start a process that declares the schedule";
  throw new HedgerowError("taken", `${what} has yet to run or retry ${text} by itself: ${fix}`);
}

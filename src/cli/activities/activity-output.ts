// Prints activities and their counts, for `activities`, `actor show`, `status` and `doctor`.
import { durationMs } from "@bufbuild/protobuf/wkt";
import type { FailureCause } from "../../actors/activities/admin/activity-status.ts";
import type { ActivityCounts, ActivityStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { table } from "../output.ts";
import { timeCell, timeJson } from "../schedules/run-output.ts";

export const ACTIVITY_COLUMNS = {
  key: "KEY",
  name: "ACTIVITY",
  id: "ID",
  phase: "PHASE",
  time: "TIME",
  attempts: "ATTEMPTS",
  worker: "WORKER",
  error: "ERROR",
} as const;

/** What each cause of a failed activity means, with its fix. */
const FAILURE_ADVICE: Readonly<Record<FailureCause, string>> = {
  attempts:
    "ten attempts have failed, and they go on: repair the cause of the error, and a retry ends the back-off",
  crashes:
    "its attempts kept killing their processes, so it has stopped: repair the handler or raise the memory limit before a retry, or cancel it",
  unhandled:
    "it was rejected or has had its last attempt, and declares no `failed`: retry it after the repair, or cancel it",
  step: "its `done` or `failed` keeps failing, or no process declares the activity: repair the code and retry, which runs only the step; a discard drops the stored outcome",
  invalid: "its stored rows are damaged or incomplete: import them again, or discard it",
};

export function activityCount(count: number): string {
  return `${count} ${count === 1 ? "activity" : "activities"}`;
}

export function activityJson(activity: ActivityStatus) {
  const { key, id, name, phase, cause, outcome, isLate, isCanceled, attempts, worker } = activity;
  return {
    key,
    id,
    name,
    phase,
    ...(cause && { cause }),
    ...(outcome && { outcome }),
    ...(isLate && { late: true }),
    ...(isCanceled && { canceled: true }),
    startTime: timeJson(activity.startTime),
    time: timeJson(activity.time),
    attempts,
    worker: worker || null,
    error: activity.error || null,
  };
}

export function activityCells(
  activity: ActivityStatus,
): Record<keyof typeof ACTIVITY_COLUMNS, string> {
  const { key, name, id, time, attempts, worker, error } = activity;
  const phase = phaseText(activity);
  return {
    ...{ key, name, id, phase, time: timeCell(time) },
    ...{ attempts: `${attempts}`, worker: worker || "-", error },
  };
}

/** The phase with its details, such as `failed (crashes)` or `waiting (late)`. */
export function phaseText({ phase, cause, isLate, isCanceled }: ActivityStatus): string {
  const details = [cause, isLate && "late", isCanceled && "canceled"].filter(Boolean);
  return details.length === 0 ? phase : `${phase} (${details.join(", ")})`;
}

/** undefined for a cause of a later release. */
export function failureAdviceOf(cause: string): string | undefined {
  return Object.hasOwn(FAILURE_ADVICE, cause) ? FAILURE_ADVICE[cause as FailureCause] : undefined;
}

/** A line for each of these causes, after an empty one. Empty if no activity has failed. */
export function failureAdviceText(causes: Iterable<string>): string {
  const rows = [...new Set(causes)].flatMap((cause) => {
    const advice = failureAdviceOf(cause);
    return advice === undefined ? [] : [[`failed (${cause})`, advice]];
  });
  return rows.length === 0 ? "" : `\n${table(rows)}`;
}

export function unfinishedOf({
  waiting,
  running,
  retrying,
  ending,
  failed,
}: ActivityCounts): number {
  return waiting + running + retrying + ending + failed;
}

/** The start of a sentence, such as `2 activities "charge" under subs/ are late`. */
export function countText(count: number, { prefix, name }: ActivityCounts, state: string): string {
  const verb = count === 1 ? "is" : "are";
  return `${activityCount(count)} ${JSON.stringify(name)} under ${prefix} ${verb} ${state}`;
}

/** A sentence with the fix for the late attempts, and one for the late steps. */
export function lateLines(counts: ActivityCounts): string[] {
  const { late, lateCause, lateEnding, lateEndingCause } = counts;
  return [
    ...(late > 0 ? [`${countText(late, counts, "late")}, since ${lateCause}`] : []),
    ...(lateEnding > 0
      ? [`${countText(lateEnding, counts, "late to end")}, since ${lateEndingCause}`]
      : []),
  ];
}

export function activityCountsJson(counts: ActivityCounts) {
  const { $typeName, longestWait, lateCause, lateEndingCause, ...numbers } = counts;
  return {
    ...numbers,
    longestWaitMs: longestWait ? durationMs(longestWait) : 0,
    ...(lateCause && { lateCause }),
    ...(lateEndingCause && { lateEndingCause }),
  };
}

export function activityCountsTable(counts: readonly ActivityCounts[]): string {
  const rows = counts.map((each) => {
    const { prefix, name, waiting, running, retrying, ending, failed, workers } = each;
    const late = each.late + each.lateEnding;
    return [prefix, name, waiting, running, retrying, ending, failed, late, workers].map(String);
  });
  const heading = "PREFIX ACTIVITY WAITING RUNNING RETRYING ENDING FAILED LATE WORKERS";
  return table([heading.split(" "), ...rows]);
}

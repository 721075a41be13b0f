// An activity as operators see it.
import { create } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import { type ActivityStatus, ActivityStatusSchema } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAME_BYTES } from "../../../limits.ts";
import { MAX_ERROR_CHARACTERS } from "../../../messaging/service-bounds.ts";
import { truncate } from "../../../runtime/truncate.ts";
import type { StepViewer } from "../../admin/cluster-steps.ts";
import { isOverdue } from "../../alarms/listed-alarm.ts";
import {
  type ActivityName,
  INVALID_ACTIVITY,
  isHeld,
  MISSING_INPUT,
  phaseOf,
  type StoredActivity,
} from "../stored-activity.ts";

export type ActivityViewer = Pick<StepViewer, "seesWorkerOf">;

/** The values of `ActivityStatus.cause`. */
export type FailureCause = "attempts" | "crashes" | "unhandled" | "step" | "invalid";

/** Omits the input and the result. Any program can write the row, so each text is cut to a limit. */
export function activityStatusOf(
  { key, id }: ActivityName,
  activity: StoredActivity,
  viewer: ActivityViewer,
  now: number,
): ActivityStatus {
  const { name, startedAt, attempts = 0, running, outcome, ending } = activity;
  const phase = phaseOf(activity);
  const next = outcome === undefined ? activity : (ending ?? {});
  const time = running?.since ?? next.at;
  const attemptError = outcome?.kind === "result" ? undefined : activity.error;
  return create(ActivityStatusSchema, {
    key,
    id,
    name: truncate(name, MAX_NAME_BYTES),
    phase,
    startTime: timestampOf(startedAt),
    time: time === undefined ? undefined : timestampOf(time),
    attempts,
    error: truncate(next.error ?? attemptError ?? "", MAX_ERROR_CHARACTERS),
    isCanceled: activity.canceled === true,
    worker: running && viewer.seesWorkerOf(key) ? truncate(running.process, MAX_NAME_BYTES) : "",
    isLate: running === undefined && !isHeld(activity, now) && isOverdue(next, now),
    outcome: outcome?.kind ?? "",
    cause: phase === "failed" ? failureCauseOf(activity) : "",
  });
}

function failureCauseOf({ outcome, at, unended, blamed, error }: StoredActivity): FailureCause {
  if (outcome !== undefined) return "step";
  if (at !== undefined) return "attempts";
  if (error === INVALID_ACTIVITY || error === MISSING_INPUT) return "invalid";
  return unended || blamed ? "crashes" : "unhandled";
}

function timestampOf(ms: number) {
  return timestampFromMs(Math.max(0, Math.round(ms)));
}

import { durationMs, timestampDate } from "@bufbuild/protobuf/wkt";
import type {
  ActivityInfo,
  ActorInfo,
  AlarmInfo,
  QueuedCallInfo,
  StepInfo,
} from "../../api/actor-inspector.ts";
import { usageError } from "../../errors.ts";
import {
  type ActivityStatus,
  AlarmPhase,
  type AlarmStatus,
  type GetActorResponse,
  type ListQueuedCallsResponse,
  type QueuedCallStatus,
  type RunningStep,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";

/** Maximum queued calls of `inspectActor`. Only a key's first call can hold up the others. */
export const MAX_INSPECTED_CALLS = 100;

export function actorInfoOf(
  key: string,
  { state, owner, alarms, activities, running, unreported }: GetActorResponse,
  { calls, next }: ListQueuedCallsResponse,
): ActorInfo {
  return {
    key,
    state: state?.value ?? null,
    owner: owner || null,
    alarms: alarms.map(alarmInfoOf),
    activities: activities.map(activityInfoOf),
    queuedCalls: calls.map((call) => queuedCallInfoOf(call, running)),
    hasMoreQueuedCalls: next !== "",
    running: running.map(stepInfoOf),
    unreportedNodes: unreported.map(({ address }) => address),
  };
}

/** Without an id a node would retry all of the key's calls. */
export function checkQueuedCallId(id: string): void {
  if (id === "") throw usageError("retryQueuedCall: id is empty: give one of inspectActor");
}

function alarmInfoOf(alarm: AlarmStatus): AlarmInfo {
  const { name = "", time, attempts, error } = alarm;
  const phase = alarmPhaseOf(alarm);
  return { name, phase, time: time ? timestampDate(time) : null, attempts, error: error || null };
}

function alarmPhaseOf({ running, phase, retrying }: AlarmStatus): AlarmInfo["phase"] {
  if (running !== undefined) return "running";
  if (phase === AlarmPhase.FAILED) return "failed";
  if (phase === AlarmPhase.LATE) return "late";
  return retrying ? "retrying" : "pending";
}

function activityInfoOf(activity: ActivityStatus): ActivityInfo {
  const { id, name, phase, startTime, time, attempts, error, isCanceled, worker } = activity;
  return {
    id,
    name,
    phase,
    startedAt: startTime ? timestampDate(startTime) : new Date(0),
    time: time ? timestampDate(time) : null,
    attempts,
    error: error || null,
    isCanceled,
    worker: worker || null,
  };
}

function queuedCallInfoOf(call: QueuedCallStatus, running: readonly RunningStep[]): QueuedCallInfo {
  const { id, message, queued, attempts, error } = call;
  const phase = running.some((step) => step.id === id) ? "running" : call.phase;
  const queuedAt = queued ? timestampDate(queued) : new Date(0);
  return { id, message, phase, queuedAt, attempts, error: error || null };
}

function stepInfoOf(step: RunningStep): StepInfo {
  const { kind, name, stage, worker, age, waitingCalls, isAbandoned } = step;
  const ageMs = age ? durationMs(age) : 0;
  return { kind, name, stage, worker: worker || null, ageMs, waitingCalls, isAbandoned };
}

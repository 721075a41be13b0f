// An alarm as operators see it.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { timestampFromMs } from "@bufbuild/protobuf/wkt";
import {
  AlarmPhase,
  type AlarmStatusSchema,
  type RunningStep,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_ERROR_CHARACTERS } from "../../messaging/service-bounds.ts";
import { healthOf, LATE_ALARM_MS, type StoredAlarm } from "./stored-alarm.ts";
import { truncate } from "../../runtime/truncate.ts";

export type AlarmPhaseName = "pending" | "late" | "failed";

export const WIRE_PHASES: Readonly<Record<AlarmPhaseName, AlarmPhase>> = {
  pending: AlarmPhase.PENDING,
  late: AlarmPhase.LATE,
  failed: AlarmPhase.FAILED,
};

export interface ListedAlarm {
  readonly key: string;
  /** The alarm's name; empty for the key's alarm without a name. */
  readonly name: string;
  readonly phase: AlarmPhaseName;
  /** Whether the alarm has failed twice or more, but its phase is not "failed" yet. */
  readonly retrying: boolean;
  /** Time of the next attempt in milliseconds since the epoch; null if there is none. */
  readonly at: number | null;
  readonly attempts: number;
  /** The error of the last failed attempt; empty if there is none. */
  readonly error: string;
}

/** `now` is in milliseconds since the epoch. An alarm whose handler runs is not late. */
export function listedAlarmOf(
  key: string,
  name: string,
  alarm: StoredAlarm,
  now: number,
  isRunning = false,
): ListedAlarm {
  const { at = null, attempts = 0, error = "" } = alarm;
  const health = healthOf(alarm);
  const isLate = isOverdue(alarm, now) && !isRunning;
  return {
    key,
    name: shortened(name),
    phase: health === "failed" ? health : isLate ? "late" : "pending",
    retrying: health === "retrying",
    at,
    attempts,
    error: shortened(error),
  };
}

export function isOverdue({ at }: StoredAlarm, now: number): boolean {
  return at !== undefined && at < now - LATE_ALARM_MS;
}

/** Marks each alarm whose handler is among the running `steps`. */
export function alarmsToWire(
  alarms: readonly ListedAlarm[],
  steps: readonly RunningStep[],
): MessageInitShape<typeof AlarmStatusSchema>[] {
  const handlers = steps.filter(({ kind, stage }) => kind === "alarm" && stage === "handler");
  const byKey = Map.groupBy(handlers, ({ key }) => key);
  return alarms.map((alarm) => ({
    ...alarmToWire(alarm),
    running: byKey.get(alarm.key)?.find(({ name }) => name === alarm.name),
  }));
}

export function alarmToWire({
  phase,
  at,
  name,
  retrying,
  ...same
}: ListedAlarm): MessageInitShape<typeof AlarmStatusSchema> {
  // Any program can write the row, so the time may be a fraction, or too far in the past for a protobuf Timestamp.
  const time = at === null ? undefined : timestampFromMs(Math.max(0, Math.round(at)));
  return {
    ...same,
    ...(name !== "" && { name }),
    ...(retrying && { retrying }),
    phase: WIRE_PHASES[phase],
    time,
  };
}

/** Limits the length of a stored text, since any program may have written it. */
function shortened(text: string): string {
  return truncate(text, MAX_ERROR_CHARACTERS);
}

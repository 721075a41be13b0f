// Decides what an operator's call does to a key's alarms. Nothing here waits or writes.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { timestampMs } from "@bufbuild/protobuf/wkt";
import { checkEntryId } from "../../api/checks/keys.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type {
  ChangeAlarmRequest,
  ChangeAlarmResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAMED_ALARMS } from "../../portable/actors/alarm-policies.ts";
import { MAX_ALARM_DELAY_MS } from "../../portable/actors/step-calls.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { alarmToWire, listedAlarmOf } from "../alarms/listed-alarm.ts";
import {
  alarmChangeOf,
  alarmOf,
  alarmsOf,
  describeAlarm,
  PLAIN_ALARM,
} from "../alarms/key-alarms.ts";
import { retriedAlarm, type StoredAlarm } from "../alarms/stored-alarm.ts";
import type { KeyChange, KeyRows } from "../steps/stored-keys.ts";

/** Maximum alarms that an error message lists. The stored row may have more, since any program can write it. */
const MAX_SHOWN_NAMES = 1 + MAX_NAMED_ALARMS;

/** The rows to write, and the call's result once they are stored. */
export interface Edit<Result> {
  /** null: nothing is to be written. */
  readonly change: KeyChange | null;
  readonly result: Result;
}

export type AlarmChangeResult = MessageInitShape<typeof ChangeAlarmResponseSchema>;

/**
 * The edit for a retry, a new time or a cancellation. `fired` means that the alarm has fired while the call waited
 * for the key's running handlers to end. `now` is in milliseconds since the epoch. Throws `not_found` and
 * `invalid_argument`.
 */
export function editOneAlarm(
  request: ChangeAlarmRequest,
  rows: KeyRows,
  fired: boolean,
  now: number,
): Edit<AlarmChangeResult> {
  const { key, name, change } = request;
  const previous = alarmOf(rows, name);
  if (!fired && rows.state.value === null) throw noStateError(key);
  if (!fired && previous === null && change.case !== "set") throw noAlarmError(key, name, rows);

  const alarm = alarmAfter(request, previous, fired, now);
  const changed = alarm !== previous;
  const wireOf = (each: StoredAlarm | null) =>
    each === null ? undefined : alarmToWire(listedAlarmOf(key, name, each, now));
  return {
    change: changed ? alarmChangeOf(rows, name, alarm) : null,
    result: { changed, fired, previous: wireOf(previous), alarm: wireOf(alarm) },
  };
}

/**
 * The edit that retries those of a key's alarms that have failed at least once. Its result is the number of alarms that
 * it makes due.
 */
export function retryAllAlarms(rows: KeyRows, now: number): Edit<number> {
  const retried = new Map<string, StoredAlarm>();
  for (const [name, alarm] of rows.state.value === null ? [] : alarmsOf(rows)) {
    const due = retriedAlarm(alarm, now);
    if (due !== alarm) retried.set(name, due);
  }
  const result = retried.size;
  const alarm = retried.get(PLAIN_ALARM);
  retried.delete(PLAIN_ALARM);
  const named = retried.size > 0 ? new Map([...(rows.named?.value ?? []), ...retried]) : undefined;
  return { change: result === 0 ? null : { alarm, named }, result };
}

/** Throws `invalid_argument` unless the request has one change with a valid value. */
export function checkAlarmChange({ change, id }: ChangeAlarmRequest, now: number): void {
  if (id !== undefined) checkEntryId(id);
  if (!change.value) throw usageError("changeAlarm: no change: give retry, set or cancel");
  if (change.case === "set" && !(timestampMs(change.value) - now <= MAX_ALARM_DELAY_MS))
    throw usageError("changeAlarm: the time is invalid: give one at most 50 years ahead");
}

/**
 * The wall clock's time in milliseconds since the epoch. It is rounded down, so an alarm that is set to this time is
 * due at once.
 */
export function wallMsOf(clock: Clock): number {
  return Math.floor(clock.wallMicros() / 1e3);
}

/** Returns `previous` itself if the alarm stays as it is. */
function alarmAfter(
  { change }: ChangeAlarmRequest,
  previous: StoredAlarm | null,
  fired: boolean,
  now: number,
): StoredAlarm | null {
  if (change.case === "cancel") return null;
  if (change.case !== "set") return previous && retriedAlarm(previous, now);
  // If the alarm fired while the call waited, do not set it. The operator meant to move it, and it would now run
  // twice.
  return fired ? previous : { at: Math.max(now, timestampMs(change.value)) };
}

function noStateError(key: string): HedgerowError {
  const problem = `${JSON.stringify(key)} has no state, and so no alarms`;
  const fix = "give the actor's whole key, or create the actor with a call";
  return new HedgerowError("not_found", `${problem}: ${fix}`, { reason: "no_state" });
}

function noAlarmError(key: string, name: string, rows: KeyRows): HedgerowError {
  const others = alarmsOf(rows)
    .slice(0, MAX_SHOWN_NAMES)
    .map(([each]) => describeAlarm(each));
  const problem = `${describeAlarm(name)} of ${JSON.stringify(key)} is not set`;
  const present = others.length === 0 ? "no alarms" : `only ${others.join(" and ")}`;
  return new HedgerowError("not_found", `${problem}: the actor has ${present}`, {
    reason: "no_alarm",
  });
}

/** Lists alarm names for an error's advice, as in `no name or "renew"`. */
export function describeChoice(names: readonly string[]): string {
  return names
    .slice(0, MAX_SHOWN_NAMES)
    .map((name) => (name === PLAIN_ALARM ? "no name" : JSON.stringify(name.slice(0, 80))))
    .join(" or ");
}

// Finds and changes a key's alarms by name. They are stored in two rows: one has the alarm without a name, and the
// other has all named alarms. The marker of activities in that row is no alarm, and each change keeps it.
import { isMarkerName } from "../activities/activity-marker.ts";
import type { StoredAlarm } from "./stored-alarm.ts";
import type { KeyChange, KeyRows, StoredKey } from "../steps/stored-keys.ts";

/** The name under which the code handles a key's plain alarm, which the user sets without a name. */
export const PLAIN_ALARM = "";

export interface PendingAlarm {
  readonly name: string;
  readonly at: number;
  readonly alarm: StoredAlarm;
}

export function alarmOf({ alarm, named }: KeyRows, name: string): StoredAlarm | null {
  if (name === PLAIN_ALARM) return alarm.value;
  return isMarkerName(name) ? null : (named?.value?.get(name) ?? null);
}

/** All of the key's alarms, also the failed ones. */
export function alarmsOf({ alarm, named }: KeyRows): [name: string, alarm: StoredAlarm][] {
  const alarms = [...(named?.value ?? [])].filter(([name]) => !isMarkerName(name));
  return alarm.value === null ? alarms : [[PLAIN_ALARM, alarm.value], ...alarms];
}

/** Names an alarm in an error message, as in `the alarm "renew"`. */
export function describeAlarm(name: string): string {
  return name === PLAIN_ALARM
    ? "the unnamed alarm"
    : `the alarm ${JSON.stringify(name.slice(0, 80))}`;
}

/** The alarms that will still fire or be retried, in the order of their times, and then of their names. */
export function pendingAlarmsOf({ alarm: { value: plain }, named }: StoredKey): PendingAlarm[] {
  const pending =
    plain?.at === undefined ? [] : [{ name: PLAIN_ALARM, at: plain.at, alarm: plain }];
  if (!named?.value) return pending;
  for (const [name, alarm] of named.value)
    if (alarm.at !== undefined && !isMarkerName(name)) pending.push({ name, at: alarm.at, alarm });
  return pending.sort((a, b) => a.at - b.at || (a.name < b.name ? -1 : 1));
}

/** The times of the key's pending named alarms, for its handler; undefined if their row has not been read. */
export function namedAlarmTimesOf(stored: StoredKey): Map<string, number> | undefined {
  if (stored.named === undefined) return undefined;
  const named = pendingAlarmsOf(stored).filter(({ name }) => name !== PLAIN_ALARM);
  return new Map(named.map(({ name, at }) => [name, at]));
}

/** The change that replaces or removes one alarm. */
export function alarmChangeOf(stored: KeyRows, name: string, alarm: StoredAlarm | null): KeyChange {
  if (name === PLAIN_ALARM) return { alarm };
  const named = new Map(stored.named?.value);
  if (alarm === null) named.delete(name);
  else named.set(name, alarm);
  return { named: named.size === 0 ? null : named };
}

/**
 * Returns the key without this alarm. The alarm's handler gets this view, in which the firing alarm is no longer set.
 */
export function withoutAlarm(stored: StoredKey, name: string): StoredKey {
  if (name === PLAIN_ALARM) return { ...stored, alarm: { ...stored.alarm, value: null } };
  const value = alarmChangeOf(stored, name, null).named ?? null;
  return { ...stored, named: stored.named && { ...stored.named, value } };
}

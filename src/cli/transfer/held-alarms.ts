// An alarm that fires during an import may call an actor that has not arrived. So the import first writes a later time.
import { ALARM_ROWS, NAMED_ALARM_ROWS } from "../../keys/read/prefix-rules.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { isMarkerName } from "../../actors/activities/activity-marker.ts";
import { parseAlarm } from "../../actors/alarms/stored-alarm.ts";
import type { SpooledKey } from "./key-spool.ts";

/** Milliseconds after an import's start at which its held alarms fire, if it never releases them. */
export const HOLD_MS = 3_600_000;
/** The `error` of a held alarm. Every release keeps this field when a step rewrites the row for another name. */
const HELD = "postponed until its import is complete";

/** The row's value in which no alarm is due before `until`, in milliseconds since the epoch. */
export function withHeldAlarms({ key, value, ttlMs }: SpooledKey, until: number): string {
  const alarms = ttlMs === null ? alarmsOf(key, value) : new Map<string, unknown>();
  const early = [...alarms].filter(
    ([, alarm]) => (parseAlarm(JSON.stringify(alarm)).at ?? Infinity) < until,
  );
  for (const [name] of early) alarms.set(name, { at: until, error: HELD });
  return early.length === 0 ? value : formatRow(key, alarms);
}

/** The stored value of the entry's row, in which each alarm that is still held has the entry's time. */
export function withReleasedAlarms({ key, value }: SpooledKey, stored: string): string {
  const [imported, alarms] = [alarmsOf(key, value), alarmsOf(key, stored)];
  const held = [...alarms].filter(([name, alarm]) => isHeld(alarm) && imported.has(name));
  if (held.length === 0) return stored;
  for (const [name] of held) alarms.set(name, imported.get(name));
  return Bun.deepEquals(alarms, imported) ? value : formatRow(key, alarms);
}

/** The names in the stored value of the entry's row that the entry lacks. */
export function namesMissingIn({ key, value }: SpooledKey, stored: string): string[] {
  if (!key.startsWith(NAMED_ALARM_ROWS)) return [];
  const imported = alarmsOf(key, value);
  return [...alarmsOf(key, stored).keys()].filter(
    (name) => !imported.has(name) && !isMarkerName(name),
  );
}

/** A step that sets the alarm removes the error, and an attempt adds its count. */
function isHeld(alarm: unknown): boolean {
  const { at, error, ...counts } = parseAlarm(JSON.stringify(alarm));
  return error === HELD && at !== undefined && Object.keys(counts).length === 0;
}

/** The JSON of a row's alarms, by name. Empty for a malformed row, and for any other key. */
function alarmsOf(key: string, value: string): Map<string, unknown> {
  const isNamed = key.startsWith(NAMED_ALARM_ROWS);
  const fields = isNamed || key.startsWith(ALARM_ROWS) ? parseJsonObject(value) : null;
  if (fields === null) return new Map();
  return new Map(isNamed ? Object.entries(fields) : [["", fields]]);
}

function formatRow(key: string, alarms: ReadonlyMap<string, unknown>): string {
  return JSON.stringify(key.startsWith(ALARM_ROWS) ? alarms.get("") : Object.fromEntries(alarms));
}

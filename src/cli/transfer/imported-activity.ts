// The rows of activities, and their marker, as an import writes them. DESIGN.md explains the new life and the hold.
import {
  type ActivityMarker,
  isMarkerName,
  markerOf,
  withMarker,
} from "../../actors/activities/activity-marker.ts";
import {
  endedActivity,
  formatActivity,
  parseActivity,
  type StoredActivity,
} from "../../actors/activities/stored-activity.ts";
import { parseNamedAlarms } from "../../actors/alarms/stored-alarm.ts";
import { ACTIVITY_ROWS, keyOfAlarmRow, NAMED_ALARM_ROWS } from "../../keys/read/prefix-rules.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";

/** The marker in this value of a key; null if it has none, or the key is no row of named alarms. */
export function markerIn(key: string, value: string | undefined): ActivityMarker | null {
  if (!key.startsWith(NAMED_ALARM_ROWS) || !value?.includes('"activities:')) return null;
  return markerOf(parseNamedAlarms(value));
}

/** The row of named alarms with another marker; null if nothing is left. The other names keep their order and JSON. */
export function withMarkerIn(value: string, marker: ActivityMarker): string | null {
  const entries = Object.entries(parseJsonObject(value) ?? {}).flatMap((entry) =>
    isMarkerName(entry[0]) ? [...(withMarker(null, marker) ?? [])] : [entry],
  );
  return entries.length === 0 ? null : JSON.stringify(Object.fromEntries(entries));
}

/** Whether the entry is a row of alarms that has more than a marker. */
export function hasAlarm({
  key,
  value,
}: {
  readonly key: string;
  readonly value: string;
}): boolean {
  if (keyOfAlarmRow(key) === null) return false;
  return markerIn(key, value) === null || withMarkerIn(value, { life: "", count: 0 }) !== null;
}

/** Whether the stored value of a row is the entry's value, apart from the changes of an import. */
export function isSameAsImported(key: string, value: string, stored: string): boolean {
  if (stored === value) return true;
  if (key.startsWith(ACTIVITY_ROWS)) {
    const plain = (text: string) => importedActivity(parseActivity(text), "", 0);
    return Bun.deepEquals(plain(value), plain(stored));
  }
  const [marker, storedMarker] = [markerIn(key, value), markerIn(key, stored)];
  if (marker === null || storedMarker === null) return false;
  return (
    withMarkerIn(value, marker) === withMarkerIn(stored, { ...storedMarker, life: marker.life })
  );
}

/** An attempt that ran during the export has no worker in this cluster. It does not count, and the next one is due. */
export function importedActivity(
  { running, crashedToken, ...exported }: StoredActivity,
  life: string,
  heldUntil: number,
): StoredActivity {
  const activity = { ...exported, life, heldUntil };
  if (running === undefined) return activity;
  const { attempts = 0, ...uncounted } = activity;
  const begun = {
    ...uncounted,
    ...(attempts > 1 && { attempts: attempts - 1 }),
    begun: true,
  } as const;
  return activity.canceled
    ? endedActivity(begun, { kind: "canceled" }, running.since)
    : { ...begun, at: running.since };
}

/** The stored value of an activity's row without the import's hold. */
export function withReleasedActivity(stored: string): string {
  const { heldUntil, ...activity } = parseActivity(stored);
  return heldUntil === undefined ? stored : formatActivity(activity);
}

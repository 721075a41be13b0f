// An actor with unfinished activities has a marker among its named alarms, which never fires. Every release deletes that
// row with the state, and keeps its names otherwise. So an activity whose life is not in the marker has lost its actor.
import type { NamedAlarms, StoredAlarm } from "../alarms/stored-alarm.ts";

/** No user's alarm has a colon in its name. */
const MARKER_NAME = /^activities:([^:]+):(\d{1,9})$/;
const NEVER: StoredAlarm = { at: Date.UTC(9999, 0, 1) };

export interface ActivityMarker {
  /** A random text that stays the same while the actor has activities. */
  readonly life: string;
  /** Number of the unfinished activities. */
  readonly count: number;
}

export function isMarkerName(name: string): boolean {
  return MARKER_NAME.test(name);
}

export function markerOf(alarms: NamedAlarms | null | undefined): ActivityMarker | null {
  for (const name of alarms?.keys() ?? []) {
    const [, life, count] = MARKER_NAME.exec(name) ?? [];
    if (life !== undefined) return { life, count: Number(count) };
  }
  return null;
}

/** The named alarms with this marker, or without any if its count is 0; null if nothing is left. */
export function withMarker(
  alarms: NamedAlarms | null | undefined,
  { life, count }: ActivityMarker,
): NamedAlarms | null {
  const after = new Map([...(alarms ?? [])].filter(([name]) => !isMarkerName(name)));
  if (count > 0) after.set(`activities:${life}:${count}`, NEVER);
  return after.size === 0 ? null : after;
}

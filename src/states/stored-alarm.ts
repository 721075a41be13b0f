import { parseJsonObject } from "../portable/faithful-json.ts";

export { ALARM_ROWS } from "../keys/read/prefix-rules.ts";

/** An alarm is late when it has been due for this long: more than a take-over with the default lease needs. */
export const LATE_ALARM_MS = 10_000;

/** Pause after the first attempt in milliseconds. It doubles, and gets a random part of up to a half. */
export const FIRST_PAUSE_MS = 1_000;

/** The value of an alarm's key, as JSON. */
export interface StoredAlarm {
  /** Time of the next attempt, in milliseconds since the epoch. Absent: the alarm has failed. */
  readonly at?: number;
  /** Number of attempts that have begun. */
  readonly attempts?: number;
  /** Number of the last attempts in a row that have no result. */
  readonly unended?: number;
  /** The error of the last failed attempt. */
  readonly error?: string;
}

/** Anyone can write an alarm's key. A value that is no alarm counts as a failed alarm, so operators see it. */
export function parseAlarm(value: string): StoredAlarm {
  const { at, attempts, unended, error } = parseJsonObject(value) ?? {};
  const hasTime = typeof at === "number" && Math.abs(at) <= MAX_DATE_MS;
  if (!hasTime && typeof error !== "string") return { error: "the stored alarm is invalid" };
  return {
    ...(hasTime && { at }),
    ...(isCount(attempts) && { attempts }),
    ...(isCount(unended) && { unended }),
    ...(typeof error === "string" && { error }),
  };
}

const MAX_DATE_MS = Date.UTC(9999, 11, 31);

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value > 0 && value < 2 ** 31;
}

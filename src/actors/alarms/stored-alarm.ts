// The stored form of alarms. Each named alarm has a retry policy that the user declares.
import { ALARM_ROWS } from "../../keys/read/prefix-rules.ts";
import { MAX_KEY_BYTES } from "../../limits.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { FAILED_AFTER } from "../../store/inbox-admin-ports.ts";

export { ALARM_ROWS, NAMED_ALARM_ROWS } from "../../keys/read/prefix-rules.ts";

/**
 * Maximum bytes of a key with a state. Its alarm is stored under the same key with a prefix, which must fit the limit
 * too.
 */
export const MAX_STATE_KEY_BYTES = MAX_KEY_BYTES - ALARM_ROWS.length;

/** An alarm is late when it has been due for this long: more than a failover with the default lease needs. */
export const LATE_ALARM_MS = 10_000;

/**
 * Pause after the first attempt in milliseconds. It doubles after each further attempt, and jitter adds up to half of
 * it.
 */
export const FIRST_PAUSE_MS = 1_000;

/** An alarm is shown as retrying once it has failed this many times. A single failure is too common to report. */
const SHOWN_FAILURES = 2;

/** One alarm, as JSON. The alarm without a name is the value of its row. */
export interface StoredAlarm {
  /** Time of the next attempt, in milliseconds since the epoch. Absent: the alarm has failed. */
  readonly at?: number;
  /** Number of attempts that have begun. */
  readonly attempts?: number;
  /**
   * Number of the latest attempts in a row that have no result: their process has crashed, their node has lost the
   * ownership of the key, or they are still running.
   */
  readonly unended?: number;
  /** Number of those attempts that were deciding. `unended` omits the ones that did not run alone. */
  readonly undecided?: number;
  /** Number of times in a row that the user's program had no handler of the alarm's name. */
  readonly unhandled?: number;
  /** The error of the last failed attempt. */
  readonly error?: string;
  /** W3C `traceparent` of the step that has set the alarm, if its trace was sampled. 0.11.0 ignores and drops it. */
  readonly setBy?: string;
}

/** A key's named alarms, by name. Their row has them as one JSON object. */
export type NamedAlarms = ReadonlyMap<string, StoredAlarm>;

/** Anyone can write an alarm's key. A value that is no alarm counts as a failed alarm, so operators see it. */
export function parseAlarm(value: string): StoredAlarm {
  return alarmOfFields(parseJsonObject(value));
}

/** Like `parseAlarm`. A value that is no object counts as one failed alarm. */
export function parseNamedAlarms(value: string): NamedAlarms {
  const entries = Object.entries(parseJsonObject(value) ?? { [NO_NAME]: null });
  return new Map(entries.map(([name, fields]) => [name || NO_NAME, alarmOfFields(fields)]));
}

export function formatNamedAlarms(alarms: NamedAlarms): string {
  return JSON.stringify(Object.fromEntries(alarms));
}

/** The fields that all attempts of an alarm keep. */
export function causeOf({ setBy }: { readonly setBy?: unknown }): Pick<StoredAlarm, "setBy"> {
  return typeof setBy === "string" && TRACEPARENT.test(setBy) ? { setBy } : {};
}

/** Number of the alarm's failures. A last attempt without a result does not count, since it may still run. */
export function failuresOf({ attempts = 0, unended = 0, unhandled = 0 }: StoredAlarm): number {
  return attempts - Math.min(1, unended) + unhandled;
}

/**
 * How operators see an alarm. A "failed" alarm may still have a next attempt, if its policy allows more than
 * `FAILED_AFTER`, or if it waits for a handler of its name.
 */
export function healthOf(alarm: StoredAlarm): "healthy" | "retrying" | "failed" {
  const failures = failuresOf(alarm);
  if (alarm.at === undefined || failures >= FAILED_AFTER) return "failed";
  return failures >= SHOWN_FAILURES ? "retrying" : "healthy";
}

/**
 * Returns the alarm after an operator's retry at the time `now`. A failed alarm becomes due, and its count of attempts
 * starts again. An alarm that awaits a retry becomes due, and keeps its count. Any other alarm is returned unchanged,
 * as the same object.
 */
export function retriedAlarm(alarm: StoredAlarm, now: number): StoredAlarm {
  if (healthOf(alarm) === "failed") return { at: now, ...causeOf(alarm) };
  const isPaused = failuresOf(alarm) > 0 && (alarm.at ?? 0) > now;
  return isPaused ? { ...alarm, at: now } : alarm;
}

/** The name under which a damaged entry without a name is shown. It is no valid name, so it matches no handler. */
const NO_NAME = "?";
const TRACEPARENT = /^00-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/;
const MAX_DATE_MS = Date.UTC(9999, 11, 31);

export function alarmOfFields(fields: unknown): StoredAlarm {
  const { at, attempts, unended, undecided, unhandled, error } = (fields ?? {}) as Record<
    string,
    unknown
  >;
  const hasTime = typeof at === "number" && Math.abs(at) <= MAX_DATE_MS;
  if (!hasTime && typeof error !== "string") return { error: "the stored alarm is invalid" };
  return {
    ...(hasTime && { at }),
    ...(isCount(attempts) && { attempts }),
    ...(isCount(unended) && { unended }),
    ...(isCount(undecided) && { undecided }),
    ...(isCount(unhandled) && { unhandled }),
    ...(typeof error === "string" && { error }),
    ...causeOf(fields as object),
  };
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && value > 0 && value < 2 ** 31;
}

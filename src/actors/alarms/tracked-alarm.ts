// A stored row has either a key's alarm without a name, or all its named alarms.
import type { HeapEntry } from "../../concurrency/moment-heap.ts";
import { healthOf, LATE_ALARM_MS } from "./stored-alarm.ts";
import type { AlarmRow } from "./alarm-rows.ts";
import type { LateReason } from "./late-causes.ts";

/**
 * The `at` of a row whose alarms have all failed and get no further attempt. It is finite, since subtracting Infinity
 * from itself would give NaN.
 */
export const NEVER = Number.MAX_VALUE;

/**
 * Numbers of alarms. `pending` counts all that have not failed, and includes `retrying`: those with at least two failed
 * attempts.
 */
export interface AlarmTally {
  readonly pending: number;
  readonly retrying: number;
  readonly failed: number;
}

export const NO_ALARMS: AlarmTally = { pending: 0, retrying: 0, failed: 0 };

export type AlarmHealth = ReturnType<typeof healthOf>;

/**
 * The tally of a single alarm of each health. All rows that have only one alarm share these objects, which saves
 * memory.
 */
const TALLY_OF: Readonly<Record<AlarmHealth, AlarmTally>> = {
  healthy: { pending: 1, retrying: 0, failed: 0 },
  retrying: { pending: 1, retrying: 1, failed: 0 },
  failed: { pending: 0, retrying: 0, failed: 1 },
};

/** One version of a row of alarms in the leader's memory. A new version replaces the object. */
export interface TrackedAlarm extends HeapEntry {
  readonly key: string;
  readonly timestamp: number;
  /** Time of the row's next attempt in milliseconds since the epoch, or NEVER. */
  readonly at: number;
  readonly tally: AlarmTally;
  /** Whether the row records an attempt that has begun and has no result: it is still running, or has crashed. */
  readonly hasOpenAttempt: boolean;
  /** The name of the alarm that is due first. */
  readonly name: string;
  /** Whether the alarm that is due first has had an attempt. */
  readonly isRetry: boolean;
  /**
   * "sleeping": waits for its time. "due": its notice is queued or being sent. "paused": waits for a new version, or
   * else for its next notice. "unscheduled": it has failed, or is no longer tracked.
   */
  stage: "sleeping" | "due" | "paused" | "unscheduled";
  /**
   * When the alarm next becomes due: by the wall clock while it sleeps, and by the monotonic clock while it is
   * paused.
   */
  checkAt: number;
  /** How often the alarm has paused after a notice. Each pause is twice as long as the last, up to a limit. */
  pauses: number;
  /** Whether the owner's last response said that it works on the alarm. */
  isInProgress: boolean;
  /** What the owner's last response says about the alarm; absent before the first response. */
  reason?: LateReason;
}

/** Builds the leader's entry for a row, which is due at its earliest alarm. The row must have at least one alarm. */
export function trackedAlarmOf(row: AlarmRow): TrackedAlarm {
  const { key, timestamp, alarms } = row;
  const at = alarms.reduce((first, [, alarm]) => Math.min(first, alarm.at ?? NEVER), NEVER);
  return {
    key,
    timestamp,
    at,
    tally: tallyOf(row),
    hasOpenAttempt: alarms.some(([, { unended }]) => unended !== undefined),
    name: alarms.find(([, alarm]) => alarm.at === at)?.[0] ?? "",
    isRetry: alarms.every(([, alarm]) => alarm.at !== at || alarm.attempts !== undefined),
    stage: "unscheduled",
    checkAt: at,
    index: 0,
    pauses: 0,
    isInProgress: false,
  };
}

/** Counts the row's alarms by their health. The row must have at least one alarm. */
export function tallyOf({ alarms }: AlarmRow): AlarmTally {
  return alarms.map(([, alarm]) => TALLY_OF[healthOf(alarm)]).reduce(sumOfTallies);
}

/** The health of the worst of these alarms. */
export function worstHealthOf({ retrying, failed }: AlarmTally): AlarmHealth {
  if (failed > 0) return "failed";
  return retrying > 0 ? "retrying" : "healthy";
}

export function sumOfTallies(a: AlarmTally, b: AlarmTally): AlarmTally {
  return {
    pending: a.pending + b.pending,
    retrying: a.retrying + b.retrying,
    failed: a.failed + b.failed,
  };
}

/**
 * Whether the alarm's handler is running. The row then has the time at which a crashed attempt would be retried. A
 * slow handler outlasts that time, which does not make the alarm late.
 */
export function isRunningAlarm({ hasOpenAttempt, isInProgress }: TrackedAlarm): boolean {
  return hasOpenAttempt && isInProgress;
}

export function isLateAlarm(alarm: TrackedAlarm, wallMs: number): boolean {
  return wallMs - alarm.at > LATE_ALARM_MS && !isRunningAlarm(alarm);
}

import type { HeapEntry } from "../../concurrency/moment-heap.ts";
import { LATE_ALARM_MS } from "../stored-alarm.ts";
import type { LateReason } from "./late-causes.ts";

/** The time of a failed alarm. It is finite, so times can be subtracted. */
export const NEVER = Number.MAX_VALUE;

/** One version of an alarm in the leader's memory. A new version replaces the object. */
export interface TrackedAlarm extends HeapEntry {
  readonly key: string;
  readonly timestamp: number;
  /** Time of the next attempt in milliseconds since the epoch, or NEVER. */
  readonly at: number;
  /** Whether the version says that an attempt has begun, and has no result. */
  readonly hasOpenAttempt: boolean;
  /**
   * "sleeping": waits for its time. "due": the notifier has it. "paused": waits for a new version, or else for its next
   * notice. "unscheduled": it has failed, or is no longer tracked.
   */
  stage: "sleeping" | "due" | "paused" | "unscheduled";
  /** By the wall clock while the alarm sleeps, and by the monotonic clock while it is paused. */
  checkAt: number;
  /** Number of pauses so far. */
  pauses: number;
  /** Whether the owner's last response said that it works on the alarm. */
  isInProgress: boolean;
  /** Absent before the first notice. */
  reason?: LateReason;
}

/** Whether the alarm's handler runs. The stored time is then that of the attempt after a crash, and may be long past. */
export function isRunningAlarm({ hasOpenAttempt, isInProgress }: TrackedAlarm): boolean {
  return hasOpenAttempt && isInProgress;
}

export function isLateAlarm(alarm: TrackedAlarm, wallMs: number): boolean {
  return wallMs - alarm.at > LATE_ALARM_MS && !isRunningAlarm(alarm);
}

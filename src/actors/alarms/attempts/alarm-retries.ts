// The retry policies of alarms: their pauses, and their limits of attempts. An attempt ends without a result if the
// handler's process crashes, or this node loses the key meanwhile.
import type { AlarmPolicy } from "../../../api/step-runner.ts";
import { FIRST_PAUSE_MS, type StoredAlarm } from "../stored-alarm.ts";

export type RetryPolicy = Omit<AlarmPolicy, "timeoutMs">;

/** An alarm has failed after this many attempts in a row without a result. Each may have killed a process. */
export const MAX_UNENDED = 3;

/**
 * A third crash in a row does not count if another handler was running and may have caused it. An alarm stops after
 * this many such attempts all the same. That makes 19 crashes in a row, whose pauses add up to over 90 minutes.
 */
const MAX_UNDECIDED = 17;

/**
 * The attempts that an alarm gets beyond its policy's limit while they end without a result, since such an attempt
 * may never have reached the handler.
 */
const EXTRA_ATTEMPTS = 9;

/** The policy of queued calls and of the alarm without a name. It equals the default of named alarms. */
export const PLAIN_RETRIES: RetryPolicy = {
  attempts: Infinity,
  firstPauseMs: FIRST_PAUSE_MS,
  longestPauseMs: 600_000,
};

/**
 * The back-off of an alarm whose name the user's program does not declare. If such an alarm stayed due, the leader
 * would keep asking the key's owner to fire it, and those requests would delay the named alarms of all other keys.
 */
export const UNHANDLED_RETRIES: RetryPolicy = { ...PLAIN_RETRIES, longestPauseMs: 3_600_000 };

/** Whether an alarm with these counts has had its last attempt. */
export function isExhausted(
  policy: RetryPolicy,
  { attempts = 0, unended = 0, undecided = 0 }: StoredAlarm,
): boolean {
  if (unended === 0) return attempts >= policy.attempts;
  return (
    unended >= MAX_UNENDED ||
    undecided >= MAX_UNDECIDED ||
    attempts >= policy.attempts + EXTRA_ATTEMPTS
  );
}

/**
 * Returns the policy with the default first pause, for the retry after a crash. The declared pause may be long, and
 * is meant for errors of the handler itself.
 */
export function afterCrash(policy: RetryPolicy): RetryPolicy {
  return { ...policy, firstPauseMs: FIRST_PAUSE_MS };
}

/**
 * Returns the pause in milliseconds after the attempt with this number. `random`, from 0 to 1, adds up to half as
 * jitter.
 */
export function pauseAfter(policy: RetryPolicy, attempt: number, random: number): number {
  return Math.min(
    policy.longestPauseMs,
    policy.firstPauseMs * 2 ** (attempt - 1) * (1 + random / 2),
  );
}

/** Returns the maximum milliseconds from the start of the attempt with this number to the retry that is stored with it. */
export function maxCrashPauseMs(attempt: number): number {
  return pauseAfter(PLAIN_RETRIES, Math.max(1, attempt), 1);
}

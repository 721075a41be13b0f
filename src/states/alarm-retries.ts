// The retry policies of alarms: their pauses, and their limits of attempts. An attempt ends without a result if the
// handler's process crashes, or this node loses the key meanwhile.
import type { AlarmPolicy } from "../api/step-runner.ts";
import { FIRST_PAUSE_MS, MAX_ATTEMPTS } from "./stored-alarm.ts";

export type RetryPolicy = Omit<AlarmPolicy, "timeoutMs">;

/** An alarm has failed after this many attempts in a row without a result. Each may have killed a process. */
export const MAX_UNENDED = 3;

/** The policy of the alarm without a name. The pauses between its ten attempts add up to between 9 and 13 minutes. */
export const PLAIN_RETRIES: RetryPolicy = {
  attempts: MAX_ATTEMPTS,
  firstPauseMs: FIRST_PAUSE_MS,
  // Only the extra attempts that `limitAfterCrash` allows have pauses that reach this limit.
  longestPauseMs: 600_000,
};

/**
 * The back-off of an alarm whose name the user's program does not declare. If such an alarm stayed due, the leader
 * would keep asking the key's owner to fire it, and those requests would delay the named alarms of all other keys.
 */
export const UNHANDLED_RETRIES: RetryPolicy = { ...PLAIN_RETRIES, longestPauseMs: 3_600_000 };

/**
 * Whether the alarm has had its last attempt. `unended` counts its latest attempts in a row that ended without a
 * result.
 */
export function isExhausted(policy: RetryPolicy, attempts: number, unended: number): boolean {
  if (unended === 0) return attempts >= policy.attempts;
  return unended >= MAX_UNENDED || attempts >= limitAfterCrash(policy);
}

/**
 * The limit of attempts if the latest one ended without a result. That attempt may never have reached the handler, so
 * the alarm gets up to nine more than its policy allows. `MAX_UNENDED` alone is no bound, since a third crash in a
 * row is not counted if another handler was running and may have caused it.
 */
function limitAfterCrash(policy: RetryPolicy): number {
  return policy.attempts + MAX_ATTEMPTS - 1;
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

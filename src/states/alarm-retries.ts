// The retry policies of alarms: their pauses, and their limits of attempts.
import type { AlarmPolicy } from "../api/step-runner.ts";
import { FIRST_PAUSE_MS, MAX_ATTEMPTS } from "./stored-alarm.ts";

export type RetryPolicy = Omit<AlarmPolicy, "timeoutMs">;

/** Attempts in a row without a result after which an alarm has failed. Each may have killed a process. */
export const MAX_UNENDED = 3;

/** The policy of the alarm without a name. Its attempts take 9 to 13 minutes. */
export const PLAIN_RETRIES: RetryPolicy = {
  attempts: MAX_ATTEMPTS,
  firstPauseMs: FIRST_PAUSE_MS,
  longestPauseMs: 600_000, // only the pauses after a crash of the last attempt reach it
};

/** The pauses of a name without a handler. If it stayed due, its refused notices would delay the other names of all keys. */
export const UNHANDLED_RETRIES: RetryPolicy = { ...PLAIN_RETRIES, longestPauseMs: 3_600_000 };

/** Whether the alarm has had its last attempt. `unended` of the last `attempts` have no result. */
export function isExhausted(policy: RetryPolicy, attempts: number, unended: number): boolean {
  if (unended === 0) return attempts >= policy.attempts;
  return unended >= MAX_UNENDED || attempts >= limitAfterCrash(policy);
}

/**
 * An attempt without a result may have reached no handler, so even the last attempt is retried. That happens
 * nine times at most, since crashes beside other steps never reach MAX_UNENDED.
 */
function limitAfterCrash(policy: RetryPolicy): number {
  return policy.attempts + MAX_ATTEMPTS - 1;
}

/** The policy after an attempt without a result. The declared pauses are meant for the handler's own failures. */
export function afterCrash(policy: RetryPolicy): RetryPolicy {
  return { ...policy, firstPauseMs: FIRST_PAUSE_MS };
}

/** Milliseconds after the attempt with this number. `random` is from 0 to 1. */
export function pauseAfter(policy: RetryPolicy, attempt: number, random: number): number {
  return Math.min(
    policy.longestPauseMs,
    policy.firstPauseMs * 2 ** (attempt - 1) * (1 + random / 2),
  );
}

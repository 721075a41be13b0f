// The stored counts before and after an attempt. Alarms and the ends of activities share them. Nothing here waits or writes.
import { unendedMessageOf } from "../../../owners/step-errors.ts";
import type { Runtime } from "../../../runtime/runtime.ts";
import { storedError } from "../../../runtime/secrets.ts";
import { causeOf, type StoredAlarm } from "../stored-alarm.ts";
import {
  afterCrash,
  isExhausted,
  MAX_UNENDED,
  maxCrashPauseMs,
  pauseAfter,
  type RetryPolicy,
} from "./alarm-retries.ts";
import type { AttemptEnd } from "./attempt-runner.ts";
import type { Outages } from "./outages.ts";

export interface CountedAttempt {
  /** The counts before the attempt. */
  readonly before: StoredAlarm;
  readonly policy: RetryPolicy;
  /** The number of the attempt, counted from 1. */
  readonly number: number;
  readonly isDeciding: boolean;
}

/** The counts without the last attempt, if an outage has interrupted it. `now` is in milliseconds since the epoch. */
export function excusedCounts(
  outages: Outages,
  key: string,
  stored: StoredAlarm,
  now: number,
): StoredAlarm {
  const { attempts = 0, unended = 0, undecided = 0, ...rest } = stored;
  const ageMs = now - (stored.at ?? now) + maxCrashPauseMs(attempts);
  if (unended === 0 || !outages.haveInterrupted(key, ageMs)) return stored;
  return {
    ...rest,
    ...(attempts > 1 && { attempts: attempts - 1 }),
    ...(unended > 1 && { unended: unended - 1 }),
    ...(undecided > 1 && { undecided: undecided - 1 }),
  };
}

/**
 * The counts to store before an attempt runs, as if it had crashed, with the time of the retry. `isShared` means that
 * the attempt should run alone but cannot. Another step may then cause a crash, so `unended` is not raised.
 */
export function begunCounts(
  runtime: Runtime,
  { before, policy, number, isDeciding }: CountedAttempt,
  isShared: boolean,
): StoredAlarm {
  const { unended = 0, undecided = 0, error } = before;
  return {
    ...causeOf(before),
    ...(error !== undefined && { error }),
    at: retryTimeOf(runtime, before, afterCrash(policy), number),
    attempts: number,
    unended: isShared ? unended : unended + 1,
    ...(isDeciding && { undecided: undecided + 1 }),
  };
}

export type FailedEnd = Exclude<AttemptEnd<unknown>, { kind: "returned" | "uncounted" }>;

/** The counts after an attempt that has counted without success. `begun` is the result of `begunCounts`. */
export function failedCounts(
  runtime: Runtime,
  { before, policy, number: attempts }: CountedAttempt,
  begun: StoredAlarm,
  end: FailedEnd,
): StoredAlarm & { readonly error: string } {
  const error = storedError(end.error);
  const unended = unendedAfter(begun, end);
  const { undecided } = begun;
  const counts = { attempts, ...(unended > 0 && { unended, ...(undecided && { undecided }) }) };
  if (isExhausted(policy, counts)) return { attempts, error, ...causeOf(before) };
  const at = retryTimeOf(runtime, before, unended > 0 ? afterCrash(policy) : policy, attempts);
  return { at, ...counts, error, ...causeOf(before) };
}

function unendedAfter({ unended = 0 }: StoredAlarm, end: FailedEnd): number {
  if (end.kind === "failed") return 0;
  // The key was lost, perhaps because a handler blocked the process. That counts towards running the next attempts
  // alone. But it is no crash, so it never reaches `MAX_UNENDED`, which would stop them.
  if (end.kind === "lost") return Math.min(unended, MAX_UNENDED - 1);
  return end.wasAlone ? MAX_UNENDED : unended;
}

/** The counts that mark the attempts as stopped, after the last one has left no result. */
export function stoppedCounts(
  key: string,
  before: StoredAlarm,
): StoredAlarm & { readonly error: string } {
  const { attempts = 0, unended = 0 } = before;
  const error = unended > 0 ? unendedMessageOf(key, before.error) : (before.error ?? "");
  return { attempts, error, ...causeOf(before) };
}

/**
 * The time of the next attempt in milliseconds since the epoch. It is never before the stored time, even if the clock
 * was set back.
 */
export function retryTimeOf(
  { clock, random }: Runtime,
  { at = 0 }: StoredAlarm,
  policy: RetryPolicy,
  attempt: number,
): number {
  const pauseMs = pauseAfter(policy, attempt, random.next());
  return Math.max(at, Math.ceil(clock.wallMicros() / 1e3 + pauseMs));
}

import type { RunResult } from "../portable/jobs/call-job.ts";
import { storedError } from "../runtime/secrets.ts";
import { type ScheduleState, type StoredRun, withoutGrant } from "./schedule-state.ts";

/**
 * Delay before a failed job runs again, in milliseconds. It doubles with each failure, from `first` up to `longest`.
 */
const RETRY_DELAY_MS = { first: 1_000, longest: 60_000 };

/** Returns a schedule's stored state after the running attempt has ended with this result. */
export function endRun(
  state: ScheduleState,
  { outcome, error }: RunResult,
  now: number,
): ScheduleState {
  const [run, ...older] = state.runs as [StoredRun, ...StoredRun[]];
  const reason = error && storedError(error);
  const runs = [{ ...withoutGrant(run), ended: now, outcome, error: reason }, ...older];
  const ended = { ...state, runs, retries: undefined, timeoutMs: undefined };
  if (outcome === "interrupted" || run.superseded) return ended;
  const progress = run.manual ? state.progress : { ...state.progress, done: true };
  if (outcome === "ok") return { ...ended, progress, lastSuccess: now };
  if (run.manual || state.failures >= (state.retries ?? 0))
    return { ...ended, progress, lastFailure: now };
  const delayMs = Math.min(RETRY_DELAY_MS.first * 2 ** state.failures, RETRY_DELAY_MS.longest);
  return { ...ended, failures: state.failures + 1, retryAt: now + delayMs };
}

/**
 * Undoes the start of an attempt that was stored as running, but whose job was never called. In the returned state that
 * attempt is due again.
 */
export function withdrawRun(state: ScheduleState): ScheduleState {
  const [run, ...runs] = state.runs as [StoredRun, ...StoredRun[]];
  const without = { ...state, runs, retries: undefined, timeoutMs: undefined };
  const { time, attempt, requestedAt, superseded } = run;
  if (requestedAt !== undefined)
    return { ...without, repeat: { time, attempt, requestedAt, superseded } };
  if (run.manual) return { ...without, requestedAt: time };
  return { ...without, progress: { ...state.progress, attempt: attempt - 1 } };
}

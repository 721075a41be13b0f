import type { ScheduleRules } from "../api/checks/schedules.ts";
import type { LockTenure } from "../api/locks.ts";
import { HedgerowError, messageOf } from "../errors.ts";
import { thrownFields } from "../observe/thrown-fields.ts";
import { checkOnRead, onAbort } from "../runtime/abort.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import type { ScheduledJob, ScheduledRun } from "../api/schedules.ts";
import { rejectGenerator } from "./held-task.ts";

/** A job as the program of a node or client has declared it. */
export interface DeclaredJob {
  readonly definition: ScheduleRules;
  readonly job: ScheduledJob;
  /** Aborts when the process stops, or the program ends the schedule. */
  readonly stopping: AbortSignal;
}

/** A started attempt with the schedule's lock. */
interface HeldAttempt {
  /** `time`: milliseconds since the epoch. */
  readonly run: { readonly time: number; readonly attempt: number };
  readonly held: LockTenure;
}

/**
 * Resolves when the job has ended, or LINGER_MS after its signal has aborted. Returns null if the lock was lost first:
 * the next holder then records the attempt as crashed.
 */
export async function callJob(
  clock: Clock,
  { definition: { timeoutMs, graceMs }, job, stopping }: DeclaredJob,
  { run, held }: HeldAttempt,
): Promise<RunResult | null> {
  const controller = new AbortController();
  const { signal } = controller;
  const { promise: ended, resolve } = Promise.withResolvers<RunResult | null>();
  const timers: Timer[] = [];
  const after = (ms: number, run: () => void) => timers.push(clock.schedule(ms, run));
  /** The result that the abort of the signal implies. */
  let abortResult: RunResult | null = null;
  const abort = (reason: unknown, end: RunResult | null) => {
    if (signal.aborted) return;
    abortResult = end;
    const late = end?.outcome === "interrupted" ? { ...end, isJobRunning: true } : end;
    after(LINGER_MS, () => resolve(late));
    controller.abort(reason);
  };
  const interrupt = () =>
    abort(stopping.reason, { outcome: "interrupted", error: messageOf(stopping.reason) });
  const onStop = () => (graceMs === 0 ? interrupt() : after(graceMs, interrupt));
  const onLost = () => abort(held.signal.reason, null);
  const unfollows = [onAbort(held.signal, onLost), onAbort(stopping, onStop)];
  if (stopping.aborted) onStop();
  if (held.signal.aborted) onLost();
  if (timeoutMs !== null) {
    const end = timedOutResult(timeoutMs);
    after(timeoutMs, () => abort(new HedgerowError("timeout", `scheduled job: ${end.error}`), end));
  }
  const settle = (end: RunResult) => resolve(signal.aborted ? abortResult : end);
  const scheduled: ScheduledRun = {
    time: new Date(run.time),
    attempt: run.attempt,
    name: held.name,
    token: held.token,
    signal: checkOnRead(signal, () => held.signal.aborted),
  };
  const call = async () => rejectGenerator("job", await job(scheduled));
  call().then(
    () => settle({ outcome: "ok" }),
    (error: unknown) => settle(failedResult(error)),
  );
  const end = await ended;
  for (const unfollow of unfollows) unfollow();
  for (const timer of timers) timer.cancel();
  // Ends the work that the job has left running. The result is already decided.
  controller.abort(new HedgerowError("canceled", "the job has ended"));
  return end;
}

/** Milliseconds that a job keeps the schedule's lock after its signal has aborted: as long as other work under a lock gets at a stop. */
export const LINGER_MS = 5_000;

/** The result of an attempt, as its process reports it. `interrupted` is a planned stop. */
export interface RunResult {
  readonly outcome: "ok" | "failed" | "timed_out" | "interrupted";
  readonly error?: string | undefined;
  /** Stack of a thrown error and of its causes. Only the log of the job's process gets it. */
  readonly stack?: string | undefined;
  /** Whether an interrupted job still runs after LINGER_MS. The schedule's lock is then left to expire. */
  readonly isJobRunning?: boolean;
}

export function timedOutResult(timeoutMs: number): RunResult {
  return { outcome: "timed_out", error: `not done within ${timeoutMs} ms` };
}

/** The result of a job that has thrown. A job may throw any value. */
export function failedResult(thrown: unknown): RunResult {
  return { outcome: "failed", ...thrownFields(thrown) };
}

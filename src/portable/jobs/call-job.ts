import type { ScheduleRules } from "../../api/checks/schedules.ts";
import type { LockTenure } from "../../api/locks.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { checkOnRead, onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ScheduledJob, ScheduledRun } from "../../api/schedules.ts";
import { rejectGenerator } from "../claims/held-task.ts";
import type { ProgramWaits } from "../work/program-waits.ts";
import type { ProgramWork } from "../work/program-work.ts";

/** A job as the program of a node or client has declared it. */
export interface DeclaredJob {
  readonly definition: ScheduleRules;
  readonly job: ScheduledJob;
  /** Aborts when the process stops, or the program ends the schedule. */
  readonly stopping: AbortSignal;
  /** Aborts when the process stops. */
  readonly closing: AbortSignal;
  readonly waits: ProgramWaits;
  /** Tells whether the job itself has ended its schedule or stopped its process. It is absent where no job does that. */
  readonly work?: ProgramWork | undefined;
}

/** A started attempt with the schedule's lock. */
interface HeldAttempt {
  /** `time`: milliseconds since the epoch. */
  readonly run: { readonly time: number; readonly attempt: number };
  readonly held: LockTenure;
}

/**
 * Calls the job, and resolves to its result. After a timeout, a lost lock or a stop of the process, it aborts the
 * job's signal and waits at most `LINGER_MS` more. In a stop that time begins when the last job's grace is over. If only
 * the schedule has ended, it waits without a limit, since the process can still renew the lock. Resolves to null if the
 * lock was lost first: the next holder then records the attempt as crashed.
 */
export async function callJob(
  clock: Clock,
  { definition: { timeoutMs, graceMs }, job, stopping, closing, waits, work }: DeclaredJob,
  { run, held }: HeldAttempt,
): Promise<RunResult | null> {
  const controller = new AbortController();
  const { signal } = controller;
  const { promise: ended, resolve } = Promise.withResolvers<RunResult | null>();
  const cleanUps: (() => void)[] = [];
  const after = (ms: number, run: () => void) => {
    const timer = clock.schedule(ms, run);
    cleanUps.push(() => timer.cancel());
  };
  const once = (event: AbortSignal, run: () => void) =>
    event.aborted ? run() : cleanUps.push(onAbort(event, run));
  /** The result to report once the signal has aborted, even if the job then returns normally. */
  let abortResult: RunResult | null = null;
  const abort = (reason: unknown, result: RunResult | null) => {
    if (signal.aborted) return;
    abortResult = result;
    controller.abort(reason);
  };
  const giveUpSoon = (result: RunResult | null) => after(LINGER_MS, () => resolve(result));
  const interrupt = () => {
    const result = interruptedResult(stopping.reason);
    abort(stopping.reason, result);
    once(closing, () => {
      cleanUps.push(waits.afterGraces(LINGER_MS, () => resolve({ ...result, isJobRunning: true })));
      cleanUps.push(waits.endIfStuck());
    });
  };
  const scheduled: ScheduledRun = {
    time: new Date(run.time),
    attempt: run.attempt,
    name: held.name,
    token: held.token,
    signal: checkOnRead(signal, () => held.signal.aborted),
  };
  /** Whether the job itself has ended its schedule or stopped its process. */
  let isOwnEnd = false;
  waits.spareJob(signal);
  once(stopping, () => {
    // This runs within the call that ends the schedule or stops the process.
    isOwnEnd = work?.isCalledBy(scheduled) === true;
    after(Math.max(graceMs, isOwnEnd ? MIN_GRACE_MS : 0), interrupt);
  });
  once(held.signal, () => {
    abort(held.signal.reason, null);
    giveUpSoon(null);
  });
  if (timeoutMs !== null) {
    after(timeoutMs, () => {
      const result = timedOutResult(timeoutMs);
      abort(new HedgerowError("timeout", `scheduled job: ${result.error}`), result);
      giveUpSoon(result);
    });
  }
  const settle = (end: RunResult) => resolve(signal.aborted ? abortResult : end);
  // A job may return or throw for the program's shutdown, before the timer of its grace could run. The stopping program
  // may have closed the job's database, for example, and that is no failure of the job.
  const isInterrupted = () => stopping.aborted && graceMs === 0 && !isOwnEnd;
  // The process may stop after the job has ended only its schedule.
  const hasLaterStop = () => closing.aborted && HedgerowError.is(stopping.reason, "canceled");
  const call = async () => rejectGenerator("job", await job(scheduled));
  call().then(
    () => settle(isInterrupted() ? interruptedResult(stopping.reason) : { outcome: "ok" }),
    (error: unknown) => {
      // A job that has caused its own signal would do so in each attempt, and interrupted attempts have no limit.
      const isOwnSignal = isOwnEnd && abortResult?.outcome === "interrupted" && !hasLaterStop();
      if (isOwnSignal) resolve(failedResult(error));
      else settle(isInterrupted() ? interruptedResult(error) : failedResult(error));
    },
  );
  const end = await ended;
  for (const cleanUp of cleanUps) cleanUp();
  // Ends the work that the job has left running. The result is already decided.
  controller.abort(new HedgerowError("canceled", "the job has ended"));
  return end;
}

/** Milliseconds that a job keeps the schedule's lock after its signal has aborted: as long as other work under a lock gets at a stop. */
export const LINGER_MS = 5_000;

/**
 * Minimum grace of a job that ends its own schedule or closes its client. If that is its last step, it would otherwise
 * count as interrupted, and run again. No other job gets this time: one that returned early for the program's shutdown
 * would count as `ok`.
 */
export const MIN_GRACE_MS = 250;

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

function interruptedResult(reason: unknown): RunResult {
  return { outcome: "interrupted", error: messageOf(reason) };
}

/** The result of a job that has thrown. A job may throw any value. */
export function failedResult(thrown: unknown): RunResult {
  return { outcome: "failed", ...thrownFields(thrown) };
}

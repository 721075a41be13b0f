import { HedgerowError } from "../errors.ts";
import { sleep } from "../runtime/operation.ts";
import { callJob, type DeclaredJob } from "../portable/jobs/call-job.ts";
import { endRun } from "./end-run.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import { type StartedRun, type ScheduleParts, wallMs } from "./schedule-worker.ts";

/** Milliseconds between attempts to write the result of a run. */
const WRITE_RETRY_MS = 500;

/** A schedule whose job runs in this node's own process, not in a client. */
export interface LocalSchedule extends DeclaredJob {
  readonly definition: ScheduleDefinition;
  /** Aborts at the end of the node's stop, when it can no longer write a job's result to the database. */
  readonly shutdown: AbortSignal;
}

/**
 * Runs one attempt, which the caller has already stored as running. Records its result, and releases the schedule's
 * lock. If the job outlasts the node's stop, the lock is left to expire instead. Returns true if the result is stored
 * and the last scheduled time needs no further attempt.
 */
export async function runJob(
  parts: ScheduleParts,
  schedule: LocalSchedule,
  started: StartedRun,
): Promise<boolean> {
  const { runtime, rows, monitor } = parts;
  const { name } = schedule.definition;
  // A stopping node aborts the signal of each lock that its program holds, to interrupt the work under it.
  // `withoutWork` exempts this lock, since `Schedules.stop` ends the jobs itself and waits for them.
  await using held = started.held.withoutWork();
  const result = await callJob(runtime.clock, schedule, started);
  if (result === null) return false;
  if (result.isJobRunning) held.leaveToExpire("its job has not ended");
  const ended = endRun(started.state, result, wallMs(runtime.clock));
  monitor.onRunEnded(name, ended, result.stack);
  // Retry until the outcome is stored. Each try writes the same values, so a put that arrives late is harmless. The
  // database accepts the lock's fencing token until another process takes the lock, so the write can succeed even after
  // the lease has expired during an outage of the database.
  const write = { fence: { name: held.name, token: held.token } };
  while (!schedule.shutdown.aborted) {
    try {
      await rows.writeEnd(name, ended, write);
      return ended.progress.done;
    } catch (error) {
      if (HedgerowError.is(error, "fenced", "stopped")) return false;
      monitor.onCallFailed(name, error);
    }
    await sleep(runtime.clock, WRITE_RETRY_MS, schedule.shutdown).catch(() => {}); // the loop checks the signal
  }
  return false;
}

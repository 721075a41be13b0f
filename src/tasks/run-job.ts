import { HedgerowError, messageOf } from "../errors.ts";
import { onAbort } from "../runtime/abort.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { ScheduledJob, ScheduledRun } from "./api.ts";
import { endRun, LINGER_MS, type RunEnd, timedOutEnd } from "./run-end.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import { type BegunRun, type ScheduleParts, wallMs } from "./schedule-worker.ts";

/** Milliseconds between attempts to write the end of a run. */
const WRITE_AGAIN_MS = 500;

/** A schedule of this node's program. */
export interface LocalSchedule {
  readonly definition: ScheduleDefinition;
  readonly job: ScheduledJob;
  /** Aborts when the node stops, or the program ends the schedule. */
  readonly stopping: AbortSignal;
  /** Aborts when the node can write no more. */
  readonly shutdown: AbortSignal;
}

/** Calls the job of a begun attempt, records its end, and releases the schedule's lock. Returns whether the run is recorded as done. */
export async function runJob(
  parts: ScheduleParts,
  schedule: LocalSchedule,
  begun: BegunRun,
): Promise<boolean> {
  const { runtime, rows, monitor } = parts;
  const { name } = schedule.definition;
  await using held = begun.held;
  const end = await callJob(runtime.clock, schedule, begun);
  if (end === null) return false;
  const ended = endRun(begun.state, end, wallMs(runtime.clock));
  monitor.onRunEnded(name, ended);
  // Each repetition writes the same values, so a late put is harmless. The token is valid until the next take-over, so
  // an outcome survives an outage of the database that outlasts the lease.
  const write = { fence: { name: held.name, token: held.token } };
  while (!schedule.shutdown.aborted) {
    try {
      await rows.writeEnd(name, ended, write);
      return ended.progress.done;
    } catch (error) {
      if (HedgerowError.is(error, "fenced", "stopped")) return false;
      monitor.onCallFailed(name, error);
    }
    await sleep(runtime.clock, WRITE_AGAIN_MS, schedule.shutdown).catch(() => {}); // the loop checks the signal
  }
  return false;
}

/**
 * Resolves when the job has ended, or LINGER_MS after its signal has aborted. Returns null if the lock was lost first:
 * the next holder then records the attempt as crashed.
 */
async function callJob(
  clock: Clock,
  { definition: { timeoutMs, graceMs }, job, stopping }: LocalSchedule,
  { run, held }: BegunRun,
): Promise<RunEnd | null> {
  const controller = new AbortController();
  const { signal } = controller;
  const { promise: ended, resolve } = Promise.withResolvers<RunEnd | null>();
  using cleanUp = new DisposableStack();
  const after = (ms: number, run: () => void) =>
    cleanUp.adopt(clock.schedule(ms, run), (timer) => timer.cancel());
  /** The end for which the signal has aborted. */
  let abortedAs: RunEnd | null = null;
  const abort = (reason: unknown, end: RunEnd | null) => {
    if (signal.aborted) return;
    abortedAs = end;
    after(LINGER_MS, () => resolve(end));
    controller.abort(reason);
  };
  const interrupt = () =>
    abort(stopping.reason, { outcome: "interrupted", error: messageOf(stopping.reason) });
  const onStop = () => (graceMs === 0 ? interrupt() : after(graceMs, interrupt));
  const onLost = () => abort(held.signal.reason, null);
  cleanUp.defer(onAbort(held.signal, onLost));
  cleanUp.defer(onAbort(stopping, onStop));
  if (stopping.aborted) onStop();
  if (held.signal.aborted) onLost();
  if (timeoutMs !== null) {
    const end = timedOutEnd(timeoutMs);
    after(timeoutMs, () => abort(new HedgerowError("timeout", `scheduled job: ${end.error}`), end));
  }
  const settle = (end: RunEnd) => resolve(signal.aborted ? abortedAs : end);
  const scheduled: ScheduledRun = {
    time: new Date(run.time),
    attempt: run.attempt,
    name: held.name,
    token: held.token,
    // Compares the clock, so the signal is correct after a pause, before any timer has run.
    get signal() {
      if (held.signal.aborted) onLost();
      return signal;
    },
  };
  const call = async () => job(scheduled);
  call().then(
    () => settle({ outcome: "ok" }),
    (error: unknown) => settle({ outcome: "failed", error: thrownText(error) }),
  );
  return await ended;
}

/** A job may throw any value. */
function thrownText(thrown: unknown): string {
  const text: unknown = thrown instanceof Error ? messageOf(thrown) : thrown;
  return typeof text === "string" ? text : Bun.inspect(text, { compact: true });
}

import type { ScheduleRules } from "../../api/checks/schedules.ts";
import type { ClientAttempt } from "../../client/schedules/schedule-loop.ts";
import { LINGER_MS, type RunResult, timedOutResult } from "../../portable/jobs/call-job.ts";
import { timeText } from "../../rpc/timestamp.ts";
import { onAbort } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import { reapOrphans } from "../../runtime/processes.ts";
import type { CliContext } from "../context.ts";
import { awaitGroupEnd, killCommandOnExit, startCommand } from "../hold/child.ts";

export const CALLED = "hedgerow schedule";

/** Milliseconds after the command's exit within which this process may still get the signal that has ended the command. */
const STOP_NOTICE_MS = 100;

const STOPPED: RunResult = { outcome: "interrupted", error: `${CALLED} was stopped` };

/** Runs the command `argv` for an attempt, and returns how it ended; null if the attempt was lost first. */
export async function runAttempt(
  context: CliContext,
  { timeoutMs, graceMs }: ScheduleRules,
  argv: readonly string[],
  { run, held }: ClientAttempt,
): Promise<RunResult | null> {
  if (context.stop.aborted) return STOPPED;
  const variables = {
    HEDGEROW_RUN_TIME: timeText(run.time),
    HEDGEROW_RUN_ATTEMPT: String(run.attempt),
    HEDGEROW_LOCK_TOKEN: held.token,
  };
  /** Resolves when the command must end. */
  const mustEnd = Promise.withResolvers<RunResult | null>();
  void held.lost.then(() => mustEnd.resolve(null));
  // In its own process group, so Ctrl-C reaches the command only after the grace period.
  const child = startCommand(argv, { ...context.environment, ...variables }, true);
  if (child.problem !== undefined) return { outcome: "failed", error: child.problem };
  using cleanUp = new DisposableStack();
  const guard = killCommandOnExit(child.target, ["true"]);
  cleanUp.defer(() => guard?.end());
  cleanUp.defer(reapOrphans(guard === null ? [child.pid] : [child.pid, guard.pid]));
  const { clock } = context.runtime;
  const endAfter = (ms: number, end: RunResult) =>
    cleanUp.adopt(
      clock.schedule(ms, () => mustEnd.resolve(end)),
      (timer) => timer.cancel(),
    );
  if (timeoutMs !== null) endAfter(timeoutMs, timedOutResult(timeoutMs));
  cleanUp.defer(onAbort(context.stop, () => endAfter(graceMs, STOPPED)));
  const ended = await Promise.race([child.exited, mustEnd.promise]);
  if (typeof ended === "number") {
    // A service manager sends its signal to the command too, which may then exit with 0 and its work half done.
    await sleep(clock, STOP_NOTICE_MS);
    const wasSignaled = graceMs === 0 || ended > 128 || guard?.wasSignaled();
    if (context.stop.aborted && wasSignaled) return STOPPED;
    return ended === 0 ? { outcome: "ok" } : { outcome: "failed", error: `exit code ${ended}` };
  }
  child.signal("SIGTERM");
  await awaitGroupEnd(clock, child, LINGER_MS);
  return ended;
}

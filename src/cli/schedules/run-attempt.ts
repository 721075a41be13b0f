import { durationMs } from "@bufbuild/protobuf/wkt";
import { RemoteHold } from "../../client/claims/remote-hold.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { AcquireRunResponse, RunStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { timeText } from "../../http/api/timestamp.ts";
import { onAbort } from "../../runtime/abort.ts";
import { reapOrphans } from "../../runtime/processes.ts";
import { LINGER_MS, type RunEnd, timedOutEnd } from "../../tasks/run-end.ts";
import type { ScheduleDefinition } from "../../tasks/schedule-definition.ts";
import type { HedgerowClient } from "../client.ts";
import type { CliContext } from "../context.ts";
import { errorLine } from "../exit.ts";
import { awaitGroupEnd, killCommandOnExit, startCommand } from "../hold/child.ts";

export const CALLED = "hedgerow schedule";

/** Milliseconds for which the outcome is reported. */
const FINISH_TIMEOUT_MS = 10_000;
const STOPPED: RunEnd = { outcome: "interrupted", error: `${CALLED} was stopped` };

export interface CommandJob {
  readonly definition: ScheduleDefinition;
  /** Program and arguments. */
  readonly argv: readonly string[];
  readonly client: HedgerowClient;
}

/** Runs the command while the attempt's lease is renewed, and reports its outcome. One line explains any but `ok`. */
export async function runAttempt(
  context: CliContext,
  job: CommandJob,
  run: RunStatus,
  { token, lease }: Pick<AcquireRunResponse, "token" | "lease">,
): Promise<void> {
  const { client, definition } = job;
  const attempt = { name: definition.name, token };
  const time = timeText(run.time);
  const tell = (text: string) =>
    context.stderr.write(errorLine(CALLED, `run of ${time}, attempt ${run.attempt}: ${text}`));
  /** Resolves when the command must end; with null if the attempt is lost. */
  const mustEnd = Promise.withResolvers<RunEnd | null>();
  const renewals = new AbortController();
  const hold = new RemoteHold({
    clock: context.runtime.clock,
    forMs: lease === undefined ? 0 : durationMs(lease),
    signal: renewals.signal,
    async renew(timeoutMs) {
      const renewed = await client.renewRun(attempt, { timeoutMs }).catch((error: unknown) => {
        if (HedgerowError.is(error, "claim_lost")) mustEnd.resolve(null);
        throw error;
      });
      if (renewed.timedOut) mustEnd.resolve(timedOutEnd(definition.timeoutMs ?? 0));
      return renewed.lease;
    },
  });
  let end: RunEnd | null = null;
  if (await hold.confirmed()) {
    void hold.untilOver().then(() => mustEnd.resolve(null));
    const variables = {
      HEDGEROW_RUN_TIME: time,
      HEDGEROW_RUN_ATTEMPT: String(run.attempt),
      HEDGEROW_LOCK_TOKEN: token,
    };
    end = context.stop.aborted ? STOPPED : await runCommand(context, job, variables, mustEnd);
  }
  renewals.abort();
  if (end === null) return tell("lost: no node has confirmed it in time");
  if (end.outcome !== "ok") tell(`${end.outcome}: ${end.error}`);
  await client
    .finishRun(
      { ...attempt, outcome: end.outcome, error: end.error ?? "" },
      { timeoutMs: FINISH_TIMEOUT_MS },
    )
    .catch((error: unknown) => tell(`its outcome is not recorded: ${messageOf(error)}`));
}

async function runCommand(
  context: CliContext,
  { argv, definition: { timeoutMs, graceMs } }: CommandJob,
  variables: Readonly<Record<string, string>>,
  mustEnd: PromiseWithResolvers<RunEnd | null>,
): Promise<RunEnd | null> {
  // In its own process group, so Ctrl-C reaches the command only after the grace period.
  const child = startCommand(argv, { ...context.environment, ...variables }, true);
  if (child.problem !== undefined) return { outcome: "failed", error: child.problem };
  using cleanUp = new DisposableStack();
  const guard = killCommandOnExit(child.target, ["true"]);
  cleanUp.defer(() => guard?.end());
  cleanUp.defer(reapOrphans(guard === null ? [child.pid] : [child.pid, guard.pid]));
  const { clock } = context.runtime;
  const endAfter = (ms: number, end: RunEnd) =>
    cleanUp.adopt(
      clock.schedule(ms, () => mustEnd.resolve(end)),
      (timer) => timer.cancel(),
    );
  if (timeoutMs !== null) endAfter(timeoutMs, timedOutEnd(timeoutMs));
  cleanUp.defer(onAbort(context.stop, () => endAfter(graceMs, STOPPED)));
  const ended = await Promise.race([child.exited, mustEnd.promise]);
  if (ended === 0) return { outcome: "ok" };
  if (typeof ended === "number") {
    // A service manager sends its signal to the command, too.
    return context.stop.aborted && ended > 128
      ? STOPPED
      : { outcome: "failed", error: `exit code ${ended}` };
  }
  child.signal("SIGTERM");
  await awaitGroupEnd(clock, child, LINGER_MS);
  return ended;
}

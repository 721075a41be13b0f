import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { ScheduleRules } from "../../api/checks/schedules.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { AcquireRunResponse, RunStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RunResult } from "../../portable/jobs/call-job.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import { truncate } from "../../runtime/truncate.ts";
import type { HedgerowClient } from "../api.ts";
import { CancelableWait } from "../claims/cancelable-wait.ts";
import { ClientClaim, type Grant } from "../lease/client-claim.ts";
import type { Renewer } from "../lease/renewer.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { POLL_TIMEOUT_MS, RETRY_MS } from "./limits.ts";
import type { SharedRuns } from "./shared-runs.ts";
import type { WantedSchedule } from "./shared-waits.ts";

// A node grants an attempt to this process, together with the schedule's lock. The attempt is confirmed once the lock's
// lease is known to hold: the grant came quickly, or a renewal has succeeded. It is lost if the lock expires or gets
// another holder.

/** Timeout of the calls that do not wait, in milliseconds: the default of all calls. */
const CALL_TIMEOUT_MS = 10_000;

const NOT_CALLED: RunResult = {
  outcome: "interrupted",
  error: "the schedule ended before the job began",
};

/** An attempt that this process must run. */
export interface ClientAttempt {
  readonly run: RunStatus;
  /** The schedule's lock. The job can fence its writes with the name and token. */
  readonly held: ClientClaim & { readonly name: string; readonly token: string };
}

export interface ScheduleLoopOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly client: HedgerowClient;
  /** The client for renewing the lock and canceling a wait. Its calls must not outlast their timeout. */
  readonly holding: HedgerowClient;
  readonly renewer: Renewer;
  readonly rules: ScheduleRules;
  readonly cron: string;
  /** Empty if the zone is the process's own, and has no name. */
  readonly timeZone: string;
  /** Whether the program has given no zone, so a stored one stays. */
  readonly isProcessZone: boolean;
  /** Name of this process. The nodes store it with each attempt, to show where the job ran. */
  readonly worker: string;
  /** Ends the loop after the current attempt. */
  readonly signal: AbortSignal;
  /** The requests that all schedules of a client share. Default: the process has only this schedule. */
  readonly shared?: SharedRuns;
  /** Runs the job. Returns null if the attempt was lost first. Never rejects. */
  runJob(attempt: ClientAttempt): Promise<RunResult | null>;
  /** Called with a line about an attempt that did not end as `ok`, or whose outcome is not recorded. */
  onProblem(run: RunStatus, problem: string, end?: RunResult): void;
  /**
   * Called if a process that started later has declared the same schedule with another cron expression or time zone.
   * The argument names those, and they apply instead of this loop's.
   */
  onOverruled(declared: string): void;
  /** Called after each request whose expression a node has accepted. */
  onAccepted?(): void;
  /** Called before a failed request for an attempt is repeated. */
  onRetry(error: HedgerowError): void;
}

type RunReport = Parameters<HedgerowClient["finishRun"]>[0];

/** An attempt that a node has given to this process. */
export interface StartedAttempt {
  readonly run: RunStatus;
  readonly token: string;
  readonly held: ClientAttempt["held"];
}

/**
 * What a loop knows from its last `AcquireRun`. That decides how it gets its next attempt.
 *
 * - "new": no node has responded yet. The loop asks for an immediate response, so the program learns at once of a
 *   mistake such as an invalid cron expression.
 * - "undeclared": the node has not stored the cron expression yet.
 *   The loop waits in an `AcquireRun` of its own, since the shared request `AwaitRuns` would not return that error.
 * - "idle": the last call returned no attempt, or a confirmed one. The loop waits until the schedule is due.
 * - "unsure": the last call has failed, or its attempt was not confirmed. A node may have begun an attempt for this
 *   process, which `AwaitRuns` would not report. So the loop calls `AcquireRun` at once.
 */
type LoopState = "new" | "undeclared" | "idle" | "unsure";

/** Polls the nodes for the attempts of a schedule, renews each while its job runs, and reports its outcome. */
export class ScheduleLoop {
  #state: LoopState = "new";
  /**
   * The id that each `AcquireRun` carries. It changes only when a job starts, so after a lost response the node gives
   * this loop the same attempt again.
   */
  #acquisitionId: string;
  /** The expression and zone that `onOverruled` has reported last. */
  #overruledBy = "";
  readonly #schedule: WantedSchedule;

  constructor(private readonly options: ScheduleLoopOptions) {
    const { random, rules, cron, timeZone, isProcessZone, worker } = options;
    const { name, attempts, retries, catchUp } = rules;
    const timeout = rules.timeoutMs === null ? undefined : durationFromMs(rules.timeoutMs);
    this.#schedule = {
      name,
      cron,
      timeZone,
      isProcessZone,
      attempts,
      retries,
      timeout,
      catchUp,
      worker,
    };
    this.#acquisitionId = random.id();
  }

  /**
   * Tells a node of the schedule, and does not wait for its next time. Returns an attempt if one was already due, which
   * the caller must pass to `run`. Throws the call's error.
   */
  async declare(): Promise<StartedAttempt | null> {
    return await this.#ask();
  }

  /** Runs `first` and then each further attempt, until the signal aborts. Retries after every failure. */
  async run(first: StartedAttempt | null): Promise<void> {
    const { clock, signal, onRetry } = this.options;
    let started = first;
    for (;;) {
      if (started !== null) await this.#attempt(started);
      if (signal.aborted) return;
      try {
        started = await this.#awaitAttempt();
      } catch (error) {
        if (signal.aborted) return;
        started = null;
        onRetry(HedgerowError.from(error));
        await sleep(clock, RETRY_MS, signal).catch(() => {}); // the loop checks the signal
      }
    }
  }

  /** Waits for the schedule's next attempt. Returns null if the wait has ended without a confirmed attempt. */
  async #awaitAttempt(): Promise<StartedAttempt | null> {
    const { shared, signal } = this.options;
    if (this.#state === "new") return await this.#ask();
    if (this.#state === "undeclared" || shared === undefined)
      return await this.#acquire({}, POLL_TIMEOUT_MS);
    const isIdle = this.#state === "idle";
    const isRefused = isIdle && (await shared.waits.untilDue(this.#schedule, signal)) === "refused";
    // Also after a refusal the limited call comes first. If it fails too, thousands of waits would only open connections.
    const started = await this.#ask();
    if (started !== null || !isRefused || signal.aborted) return started;
    return await this.#acquire({}, POLL_TIMEOUT_MS);
  }

  /**
   * Asks a node for an attempt that is due now. If the client has too many such calls in progress, waits for one to
   * end.
   */
  #ask(): Promise<StartedAttempt | null> {
    const { shared, signal } = this.options;
    const acquire = () => this.#acquire({ wait: {} }, CALL_TIMEOUT_MS);
    return shared === undefined ? acquire() : shared.start(signal, acquire);
  }

  /** Calls `AcquireRun`, and confirms its attempt. Only this method changes `#state`. */
  async #acquire(waiting: { wait?: object }, timeoutMs: number): Promise<StartedAttempt | null> {
    const { clock, random, client, holding, signal, onOverruled } = this.options;
    const waitId = random.id();
    const ids = { waitId, acquisitionId: this.#acquisitionId };
    const wasDeclared = this.#state === "idle" || this.#state === "unsure";
    const request = { ...this.#schedule, ...waiting, ...ids, declared: wasDeclared };
    if (wasDeclared) this.#state = "unsure"; // in case the call throws
    const sentAt = clock.now();
    let response: AcquireRunResponse;
    {
      // If the signal aborts, ask the node to end the wait, and still read the response. The node may just have granted
      // an attempt, which would count as crashed if this process never reported its outcome.
      using wait = new CancelableWait(clock, holding, waitId, signal);
      response = await client.acquireRun(request, { signal: wait.signal, timeoutMs });
    }
    const { declared, overruledBy, run } = response;
    if (declared) this.options.onAccepted?.();
    if (overruledBy !== this.#overruledBy && overruledBy !== "") onOverruled(overruledBy);
    this.#overruledBy = overruledBy;
    const started = run === undefined ? null : await this.#confirm(run, response, sentAt);
    const isUnconfirmed = run !== undefined && started === null;
    if (declared) this.#state = isUnconfirmed ? "unsure" : "idle";
    else this.#state = "undeclared";
    return started;
  }

  async #attempt({ run, token, held }: StartedAttempt): Promise<void> {
    const { random, rules, signal, runJob, onProblem } = this.options;
    this.#acquisitionId = random.id();
    const end = signal.aborted ? NOT_CALLED : await runJob({ run, held });
    if (end === null) return onProblem(run, lossText(held.signal.reason));
    if (end.isJobRunning) {
      // Report no outcome. `FinishRun` would release the lock, and the next attempt could begin while this job still
      // runs.
      held.leaveToExpire("its job has not ended");
      return onProblem(run, "left to expire: end the job when its signal aborts");
    }
    if (end.outcome !== "ok") onProblem(run, `${end.outcome}: ${end.error}`, end);
    const outcome = {
      outcome: end.outcome,
      error: truncate(end.error ?? "", 1_000),
    };
    const request = { name: rules.name, token, ownTimer: true, ...outcome };
    await this.#report(request, held).catch((error: unknown) =>
      onProblem(run, `its outcome is not recorded: ${messageOf(error)}`),
    );
    await held.release();
  }

  /**
   * Reports the job's outcome, and retries through an outage until the schedule ends. Without the report, the attempt
   * would count as crashed, and the job would run again.
   */
  async #report(request: RunReport, held: ClientClaim): Promise<void> {
    const { clock, client, shared, signal, onRetry } = this.options;
    const finish = async () => {
      // Once the schedule has ended, do not report a lost attempt. In an outage, thousands of such reports would time
      // out one after another, and delay the client's close by minutes.
      if (shared !== undefined && signal.aborted && !held.held) throw held.signal.reason;
      await client.finishRun(request, { timeoutMs: CALL_TIMEOUT_MS });
    };
    for (;;) {
      try {
        return await (shared?.finish(finish) ?? finish());
      } catch (error) {
        const failure = HedgerowError.from(error);
        if (signal.aborted || !mayRepeat(failure, "idempotent")) throw error;
        onRetry(failure);
        await sleep(clock, RETRY_MS, signal).catch(() => {}); // after an abort the loop tries once more
      }
    }
  }

  /** Starts to renew the attempt's lock, and waits until the attempt is confirmed. Returns null if it is lost first. */
  async #confirm(
    run: RunStatus,
    { lock, token, lease }: AcquireRunResponse,
    sentAt: number,
  ): Promise<StartedAttempt | null> {
    const { renewer, holding, shared, rules, onProblem } = this.options;
    const { name } = rules;
    const what = `the attempt of schedule ${JSON.stringify(name)}`;
    const renewal = { name, token, ownTimer: true };
    const grant: Grant = {
      id: token,
      lease,
      sentAt,
      renew: async (call) => (await holding.renewRun(renewal, call)).lease,
      shared: shared && { kind: "attempt", renewals: shared.renewals, item: renewal },
      release: async () => {}, // `FinishRun` releases the lock
    };
    try {
      const claim = await ClientClaim.confirm(renewer, { what }, grant);
      return { run, token, held: Object.assign(claim, { name: lock, token }) };
    } catch (error) {
      onProblem(run, lossText(error));
      return null;
    }
  }
}

function lossText(reason: unknown): string {
  const { facts, message } = HedgerowError.from(reason);
  return `lost: ${facts?.why ?? message}`;
}

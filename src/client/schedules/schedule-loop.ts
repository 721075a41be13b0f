import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { isExtendedCron } from "../../api/checks/cron-expression.ts";
import type { ScheduleRules } from "../../api/checks/schedules.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { AcquireRunResponse, RunStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { blockedText } from "../../portable/block-meter.ts";
import type { RunResult } from "../../portable/call-job.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";
import { CancelableWait } from "../claims/cancelable-wait.ts";
import { ClientClaim } from "../lease/client-claim.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { POLL_TIMEOUT_MS, RETRY_MS } from "./limits.ts";
import type { RunRenewer } from "./shared-renewals.ts";
import type { SharedRuns } from "./shared-runs.ts";
import type { WantedSchedule } from "./shared-waits.ts";

/** Timeout of the calls that do not wait, in milliseconds: the default of all calls. */
const CALL_TIMEOUT_MS = 10_000;

const NOT_CALLED: RunResult = {
  outcome: "interrupted",
  error: "the schedule ended before the job began",
};

/** An attempt that this process must run. */
export interface ClientAttempt {
  readonly run: RunStatus;
  /** The schedule's lock, for fences. */
  readonly held: ClientClaim & { readonly name: string; readonly token: string };
}

export interface ScheduleLoopOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly client: HedgerowClient;
  /** For renewals. Its calls must not outlast their timeout. */
  readonly holding: HedgerowClient;
  readonly rules: ScheduleRules;
  readonly cron: string;
  readonly timeZone: string;
  /** Name of this process in the history. */
  readonly worker: string;
  /** Ends the loop after the current attempt. */
  readonly signal: AbortSignal;
  /** The requests that all schedules of a client share. Default: the process has only this schedule. */
  readonly shared?: SharedRuns;
  /** Runs the job. Returns null if the attempt was lost first. Never rejects. */
  runJob(attempt: ClientAttempt): Promise<RunResult | null>;
  /** Called with a line about an attempt that did not end as `ok`, or whose outcome is not recorded. */
  onProblem(run: RunStatus, problem: string, end?: RunResult): void;
  /** Called with the expression and zone of a process that started later, which apply instead. */
  onOverruled(declared: string): void;
  /** Called before a failed request for an attempt is repeated. */
  onRetry(error: HedgerowError): void;
}

type RunReport = Parameters<HedgerowClient["finishRun"]>[0];

/** An attempt that a node has given to this process. */
interface StartedAttempt {
  readonly run: RunStatus;
  readonly token: string;
  readonly held: ClientAttempt["held"];
  /** The cause to report if the attempt is lost. */
  readonly lossCause: () => string;
}

/** Polls the nodes for the attempts of a schedule, renews each while its job runs, and reports its outcome. */
export class ScheduleLoop {
  #overruledBy = "";
  #declared = false;
  /** Whether the last response lacked `declared`. Only a call that waits then gets the reason. */
  #isRefused = false;
  /** Whether the last call has failed, or its attempt was not confirmed. The next call may get that attempt. */
  #mustAsk = true;
  #acquisitionId: string;
  #started: StartedAttempt | null = null;
  readonly #schedule: WantedSchedule;

  constructor(private readonly options: ScheduleLoopOptions) {
    const { random, rules, cron, timeZone, worker } = options;
    const { name, attempts, retries, catchUp } = rules;
    const timeout = rules.timeoutMs === null ? undefined : durationFromMs(rules.timeoutMs);
    this.#schedule = { name, cron, timeZone, attempts, retries, timeout, catchUp, worker };
    this.#acquisitionId = random.id();
  }

  /** Declares the schedule without a wait. Call `run` next, since an attempt may have started. Throws the call's error. */
  async declare(): Promise<void> {
    try {
      await this.#ask();
    } catch (error) {
      const olderNode = this.#olderNodeError(error);
      if (olderNode === null) throw error;
      this.options.onRetry(olderNode);
    }
  }

  /** Runs attempts until the signal aborts. Outlasts all failures. */
  async run(): Promise<void> {
    const { clock, signal, onRetry } = this.options;
    for (;;) {
      const started = this.#started;
      this.#started = null;
      if (started !== null) await this.#attempt(started);
      if (signal.aborted) return;
      try {
        await this.#awaitAttempt();
      } catch (error) {
        if (signal.aborted) return;
        onRetry(this.#olderNodeError(error) ?? HedgerowError.from(error));
        await sleep(clock, RETRY_MS, signal).catch(() => {}); // the loop checks the signal
      }
    }
  }

  /** `not_supported` if a node has refused a valid expression that its release lacks; else null. An update ends that. */
  #olderNodeError(cause: unknown): HedgerowError | null {
    if (!HedgerowError.is(cause) || cause.reason !== "unknown_cron_form") return null;
    if (!isExtendedCron(this.options.cron)) return null;
    const message = "@every and L need nodes of release 0.6.0: update the nodes";
    return new HedgerowError("not_supported", message, { cause });
  }

  async #awaitAttempt(): Promise<void> {
    const { shared, signal } = this.options;
    if (!shared?.sharesWaits || this.#isRefused) return await this.#poll({}, POLL_TIMEOUT_MS);
    if (!this.#mustAsk) await shared.waits.untilDue(this.#schedule, signal);
    await this.#ask();
  }

  /** Asks for an attempt without a wait. */
  #ask(): Promise<void> {
    const { shared, signal } = this.options;
    const poll = () => this.#poll({ wait: {} }, CALL_TIMEOUT_MS);
    return shared === undefined ? poll() : shared.start(signal, poll);
  }

  async #poll(waiting: { wait?: object }, timeoutMs: number): Promise<void> {
    const { clock, random, client, holding, signal, onOverruled } = this.options;
    const waitId = random.id();
    const ids = { waitId, acquisitionId: this.#acquisitionId };
    const request = { ...this.#schedule, ...waiting, ...ids, declared: this.#declared };
    this.#mustAsk = true;
    const sentAt = clock.now();
    let response: AcquireRunResponse;
    {
      // The response may bring an attempt, which would count as crashed unless it is reported.
      using wait = new CancelableWait(clock, holding, waitId, signal);
      response = await client.acquireRun(request, { signal: wait.signal, timeoutMs });
    }
    const { declared, overruledBy, run } = response;
    if (overruledBy !== this.#overruledBy && overruledBy !== "") onOverruled(overruledBy);
    this.#overruledBy = overruledBy;
    this.#declared = declared;
    this.#isRefused = !declared;
    if (run !== undefined) this.#started = await this.#confirm(run, response, sentAt);
    this.#mustAsk = run !== undefined && this.#started === null;
  }

  async #attempt({ run, token, held, lossCause }: StartedAttempt): Promise<void> {
    const { random, rules, signal, runJob, onProblem } = this.options;
    this.#acquisitionId = random.id();
    const end = signal.aborted ? NOT_CALLED : await runJob({ run, held });
    if (end === null) return onProblem(run, `lost: ${lossCause()}`);
    if (end.isJobRunning) {
      // FinishRun would release the lock, and the next attempt would begin beside the job.
      held.leaveToExpire("its job has not ended");
      return onProblem(run, "left to expire: end the job when its signal aborts");
    }
    if (end.outcome !== "ok") onProblem(run, `${end.outcome}: ${end.error}`, end);
    const outcome = {
      outcome: end.outcome,
      error: end.error?.slice(0, 1_000).toWellFormed() ?? "",
    };
    const request = { name: rules.name, token, ownTimer: true, ...outcome };
    await this.#report(request, held).catch((error: unknown) =>
      onProblem(run, `its outcome is not recorded: ${messageOf(error)}`),
    );
    await held.release();
  }

  /** Retries through an outage until the schedule ends, since a job without an outcome runs again. */
  async #report(request: RunReport, held: ClientClaim): Promise<void> {
    const { clock, client, shared, signal, onRetry } = this.options;
    const finish = async () => {
      // In an outage each call takes its whole timeout, so thousands in turn would delay `close` by minutes.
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
        await sleep(clock, RETRY_MS, signal).catch(() => {}); // a stop allows one more call
      }
    }
  }

  /** Returns null if the attempt is lost before a node has confirmed it. */
  async #confirm(
    run: RunStatus,
    { lock, token, lease }: AcquireRunResponse,
    sentAt: number,
  ): Promise<StartedAttempt | null> {
    const { clock, holding, shared, rules, onProblem } = this.options;
    const { name } = rules;
    const what = `the attempt of schedule ${JSON.stringify(name)}`;
    let lossCause = "no node has confirmed it in time";
    const onBlocked = (blockedMs: number) => (lossCause = blockedText(blockedMs));
    const renewal = { name, token, ownTimer: true };
    const alone: RunRenewer = {
      renew: async (call) => (await holding.renewRun(renewal, call)).lease,
    };
    const renewer = shared?.renewals.add(renewal, alone) ?? alone;
    try {
      const claim = await ClientClaim.confirm(
        { clock, what, onUnreleased: () => {}, onBlocked },
        // FinishRun releases the lock.
        { ...renewer, id: token, lease, sentAt, release: async () => {} },
      );
      void claim.ended.then(() => shared?.renewals.remove());
      const held = Object.assign(claim, { name: lock, token });
      return { run, token, held, lossCause: () => lossCause };
    } catch {
      shared?.renewals.remove();
      onProblem(run, `lost: ${lossCause}`);
      return null;
    }
  }
}

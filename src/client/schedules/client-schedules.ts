import { declaredTwiceError, scheduleRules } from "../../api/checks/schedules.ts";
import { errorFields, HedgerowError, usageError } from "../../errors.ts";
import { timeText } from "../../rpc/timestamp.ts";
import type { Logger } from "../../observe/logger.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import type { DeclaredSchedule, ScheduledJob, ScheduleOptions } from "../../api/schedules.ts";
import { callJob } from "../../portable/jobs/call-job.ts";
import type { ProgramWaits } from "../../portable/work/program-waits.ts";
import type { ProgramWork } from "../../portable/work/program-work.ts";
import { ScheduleDeclaration } from "../../portable/jobs/schedule-declaration.ts";
import { parseCron } from "../../api/checks/cron-expression.ts";
import type { HedgerowClient } from "../api.ts";
import type { Platform } from "../connect-options.ts";
import { runFromWire } from "../cluster/from-wire.ts";
import type { Renewer } from "../lease/renewer.ts";
import type { Calls } from "../transport/calls.ts";
import { withFix } from "../transport/connection.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { ScheduleLoop, type StartedAttempt } from "./schedule-loop.ts";
import { SharedRuns } from "./shared-runs.ts";

const CANNOT_RUN = "a schedule cannot run: trying again";

export interface ClientSchedulesOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly calls: Calls;
  readonly client: HedgerowClient;
  readonly holding: HedgerowClient;
  readonly renewer: Renewer;
  readonly worker: string;
  readonly processZone: Platform["processZone"];
  readonly logger: Logger;
  readonly warner: RateLimitedWarner;
  readonly waits: ProgramWaits;
  readonly work: ProgramWork;
}

interface RunningLoop {
  readonly graceMs: number;
  readonly running: Promise<void>;
}

/**
 * The schedules whose jobs this client runs. A `ScheduleLoop` runs each. A schedule's first `AcquireRun` call declares
 * it, which tells the cluster its name and cron expression.
 */
export class ClientSchedules {
  /** The loops by the controller that ends each. */
  readonly #loops = new Map<AbortController, RunningLoop>();
  /** The names of the schedules. An ended schedule does not count, even while its last job runs. */
  readonly #names = new Set<string>();
  /** The zones that are known to be valid. Checking a zone creates a formatter, which is slow. */
  readonly #zones = new Set<string>();
  readonly #shared: SharedRuns;
  readonly #closing = new AbortController();
  /** Number of schedules whose first `AcquireRun` has not ended. */
  #declaring = 0;
  /** The promise that `declared` returns, while first `AcquireRun` calls are in progress; else null. */
  #declared: PromiseWithResolvers<void> | null = null;

  constructor(private readonly options: ClientSchedulesOptions) {
    this.#shared = new SharedRuns({
      ...options,
      onRetry: (error) => options.warner.warn("schedule", CANNOT_RUN, errorFields(withFix(error))),
    });
  }

  /** The longest time for which a schedule lets its running job go on when the client closes; 0 without schedules. */
  get graceMs(): number {
    return [...this.#loops.values()].reduce(
      (longest, { graceMs }) => Math.max(longest, graceMs),
      0,
    );
  }

  /** The returned function ends the schedule. Throws `invalid_argument` or `too_large`. */
  add(
    name: string,
    cron: string,
    job: ScheduledJob,
    options: ScheduleOptions = {},
  ): DeclaredSchedule {
    const { clock, logger, warner, waits, work } = this.options;
    const rules = scheduleRules(name, options);
    const { text } = parseCron(cron);
    const isProcessZone = options.timeZone === undefined;
    const timeZone = options.timeZone ?? this.#processZone();
    if (!isProcessZone && !this.#isZone(timeZone)) {
      const problem = `schedule: ${JSON.stringify(timeZone)} is not a time zone`;
      throw usageError(`${problem}: give an IANA name, such as "Europe/Berlin"`);
    }
    if (this.#names.has(name)) throw declaredTwiceError(name);
    const end = new AbortController();
    const declaration = new ScheduleDeclaration(end);
    this.#names.add(name);
    onAbort(end.signal, () => this.#names.delete(name));
    const local = {
      definition: rules,
      job,
      stopping: end.signal,
      closing: this.#closing.signal,
      waits,
      work,
    };
    const onRetry = (error: unknown) => {
      const fields = { schedule: name, ...errorFields(withFix(error)) };
      if (HedgerowError.is(error, "invalid_argument", "conflict")) {
        logger.error("the schedule was refused, and does not run", fields);
        declaration.refuse(error);
      } else {
        warner.warn("schedule", CANNOT_RUN, fields);
      }
    };
    const loop = new ScheduleLoop({
      ...this.options,
      rules,
      cron: text,
      timeZone,
      isProcessZone,
      signal: end.signal,
      shared: this.#shared,
      onRetry,
      onAccepted: () => declaration.accept(),
      runJob({ run, held }) {
        const time = runFromWire(run).time.getTime();
        return callJob(clock, local, { run: { time, attempt: run.attempt }, held });
      },
      onProblem({ time, attempt }, error, end) {
        const fields = { schedule: name, due: timeText(time), attempt, error };
        const stack = end?.stack;
        // A planned stop, as in each rollout, is no error.
        const level = end?.outcome === "interrupted" ? "warn" : "error";
        logger[level]("a scheduled job did not end well", { ...fields, ...(stack && { stack }) });
      },
      onOverruled(declared) {
        const message = "a process that started later has declared other times: following it";
        logger.warn(message, { schedule: name, declared });
      },
    });
    const declaring = this.#declare(loop, (error) => end.signal.aborted || onRetry(error));
    const running = declaring
      .then((first) => loop.run(first))
      .finally(() => this.#loops.delete(end));
    this.#loops.set(end, { graceMs: rules.graceMs, running });
    return declaration.handle;
  }

  /**
   * Resolves when the first `AcquireRun` of each schedule has ended, or one of them has failed with a temporary error.
   * The client's calls that read or control schedules wait for this, or they could miss a schedule that the program has
   * just declared.
   */
  declared(): Promise<void> {
    return this.#declared?.promise ?? Promise.resolve();
  }

  /** Ends all schedules. Resolves when their jobs have ended, and the outcomes are reported. */
  async stop(reason: HedgerowError): Promise<void> {
    this.#closing.abort(reason);
    for (const end of this.#loops.keys()) end.abort(reason);
    await Promise.all(Array.from(this.#loops.values(), ({ running }) => running));
  }

  async #declare(
    loop: ScheduleLoop,
    onFailure: (error: unknown) => void,
  ): Promise<StartedAttempt | null> {
    this.#declaring++;
    this.#declared ??= Promise.withResolvers();
    let isOutage = false;
    try {
      return await loop.declare();
    } catch (error) {
      onFailure(error);
      isOutage = HedgerowError.is(error) && mayRepeat(error, "read");
      return null;
    } finally {
      // In an outage, resolve `declared` at the first failure. Only 32 declarations run at once, so waiting until
      // thousands have timed out would take very long.
      if (--this.#declaring === 0 || isOutage) {
        this.#declared?.resolve();
        this.#declared = null;
      }
    }
  }

  #isZone(timeZone: string): boolean {
    if (!this.#zones.has(timeZone) && isZone(timeZone)) this.#zones.add(timeZone);
    return this.#zones.has(timeZone);
  }

  /** Empty if the zone of the process has no name. */
  #processZone(): string {
    return this.options.processZone(runtimeZone(), (name) => this.#isZone(name)) ?? "";
  }
}

function isZone(timeZone: string): boolean {
  try {
    new Intl.DateTimeFormat("en", { timeZone });
    return true;
  } catch {
    return false;
  }
}

/** Returns the name of the runtime's time zone, or "UTC" if it has none. */
function runtimeZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return timeZone === undefined || timeZone === "Etc/Unknown" ? "UTC" : timeZone;
}

import { scheduleRules, unnamedZoneWarning } from "../../api/checks/schedules.ts";
import { errorFields, HedgerowError, usageError } from "../../errors.ts";
import { timeText } from "../../rpc/timestamp.ts";
import type { Logger } from "../../observe/logger.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import type { ScheduledJob, ScheduleOptions } from "../../api/schedules.ts";
import { callJob } from "../../portable/call-job.ts";
import { parseCron } from "../../api/checks/cron-expression.ts";
import type { HedgerowClient } from "../api.ts";
import type { Platform } from "../connect-options.ts";
import { withFix } from "../transport/connection.ts";
import { runFromWire } from "./from-wire.ts";
import { ScheduleLoop } from "./schedule-loop.ts";

const DECLARED_TWICE =
  "a schedule is declared twice in this client, and either job may run: give each job its own name";

export interface ClientSchedulesOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly client: HedgerowClient;
  readonly holding: HedgerowClient;
  readonly worker: string;
  readonly processZone: Platform["processZone"];
  readonly logger: Logger;
  readonly warner: RateLimitedWarner;
}

interface RunningLoop {
  readonly name: string;
  readonly graceMs: number;
  readonly running: Promise<void>;
}

/** The schedules that a client's program declares. A `ScheduleLoop` runs each. */
export class ClientSchedules {
  /** The loops by the controller that ends each. */
  readonly #loops = new Map<AbortController, RunningLoop>();
  #declaring = Promise.resolve();

  constructor(private readonly options: ClientSchedulesOptions) {}

  /** The longest `graceMs` of the schedules; 0 without any. */
  get graceMs(): number {
    return Math.max(0, ...Array.from(this.#loops.values(), ({ graceMs }) => graceMs));
  }

  /** The returned function ends the schedule. Throws `invalid_argument` or `too_large`. */
  add(name: string, cron: string, job: ScheduledJob, options: ScheduleOptions = {}): () => void {
    const { clock, logger, warner } = this.options;
    const rules = scheduleRules(name, options);
    const { text, warnings } = parseCron(cron);
    for (const warning of warnings) logger.warn(warning, { schedule: name });
    const timeZone = options.timeZone ?? this.#defaultZone(name);
    if (!isZone(timeZone)) {
      const problem = `schedule: ${JSON.stringify(timeZone)} is not a time zone`;
      throw usageError(`${problem}: give an IANA name, such as "Europe/Berlin"`);
    }
    if (this.#isDeclared(name)) logger.warn(DECLARED_TWICE, { schedule: name });
    const end = new AbortController();
    const local = { definition: rules, job, stopping: end.signal };
    const onRetry = (error: unknown) => {
      const fields = { schedule: name, ...errorFields(withFix(error)) };
      if (HedgerowError.is(error, "invalid_argument", "conflict")) {
        logger.error("the schedule was refused, and does not run", fields);
        end.abort(error);
      } else {
        warner.warn("schedule", "a schedule cannot run: trying again", fields);
      }
    };
    const loop = new ScheduleLoop({
      ...this.options,
      rules,
      cron: text,
      timeZone,
      signal: end.signal,
      onRetry,
      runJob({ run, held }) {
        const time = runFromWire(run).time.getTime();
        return callJob(clock, local, { run: { time, attempt: run.attempt }, held });
      },
      onProblem({ time, attempt }, error, stack) {
        const fields = { schedule: name, due: timeText(time), attempt, error };
        logger.error("a scheduled job did not end well", { ...fields, ...(stack && { stack }) });
      },
      onOverruled(declared) {
        const message = "a process that started later has declared other times: following it";
        logger.warn(message, { schedule: name, declared });
      },
    });
    const declaring = loop
      .declare()
      .catch((error: unknown) => end.signal.aborted || onRetry(error));
    this.#declaring = Promise.all([this.#declaring, declaring]).then(() => {});
    const running = declaring.then(() => loop.run()).finally(() => this.#loops.delete(end));
    this.#loops.set(end, { name, graceMs: rules.graceMs, running });
    return () => end.abort(new HedgerowError("canceled", "the program has ended the schedule"));
  }

  /** Resolves when the first call of each schedule has ended. So a program finds the schedules that it has declared. */
  declared(): Promise<void> {
    return this.#declaring;
  }

  /** Ends all schedules. Resolves when their jobs have ended, and the outcomes are reported. */
  async stop(reason: HedgerowError): Promise<void> {
    for (const end of this.#loops.keys()) end.abort(reason);
    await Promise.all(Array.from(this.#loops.values(), ({ running }) => running));
  }

  /** Whether this client runs a schedule with this name. The last job of an ended schedule does not count. */
  #isDeclared(name: string): boolean {
    return [...this.#loops].some(([end, loop]) => loop.name === name && !end.signal.aborted);
  }

  #defaultZone(schedule: string): string {
    const { processZone, logger } = this.options;
    const fallback = runtimeZone();
    const zone = processZone(fallback, isZone);
    if (zone === null) logger.warn(unnamedZoneWarning(fallback), { schedule });
    return zone ?? fallback;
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

/** A runtime whose zone has no name counts in UTC. */
function runtimeZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return timeZone === undefined || timeZone === "Etc/Unknown" ? "UTC" : timeZone;
}

import { SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import { errorFields } from "../errors.ts";
import type { LogFields, Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Clock } from "../runtime/runtime.ts";
import { isUnanswered } from "../store/outage-logger.ts";
import type { RunOutcome } from "../api/schedules.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import type { ScheduleNotice, SchedulePlan } from "./schedule-plan.ts";
import type { ScheduleState, StoredRun } from "./schedule-state.ts";
import type { SharedSchedules } from "./shared-schedules.ts";
import { outdatedZoneWarning } from "./zone-rules.ts";

/** Maximum schedules whose statistics are kept in memory. Clients may create any number of schedules. */
const MAX_SCHEDULES = 10_000;

/** The node warns once if the schedules have more series than this in a Prometheus scrape. */
const MANY_SERIES = 1_000;

const MESSAGES: Partial<Record<RunOutcome, string>> = {
  failed: "scheduled job failed",
  timed_out: "scheduled job timed out",
  given_up: "scheduled job was given up",
};

/** This node's statistics of a schedule. Times are milliseconds since the epoch. */
export interface ScheduleStats extends Pick<ScheduleState, "lastSuccess" | "lastFailure"> {
  /** How many entries with each outcome this node has added to the schedule's list of past runs. */
  readonly outcomes: Partial<Record<RunOutcome, number>>;
}

/** Logs the events of schedules, and counts them for metrics. */
export class ScheduleMonitor {
  readonly stats: Map<string, ScheduleStats> = new RecentMap(MAX_SCHEDULES);
  /** The outcomes of all schedules. Unlike a sum of `stats`, they do not fall when a schedule is deleted. */
  readonly totals: ScheduleStats["outcomes"] = {};
  readonly #warner: RateLimitedWarner;
  #hasWarnedOfSeries = false;

  constructor(
    clock: Clock,
    private readonly logger: Logger,
    private readonly shared: Pick<SharedSchedules, "check">,
  ) {
    this.#warner = new RateLimitedWarner(clock, logger);
  }

  onDeclared({ name, timetable, mistakes }: ScheduleDefinition): void {
    for (const warning of [...mistakes, outdatedZoneWarning(timetable.timeZone)])
      if (warning !== null) this.log(name, ["warn", warning, {}]);
  }

  /** Called whenever a schedule's stored state was read or written. */
  onState(name: string, state: ScheduleState): void {
    const { lastSuccess, lastFailure } = state;
    this.shared.check(name, state);
    const outcomes = this.stats.get(name)?.outcomes ?? {};
    this.stats.set(name, { outcomes, lastSuccess, lastFailure });
  }

  onPlanWritten(name: string, { state, recorded, notices }: SchedulePlan): void {
    this.onState(name, state);
    for (const run of recorded) {
      this.#report(name, run);
      if (run.outcome === "interrupted")
        this.log(name, ["warn", "scheduled job was interrupted", runFields(run)]);
    }
    for (const notice of notices) this.log(name, notice);
  }

  /**
   * Called when a job has ended, with the state that has its outcome. `stack` is the stack trace of the job's error, if
   * it ran here.
   */
  onRunEnded(name: string, state: ScheduleState, stack?: string): void {
    this.onState(name, state);
    this.#report(name, state.runs[0] as StoredRun, stack);
  }

  /** Called when a call to the store or the leader has failed, and will be repeated. */
  onCallFailed(name: string, error: unknown): void {
    const fields = { schedule: `${SCHEDULE_PREFIX}${name}`, ...errorFields(error) };
    const message = "cannot read or write a schedule: retrying";
    // A call without a response needs no warning here, since the store logs its own outages.
    if (isUnanswered(fields.code)) this.logger.debug(message, fields);
    else this.#warner.warn(fields.code, message, fields);
  }

  /** Called with the number of series that the schedules have in a Prometheus scrape. */
  onScraped(series: number): void {
    if (series <= MANY_SERIES || this.#hasWarnedOfSeries) return;
    this.#hasWarnedOfSeries = true;
    const fix = "to bound them, set --schedule-metrics problems, or the option scheduleMetrics";
    this.logger.warn(`the metrics of schedules have over 1,000 series: ${fix}`, { series });
  }

  log(name: string, [level, message, fields]: ScheduleNotice): void {
    this.logger[level](message, { schedule: `${SCHEDULE_PREFIX}${name}`, ...fields });
  }

  #report(name: string, run: StoredRun, stack?: string): void {
    const { outcome } = run;
    const outcomes = this.stats.get(name)?.outcomes;
    if (outcome === undefined || outcomes === undefined) return;
    for (const counts of [outcomes, this.totals]) counts[outcome] = (counts[outcome] ?? 0) + 1;
    const message = MESSAGES[outcome];
    if (message === undefined) return;
    const fields = { ...runFields(run), ...(stack && { stack }) };
    this.logger.error(message, { schedule: `${SCHEDULE_PREFIX}${name}`, ...fields });
  }
}

function runFields({ time, attempt, node, error }: StoredRun): LogFields {
  return { due: new Date(time).toISOString(), attempt, worker: node, error };
}

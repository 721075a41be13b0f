import { declaredTwiceError } from "../api/checks/schedules.ts";
import { errorFields, HedgerowError, messageOf } from "../errors.ts";
import { CALL_BOUNDS, CallLimiter } from "../concurrency/call-limiter.ts";
import type { Leadership } from "../lease/lease.ts";
import type { Log } from "../keys/log.ts";
import { AbandonedHandlers, runTask } from "../portable/messages/abandoned-handlers.ts";
import { LINGER_MS, MIN_GRACE_MS } from "../portable/jobs/call-job.ts";
import { untilEnded } from "../portable/claims/held-task.ts";
import type { ProgramWaits } from "../portable/work/program-waits.ts";
import type { ProgramWork } from "../portable/work/program-work.ts";
import { ScheduleDeclaration } from "../portable/jobs/schedule-declaration.ts";
import type { PeerRoute } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { sleep } from "../runtime/operation.ts";
import type { DeclaredSchedule, ScheduledJob, ScheduleOptions } from "../api/schedules.ts";
import type { Declaration } from "./absence-meter.ts";
import { ClientRuns } from "./client-runs.ts";
import { CronTimetable } from "./cron-timetable.ts";
import { type LocalSchedule, runJob } from "./run-job.ts";
import { ScheduleAdmin, type ScheduleAdminOptions } from "./schedule-admin.ts";
import {
  checkDeclaration,
  declaredTimetable,
  defineSchedule,
  mayBeMistaken,
  type ScheduleDefinition,
} from "./schedule-definition.ts";
import { ScheduleMonitor } from "./schedule-monitor.ts";
import { SchedulePeers, type SchedulePeersOptions } from "./schedule-peers.ts";
import { ScheduleRows } from "./schedule-rows.ts";
import { ScheduleSurvey } from "./schedule-survey.ts";
import { type ScheduleParts, ScheduleWorker } from "./schedule-worker.ts";
import { SharedSchedules } from "./shared-schedules.ts";

/**
 * Limit of concurrent polls. A poll reads a schedule from the database, and begins its job if that is due. When
 * thousands are due together, a low limit makes most polls wait. Many then find that another node has run their job,
 * and need not compete for its lock.
 */
const POLL_BOUNDS = { ...CALL_BOUNDS, running: 64, waiting: Infinity };
/** Milliseconds that a stop waits for the outcomes of its jobs to be written. */
const RECORD_MS = 1_000;
/** Milliseconds before a failed read of a schedule's state is retried. */
const READ_RETRY_MS = 1_000;

const EMPTY_NAME = "a schedule has an empty name: give it one";
const REFUSED = "the schedule was refused, and does not run";

export interface SchedulesOptions
  extends SchedulePeersOptions, Pick<ScheduleAdminOptions, "locks" | "lockRows" | "restoreHold"> {
  readonly log: Pick<Log, "put" | "reader" | "writer">;
  /** Name of this node. It is stored with each run that the node's program makes, to show where the job ran. */
  readonly name: string;
  readonly leadership: Leadership;
  readonly waits: ProgramWaits;
}

/**
 * Jobs that run at the times of cron expressions, once in the cluster.
 *
 * Each schedule of the program has a `ScheduleWorker`, which waits for the next attempt and begins it by the rules of
 * `SchedulePlan`. `runJob` then calls the job and records its result. `ClientRuns` does the same for clients' jobs, and
 * `ScheduleAdmin` serves the operator. All share the stored `ScheduleRows`, the `SchedulePeers`, and one
 * `ScheduleMonitor`.
 */
export class Schedules {
  readonly routes: readonly PeerRoute[];
  readonly admin: ScheduleAdmin;
  readonly clients: ClientRuns;
  readonly monitor: ScheduleMonitor;
  readonly survey: ScheduleSurvey;
  readonly shared: SharedSchedules;
  readonly #parts: ScheduleParts;
  /** The workers of the program's schedules, each with a promise that resolves when the worker has ended. */
  readonly #workers = new Map<ScheduleWorker, Promise<void>>();
  /**
   * The newest worker for each schedule's name. If the program ends a schedule and declares it again, the earlier
   * worker may still wait for its last job, but begins no further one.
   */
  readonly #workersByName = new Map<string, ScheduleWorker>();
  /** The program's schedules that have not ended, by name. */
  readonly #declared = new Map<string, ScheduleDefinition>();
  readonly #abandoned: AbandonedHandlers;
  readonly #stopping = new AbortController();
  /** Aborts when the program's own schedules end for a stop. The node may still serve for a while, so no job counts as stuck yet. */
  readonly #ownEnded = new AbortController();

  constructor(private readonly options: SchedulesOptions) {
    const { runtime, logger, locks, log, lockRows } = options;
    const stopping = this.#stopping.signal;
    const rows = new ScheduleRows(log);
    this.shared = new SharedSchedules({ ...options, rows });
    this.monitor = new ScheduleMonitor(runtime.clock, logger, this.shared);
    this.#parts = {
      runtime,
      locks,
      rows,
      monitor: this.monitor,
      restoreHold: options.restoreHold,
      polls: new CallLimiter(runtime.clock, stopping, POLL_BOUNDS),
      peers: new SchedulePeers(
        options,
        ({ name, deleted }) => this.#onWakeUp(name, deleted),
        (declaration) => this.declarationAgeMs(declaration),
      ),
    };
    this.routes = this.#parts.peers.routes;
    this.admin = new ScheduleAdmin({
      ...this.#parts,
      lockRows,
      stopping,
      declaredNames: () => this.#declared.keys(),
      declaredTimetable: (name) => this.#declared.get(name)?.timetable,
    });
    this.survey = new ScheduleSurvey({
      clock: runtime.clock,
      leadership: options.leadership,
      admin: this.admin,
      onError: (error) => stopping.aborted || this.monitor.onCallFailed("*", error),
    });
    this.clients = new ClientRuns(this.#parts, stopping);
    this.#abandoned = new AbandonedHandlers(options);
  }

  /** The messages in flight that tell members to read a schedule again. A stopping node waits for them. */
  get pendingNotices(): Promise<void>[] {
    return this.#parts.peers.notices.all;
  }

  /** The longest `graceMs` of the program's schedules. */
  get graceMs(): number {
    const graces = this.#workers.keys().map(({ definition }) => definition.graceMs);
    return graces.reduce((a, b) => Math.max(a, b), 0);
  }

  /**
   * Declares a schedule. The returned function ends it on this node, as the node's stop does. It also ends, with
   * an error in the log, if `checkDeclaration` refuses it. Throws `invalid_argument` or `too_large`.
   */
  add(
    name: string,
    cron: string,
    job: ScheduledJob,
    options?: ScheduleOptions,
    work?: ProgramWork,
  ): DeclaredSchedule {
    const definition = defineSchedule(name, cron, options);
    if (this.#declared.has(name)) throw declaredTwiceError(name);
    const end = new AbortController();
    const schedule: LocalSchedule = {
      definition,
      job: (run) => runTask(this.#abandoned, `schedule ${name}`, run.signal, () => job(run)),
      stopping: end.signal,
      closing: this.#stopping.signal,
      waits: this.options.waits,
      work,
      shutdown: this.options.shutdown,
    };
    this.#declared.set(name, definition);
    if (name === "") this.monitor.log(name, ["warn", EMPTY_NAME, {}]);
    const declaration = new ScheduleDeclaration(end);
    this.#startWorker(schedule, declaration);
    const { signal: ownEnded } = this.#ownEnded;
    const unfollow = onAbort(ownEnded, () => end.abort(ownEnded.reason));
    onAbort(end.signal, () => {
      unfollow();
      this.#declared.delete(name);
    });
    if (ownEnded.aborted) end.abort(ownEnded.reason);
    return declaration.handle;
  }

  /** Begins no further attempt of the program's own schedules, and signals their running jobs after their `graceMs`. */
  endOwn(): void {
    this.#ownEnded.abort(new HedgerowError("stopped", "the node is stopping"));
  }

  /**
   * Calls `endOwn`, and serves no more clients. Resolves when the jobs' outcomes are written, and the polls in progress
   * for clients have ended. Returns null if there is nothing to wait for.
   */
  stop(): Promise<void> | null {
    this.endOwn();
    this.#stopping.abort(this.#ownEnded.signal.reason);
    const limitMs = Math.max(MIN_GRACE_MS, this.graceMs) + LINGER_MS + RECORD_MS;
    const work = [...this.#workers.values(), ...this.clients.polls];
    return untilEnded(this.options.runtime.clock, work, limitMs);
  }

  /**
   * Milliseconds since this node's program or one of its clients last declared the expression; undefined if none is
   * known.
   */
  declarationAgeMs({ name, cron, timeZone }: Declaration): number | undefined {
    const timetable = CronTimetable.parse(cron, timeZone);
    const own = this.#declared.get(name);
    if (own !== undefined && declaredTimetable(own, timetable).equals(timetable)) return 0;
    return this.clients.workers.declarationAgeMs(name, timetable);
  }

  #startWorker(schedule: LocalSchedule, declaration: ScheduleDeclaration): void {
    const worker = new ScheduleWorker(schedule.definition, this.options.self, this.#parts);
    const { name } = schedule.definition;
    this.#workersByName.set(name, worker);
    const ended = this.#work(worker, schedule, declaration).finally(() => {
      this.#workers.delete(worker);
      if (this.#workersByName.get(name) === worker) this.#workersByName.delete(name);
    });
    this.#workers.set(worker, ended);
  }

  async #work(
    worker: ScheduleWorker,
    schedule: LocalSchedule,
    declaration: ScheduleDeclaration,
  ): Promise<void> {
    const { name, logger } = this.options;
    if (mayBeMistaken(schedule.definition)) await this.#endIfMistaken(schedule, declaration);
    if (schedule.stopping.aborted) return;
    declaration.accept();
    this.monitor.onDeclared(schedule.definition);
    worker.declare();
    try {
      for (;;) {
        const started = await worker.next({ name }, schedule.stopping);
        if (started === null) return;
        const isDone = await runJob(this.#parts, schedule, started);
        this.#parts.peers.hosted.end(worker.definition.name, started.held.token);
        if (!isDone) worker.wake();
      }
    } catch (error) {
      logger.error("schedule ended", { schedule: worker.definition.name, error: messageOf(error) });
    }
  }

  /** Compares the declaration with the stored state, and retries the read until the schedule ends. */
  async #endIfMistaken(
    { definition, stopping: signal }: LocalSchedule,
    declaration: ScheduleDeclaration,
  ): Promise<void> {
    const { name } = definition;
    while (!signal.aborted) {
      try {
        return checkDeclaration(definition, await this.#parts.rows.state(name, { signal }));
      } catch (error) {
        if (HedgerowError.is(error, "invalid_argument")) {
          this.options.logger.error(REFUSED, { schedule: name, ...errorFields(error) });
          return declaration.refuse(error);
        }
        if (!signal.aborted) this.monitor.onCallFailed(name, error);
      }
      await sleep(this.options.runtime.clock, READ_RETRY_MS, signal).catch(() => {}); // the loop checks the signal
    }
  }

  /** Makes the schedule's workers read it again. Returns whether the program or a waiting client declares it. */
  #onWakeUp(name: string, isDeleted: boolean): boolean {
    if (isDeleted) this.monitor.stats.delete(name);
    this.#workersByName.get(name)?.wake();
    this.clients.workers.wake(name);
    return this.#declared.has(name) || this.clients.workers.hasWaiter(name);
  }
}

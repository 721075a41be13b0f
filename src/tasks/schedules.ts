import { HedgerowError, messageOf } from "../errors.ts";
import { CALL_BOUNDS, CallLimiter } from "../flow/call-limiter.ts";
import { ClaimService } from "../gen/hedgerow/v1/claims_pb.ts";
import type { Log } from "../log/log.ts";
import { AbandonedHandlers } from "../messaging/abandoned-handlers.ts";
import type { Logger } from "../observe/logger.ts";
import { type Address, type PeerRoute, type Peers, serve } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import type { ScheduledJob, ScheduleOptions } from "./api.ts";
import { ClientRuns } from "./client-runs.ts";
import { LINGER_MS } from "./run-end.ts";
import { type LocalSchedule, runJob } from "./run-job.ts";
import { ScheduleAdmin, type ScheduleAdminOptions } from "./schedule-admin.ts";
import { defineSchedule } from "./schedule-definition.ts";
import { ScheduleMonitor } from "./schedule-monitor.ts";
import { ScheduleRows } from "./schedule-rows.ts";
import { type ScheduleParts, ScheduleWorker } from "./schedule-worker.ts";
import { runTask, untilEnded } from "./run-task.ts";

const { wakeSchedule } = ClaimService.method;

/** Schedules that are read and begun at once. With few, a node finds those done that other nodes have taken up. */
const LOOK_BOUNDS = { ...CALL_BOUNDS, running: 64, waiting: Infinity };
const WAKE_TIMEOUT_MS = 2_000;
/** Milliseconds that a stop waits for the outcomes of its jobs to be written. */
const RECORD_MS = 1_000;

export interface SchedulesOptions extends Pick<
  ScheduleAdminOptions,
  "runtime" | "locks" | "lockRows"
> {
  readonly logger: Logger;
  readonly log: Pick<Log, "put" | "reader">;
  readonly peers: Peers;
  readonly self: Address;
  /** Name of this node in histories. */
  readonly name: string;
  /** Addresses of all members. */
  readonly members: () => readonly Address[];
  readonly shutdown: AbortSignal;
}

/**
 * Jobs that run at the times of cron expressions, once in the cluster.
 *
 * Each schedule of the program has a `ScheduleWorker`, which waits for the next attempt and begins it by the rules of
 * `SchedulePlan`. `runJob` then calls the job and records its end. `ClientRuns` does the same for clients' jobs, and
 * `ScheduleAdmin` serves the operator. All share the `ScheduleRows` in the log, and one `ScheduleMonitor`.
 */
export class Schedules {
  readonly routes: readonly PeerRoute[] = [
    serve(wakeSchedule, async ({ name }) => {
      this.#wake(name);
      return {};
    }),
  ];
  readonly admin: ScheduleAdmin;
  readonly clients: ClientRuns;
  readonly monitor: ScheduleMonitor;
  readonly #parts: ScheduleParts;
  /** The workers of the program's schedules, with the promises of their ends. */
  readonly #workers = new Map<ScheduleWorker, Promise<void>>();
  readonly #abandoned: AbandonedHandlers;
  readonly #stopping = new AbortController();

  constructor(private readonly options: SchedulesOptions) {
    const { runtime, logger, locks, log, members, lockRows } = options;
    const stopping = this.#stopping.signal;
    this.monitor = new ScheduleMonitor(runtime.clock, logger);
    this.#parts = {
      runtime,
      locks,
      rows: new ScheduleRows(log),
      monitor: this.monitor,
      looks: new CallLimiter(runtime.clock, stopping, LOOK_BOUNDS),
      isMember: (address) => members().includes(address),
      rankOf: (name) => rankOf(name, options.self, members()),
      wakeAll: (name) => this.#wakeAll(name),
    };
    this.admin = new ScheduleAdmin({ ...this.#parts, lockRows, stopping });
    this.clients = new ClientRuns(this.#parts, stopping);
    this.#abandoned = new AbandonedHandlers(options);
  }

  /** The longest `graceMs` of the program's schedules. */
  get graceMs(): number {
    const graces = this.#workers.keys().map(({ definition }) => definition.graceMs);
    return graces.reduce((a, b) => Math.max(a, b), 0);
  }

  /** The returned function ends the schedule on this node, as a stop does. Throws `invalid_argument`. */
  add(name: string, cron: string, job: ScheduledJob, options?: ScheduleOptions): () => void {
    const definition = defineSchedule(name, cron, options);
    const end = new AbortController();
    const { signal: stopping } = this.#stopping;
    const unfollow = onAbort(stopping, () => end.abort(stopping.reason));
    const worker = new ScheduleWorker(definition, this.options.self, this.#parts);
    const schedule: LocalSchedule = {
      definition,
      job: (run) => runTask(this.#abandoned, `schedule ${name}`, run.signal, () => job(run)),
      stopping: end.signal,
      shutdown: this.options.shutdown,
    };
    const ended = this.#work(worker, schedule).finally(() => {
      unfollow();
      this.#workers.delete(worker);
    });
    this.#workers.set(worker, ended);
    return () => end.abort(new HedgerowError("canceled", "the program has ended the schedule"));
  }

  /**
   * Begins no further attempt, and aborts the signals of running jobs after their `graceMs`. Resolves when their
   * outcomes are written. Returns null if the program has no schedule.
   */
  stop(): Promise<void> | null {
    this.#stopping.abort(new HedgerowError("stopped", "the node is stopping"));
    const limitMs = this.graceMs + LINGER_MS + RECORD_MS;
    return untilEnded(this.options.runtime.clock, [...this.#workers.values()], limitMs);
  }

  async #work(worker: ScheduleWorker, schedule: LocalSchedule): Promise<void> {
    const { name, logger } = this.options;
    worker.declare();
    try {
      for (;;) {
        const begun = await worker.next(name, schedule.stopping);
        if (begun === null) return;
        const isDone = await runJob(this.#parts, schedule, begun);
        if (!isDone) worker.wake();
      }
    } catch (error) {
      logger.error("schedule ended", { schedule: worker.definition.name, error: messageOf(error) });
    }
  }

  #wake(name: string): void {
    for (const worker of [...this.#workers.keys(), ...this.clients.workers]) {
      if (worker.definition.name === name) worker.wake();
    }
  }

  /** A node that misses the message reads the schedule at its next time. */
  #wakeAll(name: string): void {
    const { peers, members, self, logger } = this.options;
    this.#wake(name);
    for (const member of members()) {
      if (member === self) continue;
      peers
        .unary(member, wakeSchedule, { name }, { timeoutMs: WAKE_TIMEOUT_MS })
        .catch((error) => logger.debug("wake-up missed", { member, error: messageOf(error) }));
    }
  }
}

/** Nodes that know the same members have different ranks. Members are sorted by address. */
function rankOf(name: string, self: Address, members: readonly Address[]): number {
  return (Bun.hash.xxHash32(name) + members.indexOf(self)) % members.length;
}

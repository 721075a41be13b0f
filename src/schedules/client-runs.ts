import { checkScheduleName, SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import { HedgerowError } from "../errors.ts";
import { parseToken } from "../lease/row-name.ts";
import { reportedLeaseMs } from "../lease/timing.ts";
import { LINGER_MS, type RunResult, timedOutResult } from "../portable/call-job.ts";
import { anySignal } from "../runtime/abort.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { checkName } from "../limits.ts";
import type { CronTimetable } from "./cron-timetable.ts";
import { endRun } from "./end-run.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import { openRun, type ScheduleState, type StoredRun } from "./schedule-state.ts";
import {
  REFUSAL_CHECK_MS,
  SCHEDULE_LEASE_MS,
  type ScheduleParts,
  ScheduleWorker,
  wallMs,
} from "./schedule-worker.ts";

/** Maximum definitions whose next times the node remembers between calls. */
const MAX_WORKERS = 10_000;
const MAX_WAITING = 10_000;
/** Maximum running attempts whose timeouts the node remembers. */
const MAX_RUNNING = 10_000;
/** Milliseconds without a renewal after which a client may have crashed. Clients renew each second. */
const RENEWAL_OVERDUE_MS = 2_000;

export interface RunRequest {
  readonly definition: ScheduleDefinition;
  /** Name of the client in the history. */
  readonly worker: string;
  /** Whether the client's process has declared the schedule in an earlier call. */
  readonly isDeclared: boolean;
  readonly waitMs: number;
}

export interface RunResponse {
  /** null: no attempt was due within the wait. */
  readonly leased: LeasedRun | null;
  /** Whether the stored expression and zone have been compared with the request's. */
  readonly isDeclared: boolean;
  /** The stored expression and zone while they differ from the request's; else null. */
  readonly overruledBy: string | null;
}

export interface LeasedRun {
  readonly run: StoredRun;
  /** Name and token of the schedule's lock. */
  readonly lock: string;
  readonly token: string;
  readonly heldForMs: number;
}

/**
 * Serves the attempts that clients run. A `ScheduleWorker` starts each attempt, and the client then renews the
 * schedule's lock. Only the rows have the attempt's state, so any node accepts its renewals and its result.
 */
export class ClientRuns {
  /**
   * The workers by their definitions. A worker remembers the next time, so a client's calls cost the database nothing
   * until then.
   */
  readonly #workers = new RecentMap<string, ScheduleWorker>(MAX_WORKERS);
  readonly #waiting = new Set<RunRequest>();
  /** End of each worker's last call, by the monotonic clock. */
  readonly #askedAt = new WeakMap<ScheduleWorker, number>();
  /** The attempt that this node has last seen running, by the schedule's name. It saves each renewal a read. */
  readonly #running = new RecentMap<string, { token: string; timeoutAt: number }>(MAX_RUNNING);

  constructor(
    private readonly parts: ScheduleParts,
    private readonly stopping: AbortSignal,
  ) {}

  get workers(): Iterable<ScheduleWorker> {
    return this.#workers.values();
  }

  /** Whether a client waits at this node for a run of the schedule. */
  hasWaiter(name: string): boolean {
    return this.#waiting.values().some(({ definition }) => definition.name === name);
  }

  /** Milliseconds since a client has asked this node for a run by these times: 0 while one waits, undefined if none has. */
  declarationAgeMs(name: string, timetable: CronTimetable): number | undefined {
    const matches = ({ definition }: RunRequest | ScheduleWorker) =>
      definition.name === name && definition.timetable.equals(timetable);
    if (this.#waiting.values().some(matches)) return 0;
    const workers = this.#workers.values().filter(matches);
    const times = workers.map((worker) => this.#askedAt.get(worker) ?? -Infinity);
    const ageMs = this.parts.runtime.clock.now() - Math.max(...times);
    return ageMs < Infinity ? ageMs : undefined;
  }

  /**
   * Waits for the next attempt, and begins it. Throws the error of the last poll if that failed. While the expression is
   * refused, a call that waits throws `not_supported` soon, which clients log and repeat. Their first call does not
   * wait, and succeeds: its error would end the program.
   */
  async acquire(request: RunRequest, { signal }: CallOptions): Promise<RunResponse> {
    checkName(request.worker, "worker");
    if (this.#waiting.size >= MAX_WAITING) {
      const message = `${MAX_WAITING} clients wait for runs at this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    const worker = this.#workerFor(request.definition);
    if (!request.isDeclared) worker.declare();
    const ended = anySignal(signal ?? this.stopping, this.stopping);
    this.#waiting.add(request);
    const waitMs = Math.min(request.waitMs, worker.mayBeRefused ? REFUSAL_CHECK_MS : Infinity);
    const started = await worker.next(request.worker, ended.signal, waitMs).finally(() => {
      this.#waiting.delete(request);
      this.#askedAt.set(worker, this.parts.runtime.clock.now());
      ended.leave();
    });
    const known = { isDeclared: worker.isDeclared, overruledBy: worker.overruledBy };
    if (started === null) {
      this.stopping.throwIfAborted();
      if (worker.failure !== null) throw worker.failure;
      if (worker.refusal !== null && waitMs > 0 && !signal?.aborted) throw worker.refusal;
      return { ...known, leased: null };
    }
    worker.wake(); // another node may record the end
    const { run, held } = started;
    const { name: lock, token, heldForMs } = held;
    held.lease.invalidate(Number(token)); // the client renews the lock
    this.#running.set(request.definition.name, { token, timeoutAt: timeoutAt(started.state) });
    this.#host(request.definition.name, token);
    return { ...known, leased: { run, lock, token, heldForMs: reportedLeaseMs(heldForMs) } };
  }

  /** Renews the schedule's lock. Throws `claim_lost` if the attempt has ended. */
  async renew(name: string, token: string, call: CallOptions) {
    const { runtime, locks } = this.parts;
    const known = this.#running.get(name);
    // Before its timeout an attempt ends with its lock, so the renewal itself fails then.
    const isInTime = known?.token === token && wallMs(runtime.clock) < known.timeoutAt;
    const isTimedOut = !isInTime && (await this.#checkTimeout(name, token, call));
    const { heldForMs } = await locks.leases
      .renew(`${SCHEDULE_PREFIX}${name}`, SCHEDULE_LEASE_MS, token, call)
      .catch((error: unknown) => {
        throw HedgerowError.is(error, "claim_lost") ? runLostError(name) : error;
      });
    this.#host(name, token);
    return { heldForMs, isTimedOut };
  }

  /**
   * Records the result of an attempt, and releases the schedule's lock. Idempotent. Throws `claim_lost` if another
   * process has taken the lock first.
   */
  async finish(name: string, token: string, end: RunResult, call: CallOptions): Promise<StoredRun> {
    let state = await this.#stateWith(name, token, call);
    if (openRun(state)?.token === token) {
      const isLate = this.#overdueMs(state) >= 0;
      const actual = isLate ? timedOutResult(state.timeoutMs ?? 0) : end;
      state = await this.#record(name, state, actual, token, call);
    }
    await this.parts.locks.leases.release(`${SCHEDULE_PREFIX}${name}`, token, call);
    this.parts.peers.hosted.end(name, token);
    const run = state.runs.find((each) => each.token === token) as StoredRun;
    if (run.outcome === "interrupted" && end.outcome !== "interrupted") throw runLostError(name);
    return run;
  }

  /** Lets other nodes follow the attempt until its next renewal is overdue. */
  #host(name: string, token: string): void {
    const { clock } = this.parts.runtime;
    const overdueAt = clock.now() + RENEWAL_OVERDUE_MS;
    this.parts.peers.hosted.host(name, token, () => overdueAt - clock.now());
  }

  /** Returns whether the attempt's timeout has passed. Throws `claim_lost` if the attempt has ended, or must end now. */
  async #checkTimeout(name: string, token: string, call: CallOptions): Promise<boolean> {
    const state = await this.#stateWith(name, token, call);
    if (openRun(state)?.token !== token) throw runLostError(name);
    const overdueMs = this.#overdueMs(state);
    if (overdueMs >= LINGER_MS) {
      // The lock is left to expire, since the client may not get this response.
      await this.#record(name, state, timedOutResult(state.timeoutMs ?? 0), token, call);
      throw runLostError(name);
    }
    this.#running.set(name, { token, timeoutAt: timeoutAt(state) });
    return overdueMs >= 0;
  }

  #workerFor(definition: ScheduleDefinition): ScheduleWorker {
    const key = JSON.stringify(definition);
    if (!this.#workers.has(key)) this.parts.monitor.onDeclared(definition);
    const worker = this.#workers.get(key) ?? new ScheduleWorker(definition, "", this.parts);
    this.#workers.set(key, worker);
    return worker;
  }

  /** Reads the state, which must have an attempt with this token. */
  async #stateWith(name: string, token: string, call: CallOptions): Promise<ScheduleState> {
    checkScheduleName(name);
    parseToken("token", token);
    const state = await this.parts.rows.state(name, call);
    if (state?.runs.some((run) => run.token === token)) return state;
    throw runLostError(name);
  }

  /** Milliseconds since the timeout of the running attempt; negative before it. */
  #overdueMs(state: ScheduleState): number {
    return wallMs(this.parts.runtime.clock) - timeoutAt(state);
  }

  async #record(
    name: string,
    open: ScheduleState,
    end: RunResult,
    token: string,
    call: CallOptions,
  ) {
    const { runtime, rows, monitor } = this.parts;
    const ended = endRun(open, end, wallMs(runtime.clock));
    const write = { ...call, fence: { name: `${SCHEDULE_PREFIX}${name}`, token } };
    try {
      await rows.writeEnd(name, ended, write);
    } catch (error) {
      throw HedgerowError.is(error, "fenced") ? runLostError(name) : error;
    }
    if (this.#running.get(name)?.token === token) this.#running.delete(name);
    monitor.onRunEnded(name, ended);
    return ended;
  }
}

/** Time of the running attempt's timeout, in milliseconds since the epoch. */
function timeoutAt({ runs: [run], timeoutMs = Infinity }: ScheduleState): number {
  return (run?.began ?? 0) + timeoutMs;
}

function runLostError(name: string): HedgerowError {
  const problem = `the run of schedule ${JSON.stringify(name)} with this token has ended`;
  return new HedgerowError("claim_lost", `${problem}: stop the job, and ask for the next run`);
}

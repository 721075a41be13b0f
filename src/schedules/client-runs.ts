import { checkScheduleName, SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import { settleWithin } from "../concurrency/settle-within.ts";
import { HedgerowError } from "../errors.ts";
import { parseToken } from "../lease/row-name.ts";
import { reportedLeaseMs } from "../lease/timing.ts";
import { checkAcquisitionId } from "../claims/locks/unconfirmed-grants.ts";
import { LINGER_MS, type RunResult, timedOutResult } from "../portable/jobs/call-job.ts";
import { anySignal } from "../runtime/abort.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { checkName } from "../limits.ts";
import { ClientWorkers } from "./client-workers.ts";
import { DueWaits, type WantedRun } from "./due-waits.ts";
import { endRun } from "./end-run.ts";
import { checkDeclaration, mayBeMistaken } from "./schedule-definition.ts";
import { isRegainable, openRun, type ScheduleState, type StoredRun } from "./schedule-state.ts";
import {
  type PollingProcess,
  SCHEDULE_LEASE_MS,
  type ScheduleParts,
  type StartedRun,
  wallMs,
} from "./schedule-worker.ts";
import { StartWindow } from "./start-window.ts";

// An attempt's process holds the schedule's lock, whose fencing token identifies the attempt. A poll reads the state,
// and begins an attempt if one is due.

/** Maximum calls of clients that wait for an attempt at this node. */
const MAX_WAITING = 10_000;
/** Maximum running attempts whose timeouts the node remembers. */
const MAX_RUNNING = 10_000;
/**
 * Clients renew an attempt's lock each second. After this many milliseconds without a renewal, this node tells the
 * nodes that wait for the attempt that its client may have crashed.
 */
const RENEWAL_OVERDUE_MS = 2_000;
/**
 * A client that sets `ownTimer` measures its job's timeout itself, and reports whether the job timed out. If it still
 * renews the attempt this many milliseconds after the timeout, the node ends the attempt. The limit is long, since the
 * report of a job that returned in time may have to wait for a failover.
 */
const REPORT_WITHIN_MS = 60_000;
/**
 * When this node first renews an attempt, it reads the state to learn the attempt's timeout. With `ownTimer`, the
 * renewal waits at most this many milliseconds for that read.
 */
const MAX_CHECK_WAIT_MS = 500;
/**
 * While this many reads of an attempt's timeout are in progress, `renewAll` starts no further one for an attempt with
 * `ownTimer` that is new to this node. A later renewal makes that read.
 */
const MAX_CHECKS = 16;

export interface RunRequest extends WantedRun {
  /**
   * Whether a node accepted the client's cron expression in an earlier call. If none has, the client has just started,
   * and its expression replaces the stored one.
   */
  readonly isDeclared: boolean;
  readonly waitMs: number;
  /**
   * Milliseconds after which this call begins no attempt, since the client may time out before the response arrives.
   * Default: no limit.
   */
  readonly beginWithinMs?: number | undefined;
  /**
   * A random id that the client sends with each request until it starts a job. If a response is lost, the next
   * request with the same id gets the same attempt. Without an id, such an attempt counts as crashed.
   */
  readonly acquisitionId?: string | undefined;
}

export interface AttemptCallOptions extends CallOptions {
  /** Whether the client judges the attempt's timeout by its own timer. Default: the node judges it. */
  readonly ownTimer?: boolean | undefined;
}

/** One of many attempts to renew. */
interface RenewedRun extends Pick<AttemptCallOptions, "ownTimer"> {
  readonly name: string;
  readonly token: string;
}

export interface RunResponse {
  /** null: no attempt was due within the wait. */
  readonly leased: LeasedRun | null;
  /** Whether the client's expression and zone are accepted. The client sends this as `isDeclared` in its next call. */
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

export interface RunRenewal {
  /** Milliseconds for which the client holds the lock, counted from the start of the renewal. */
  readonly heldForMs: number;
  readonly isTimedOut: boolean;
}

/**
 * Serves the attempts that clients run. A `ScheduleWorker` starts each attempt, and the client then renews the
 * schedule's lock. Only the database has the attempt's state, so any node accepts its renewals and its result.
 */
export class ClientRuns {
  readonly workers: ClientWorkers;
  readonly #dueWaits: DueWaits;
  readonly #starts: StartWindow;
  #waiting = 0;
  /** Number of reads in progress that fetch the timeout of an attempt that is new to this node. */
  #checks = 0;
  readonly #polls = new Set<Promise<unknown>>();
  /**
   * The running attempt that this node last saw for each schedule. Without it, each renewal would have to read the
   * schedule's state to learn the attempt's timeout.
   */
  readonly #running = new RecentMap<string, { token: string; timeoutAt: number }>(MAX_RUNNING);

  constructor(
    private readonly parts: ScheduleParts,
    private readonly stopping: AbortSignal,
  ) {
    this.workers = new ClientWorkers(parts);
    this.#dueWaits = new DueWaits(parts.runtime.clock, this.workers, stopping);
    this.#starts = new StartWindow(parts.runtime.clock, stopping);
  }

  /** The polls in progress that may begin an attempt. The node's stop waits for their writes, which need a leader. */
  get polls(): Promise<unknown>[] {
    return [...this.#polls];
  }

  /**
   * Waits for the next attempt, and begins it. Throws the error of the last poll if that failed, and that of
   * `checkDeclaration`.
   */
  async acquire(request: RunRequest, call: CallOptions): Promise<RunResponse> {
    checkName(request.worker, "worker");
    if (request.acquisitionId) checkAcquisitionId(request.acquisitionId);
    using wait = this.#enterWait(call);
    const { definition } = request;
    if (!request.isDeclared && mayBeMistaken(definition))
      checkDeclaration(definition, await this.parts.rows.state(definition.name, call));
    using used = this.workers.use(definition);
    const { worker } = used;
    if (!request.isDeclared) worker.declare();
    let hasPolled = false;
    const caller = this.#callerOf(request, wait.signal, () => (hasPolled = true));
    const polled =
      (await worker.next(caller, wait.signal, request.waitMs)) ??
      (hasPolled ? null : await this.#regainWithoutPoll(request, wait.signal));
    const known = { isDeclared: worker.isDeclared, overruledBy: worker.overruledBy };
    if (polled === null) {
      this.stopping.throwIfAborted();
      if (worker.failure !== null) throw worker.failure;
      return { ...known, leased: null };
    }
    // Make the worker read the state again, since the client may report the attempt's end to another node.
    worker.wake();
    const leased = "held" in polled ? await this.#lease(definition.name, polled, call) : polled;
    return { ...known, leased };
  }

  /** Waits until some of the schedules have a due attempt, and returns their indexes in `wanted`. Begins no attempt. */
  async awaitDue(
    wanted: readonly WantedRun[],
    waitMs: number,
    call: CallOptions,
  ): Promise<number[]> {
    for (const { worker } of wanted) checkName(worker, "worker");
    using wait = this.#enterWait(call);
    return await this.#dueWaits.wait(wanted, waitMs, wait.signal);
  }

  /** Renews the schedule's lock. Throws `claim_lost` if the attempt has ended. */
  async renew(name: string, token: string, options: AttemptCallOptions): Promise<RunRenewal> {
    const isNew = this.#running.get(name)?.token !== token;
    return await this.#renew(name, token, options, isNew && options.ownTimer === true);
  }

  async #renew(
    name: string,
    token: string,
    options: AttemptCallOptions,
    maySkipCheck: boolean,
  ): Promise<RunRenewal> {
    const { ownTimer, ...call } = options;
    const lingerMs = ownTimer ? REPORT_WITHIN_MS : LINGER_MS;
    const { runtime, locks } = this.parts;
    const known = this.#running.get(name);
    const overdueMs = known?.token === token ? wallMs(runtime.clock) - known.timeoutAt : Infinity;
    // A renewal usually needs no read of the state: if the attempt has ended, its lock is gone, and the renewal below
    // fails. But a node that ends an attempt for its timeout does not release the lock, so only the state shows that
    // end. Therefore the state is read once the timeout has passed, or with `ownTimer` once `lingerMs` more have
    // passed. It is also read if this node does not know the attempt's timeout yet.
    const needsNoRead = overdueMs < (ownTimer ? lingerMs : 0);
    const check = needsNoRead ? null : this.#checkTimeout(name, token, lingerMs, call);
    const isTimedOut =
      check === null
        ? overdueMs >= 0
        : await (maySkipCheck ? this.#awaitCheckBriefly(check) : check);
    const { holdMs: heldForMs } = await this.#starts
      .measure(
        [name],
        locks.leases.renew(`${SCHEDULE_PREFIX}${name}`, SCHEDULE_LEASE_MS, token, call),
      )
      .catch((error: unknown) => {
        throw HedgerowError.is(error, "claim_lost") ? runLostError(name) : error;
      });
    this.#host(name, token);
    return { heldForMs, isTimedOut };
  }

  /**
   * Returns the result of `#checkTimeout`, or false if its read is slow or fails with `overloaded`. That read shares a
   * queue with the users' reads, and the lock could expire while the renewal waits for it. Renewing without the result
   * is safe, since the lock alone decides who runs the job.
   */
  async #awaitCheckBriefly(check: Promise<boolean>): Promise<boolean> {
    this.#checks++;
    const slow = Promise.withResolvers<boolean>();
    const timer = this.parts.runtime.clock.schedule(MAX_CHECK_WAIT_MS, () => slow.resolve(false));
    try {
      return await Promise.race([check.finally(() => this.#checks--), slow.promise]);
    } catch (error) {
      if (HedgerowError.is(error, "overloaded")) return false;
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /**
   * Renews many attempts, and returns a result or an error for each. A renewal that has not ended after `waitMs` gets
   * a `timeout` error, so it does not hold up the results of the others.
   */
  async renewAll(
    runs: readonly RenewedRun[],
    waitMs: number,
    call: CallOptions,
  ): Promise<(RunRenewal | HedgerowError)[]> {
    const { timeoutMs } = call; // without the signal, since canceling a thousand renewals costs more than they do
    const { clock } = this.parts.runtime;
    const now = wallMs(clock);
    const unchecked: RenewedRun[] = [];
    const checked: Promise<RunRenewal>[] = [];
    const isChecked = runs.map((run) => {
      const { name, token, ownTimer } = run;
      const needsCheck = this.#needsCheck(run, now);
      if (needsCheck) checked.push(this.renew(name, token, { timeoutMs, ownTimer }));
      else unchecked.push(run);
      return needsCheck;
    });
    const [checkedResults, uncheckedResults] = await Promise.all([
      settleWithin(clock, "the run was not renewed in time", waitMs, checked),
      this.#renewLocks(unchecked, waitMs),
    ]);
    return isChecked.map(
      (wasChecked) =>
        (wasChecked ? checkedResults : uncheckedResults).shift() as RunRenewal | HedgerowError,
    );
  }

  /**
   * Whether a renewal must check the attempt's timeout. With `ownTimer`, an unknown attempt is not read while
   * `MAX_CHECKS` such reads are in progress. When a client moves to this node, thousands of reads would otherwise delay
   * all renewals.
   */
  #needsCheck({ name, token, ownTimer }: RenewedRun, now: number): boolean {
    if (!ownTimer) return true;
    const known = this.#running.get(name);
    return known?.token === token ? now >= known.timeoutAt : this.#checks < MAX_CHECKS;
  }

  async #renewLocks(
    runs: readonly RenewedRun[],
    waitMs: number,
  ): Promise<(RunRenewal | HedgerowError)[]> {
    if (runs.length === 0) return [];
    const locks = runs.map(({ name, token }) => ({
      name: `${SCHEDULE_PREFIX}${name}`,
      leaseMs: SCHEDULE_LEASE_MS,
      token,
    }));
    const names = runs.map(({ name }) => name);
    const results = await this.#starts.measure(
      names,
      this.parts.locks.leases.renewAll(locks, waitMs),
    );
    return results.map((result, i) => {
      const { name, token } = runs[i] as RenewedRun;
      if (typeof result !== "number")
        return result.code === "claim_lost" ? runLostError(name) : result;
      this.#host(name, token);
      return { heldForMs: result, isTimedOut: false };
    });
  }

  /**
   * Records the result of an attempt, and releases the schedule's lock. Idempotent. Throws `claim_lost` if another
   * process has taken the lock first. Without `ownTimer`, a result after the timeout is recorded as `timed_out`.
   */
  async finish(
    name: string,
    token: string,
    end: RunResult,
    options: AttemptCallOptions,
  ): Promise<StoredRun> {
    const { ownTimer, ...call } = options;
    // Take the time before the read, for the same reason as in `#checkTimeout`.
    const readAt = wallMs(this.parts.runtime.clock);
    let state = await this.#starts.measure([name], this.#stateWith(name, token, call));
    if (openRun(state)?.token === token) {
      const isLate = !ownTimer && readAt >= timeoutAt(state);
      const actual = isLate ? timedOutResult(state.timeoutMs ?? 0) : end;
      state = await this.#record(name, state, actual, token, call);
    }
    await this.parts.locks.leases.release(`${SCHEDULE_PREFIX}${name}`, token, call);
    this.parts.peers.hosted.end(name, token);
    const run = state.runs.find((each) => each.token === token) as StoredRun;
    if (run.outcome === "interrupted" && end.outcome !== "interrupted") throw runLostError(name);
    return run;
  }

  /**
   * Counts a waiting call until the result is disposed of, and throws `overloaded` if MAX_WAITING calls wait already.
   * The returned signal aborts with the call's signal, and when the node stops.
   */
  #enterWait({ signal }: CallOptions): { readonly signal: AbortSignal } & Disposable {
    if (this.#waiting >= MAX_WAITING) {
      const message = `${MAX_WAITING} clients wait for runs at this node already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    this.#waiting++;
    const ended = anySignal(signal ?? this.stopping, this.stopping);
    const leave = () => {
      this.#waiting--;
      ended.leave();
    };
    return { signal: ended.signal, [Symbol.dispose]: leave };
  }

  #callerOf(
    request: RunRequest,
    signal: AbortSignal,
    onPoll: () => void,
  ): PollingProcess<LeasedRun> {
    const { clock } = this.parts.runtime;
    const { name } = request.definition;
    const beginBy = clock.now() + (request.beginWithinMs ?? Infinity);
    const acquisition = request.acquisitionId || undefined;
    const admit: PollingProcess<LeasedRun>["admit"] = async (poll) => {
      using start = await this.#starts.enter({ signal, timeoutMs: beginBy - clock.now() });
      if (start !== null) onPoll();
      const polled = start && (await this.#track(poll()));
      // `StartWindow` limits how many attempts start at once, and `start` is this attempt's slot in it. A client
      // without an acquisition id renews before it calls the job, so its slot is kept until that renewal shows that it
      // has the attempt. A client with an id limits its own starts, and may not renew for a second, so its slot is
      // freed now.
      if (polled !== null && "held" in polled && !acquisition) start?.keepFor(name);
      return polled;
    };
    const caller = { name: request.worker, admit };
    if (acquisition === undefined) return caller;
    const regain = (run: StoredRun) => this.#regain(name, run, { signal });
    return { ...caller, acquisition, regain };
  }

  #track<T>(poll: Promise<T>): Promise<T> {
    this.#polls.add(poll);
    return poll.finally(() => this.#polls.delete(poll));
  }

  /**
   * Hands a started attempt to its client. If the start was so slow that the lock's lease has run out, first renews the
   * lock, and returns null if the attempt has ended meanwhile.
   */
  async #lease(name: string, started: StartedRun, call: CallOptions): Promise<LeasedRun | null> {
    const { run, state, held } = started;
    const { name: lock, token, heldForMs } = held;
    // Stop this node's renewals of the lock, since the client renews it from now on.
    held.lease.invalidate(Number(token));
    if (heldForMs === 0) return await this.#regain(name, run, call);
    this.#running.set(name, { token, timeoutAt: timeoutAt(state) });
    this.#host(name, token);
    return { run, lock, token, heldForMs: reportedLeaseMs(heldForMs) };
  }

  /**
   * Returns the running attempt that has the request's `acquisitionId`, for a call that neither waited nor polled. Such
   * an attempt exists if an earlier response to the client was lost. After an empty response the client would go back
   * to waiting until the schedule is due. That happens only once the attempt's lock has expired, and the attempt would
   * then count as crashed.
   */
  async #regainWithoutPoll(request: RunRequest, signal: AbortSignal): Promise<LeasedRun | null> {
    const { definition, waitMs, acquisitionId } = request;
    if (!acquisitionId || waitMs > 0 || signal.aborted) return null;
    const state = await this.parts.rows.state(definition.name, { signal });
    const run = state === null ? undefined : openRun(state);
    if (!isRegainable(run, acquisitionId)) return null;
    return await this.#regain(definition.name, run, { signal });
  }

  /**
   * Renews the lock of an attempt whose job has not started, and returns it for its client. Returns null if the attempt
   * has ended.
   */
  async #regain(name: string, run: StoredRun, call: CallOptions): Promise<LeasedRun | null> {
    const { token = "" } = run;
    try {
      // Without `ownTimer`, this renewal would end an attempt that is `LINGER_MS` past its timeout, although the job
      // has not started and a client's own timer starts only with the job. For a client without its own timer, its
      // first renewal still ends such an attempt.
      const { heldForMs } = await this.#renew(name, token, { ...call, ownTimer: true }, false);
      return { run, lock: `${SCHEDULE_PREFIX}${name}`, token, heldForMs };
    } catch (error) {
      if (HedgerowError.is(error, "claim_lost")) return null;
      throw error;
    }
  }

  /**
   * Other nodes that wait for the attempt's end ask this node whether it still runs. Makes this node confirm that for
   * the next RENEWAL_OVERDUE_MS.
   */
  #host(name: string, token: string): void {
    const { clock } = this.parts.runtime;
    const overdueAt = clock.now() + RENEWAL_OVERDUE_MS;
    this.parts.peers.hosted.host(name, token, () => overdueAt - clock.now());
  }

  /** Returns whether the attempt's timeout has passed. Throws `claim_lost` if the attempt has ended, or must end now. */
  async #checkTimeout(
    name: string,
    token: string,
    lingerMs: number,
    call: CallOptions,
  ): Promise<boolean> {
    // Take the time before the read. If this node stalls during the read, a later time could make it write
    // `timed_out` over an outcome that another node has stored meanwhile.
    const readAt = wallMs(this.parts.runtime.clock);
    const state = await this.#stateWith(name, token, call);
    if (openRun(state)?.token !== token) throw runLostError(name);
    const overdueMs = readAt - timeoutAt(state);
    if (overdueMs >= lingerMs) {
      // Record the timeout, but do not release the lock. If this response is lost, the client runs its job until its
      // lease ends, and another process must not start the job before then.
      await this.#record(name, state, timedOutResult(state.timeoutMs ?? 0), token, call);
      throw runLostError(name);
    }
    this.#running.set(name, { token, timeoutAt: timeoutAt(state) });
    return overdueMs >= 0;
  }

  /** Reads the state, which must have an attempt with this token. */
  async #stateWith(name: string, token: string, call: CallOptions): Promise<ScheduleState> {
    checkScheduleName(name);
    parseToken("token", token);
    const state = await this.parts.rows.state(name, call);
    if (state?.runs.some((run) => run.token === token)) return state;
    throw runLostError(name);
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

import { checkEntryId } from "../api/checks/keys.ts";
import { checkScheduleName, SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import { HedgerowError } from "../errors.ts";
import { nameOfRow } from "../lease/row-name.ts";
import type { HeldLock } from "../claims/locks/held-lock.ts";
import { interruptedError } from "../rpc/refusals.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import { printedCommand } from "../runtime/printed-command.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { ESCAPED_ROW_PREFIX } from "../store/reserved-names.ts";
import type { LockRow, LockStore } from "../store/ports.ts";
import type { RunInfo, ScheduleInfo } from "../api/schedules.ts";
import { SHARED_WAIT_GAP_MS } from "./client-workers.ts";
import {
  earlierRequest,
  type ManualRequest,
  requestedRun,
  requestTimeOf,
  withRequestId,
} from "./manual-requests.ts";
import { repeatRequest } from "./repeat-request.ts";
import { beginPause, endPause, isPaused, withPauseChange } from "./schedule-pause.ts";
import { type FencedWrite, RECENT_RUNS } from "./schedule-rows.ts";
import {
  dateOf,
  type Lateness,
  latenessOf,
  nextTime,
  openRun,
  type Pause,
  runInfo,
  type ScheduleState,
} from "./schedule-state.ts";
import {
  SCHEDULE_LEASE_MS,
  scheduleLock,
  type ScheduleParts,
  tryScheduleLock,
  wallMs,
} from "./schedule-worker.ts";
import { CronTimetable } from "./cron-timetable.ts";
import { restoreHoldError } from "../store/restore-hold.ts";

/**
 * Default timeout of an operator's call in milliseconds. It is long enough to wait until a crashed process's lock has
 * expired, and then for `BEGIN_WITHIN_MS`.
 */
const DEFAULT_TIMEOUT_MS = 20_000;
/**
 * Milliseconds to wait for the schedule's lock before checking whether a job runs. A held lock alone does not prove
 * that a job runs, since workers also take the lock briefly to write the state.
 */
const LOCK_WAIT_MS = 1_000;
/** Milliseconds within which a process must begin a requested run. */
const BEGIN_WITHIN_MS = 5_000;
/**
 * A deletion asks all members whether they declare the schedule. If one does, it asks again after this many
 * milliseconds before it fails. A client may stop running a schedule and delete it at once, before its node has noticed
 * that it stopped.
 */
const ASK_AGAIN_MS = 200 + SHARED_WAIT_GAP_MS;
/** Back-off between reads of the state, in milliseconds. */
const POLL_MS = { first: 10, longest: 500 };

const NO_REQUEST = { requestedAt: undefined, repeat: undefined };

export interface ScheduleAdminOptions extends ScheduleParts {
  readonly lockRows: Pick<LockStore, "list">;
  readonly stopping: AbortSignal;
  /** Names of the schedules that this node's program declares. Their states may not be stored yet. */
  readonly declaredNames: () => Iterable<string>;
  /** Returns the expression and zone of a schedule that this node's program declares. */
  readonly declaredTimetable: (name: string) => CronTimetable | undefined;
}

/** A schedule with the facts that only metrics show. */
export interface ScheduleReport extends Lateness, Pick<ScheduleState, "lastFailure"> {
  readonly info: ScheduleInfo;
  /**
   * When a scheduled time was last recorded as skipped, other than by a pause. Only the schedule's newest `RECENT_RUNS`
   * recorded runs are searched.
   */
  readonly lastSkip: number | undefined;
}

/** Computes the new `pause` of a state, to pause or resume it. `isRunning` says whether an attempt holds the lock. */
type PauseRule = (state: ScheduleState, now: number, isRunning: boolean) => Pause | undefined;

/** Computes the field of a state that requests a manual run. */
type RequestRule = (
  state: ScheduleState,
  now: number,
) => Promise<Pick<ScheduleState, "requestedAt" | "repeat">>;

/** Lists, runs, pauses and deletes the schedules of the cluster, including those that this node does not run. */
export class ScheduleAdmin {
  constructor(private readonly options: ScheduleAdminOptions) {}

  /** Returns all schedules of the cluster, sorted by name. */
  async list(call: CallOptions = {}): Promise<ScheduleInfo[]> {
    return (await this.reports(call)).map(({ info }) => info);
  }

  /** Like `list`, but adds the figures that only the metrics show. */
  async reports(call: CallOptions = {}): Promise<ScheduleReport[]> {
    const { runtime, rows, declaredNames } = this.options;
    const stored = await rows.names(call);
    const changed = new Set(await rows.namesWithPauseChange(call));
    const locks = await this.#locks(call);
    const names = [...new Set([...stored, ...declaredNames()])].sort();
    const report = async (name: string): Promise<ScheduleReport> => {
      const state = await (changed.has(name)
        ? this.#currentState(name, call)
        : rows.state(name, call));
      const info = this.#describe(name, state);
      const known = { info, lastFailure: state?.lastFailure, lastSkip: lastSkipOf(state) };
      if (state === null || info.next === null) return { ...known, overdueMs: 0, overrunMs: 0 };
      const unheldMs = (locks.get(name)?.ageMs ?? 0) - SCHEDULE_LEASE_MS;
      const now = wallMs(runtime.clock);
      return { ...known, ...latenessOf(state, info.next.getTime(), now, unheldMs) };
    };
    return await Promise.all(names.map(report));
  }

  /** Returns the schedule's recorded runs, newest first. Throws `not_found` unless `list` has the schedule. */
  async runs(name: string, call: CallOptions = {}): Promise<RunInfo[]> {
    checkScheduleName(name);
    const { rows } = this.options;
    const state = await rows.state(name, call);
    if (state === null && !(await this.#exists(name, call))) throw unknownScheduleError(name);
    return (await rows.history(name, state?.runs ?? [], call)).map(runInfo);
  }

  /** Erases a schedule with its recorded runs. Throws `taken` while a process declares or runs the schedule. */
  async delete(name: string, call: CallOptions = {}): Promise<void> {
    using operation = this.#operation(name, call);
    const { rows, peers } = this.options;
    const { signal, what } = operation;
    if (!(await this.#exists(name, { signal })) && !(await rows.isDeletedOnly(name, { signal })))
      throw unknownScheduleError(name);
    const declarers = await this.#declarers(name, signal);
    if (declarers.length > 0) {
      const nodes = `${declarers.length === 1 ? "node" : "nodes"} ${declarers.join(", ")}`;
      const problem = `${what} is still declared by a program that runs or calls the ${nodes}`;
      const fix = "remove it from the programs, or end them; its history names those that ran it";
      throw new HedgerowError("taken", `${problem}: ${fix}`);
    }
    {
      await using held = await this.#lock(name, operation);
      await rows.purge(name, fencedWrite(held, signal));
    }
    // Make all workers read the schedule again. If a process has declared it during the deletion, that process's worker
    // then stores a new state.
    peers.wakeAll(name, { deleted: true });
  }

  /** Stores a request for a run, and waits until a process has begun the run. A repeated `id` gets its first run. */
  async runNow(name: string, call: CallOptions = {}, id?: string): Promise<RunInfo> {
    using operation = this.#operation(name, call);
    return await this.#runByHand(name, operation, async (_, now) => ({ requestedAt: now }), id);
  }

  /** Like `runNow`, but for a past time in milliseconds since the epoch. */
  async repeat(name: string, time: number, call: CallOptions = {}, id?: string): Promise<RunInfo> {
    using operation = this.#operation(name, call);
    const { rows } = this.options;
    const { signal, what } = operation;
    const rule: RequestRule = async (state, now) => {
      const history = await rows.history(name, state.runs, { signal });
      return { repeat: repeatRequest({ what, state, history }, time, now) };
    };
    return await this.#runByHand(name, operation, rule, id);
  }

  /** Pauses the schedule: no scheduled attempt begins after the call. */
  async pause(name: string, call: CallOptions = {}): Promise<ScheduleInfo> {
    using operation = this.#operation(name, call);
    return await this.#changePause(name, operation, beginPause);
  }

  async resume(name: string, call: CallOptions = {}): Promise<ScheduleInfo> {
    using operation = this.#operation(name, call);
    return await this.#changePause(name, operation, endPause);
  }

  #operation(name: string, call: CallOptions): Operation {
    checkScheduleName(name);
    const { runtime, stopping } = this.options;
    const what = `schedule ${JSON.stringify(name)}`;
    return new Operation(runtime.clock, what, call, DEFAULT_TIMEOUT_MS, stopping);
  }

  async #declarers(name: string, signal: AbortSignal): Promise<string[]> {
    const { runtime, peers } = this.options;
    if ((await peers.declarers(name, signal)).length === 0) return [];
    await sleep(runtime.clock, ASK_AGAIN_MS, signal);
    return await peers.declarers(name, signal);
  }

  async #exists(name: string, call: CallOptions): Promise<boolean> {
    const { rows, declaredTimetable } = this.options;
    return declaredTimetable(name) !== undefined || (await rows.hasState(name, call));
  }

  /**
   * Returns once the schedule has a stored state. If this node has just declared the schedule, waits for its worker to
   * store one. Throws `not_found` for any other schedule without a state.
   */
  async #awaitState(name: string, { signal }: Operation): Promise<void> {
    const { runtime, rows, declaredTimetable } = this.options;
    let waitMs = POLL_MS.first;
    while ((await rows.state(name, { signal })) === null) {
      if (declaredTimetable(name) === undefined) throw unknownScheduleError(name);
      await sleep(runtime.clock, waitMs, signal);
      waitMs = Math.min(2 * waitMs, POLL_MS.longest);
    }
  }

  async #runByHand(
    name: string,
    operation: Operation,
    rule: RequestRule,
    id: string | undefined,
  ): Promise<RunInfo> {
    const { what } = operation;
    if (id !== undefined) checkEntryId(id);
    if (this.options.restoreHold.isHeld) throw restoreHoldError(`${what} cannot run`);
    await this.#awaitState(name, operation);
    const request = await this.#requestOnce(name, operation, rule, id);
    const { requestedAt } = request;
    let { run } = request;
    try {
      run ??= await this.#awaitRun(name, requestedAt, operation);
      run ??= await this.#withdraw(name, requestedAt, operation);
    } catch (error) {
      // The request is already stored, so the run may still begin.
      throw interruptedError(what, HedgerowError.from(error));
    }
    if (run !== undefined) return runInfo(run);
    const problem = `no process has begun ${what} within ${BEGIN_WITHIN_MS / 1e3} s`;
    throw new HedgerowError("no_handler", `${problem}: start one that declares the schedule`);
  }

  /** Like `#request`, but finds the request of an earlier call with this id even while its run holds the lock. */
  async #requestOnce(
    name: string,
    operation: Operation,
    rule: RequestRule,
    id: string | undefined,
  ): Promise<ManualRequest> {
    try {
      return await this.#request(name, operation, rule, id);
    } catch (error) {
      if (id === undefined || !HedgerowError.is(error, "taken")) throw error;
      const state = await this.options.rows.state(name, { signal: operation.signal });
      const earlier = state && (await this.#findRequest(name, state, id, operation));
      if (earlier === null) throw error;
      return earlier;
    }
  }

  /**
   * Stores a request for a manual run, unless an earlier call with this id has. Throws `taken` if another request is
   * younger than `BEGIN_WITHIN_MS`. Any other request is replaced, since its caller has stopped waiting.
   */
  async #request(
    name: string,
    operation: Operation,
    rule: RequestRule,
    id: string | undefined,
  ): Promise<ManualRequest> {
    let earlier: ManualRequest | null = null;
    const requested = await this.#change(name, operation, async (state) => {
      earlier = await this.#findRequest(name, state, id, operation);
      if (earlier !== null) return state;
      const now = wallMs(this.options.runtime.clock);
      if (Math.abs(now - requestTimeOf(state)) >= BEGIN_WITHIN_MS)
        return withRequestId({ ...state, ...NO_REQUEST, ...(await rule(state, now)) }, id);
      const problem = `${operation.what} has a request for a run that has not begun yet`;
      throw new HedgerowError("taken", `${problem}: check its history in a few seconds`);
    });
    return earlier ?? { requestedAt: requestTimeOf(requested) };
  }

  async #findRequest(
    name: string,
    state: ScheduleState,
    id: string | undefined,
    { signal, what }: Operation,
  ): Promise<ManualRequest | null> {
    const requestedAt = state.requestIds?.find((each) => each.id === id)?.requestedAt;
    if (requestedAt === undefined) return null;
    const history = await this.options.rows.history(name, state.runs, { signal });
    return earlierRequest({ what, state, history }, requestedAt);
  }

  async #awaitRun(name: string, requestedAt: number, { signal }: Operation) {
    const { runtime, rows, peers } = this.options;
    const until = runtime.clock.now() + BEGIN_WITHIN_MS;
    for (let waitMs = POLL_MS.first; runtime.clock.now() < until;) {
      // Tell the workers to read the state, and repeat that while waiting. The message may be lost, or arrive while the
      // client that runs the job has no call open at any node.
      if (waitMs === POLL_MS.first || waitMs === POLL_MS.longest) peers.wakeAll(name);
      await sleep(runtime.clock, waitMs, signal);
      const run = requestedRun((await rows.state(name, { signal }))?.runs, requestedAt);
      if (run !== undefined) return run;
      waitMs = Math.min(2 * waitMs, POLL_MS.longest);
    }
    return undefined;
  }

  /** Removes the request for a manual run. If a process has begun the run in the meantime, returns that run. */
  async #withdraw(name: string, requestedAt: number, operation: Operation) {
    try {
      const state = await this.#change(name, operation, (state) =>
        requestTimeOf(state) === requestedAt ? { ...state, ...NO_REQUEST } : state,
      );
      return requestedRun(state.runs, requestedAt);
    } catch (cause) {
      const run = requestedRun((await this.options.rows.state(name, {}))?.runs, requestedAt);
      if (run !== undefined) return run;
      const message = `${operation.what}: the run has not begun, but may still: check its history`;
      throw new HedgerowError("outcome_unknown", message, { cause });
    }
  }

  async #changePause(name: string, operation: Operation, rule: PauseRule): Promise<ScheduleInfo> {
    const { runtime, peers } = this.options;
    const { signal } = operation;
    await this.#awaitState(name, operation);
    for (let waitMs = POLL_MS.first; ; waitMs = Math.min(2 * waitMs, POLL_MS.longest)) {
      const state = await this.#tryChangePause(name, operation, rule);
      if (state !== null) {
        peers.wakeAll(name);
        return this.#describe(name, state);
      }
      await sleep(runtime.clock, waitMs, signal);
    }
  }

  /**
   * Writes a pause or resumption to the state, which needs the schedule's lock. While an attempt holds the lock, writes
   * a `PauseChange` to a separate row instead. Returns the resulting state. Returns null if the lock's holder runs no
   * attempt, or if the holder has changed before the write. The caller then retries.
   */
  async #tryChangePause(name: string, { signal, what }: Operation, rule: PauseRule) {
    const { runtime, rows } = this.options;
    await using held = await tryScheduleLock(this.options, name, signal);
    const state = await this.#currentState(name, { signal });
    if (state === null) throw unknownScheduleError(name);
    const pause = rule(state, wallMs(runtime.clock), held === null);
    if (pause === undefined || pause === state.pause) return state;
    const changed = { ...state, pause };
    const token = openRun(state)?.token;
    try {
      if (held !== null) await rows.writeState(name, changed, fencedWrite(held, signal));
      else if (token === undefined) return null;
      else
        await rows.writePauseChange(name, { pause, token, time: state.progress.time }, { signal });
      return changed;
    } catch (error) {
      if (HedgerowError.is(error, "fenced")) return null;
      throw signal.aborted ? interruptedError(what, HedgerowError.from(error)) : error;
    }
  }

  /** Reads the state, and applies a pause or resumption that was stored in its own row during an attempt. */
  async #currentState(name: string, call: CallOptions): Promise<ScheduleState | null> {
    const { rows } = this.options;
    const [state, change] = await Promise.all([
      rows.state(name, call),
      rows.pauseChange(name, call),
    ]);
    return state && withPauseChange(state, change);
  }

  /** Changes the state while holding the schedule's lock. */
  async #change(
    name: string,
    operation: Operation,
    change: (state: ScheduleState) => ScheduleState | Promise<ScheduleState>,
  ): Promise<ScheduleState> {
    const { rows } = this.options;
    const { signal } = operation;
    await using held = await this.#lock(name, operation);
    const state = await rows.state(name, { signal });
    if (state === null) throw unknownScheduleError(name);
    const changed = await change(state);
    await rows.writeState(name, changed, fencedWrite(held, signal));
    return changed;
  }

  /**
   * Takes the schedule's lock. Throws `taken` if an attempt holds it. Any other holder only writes the state, so the
   * call waits for it until the operation is aborted or times out.
   */
  async #lock(name: string, { signal }: Operation): Promise<HeldLock> {
    const lock = scheduleLock(this.options, name);
    for (let timeoutMs = LOCK_WAIT_MS; ; timeoutMs *= 2) {
      try {
        return await lock.acquire({ signal, timeoutMs });
      } catch (error) {
        if (signal.aborted || !HedgerowError.is(error, "timeout")) throw error;
      }
      const state = await this.options.rows.state(name, { signal });
      if (state !== null && openRun(state) !== undefined) throw runningError(name);
    }
  }

  #describe(name: string, state: ScheduleState | null): ScheduleInfo {
    const { runtime, declaredTimetable } = this.options;
    const timetable =
      state === null ? declaredTimetable(name) : CronTimetable.parse(state.cron, state.timeZone);
    const next =
      timetable && (state ? nextTime(state, timetable) : timetable.next(wallMs(runtime.clock)));
    const pausedAt = state !== null && isPaused(state) ? dateOf(state.pause?.from) : null;
    return {
      name,
      cron: timetable?.cron ?? "",
      timeZone: timetable?.timeZone ?? "",
      next: pausedAt === null ? dateOf(next) : null,
      pausedAt,
      lastSuccess: dateOf(state?.lastSuccess),
      runs: state?.runs.slice(0, RECENT_RUNS).map(runInfo) ?? [],
    };
  }

  /** The rows of the schedules' locks, by the schedule's name. */
  async #locks(call: CallOptions): Promise<Map<string, LockRow>> {
    const prefixes = [SCHEDULE_PREFIX, `${ESCAPED_ROW_PREFIX}${SCHEDULE_PREFIX}`];
    const lists = prefixes.map((prefix) => this.options.lockRows.list(prefix, call));
    const locks = (await Promise.all(lists)).flat();
    return new Map(
      locks.map(({ name, row }) => [nameOfRow(name).slice(SCHEDULE_PREFIX.length), row]),
    );
  }
}

function fencedWrite({ name, token }: HeldLock, signal: AbortSignal): FencedWrite {
  return { signal, fence: { name, token } };
}

function lastSkipOf(state: ScheduleState | null): number | undefined {
  const recent = state?.runs.slice(0, RECENT_RUNS);
  return recent?.find(({ outcome, paused }) => outcome === "skipped" && !paused)?.ended;
}

function runningError(name: string): HedgerowError {
  const revoke = printedCommand("locks revoke", [SCHEDULE_PREFIX + name]);
  const fix = `try again when the run has ended, or end it with: ${revoke}`;
  return new HedgerowError("taken", `schedule ${JSON.stringify(name)} is running: ${fix}`);
}

function unknownScheduleError(name: string): HedgerowError {
  const message = `there is no schedule ${JSON.stringify(name)}: choose one from the list of schedules`;
  return new HedgerowError("not_found", message);
}

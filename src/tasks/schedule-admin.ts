import { HedgerowError } from "../errors.ts";
import { fenceRowName, nameOfRow } from "../lease/row-name.ts";
import { leaseTiming } from "../lease/timing.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { ESCAPED_ROW_PREFIX } from "../store/limits.ts";
import type { LockRow, LockStore } from "../store/ports.ts";
import type { RunInfo, ScheduleInfo } from "./api.ts";
import { checkScheduleName, SCHEDULE_PREFIX } from "./schedule-definition.ts";
import { RECENT_RUNS } from "./schedule-rows.ts";
import { dateOf, nextTime, runInfo, type ScheduleState, type StoredRun } from "./schedule-state.ts";
import { SCHEDULE_LEASE_MS, scheduleLock, type ScheduleParts, wallMs } from "./schedule-worker.ts";
import { Timetable } from "./timetable.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
/** Milliseconds that a request waits for the lock, which a process holds briefly to write the rows. */
const LOCK_WAIT_MS = 1_000;
/** Milliseconds within which a process must begin a requested run. */
const BEGIN_WITHIN_MS = 5_000;
/** Pauses between reads of the state until then, in milliseconds. */
const POLL_MS = { first: 10, longest: 500 };

export interface ScheduleAdminOptions extends ScheduleParts {
  readonly lockRows: Pick<LockStore, "read" | "list">;
  readonly stopping: AbortSignal;
}

/** The operator's view of all schedules of the cluster, also those that this node does not run. */
export class ScheduleAdmin {
  constructor(private readonly options: ScheduleAdminOptions) {}

  /** Sorted by name. */
  async list(call: CallOptions = {}): Promise<ScheduleInfo[]> {
    const { rows } = this.options;
    const stored = await rows.names(call);
    const legacyHolders = await this.#legacyHolders(call);
    const names = [...new Set([...stored, ...legacyHolders.keys()])].sort();
    const states = await Promise.all(names.map((name) => rows.state(name, call)));
    return names.map((name, i) =>
      scheduleInfo(name, states[i] ?? null, legacyHolders.get(name) ?? null),
    );
  }

  /** Newest first. Returns no runs for an unknown schedule. */
  async runs(name: string, call: CallOptions = {}): Promise<RunInfo[]> {
    checkScheduleName(name);
    const { rows } = this.options;
    const state = await rows.state(name, call);
    return (await rows.history(name, state?.runs ?? [], call)).map(runInfo);
  }

  /** Stores a request for a run, and waits until a process has begun the run. */
  async runNow(name: string, call: CallOptions = {}): Promise<RunInfo> {
    checkScheduleName(name);
    const { runtime, rows, lockRows, stopping } = this.options;
    const what = `schedule ${JSON.stringify(name)}`;
    using operation = new Operation(runtime.clock, what, call, DEFAULT_TIMEOUT_MS, stopping);
    const { signal } = operation;
    const row = await lockRows.read(fenceRowName(`${SCHEDULE_PREFIX}${name}`), { signal });
    if (row !== null && this.#isLegacyHeld(row)) {
      const problem = `${what} is held by ${row.writer}, whose release cannot run it by hand`;
      throw new HedgerowError("not_supported", `${problem}: update all nodes that run it`);
    }
    if ((await rows.state(name, { signal })) === null) throw unknownScheduleError(name);
    const requestedAt = wallMs(runtime.clock);
    await this.#change(name, operation, (state) => {
      const isPending = Math.abs(requestedAt - (state.requestedAt ?? 0)) < BEGIN_WITHIN_MS;
      if (isPending) throw runningError(name);
      return { ...state, requestedAt };
    });
    const run =
      (await this.#awaitRun(name, requestedAt, operation)) ??
      (await this.#withdraw(name, requestedAt, operation));
    if (run !== undefined) return runInfo(run);
    const problem = `no process has begun ${what} within ${BEGIN_WITHIN_MS / 1e3} s`;
    throw new HedgerowError("no_handler", `${problem}: start one that declares the schedule`);
  }

  async #awaitRun(name: string, requestedAt: number, { signal }: Operation) {
    const { runtime, rows, wakeAll } = this.options;
    const until = runtime.clock.now() + BEGIN_WITHIN_MS;
    for (let pauseMs = POLL_MS.first; runtime.clock.now() < until;) {
      // Repeated, since a message may be lost, and a client may be between two calls.
      if (pauseMs === POLL_MS.first || pauseMs === POLL_MS.longest) wakeAll(name);
      await sleep(runtime.clock, pauseMs, signal);
      const run = requestedRun(await rows.state(name, { signal }), requestedAt);
      if (run !== undefined) return run;
      pauseMs = Math.min(2 * pauseMs, POLL_MS.longest);
    }
    return undefined;
  }

  /** Removes the request. Returns its run if a process has begun the run after all. */
  async #withdraw(name: string, requestedAt: number, operation: Operation) {
    try {
      const state = await this.#change(name, operation, (state) =>
        state.requestedAt === requestedAt ? { ...state, requestedAt: undefined } : state,
      );
      return requestedRun(state, requestedAt);
    } catch (cause) {
      const run = requestedRun(await this.options.rows.state(name, {}), requestedAt);
      if (run !== undefined) return run;
      const message = `${operation.what}: the run has not begun, but may still: check its history`;
      throw new HedgerowError("outcome_unknown", message, { cause });
    }
  }

  /** Changes the state while holding the schedule's lock. Throws `taken` if a run holds the lock. */
  async #change(
    name: string,
    { signal }: Operation,
    change: (state: ScheduleState) => ScheduleState,
  ): Promise<ScheduleState> {
    const { rows } = this.options;
    await using held = await scheduleLock(this.options, name)
      .acquire({ signal, timeoutMs: LOCK_WAIT_MS })
      .catch((error: unknown) => {
        throw HedgerowError.is(error, "timeout") && !signal.aborted ? runningError(name) : error;
      });
    const state = await rows.state(name, { signal });
    if (state === null) throw unknownScheduleError(name);
    const changed = change(state);
    await rows.writeState(name, changed, { signal, fence: { name: held.name, token: held.token } });
    return changed;
  }

  /** Addresses of the nodes of earlier releases that hold schedules' locks, by the schedule's name. */
  async #legacyHolders(call: CallOptions): Promise<Map<string, string>> {
    const prefixes = [SCHEDULE_PREFIX, `${ESCAPED_ROW_PREFIX}${SCHEDULE_PREFIX}`];
    const lists = prefixes.map((prefix) => this.options.lockRows.list(prefix, call));
    const held = (await Promise.all(lists)).flat().filter(({ row }) => this.#isLegacyHeld(row));
    return new Map(
      held.map(({ name, row }) => [nameOfRow(name).slice(SCHEDULE_PREFIX.length), row.writer]),
    );
  }

  #isLegacyHeld({ leaseMs, ageMs, writer }: LockRow): boolean {
    if (leaseMs === null || leaseMs === SCHEDULE_LEASE_MS) return false;
    return (ageMs ?? 0) < leaseTiming(leaseMs).takeOverAgeMs && this.options.isMember(writer);
  }
}

function scheduleInfo(
  name: string,
  state: ScheduleState | null,
  legacyHolder: string | null,
): ScheduleInfo {
  const { cron = "", timeZone = "", lastSuccess, runs = [] } = state ?? {};
  const hasNext = state !== null && legacyHolder === null;
  return {
    name,
    cron,
    timeZone,
    next: hasNext ? new Date(nextTime(state, Timetable.parse(cron, timeZone))) : null,
    lastSuccess: dateOf(lastSuccess),
    runs: runs.slice(0, RECENT_RUNS).map(runInfo),
    legacyHolder,
  };
}

function requestedRun(state: ScheduleState | null, requestedAt: number): StoredRun | undefined {
  return state?.runs.find(({ manual, time }) => manual && time === requestedAt);
}

function runningError(name: string): HedgerowError {
  const message = `schedule ${JSON.stringify(name)} is running: try again when the run has ended`;
  return new HedgerowError("taken", message);
}

function unknownScheduleError(name: string): HedgerowError {
  const message = `there is no schedule ${JSON.stringify(name)}: choose one from the list of schedules`;
  return new HedgerowError("not_found", message);
}

import { SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import { HedgerowError, isOutcomeUnknown } from "../errors.ts";
import type { CallLimiter } from "../concurrency/call-limiter.ts";
import { leaseTiming } from "../lease/timing.ts";
import type { HeldLock } from "../claims/locks/held-lock.ts";
import type { Locks } from "../claims/locks/locks.ts";
import type { NamedLock } from "../claims/locks/lock-leases.ts";
import { onAbort } from "../runtime/abort.ts";
import { Operation } from "../runtime/operation.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import { backoffMs, type Clock, type Runtime } from "../runtime/runtime.ts";
import type { RestoreHold } from "../store/restore-hold.ts";
import { AbsenceFollower } from "./absence-follower.ts";
import { withdrawRun } from "./end-run.ts";
import { RunFollower } from "./run-follower.ts";
import type { ScheduleDefinition } from "./schedule-definition.ts";
import type { ScheduleMonitor } from "./schedule-monitor.ts";
import type { SchedulePeers } from "./schedule-peers.ts";
import { type Contender, SchedulePlan } from "./schedule-plan.ts";
import type { ScheduleRows, StoredSchedule } from "./schedule-rows.ts";
import { isRegainable, type ScheduleState, type StoredRun } from "./schedule-state.ts";

// A poll reads the schedule's rows, and begins an attempt if one is due.

/** Lease of a schedule's lock in milliseconds. */
export const SCHEDULE_LEASE_MS = 9_000;

const TIMING = leaseTiming(SCHEDULE_LEASE_MS);
/** When a held lock has only this many milliseconds left, its renewal is a second late, and its holder may be stuck. */
const OVERDUE_AT_MS = TIMING.holdMs - TIMING.renewEveryMs - 1_000;
/**
 * A sleeping worker checks the wall clock at least this often, since the clock may be set. If the clock has jumped by
 * more than this many milliseconds, the worker reads the rows again.
 */
const CHECK_EVERY_MS = 60_000;
/** Back-off in milliseconds while the lock is taken or a call fails. `longestIdle` applies while no run is due. */
const BACKOFF_MS = { first: 250, longest: 2_000, longestIdle: 30_000 };
/**
 * After a due time, a worker waits `each` milliseconds for each node that comes before its own in the schedule's order
 * (`SchedulePeers.rankOf`), but at most `longest`. So the nodes do not all try the lock at once.
 */
const RANK_DELAY_MS = { each: 40, longest: 120 };
/** Maximum remembered fencing tokens of attempts that may be stored as running, but whose job was never called. */
const MAX_UNSTARTED = 100;
/**
 * Timeout of the read and of the write that mark an attempt which may not have reached its client, in milliseconds. A
 * node's stop waits for both.
 */
const MARK_TIMEOUT_MS = 2_000;
/** Milliseconds between a worker's checks whether the `RestoreHold` has ended. */
const RELEASE_CHECK_MS = 1_000;

const FOREIGN_KEY =
  "the key of a schedule has another value, so an export lacks the schedule's progress: rename the key or the schedule";

/** The parts of a node that all its schedules share. */
export interface ScheduleParts {
  readonly runtime: Runtime;
  readonly locks: Pick<Locks, "lock" | "leases">;
  readonly rows: ScheduleRows;
  readonly monitor: ScheduleMonitor;
  /** Limits the schedules that are read and started at once. */
  readonly polls: CallLimiter;
  readonly peers: SchedulePeers;
  readonly restoreHold: RestoreHold;
}

/** An attempt that is recorded as running, with the schedule's lock. */
export interface StartedRun {
  readonly run: StoredRun;
  readonly state: ScheduleState;
  readonly held: HeldLock;
}

/** A process for which a worker polls. `Other` is a result other than a started attempt. */
export interface PollingProcess<Other> {
  /** The name of the process. It is stored with each attempt, to show where the job ran. */
  readonly name: string;
  /**
   * The id of a client's request. If the response is lost, the client asks again with this id, and gets the same
   * attempt. With an id, `next` never undoes an attempt that it has stored, and returns it even if its lock was lost.
   */
  readonly acquisition?: string | undefined;
  /**
   * Called if the running attempt has this `acquisition`, to send it to the client again. Null: the attempt has ended.
   */
  readonly regain?: (run: StoredRun) => Promise<Other | null>;
  /** If this is set, the worker begins no attempt, and `next` returns this value when one is due. */
  readonly ifDue?: Other;
  /**
   * Runs `poll` under the caller's own concurrency limit, instead of `ScheduleParts.polls`. Returns null if the limit
   * did not let `poll` run in time.
   */
  readonly admit?: (poll: () => Promise<Polled<Other>>) => Promise<Polled<Other>>;
}

type ProcessNames = Pick<PollingProcess<never>, "name" | "acquisition">;

/** The result of a poll; null: no attempt is due. */
export type Polled<Other> = StartedRun | Other | null;

export function scheduleLock({ locks }: Pick<ScheduleParts, "locks">, name: string): NamedLock {
  return locks.lock(`${SCHEDULE_PREFIX}${name}`, { leaseMs: SCHEDULE_LEASE_MS });
}

/** Returns null if the lock has another holder. */
export async function tryScheduleLock(
  parts: Pick<ScheduleParts, "locks">,
  name: string,
  signal: AbortSignal,
): Promise<HeldLock | null> {
  try {
    return await scheduleLock(parts, name).tryAcquire({ signal });
  } catch (error) {
    if (HedgerowError.is(error, "taken")) return null;
    throw error;
  }
}

/** Whole milliseconds since the epoch. */
export function wallMs(clock: Clock): number {
  return Math.floor(clock.wallMicros() / 1e3);
}

/**
 * Waits for the attempts of one schedule on behalf of this node's program, or of all clients with the same definition.
 *
 * The worker sleeps until the next scheduled time without any call. Then it reads the rows, and takes the schedule's
 * lock only if the `SchedulePlan` has something to write. While another process runs the job, the worker's
 * `RunFollower` waits for the end. Unless the attempt's host confirms that it still runs, the worker keeps trying the
 * lock, since that process may have crashed.
 */
export class ScheduleWorker {
  readonly #sleepers = new Set<() => void>();
  readonly #follower: RunFollower;
  readonly #absence: AbsenceFollower;
  #declaredAt: number;
  #isNew = false;
  readonly #unstartedTokens = new RecentMap<string, true>(MAX_UNSTARTED);
  /** Time of the next read of the rows by the wall clock. */
  #pollAt = 0;
  /** Difference between the wall clock and the monotonic one at the last read. */
  #clockOffset = 0;
  #wakes = 0;
  /**
   * Whether this node is the first to try the next run. Its poll then takes the lock without reading the rows first.
   */
  #expectsRun = false;
  /** Whether the last poll found a due attempt that the `RestoreHold` keeps from starting. */
  #awaitsRelease = false;
  /** Polls in a row that failed or found the lock held. */
  #failedPolls = 0;
  /** Whether the key `schedule/NAME` had a user's own value at the last read. */
  #isKeyForeign = false;
  /** The stored expression and zone while they differ from this worker's; else null. */
  overruledBy: string | null = null;
  /** Error of the last poll; null if it succeeded. */
  failure: HedgerowError | null = null;

  /** `address` is this node's address if its own program declares the schedule, and empty if a client does. */
  constructor(
    readonly definition: ScheduleDefinition,
    private readonly address: string,
    private readonly parts: ScheduleParts,
  ) {
    this.#declaredAt = this.#now();
    this.#follower = new RunFollower(definition.name, parts.runtime.clock, parts.peers);
    this.#absence = new AbsenceFollower(definition.name, parts.runtime.clock, parts.peers);
  }

  /**
   * False from `declare` until a poll has compared the stored schedule with this worker's expression and zone. A held
   * worker stores its expression after the release, so its client need not keep a call open to declare it.
   */
  get isDeclared(): boolean {
    return !this.#isNew || this.#awaitsRelease;
  }

  /** Whether the worker reads the rows now, or is about to. */
  get isPolling(): boolean {
    return this.#now() >= this.#pollAt;
  }

  /** Makes this worker's expression and zone replace the stored ones, as at the start of a process. */
  declare(): void {
    if (!this.#isNew) this.#declaredAt = this.#now();
    this.#isNew = true;
    this.wake();
  }

  /** Reads the rows again at once. */
  wake(): void {
    this.#wakes++;
    this.#awaitsRelease = false;
    this.#expectsRun = false;
    this.#pollAt = 0;
    this.#follower.reset();
    for (const wake of this.#sleepers) wake();
  }

  /**
   * Waits for the next attempt and starts it. Returns null when `signal` aborts, or when `waitMs` has passed. A poll in
   * progress is completed first. If the job may need a retry afterwards, the caller must call `wake`, or the worker
   * would sleep until the next scheduled time.
   */
  async next<Other = never>(
    caller: PollingProcess<Other>,
    signal: AbortSignal,
    waitMs = Infinity,
  ): Promise<Polled<Other>> {
    const { clock } = this.parts.runtime;
    const until = clock.now() + waitMs;
    if (isRegainable(this.#follower.run, caller.acquisition)) this.wake();
    while (!signal.aborted) {
      if (this.#awaitsRelease && !this.parts.restoreHold.isHeld) this.wake();
      if (this.#absence.dueInMs <= 0 && (await this.#absence.check(signal))) this.wake();
      const hasJumped = Math.abs(this.#now() - clock.now() - this.#clockOffset) > CHECK_EVERY_MS;
      if (hasJumped || this.#now() >= this.#pollAt) {
        const started = await this.#pollOrPause(caller, signal);
        if (started !== null) return started;
      }
      const leftMs = until - clock.now();
      if (leftMs <= 0) break;
      const checkMs = this.#awaitsRelease ? RELEASE_CHECK_MS : CHECK_EVERY_MS;
      const pollInMs = this.#pollAt - this.#now();
      await this.#sleep(Math.min(pollInMs, this.#absence.dueInMs, checkMs, leftMs), signal);
    }
    return null;
  }

  async #pollOrPause<Other>(
    caller: PollingProcess<Other>,
    signal: AbortSignal,
  ): Promise<Polled<Other>> {
    const { runtime, polls, monitor } = this.parts;
    const wakes = this.#wakes;
    this.#clockOffset = this.#now() - runtime.clock.now();
    using operation = new Operation(runtime.clock, "schedule", { signal }, Infinity);
    try {
      this.failure = null;
      if (this.#follower.isConfirmed && (await this.#waitsForRun(signal))) return null;
      // Before replacing a stored expression that no process declared at the last check, ask whether one does now.
      if (this.#absence.abandoned !== null) await this.#absence.check(signal);
      const poll = () => this.#poll(caller, signal);
      const started = await (caller.admit?.(poll) ?? polls.run(operation, 0, poll));
      if (started === null) await this.#waitsForRun(signal);
      return started;
    } catch (error) {
      if (signal.aborted) return null;
      this.failure = HedgerowError.from(error);
      monitor.onCallFailed(this.definition.name, error);
      this.#pollAt = this.#afterBackoff(BACKOFF_MS.longest);
      return null;
    } finally {
      // `wake` was called during the poll, which may have read the rows before they changed. So poll again.
      if (wakes !== this.#wakes) {
        this.#pollAt = 0;
        this.#follower.reset();
      }
    }
  }

  /** Postpones the next poll if another process runs an attempt, and its host confirms that it still holds the lock. */
  async #waitsForRun(signal: AbortSignal): Promise<boolean> {
    const waitMs = await this.#follower.check(signal);
    if (waitMs > 0) this.#pollAt = this.#now() + waitMs;
    return waitMs > 0;
  }

  async #poll<Other>(caller: PollingProcess<Other>, signal: AbortSignal): Promise<Polled<Other>> {
    const { ifDue, regain } = caller;
    const expectsRun = this.#expectsRun && ifDue === undefined;
    if (expectsRun) this.#expectsRun = false;
    const { rows, peers } = this.parts;
    const schedule = this.definition.name;
    const read = expectsRun ? null : await rows.readUnlessRunning(schedule, { signal });
    const running = read !== null && "running" in read ? read.running : null;
    const plan = read === null || "running" in read ? null : this.#plan(caller, read);
    if (running === null) this.#follower.follow(null);
    if (plan?.isChanged === false) return this.#schedulePoll(plan);
    if (plan !== null && this.#isHeldBack(plan)) return null;
    if (ifDue !== undefined && plan?.run) return ifDue;
    this.#expectsRun = false;
    const regained = isRegainable(running, caller.acquisition) ? await regain?.(running) : null;
    if (regained) return regained;
    const held = await tryScheduleLock(this.parts, schedule, signal);
    // This poll skipped the read of the state. The lock may be held for the caller's own attempt, whose response was
    // lost, so poll again with the read.
    if (held === null && expectsRun && regain) return await this.#poll(caller, signal);
    this.#follower.follow(held === null ? running : null);
    if (held === null) return this.#scheduleRetry(plan);
    // Register this node as the attempt's host before the write. Other workers may read the attempt before the write
    // returns, and at once ask this node whether it still runs.
    peers.hosted.host(schedule, held.token, () => held.heldForMs - OVERDUE_AT_MS);
    let started: StartedRun | null = null;
    try {
      const stored = await rows.read(schedule, { signal });
      const locked = this.#plan(caller, stored, held.token);
      if (this.#isHeldBack(locked)) return null;
      if (ifDue !== undefined && locked.run !== null) return ifDue;
      started = await this.#writePlan(locked, held, signal);
      return started;
    } finally {
      if (started === null) {
        await held.release();
        peers.hosted.end(schedule, held.token);
      }
    }
  }

  /** Whether the plan begins an attempt during the `RestoreHold`. The worker then reads nothing until the release. */
  #isHeldBack(plan: SchedulePlan): boolean {
    this.#awaitsRelease = plan.run !== null && this.parts.restoreHold.isHeld;
    if (this.#awaitsRelease) this.#pollAt = Infinity;
    return this.#awaitsRelease;
  }

  /** Sets the next read after a poll that found the lock held. */
  #scheduleRetry(plan: SchedulePlan | null): null {
    const isIdle = plan?.run === null && plan.recorded.length === 0;
    const afterBackoff = this.#afterBackoff(isIdle ? BACKOFF_MS.longestIdle : BACKOFF_MS.longest);
    // Poll again as soon as a crashed holder's lock can be taken. If the database cannot say when the lock was last
    // renewed, that is `takeoverAgeMs` after this node first saw the lock held.
    const expiresInMs = Math.ceil(TIMING.takeoverAgeMs - this.#follower.unconfirmedMs);
    const expiresAt = expiresInMs > 0 ? this.#now() + expiresInMs + 1 : Infinity;
    this.#pollAt = Math.min(afterBackoff, isIdle ? plan.pollAt : expiresAt);
    return null;
  }

  #plan({ name, acquisition }: ProcessNames, stored: StoredSchedule, token?: string): SchedulePlan {
    const { definition, address } = this;
    const { peers } = this.parts;
    const own = {
      acquisition,
      cluster: peers.cluster,
      declaredAt: this.#declaredAt,
      isNew: this.#isNew,
      unstartedTokens: this.#unstartedTokens,
      abandoned: this.#absence.abandoned,
    };
    const contender: Contender = { ...own, definition, name, address, host: peers.self };
    return new SchedulePlan(stored, contender, this.#now(), token);
  }

  /**
   * Writes the plan, and returns its attempt if it begins one. A failed put is not retried under the same token, since
   * it may still arrive and overwrite a later write. The next poll takes the lock with a new fencing token, so the
   * database rejects the late put.
   */
  async #writePlan(plan: SchedulePlan, held: HeldLock, signal: AbortSignal) {
    if (!plan.isChanged) return this.#schedulePoll(plan);
    const { rows, monitor, peers } = this.parts;
    const { name } = this.definition;
    const { run, stored } = plan;
    const fence = { name: held.name, token: held.token };
    if (run === null) {
      const state = await rows.archive(name, plan.state, { fence, signal });
      await rows.write(name, state, stored.progress, { fence, signal });
    } else if (run.regainable) {
      await this.#writeRegainable(plan, held, signal);
    } else {
      // This write ignores the signal. If a stop interrupted it, the stored attempt would later count as a crash.
      await rows.write(name, plan.state, stored.progress, { fence }).catch((error: unknown) => {
        this.#unstartedTokens.set(held.token, true);
        throw error;
      });
    }
    monitor.onPlanWritten(name, plan);
    if (plan.isRedeclared) peers.wakeAll(name);
    this.#schedulePoll(plan);
    if (run === null) return null;
    if (run.regainable || (!signal.aborted && held.held)) return { run, state: plan.state, held };
    this.wake();
    this.#unstartedTokens.set(held.token, true);
    await rows.write(name, withdrawRun(plan.state), plan.state.progress, { fence });
    return null;
  }

  /**
   * Writes an attempt that its client can ask for again by its request id. Once the write is stored, the client may get
   * the attempt from another node and run the job, however late this node continues. Undoing the attempt or releasing
   * its lock would then let a second process run the job.
   */
  async #writeRegainable(plan: SchedulePlan, held: HeldLock, signal: AbortSignal): Promise<void> {
    const { rows, monitor } = this.parts;
    const { name } = this.definition;
    const write = { fence: { name: held.name, token: held.token } };
    held.mayBeUsedByClient = true;
    try {
      await rows.writeState(name, plan.state, write).catch((error: unknown) => {
        held.mayBeUsedByClient = isOutcomeUnknown(error) || HedgerowError.is(error, "stopped");
        throw error;
      });
      await rows.writeCopy(name, plan.state, plan.stored.progress, write);
    } finally {
      if (signal.aborted && held.mayBeUsedByClient) {
        await rows
          .markUndelivered(name, { ...write, timeoutMs: MARK_TIMEOUT_MS })
          .catch((error: unknown) => monitor.onCallFailed(name, error));
      }
    }
  }

  /** Sets the next read to the plan's next time. Called when the plan is written, or has nothing to write. */
  #schedulePoll(plan: SchedulePlan): null {
    const { runtime, monitor, peers } = this.parts;
    const { name } = this.definition;
    this.#isNew = false;
    this.#unstartedTokens.clear();
    this.#failedPolls = 0;
    const rank = peers.rankOf(name);
    const delayMs = Math.min(rank * RANK_DELAY_MS.each, RANK_DELAY_MS.longest);
    // With the jitter, each node polls schedules that are due together in a different order.
    this.#pollAt = plan.pollAt + delayMs * (1 - runtime.random.next() / 4);
    this.#expectsRun = rank === 0 && !plan.isOverruled;
    this.#absence.follow(plan.isOverruled ? plan.timetable : null);
    monitor.onState(name, plan.state);
    this.#reportConflicts(plan);
    return null;
  }

  /** Logs once that another expression applies, and that the key `schedule/NAME` has a user's value. */
  #reportConflicts(plan: SchedulePlan): void {
    const { monitor } = this.parts;
    const { name } = this.definition;
    const isKeyForeign = plan.stored.progress === "foreign";
    if (isKeyForeign && !this.#isKeyForeign) monitor.log(name, ["warn", FOREIGN_KEY, {}]);
    this.#isKeyForeign = isKeyForeign;
    const overruledBy = plan.isOverruled ? String(plan.timetable) : null;
    if (overruledBy !== null && overruledBy !== this.overruledBy) {
      const timetable = plan.declared;
      // Different expressions are normal during a rollout that changes one. Different zones are a mistake, and get a
      // warning.
      const level = timetable.hasZoneOf(plan.timetable) ? "info" : "warn";
      const message =
        "a process that started later has another expression or time zone: following it";
      monitor.log(name, [level, message, { own: String(timetable), stored: overruledBy }]);
    }
    this.overruledBy = overruledBy;
  }

  #afterBackoff(longestMs: number): number {
    const { random } = this.parts.runtime;
    return this.#now() + backoffMs(random, this.#failedPolls++, BACKOFF_MS.first, longestMs);
  }

  /** Ends early at `wake`, and when the signal aborts. */
  #sleep(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        unfollow();
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = this.parts.runtime.clock.schedule(Math.max(0, ms), wake);
      const unfollow = onAbort(signal, wake);
      this.#sleepers.add(wake);
    });
  }

  #now(): number {
    return wallMs(this.parts.runtime.clock);
  }
}

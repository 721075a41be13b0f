import type { LogFields } from "../observe/logger.ts";
import { ABANDONED_AFTER_MS } from "./absence-meter.ts";
import { isCopyAhead, isCopyOutdated } from "./stored-forms.ts";
import { withdrawRun } from "./end-run.ts";
import { withCluster } from "./shared-schedules.ts";
import { declaredTimetable, type ScheduleDefinition } from "./schedule-definition.ts";
import { isPaused, withPauseChange } from "./schedule-pause.ts";
import { RECENT_RUNS, type StoredSchedule } from "./schedule-rows.ts";
import {
  isRetryCanceled,
  nextTime,
  openRun,
  type Progress,
  type ScheduleState,
  settledUntil,
  type StoredRun,
  withoutGrant,
} from "./schedule-state.ts";
import { CronTimetable } from "./cron-timetable.ts";

// A state's cron expression applies only to times after `since`. Its `runs` are the newest entries of the history.

const MINUTE_MS = 60_000;
/**
 * Maximum assumed difference between the nodes' wall clocks. A stored time that is further in the future is invalid.
 */
const MAX_SKEW_MS = 24 * 60 * MINUTE_MS;
/**
 * The progress in the key `schedule/NAME` is ignored if its time is more than this many milliseconds ahead of
 * both this node's clock and the database's time of the write.
 */
const MAX_EARLY_MS = 5 * MINUTE_MS;
/**
 * A scheduled time that has not begun after this many milliseconds is missed: it is skipped, unless the schedule has
 * `catchUp`. The delay is long enough that a failover of the leader skips no run.
 */
const MISSED_AFTER_MS = MINUTE_MS;
/**
 * A process that has just declared a schedule treats earlier times as missed, except those within this many
 * milliseconds before its declaration.
 */
const STARTING_MS = 2_000;
/** A request for a manual run that is this many milliseconds old is dropped without running the job. */
const REQUEST_EXPIRY_MS = 5 * MINUTE_MS;
/** Maximum skipped times in a row that each get an entry in the history. One more entry stands for all earlier ones. */
const MAX_SKIPPED = 20;

/** The reason for a skipped time, as the history has it. */
type SkipReason = Pick<StoredRun, "paused"> & { readonly error: string };

const MISSED: SkipReason = { error: "no process was free to run it in time" };
const REDECLARED: SkipReason = { error: "the expression or the time zone has changed" };
const PAUSED: SkipReason = { error: "the schedule was paused", paused: true };

/** The process that wants to run the schedule's job. */
export interface Contender {
  readonly definition: ScheduleDefinition;
  /** The name of the process, as the history of runs shows it. */
  readonly name: string;
  /** The address of the node whose program declares the schedule; empty if a client declares it. */
  readonly address: string;
  /** The address of the node that takes the schedule's lock. For a client, that is the node which the client calls. */
  readonly host: string;
  /** The name of the leader's lock in the cluster of `host`. It tells that cluster from others on the same tables. */
  readonly cluster: string;
  /**
   * The id of a client's request. It is stored with the attempt. If the response is lost, the client repeats the
   * request with this id, and gets the same attempt.
   */
  readonly acquisition?: string | undefined;
  /** When the process declared the schedule. */
  readonly declaredAt: number;
  /**
   * Whether the process has just declared the schedule, so its expression and zone must still replace the stored
   * ones.
   */
  readonly isNew: boolean;
  /**
   * Fencing tokens of attempts that may be stored as running, although the process never called their job, as after a
   * failed write. The plan undoes such an attempt instead of counting it as a crash.
   */
  readonly unstartedTokens: Pick<ReadonlySet<string>, "has">;
  /**
   * The stored expression and zone, if the members have reported that no process has declared them for
   * `ABANDONED_AFTER_MS`; else null. The process may then replace them with its own.
   */
  readonly abandoned: CronTimetable | null;
}

/** A line to log once the plan's state is stored. */
export type ScheduleNotice = readonly [level: "info" | "warn", message: string, fields: LogFields];

/**
 * The rules of a schedule, without I/O: computes the next state from the stored rows and the time, for the holder of
 * the schedule's lock. Since the lock is held, a running attempt in the rows has crashed. A process also makes a plan
 * before it takes the lock, to see whether there is anything to write. Times are milliseconds since the epoch.
 */
export class SchedulePlan {
  state: ScheduleState;
  /** The stored expression and zone, which all processes follow. */
  timetable: CronTimetable;
  /** The attempt to begin; null: none is due. */
  run: StoredRun | null = null;
  /** Whether the contender replaces the stored expression or zone. */
  isRedeclared = false;
  /** New entries of the history that have an outcome, oldest first. */
  readonly recorded: StoredRun[] = [];
  readonly notices: ScheduleNotice[] = [];

  /**
   * `token` is the fencing token of the schedule's lock. It is empty for a plan that is made before taking the lock.
   */
  constructor(
    readonly stored: StoredSchedule,
    private readonly contender: Contender,
    private readonly now: number,
    private readonly token = "",
  ) {
    const state = this.#storedState();
    this.state = state ?? this.#firstState();
    this.timetable = CronTimetable.parse(this.state.cron, this.state.timeZone);
    this.#repairTimes();
    const isOvertaken = this.#adoptProgress();
    this.#closeOpenRun(isOvertaken);
    this.#giveUp();
    this.#skipPaused();
    this.#declare();
    this.run = this.#beginRequested() ?? this.#beginRepeated();
    if (!isPaused(this.state)) this.run ??= this.#beginAgain() ?? this.#beginDue();
    this.#noteCluster(state === null);
  }

  /** Whether the rows must be written. */
  get isChanged(): boolean {
    const { state, progress } = this.stored;
    return !Bun.deepEquals(this.state, state) || isCopyOutdated(progress, this.state);
  }

  /** Whether the contender has declared another expression or zone than the stored one. */
  get isOverruled(): boolean {
    return !this.timetable.equals(this.declared);
  }

  /** The contender's own expression and zone. */
  get declared(): CronTimetable {
    return declaredTimetable(this.contender.definition, this.timetable);
  }

  /** Time at which the contender must read the rows again. */
  get pollAt(): number {
    const next = nextTime(this.state, this.timetable);
    if (!this.isOverruled) return next;
    return Math.min(next, this.now + MINUTE_MS, this.#abandonedAt);
  }

  /**
   * The time from which the stored expression counts as abandoned; Infinity while a process declares it. Nodes know
   * that a client declares an expression only from its requests for runs, and a client sends none while its job runs.
   * So the last attempt of a process with that expression must also have ended `ABANDONED_AFTER_MS` ago.
   */
  get #abandonedAt(): number {
    if (!this.contender.abandoned?.equals(this.timetable)) return Infinity;
    const last = this.state.runs.find((run) => run.began !== undefined && !run.overruled);
    return (last === undefined ? 0 : (last.ended ?? this.now)) + ABANDONED_AFTER_MS;
  }

  #storedState(): ScheduleState | null {
    const { state, pauseChange } = this.stored;
    if (state !== "damaged") return state && withPauseChange(state, pauseChange);
    this.#repaired("its state is unreadable");
    return null;
  }

  /**
   * Creates the state of a schedule that has none. It starts at the progress in `schedule/NAME`, or else
   * at the declaration, so no earlier time counts as missed.
   */
  #firstState(): ScheduleState {
    const { definition, address: declaredBy } = this.contender;
    const { cron, timeZone } = definition.timetable;
    const since = Math.min(this.#validProgress()?.time ?? Infinity, this.#declaredAt);
    const progress = { time: since, attempt: 0, done: true };
    return { cron, timeZone, since, declaredBy, progress, crashes: 0, failures: 0, runs: [] };
  }

  get #declaredAt(): number {
    const { declaredAt, isNew } = this.contender;
    return isNew ? Math.min(declaredAt, this.now) : this.now;
  }

  /** The progress in the key `schedule/NAME`; null if it is missing or impossible. */
  #validProgress(): Progress | null {
    const { progress, progressWrittenAt } = this.stored;
    if (progress === null || typeof progress === "string") return null;
    const written = Math.max(this.now, progressWrittenAt);
    const latest = Math.min(written + MAX_EARLY_MS, this.now + MAX_SKEW_MS);
    return progress.time <= latest ? progress : null;
  }

  /**
   * Resets stored times that are more than a day in the future, which a node with a wrong clock may have written.
   * Otherwise the job would not run until that future time.
   */
  #repairTimes(): void {
    const { now } = this;
    const { progress, since, retryAt = 0 } = this.state;
    if (Math.max(progress.time, since, retryAt) <= now + MAX_SKEW_MS) return;
    this.#repaired("its times are more than a day ahead of this node's clock");
    const reset = { time: now, attempt: 0, done: true };
    this.#set({ since: now, retryAt: undefined, progress: progress.time > now ? reset : progress });
  }

  /** Takes over the progress in `schedule/NAME` if it is ahead, as after an import. Returns whether it is. */
  #adoptProgress(): boolean {
    const own = this.state.progress;
    const theirs = this.#validProgress();
    if (theirs === null) {
      const { progress } = this.stored;
      if (progress !== null && isCopyOutdated(progress, this.state))
        this.#repaired("its key has an impossible time or attempt");
      return false;
    }
    if (!isCopyAhead(theirs, own)) return false;
    const isSameTime = theirs.time === own.time;
    const before = isSameTime ? this.state : { crashes: 0, failures: 0 };
    // Each further attempt counts as a crash, since the copy does not record why an attempt ended.
    const crashes = before.crashes + theirs.attempt - (isSameTime ? own.attempt : 0);
    this.#set({ progress: theirs, crashes, failures: before.failures, retryAt: undefined });
    // If the job has run since the pause began, the pause is dropped. Otherwise a schedule that has been running again
    // would stop unexpectedly.
    const ranAt = Math.max(theirs.time, this.stored.progressWrittenAt);
    if (ranAt > (this.state.pause?.from ?? Infinity)) this.#set({ pause: undefined });
    // If the job ran at a time that the stored expression lacks, it had another expression. The stored
    // one then applies only from now on, since its past times would otherwise be run as well, or count as missed.
    if (this.timetable.isForeign(theirs.time)) this.#set({ since: this.now });
    return true;
  }

  #closeOpenRun(isOvertaken: boolean): void {
    const open = openRun(this.state);
    if (
      open?.token !== undefined &&
      this.contender.unstartedTokens.has(open.token) &&
      !isOvertaken
    ) {
      this.state = withdrawRun(this.state);
      return;
    }
    const crashed = {
      outcome: "interrupted",
      error: "its process ended or lost the lock",
    } as const;
    if (open !== undefined) {
      const isCrash = !open.manual && !open.undelivered && !isOvertaken;
      const crashes = this.state.crashes + Number(isCrash);
      const runs = this.state.runs.slice(1);
      this.#set({ runs, crashes, retries: undefined, timeoutMs: undefined });
      this.#record({ ...withoutGrant(open), ...crashed });
    }
    const { time, attempt, done } = this.state.progress;
    if (isOvertaken && !done && attempt > 0) this.#record({ time, attempt, node: "", ...crashed });
  }

  #giveUp(): void {
    const { progress, crashes } = this.state;
    const { name: node, definition } = this.contender;
    if (progress.done || crashes < definition.attempts) return;
    const { time, attempt } = progress;
    const error = `${crashes} attempts ended with their process, the limit is ${definition.attempts}`;
    this.#record({ time, attempt, node, outcome: "given_up", error });
    this.#set({ progress: { ...progress, done: true }, retryAt: undefined, lastFailure: this.now });
  }

  /** Skips the pending retry and all times up to the end of the pause, also those that were due before the pause. */
  #skipPaused(): void {
    const { pause, progress } = this.state;
    if (pause === undefined) return;
    if (isRetryCanceled(this.state)) {
      this.#record(this.#skipped(progress.time, PAUSED));
      this.#set({ progress: { ...progress, done: true }, retryAt: undefined });
    }
    this.#skipUntil(pause.until ?? this.now, PAUSED);
    if (pause.until === undefined) return;
    this.#set({ pause: undefined, since: Math.max(this.state.since, pause.until) });
  }

  /**
   * Replaces the stored expression and zone with the contender's, if the contender has just declared the schedule or
   * no process declares the stored ones any more. So the process that started last decides.
   */
  #declare(): void {
    if (!this.isOverruled) return;
    const { address, isNew } = this.contender;
    if (!isNew && this.#abandonedAt > this.now) return;
    const timetable = this.declared;
    // A node whose clock is ahead may have recorded future times as skipped, and moved `since` past them. While a run
    // is unfinished, skipping does not advance `progress`, so only `since` keeps those times from running. Therefore
    // `since` must not move back before the last skipped time.
    const lastSkipped = this.state.runs.find(({ outcome }) => outcome === "skipped")?.time ?? 0;
    const since = Math.max(
      this.#declaredAt,
      Math.min(this.state.since, Math.max(this.now, lastSkipped)),
      this.state.progress.time,
    );
    this.#skipUntil(since, REDECLARED);
    const fields = { from: String(this.timetable), to: String(timetable) };
    const zoneChanged = "the time zone of a schedule has changed: give all processes one timeZone";
    if (timetable.hasZoneOf(this.timetable))
      this.notices.push(["info", "the expression of a schedule has changed", fields]);
    else this.notices.push(["warn", zoneChanged, fields]);
    this.timetable = timetable;
    this.isRedeclared = true;
    this.#set({ cron: timetable.cron, timeZone: timetable.timeZone, since, declaredBy: address });
  }

  #beginRequested(): StoredRun | null {
    const { requestedAt } = this.state;
    if (requestedAt === undefined) return null;
    this.#set({ requestedAt: undefined });
    if (Math.abs(this.now - requestedAt) > REQUEST_EXPIRY_MS) return null;
    return this.#begin({ time: requestedAt, attempt: 1, manual: true });
  }

  #beginRepeated(): StoredRun | null {
    const { repeat } = this.state;
    if (repeat === undefined) return null;
    this.#set({ repeat: undefined });
    if (Math.abs(this.now - repeat.requestedAt) > REQUEST_EXPIRY_MS) return null;
    const { time, attempt, requestedAt, superseded } = repeat;
    return this.#begin({ time, attempt, manual: true, requestedAt, superseded });
  }

  #beginAgain(): StoredRun | null {
    const { progress, retryAt = 0 } = this.state;
    if (progress.done || this.now < retryAt) return null;
    return this.#beginAttempt(progress.time, progress.attempt + 1);
  }

  #beginDue(): StoredRun | null {
    const [time] = this.state.progress.done ? this.timetable.last(1, this.#after, this.now) : [];
    if (time === undefined) return null;
    const isSkipped = !this.contender.definition.catchUp && this.#isMissed(time);
    this.#skipUntil(isSkipped ? time : time - 1, MISSED);
    if (isSkipped) return null;
    this.#set({ crashes: 0, failures: 0 });
    return this.#beginAttempt(time, 1);
  }

  #isMissed(time: number): boolean {
    const lastAttempt = this.state.runs.find(({ began }) => began !== undefined);
    const startedAt = this.contender.isNew ? this.#declaredAt - STARTING_MS : 0;
    return time < Math.max(this.now - MISSED_AFTER_MS, startedAt, lastAttempt?.ended ?? 0);
  }

  get #after(): number {
    return settledUntil(this.state, this.timetable);
  }

  #skipUntil(until: number, reason: SkipReason): void {
    const times = this.timetable.last(MAX_SKIPPED + 1, this.#after, until);
    const last = times.at(-1);
    if (last === undefined) return;
    const first = this.timetable.next(this.#after);
    const range = reason.paused ? this.#takePausedRange() : undefined;
    if (range !== undefined) this.#record(this.#skipped(range.time, reason, last));
    else {
      for (const time of times)
        this.#record(this.#skipped(time === times[0] ? first : time, reason, time));
    }
    if (this.state.progress.done) this.#set({ progress: { time: last, attempt: 0, done: true } });
    // Warn only if this process was running when the time was skipped. Skips before its start or in a pause are normal.
    const { declaredAt, isNew } = this.contender;
    const level = last > declaredAt && !isNew && !reason.paused ? "warn" : "info";
    const { error } = reason;
    const fields = { from: new Date(first).toISOString(), to: new Date(last).toISOString(), error };
    this.notices.push([level, "scheduled times were skipped", fields]);
  }

  /**
   * Removes and returns the newest entry of the history, if all recent entries are times that this pause skipped. The
   * caller extends that entry to a range of times, so a long pause does not push the real runs out of the history.
   */
  #takePausedRange(): StoredRun | undefined {
    const { runs, pause } = this.state;
    const isOfPause = ({ paused, ended = 0 }: StoredRun) => paused && ended >= (pause?.from ?? 0);
    if (runs.slice(0, RECENT_RUNS).filter(isOfPause).length < RECENT_RUNS) return undefined;
    this.#set({ runs: runs.slice(1) });
    return runs[0];
  }

  /** The entry for the skipped times from `time` to `last`. */
  #skipped(time: number, reason: SkipReason, last = time): StoredRun {
    const entry = { time, attempt: 0, node: this.contender.name, outcome: "skipped" } as const;
    const range = last === time ? "" : `, as for all times up to ${new Date(last).toISOString()}`;
    return { ...entry, ...reason, error: reason.error + range };
  }

  #beginAttempt(time: number, attempt: number): StoredRun {
    this.#set({ progress: { time, attempt, done: false }, retryAt: undefined });
    return this.#begin({ time, attempt });
  }

  #begin(
    which: Pick<StoredRun, "time" | "attempt" | "manual" | "requestedAt" | "superseded">,
  ): StoredRun {
    const { name: node, address, host, acquisition, definition } = this.contender;
    const { retries, timeoutMs } = definition;
    const mark = this.isOverruled && ({ overruled: true } as const);
    const id = acquisition !== undefined && ({ acquisition, regainable: true } as const);
    const run = { ...which, node, began: this.now, token: this.token, host, ...id, ...mark };
    this.#set({ runs: [run, ...this.state.runs], retries, timeoutMs: timeoutMs ?? undefined });
    if (!this.isOverruled) this.#set({ declaredBy: address });
    return run;
  }

  /**
   * Adds the contender's cluster to the state's `clusters`, by which nodes warn that two clusters share a schedule. A
   * state that a release before 0.10.0 has stored lacks this list, and gets it only when the next attempt is written anyway.
   * Otherwise an upgrade would cost an extra write for each schedule.
   */
  #noteCluster(isFirstState: boolean): void {
    const { clusters } = this.state;
    if (clusters === undefined && !isFirstState && this.run === null) return;
    this.#set({ clusters: withCluster(clusters ?? [], this.contender.cluster, this.run !== null) });
  }

  #record(entry: StoredRun): void {
    const run = { ...entry, ended: this.now };
    this.recorded.push(run);
    this.#set({ runs: [run, ...this.state.runs] });
  }

  #repaired(problem: string): void {
    this.notices.push(["warn", "repaired the stored state of a schedule", { problem }]);
  }

  #set(fields: Partial<ScheduleState>): void {
    this.state = { ...this.state, ...fields };
  }
}

import type { RunInfo, RunOutcome } from "../api/schedules.ts";
import { CronTimetable } from "./cron-timetable.ts";
import { ZONE_SHIFT_MS } from "./zone-rules.ts";

// The stored form of a schedule, and the checks that validate it. All times are milliseconds since the epoch.

export const OUTCOMES: readonly RunOutcome[] = [
  "ok",
  "failed",
  "timed_out",
  "interrupted",
  "given_up",
  "skipped",
];

/** The last scheduled time that was started or skipped. The key `schedule/NAME` has exactly these fields. */
export interface Progress {
  readonly time: number;
  /** How many attempts for this time have begun. */
  readonly attempt: number;
  /** Whether this time needs no further attempt. */
  readonly done: boolean;
}

/** One entry of a schedule's history as it is stored. The public `RunInfo` describes the fields that both have. */
export interface StoredRun {
  readonly time: number;
  readonly attempt: number;
  readonly node: string;
  readonly began?: number | undefined;
  readonly ended?: number | undefined;
  readonly outcome?: RunOutcome | undefined;
  readonly error?: string | undefined;
  readonly manual?: true | undefined;
  /** Fencing token of the schedule's lock during the attempt. */
  readonly token?: string | undefined;
  /** Address of the node that has begun the attempt, while it runs. */
  readonly host?: string | undefined;
  /**
   * While the attempt runs, the id of the request by which a client got it. If the response is lost, the client asks
   * again with this id.
   */
  readonly acquisition?: string | undefined;
  /**
   * Set if any node may send this attempt again to a client that asks with the id in `acquisition`. Stored data of 0.9.0
   * has the id without this flag.
   */
  readonly regainable?: true | undefined;
  /**
   * Set on a running attempt if the client's call was aborted while the node stored the attempt. The client may never
   * have received the attempt, so it does not count as a crash if its lock expires.
   */
  readonly undelivered?: true | undefined;
  /** Set if a pause has skipped the time. */
  readonly paused?: true | undefined;
  /**
   * Set if the attempt's process has declared another expression or zone than the stored one. Such an attempt does not
   * show that any process still wants the stored expression.
   */
  readonly overruled?: true | undefined;
  /** When an operator asked to repeat this past time; absent for other attempts. See `RepeatRequest`. */
  readonly requestedAt?: number | undefined;
  readonly superseded?: true | undefined;
}

/** An operator's request to run the job again for a past time. */
export interface RepeatRequest extends Pick<StoredRun, "time" | "attempt"> {
  readonly requestedAt: number;
  /**
   * Set if the schedule has reached a later time. The outcome then changes neither `lastSuccess` nor `lastFailure`,
   * so a successful repetition of 06:00 does not end the alert for a failure at 07:00.
   */
  readonly superseded?: true | undefined;
}

/** A request for a manual run whose caller has given an id. */
export interface IdentifiedRequest {
  readonly id: string;
  readonly requestedAt: number;
}

/** A cluster whose processes declare the schedule. */
export interface DeclaringCluster {
  /** The name of the lock that the cluster's leader holds. */
  readonly name: string;
  /**
   * How many attempts other clusters have begun since this cluster was added or last began one. After a few, this
   * cluster is dropped from the list, since it may have stopped declaring the schedule.
   */
  readonly missed: number;
}

/** A pause stays in the state after its end, until a node has recorded the times within the pause as skipped. */
export interface Pause {
  readonly from: number;
  /** When the schedule was resumed. */
  readonly until?: number | undefined;
  /** Set if an attempt was running when the schedule was resumed. The pause then does not cancel that run's retries. */
  readonly keepsRun?: true | undefined;
}

/** A pause that began or ended while an attempt held the schedule's lock. The next holder copies it to the state. */
export interface PauseChange {
  readonly pause: Pause;
  /** The fencing token of the attempt that held the lock. */
  readonly token: string;
  /** The state's `progress.time` during that attempt. Once the state has another time, the change is outdated. */
  readonly time: number;
}

export interface ScheduleState {
  readonly cron: string;
  readonly timeZone: string;
  /** The expression applies to times after this one. */
  readonly since: number;
  /** Address of a node whose own program has declared this expression and zone; empty if a client has. */
  readonly declaredBy: string;
  readonly progress: Progress;
  /** Attempts of the last scheduled time that crashed, and those that failed or timed out. */
  readonly crashes: number;
  readonly failures: number;
  /** Earliest time of the next attempt after a failure. */
  readonly retryAt?: number | undefined;
  /**
   * The options `retries` and `timeoutMs` of the process that runs the present attempt. They are stored because a
   * client may report the attempt's end to any node.
   */
  readonly retries?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /** Time of a request for a manual run that has not begun. */
  readonly requestedAt?: number | undefined;
  /** A request to repeat a past time, until its run begins. */
  readonly repeat?: RepeatRequest | undefined;
  /** The newest requests with an id, newest first. They stay after their runs. */
  readonly requestIds?: readonly IdentifiedRequest[] | undefined;
  /** The clusters whose processes declare the schedule. Absent in stored data from before 0.10.0. */
  readonly clusters?: readonly DeclaringCluster[] | undefined;
  readonly lastSuccess?: number | undefined;
  /** End of the last run that failed, timed out or was given up, with no retry left. */
  readonly lastFailure?: number | undefined;
  readonly pause?: Pause | undefined;
  /**
   * The token of the last `PauseChange` that was copied to the state. It keeps that change from being applied twice.
   */
  readonly pauseToken?: string | undefined;
  /** The newest entries of the history, newest first. Only the first may be running. */
  readonly runs: readonly StoredRun[];
}

/** A state as it is stored. See `stateOfRow` for `masked`. */
export interface StateRow extends ScheduleState {
  readonly masked?: Pick<ScheduleState, "cron" | "declaredBy"> | undefined;
}

/** The attempt that has begun and not ended. Its process may have crashed. */
export function openRun({ runs: [newest] }: ScheduleState): StoredRun | undefined {
  return newest?.outcome === undefined ? newest : undefined;
}

/** Whether the client with this request id may get the running attempt again, as after a lost response. */
export function isRegainable(
  run: StoredRun | null | undefined,
  acquisition: string | undefined,
): run is StoredRun {
  return acquisition !== undefined && run?.regainable === true && run.acquisition === acquisition;
}

/** The entry without the fields that only a running attempt needs. */
export function withoutGrant(run: StoredRun): StoredRun {
  const flags = { regainable: undefined, undelivered: undefined };
  return { ...run, ...flags, host: undefined, acquisition: undefined };
}

/** The time of the next attempt, not counting a manual run. During a pause it is the next time that will be skipped. */
export function nextTime(state: ScheduleState, timetable: CronTimetable): number {
  const { progress, retryAt, pause } = state;
  const isRunning = openRun(state) !== undefined && openRun(state)?.manual === undefined;
  if (!progress.done && !isRunning && !isRetryCanceled(state)) return retryAt ?? progress.time;
  return timetable.next(Math.max(settledUntil(state, timetable), pause?.until ?? 0));
}

/** Whether a pause cancels the further attempts of the last scheduled time. */
export function isRetryCanceled({ progress, pause }: ScheduleState): boolean {
  if (progress.done || pause === undefined || pause.keepsRun) return false;
  return progress.time <= (pause.until ?? Infinity);
}

/** Returns the time up to which the schedule is handled. Only later scheduled times can become due. */
export function settledUntil({ progress, since }: ScheduleState, timetable: CronTimetable): number {
  const { time } = progress;
  if (since >= time || timetable.intervalMs !== null) return Math.max(since, time);
  // Nodes with different rules for the time zone may compute the same scheduled time an hour apart. If the last run was
  // at no time of this timetable, but exactly an hour before one, such a node has already run that time. So it counts
  // as handled.
  const isEarly = timetable.isForeign(time) && !timetable.isForeign(time + ZONE_SHIFT_MS);
  return isEarly ? time + ZONE_SHIFT_MS : time;
}

/** Milliseconds by which a schedule is behind its times. */
export interface Lateness {
  /** How long an attempt has been due while none is running. */
  readonly overdueMs: number;
  /** How long the running attempt has lasted beyond the next time. */
  readonly overrunMs: number;
}

/** Computes the lateness for the metrics. `unheldMs` is how long the schedule's lock has had no holder. */
export function latenessOf(
  state: ScheduleState,
  next: number,
  now: number,
  unheldMs: number,
): Lateness {
  const open = openRun(state);
  // An attempt cannot begin before the previous one has ended.
  const lateMs = Math.max(0, now - Math.max(next, open?.began ?? state.runs[0]?.ended ?? 0));
  if (open === undefined) return { overdueMs: lateMs, overrunMs: 0 };
  // If nobody holds the lock although an attempt is stored as running, that attempt has crashed, and no process has
  // taken over yet. The schedule is then overdue.
  const crashedMs = Math.min(unheldMs, now - (open.began ?? now));
  return crashedMs > 0
    ? { overdueMs: crashedMs, overrunMs: 0 }
    : { overdueMs: 0, overrunMs: lateMs };
}

export function runInfo(run: StoredRun): RunInfo {
  const { time, attempt, node, began, ended, outcome = null, error = null } = run;
  const times = { time: new Date(time), began: dateOf(began), ended: dateOf(ended) };
  const marks = {
    manual: run.manual === true,
    ...(run.superseded && { superseded: run.superseded }),
  };
  return { ...times, attempt, node, outcome, error, ...marks };
}

export function dateOf(time: number | undefined): Date | null {
  return time === undefined ? null : new Date(time);
}

type Check = (value: unknown) => boolean;
type Checks<T> = Readonly<Record<keyof T, Check>>;

/** The end of the year 9999, the last time that the client API can express. */
export const LAST_TIME = 253_402_300_799_000;

const isText: Check = (value) => typeof value === "string" && value.isWellFormed();
const isNumber: Check = (value) => typeof value === "number";
const isTime: Check = (value) => typeof value === "number" && value >= 0 && value <= LAST_TIME;
const isCount: Check = (value) =>
  Number.isInteger(value) && isTime(value) && Number(value) < 2 ** 31;
const isTrue: Check = (value) => value === true;
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);

const PROGRESS: Checks<Progress> = {
  time: isTime,
  attempt: isCount,
  done: (value) => typeof value === "boolean",
};
const PROGRESS_TYPES: Checks<Progress> = { ...PROGRESS, time: isNumber, attempt: isNumber };
const RUN: Checks<StoredRun> = {
  time: isTime,
  attempt: isCount,
  node: isText,
  began: optional(isTime),
  ended: optional(isTime),
  outcome: optional((value) => OUTCOMES.includes(value as RunOutcome)),
  error: optional(isText),
  manual: optional(isTrue),
  token: optional(isText),
  host: optional(isText),
  acquisition: optional(isText),
  regainable: optional(isTrue),
  undelivered: optional(isTrue),
  paused: optional(isTrue),
  overruled: optional(isTrue),
  requestedAt: optional(isTime),
  superseded: optional(isTrue),
};
const REPEAT: Checks<RepeatRequest> = {
  time: isTime,
  attempt: isCount,
  requestedAt: isTime,
  superseded: optional(isTrue),
};
const REQUEST_ID: Checks<IdentifiedRequest> = { id: isText, requestedAt: isTime };
const CLUSTER: Checks<DeclaringCluster> = { name: isText, missed: isCount };
const PAUSE: Checks<Pause> = { from: isTime, until: optional(isTime), keepsRun: optional(isTrue) };
const isPause: Check = (value) => matches(value, PAUSE);
const PAUSE_CHANGE: Checks<PauseChange> = { pause: isPause, token: isText, time: isTime };
const MASKED: Checks<StateRow["masked"] & object> = { cron: isText, declaredBy: isText };
const STATE: Checks<StateRow> = {
  cron: isText,
  timeZone: isText,
  since: isTime,
  declaredBy: isText,
  progress: (value) => matches(value, PROGRESS),
  crashes: isCount,
  failures: isCount,
  retryAt: optional(isTime),
  retries: optional(isCount),
  timeoutMs: optional(isTime),
  requestedAt: optional(isTime),
  repeat: optional((value) => matches(value, REPEAT)),
  requestIds: optional(
    (value) => Array.isArray(value) && value.every((each) => matches(each, REQUEST_ID)),
  ),
  clusters: optional(
    (value) => Array.isArray(value) && value.every((each) => matches(each, CLUSTER)),
  ),
  lastSuccess: optional(isTime),
  lastFailure: optional(isTime),
  pause: optional(isPause),
  pauseToken: optional(isText),
  runs: isRuns,
  masked: optional((value) => matches(value, MASKED)),
};

/**
 * Parses the key `schedule/NAME`, which has a copy of the `Progress`. Returns "damaged" if the text has the
 * right fields and types but impossible values. Returns "foreign" for any other text, which must be a user's own value.
 */
export function parseProgress(text: string): Progress | "damaged" | "foreign" {
  const value = parseJson(text);
  if (matches(value, PROGRESS))
    return { time: value.time, attempt: value.attempt, done: value.done };
  return matches(value, PROGRESS_TYPES) ? "damaged" : "foreign";
}

/** Returns null for a damaged state. */
export function parseState(text: string): StateRow | null {
  const state = parseJson(text);
  if (!matches(state, STATE)) return null;
  try {
    CronTimetable.parse(state.cron, state.timeZone);
    if (state.masked !== undefined) CronTimetable.parse(state.masked.cron, state.timeZone);
    return state;
  } catch {
    return null; // the caller reports the damage
  }
}

/** Returns null for a damaged change. */
export function parsePauseChange(text: string): PauseChange | null {
  const change = parseJson(text);
  return matches(change, PAUSE_CHANGE) ? change : null;
}

/** Returns no runs for a damaged list. */
export function parseRuns(text: string): readonly StoredRun[] {
  const runs = parseJson(text);
  return isRuns(runs) ? runs : [];
}

function isRuns(value: unknown): value is StoredRun[] {
  return Array.isArray(value) && value.every((run) => matches(run, RUN));
}

function matches<T>(value: unknown, checks: Checks<T>): value is T {
  const fields = Object.entries<Check>(checks);
  return isObject(value) && fields.every(([name, check]) => check(Reflect.get(value, name)));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined; // the caller's check fails
  }
}

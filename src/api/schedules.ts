/** One run of a scheduled job. Pass it to `put` as `fence`. */
export interface ScheduledRun {
  /** Scheduled time of the run. For a manual run: the time of the request, or the past time that an operator repeats. */
  readonly time: Date;
  /** Number of the attempt, starting at 1. If it is greater, an earlier attempt may have done some or all of the work. */
  readonly attempt: number;
  /**
   * Aborts before another node may run the job, after `timeoutMs`, `graceMs` after this node begins to stop, and when the
   * job has ended.
   */
  readonly signal: AbortSignal;
  /** Name of the lock that the running node holds. */
  readonly name: string;
  readonly token: string;
}

export type ScheduledJob = (run: ScheduledRun) => unknown;

/** A declared schedule. Calling it ends the schedule in this process, and signals its job after `graceMs`. */
export interface DeclaredSchedule {
  (): void;
  /**
   * Rejects if a node refuses the schedule, which is also logged. Resolves when a node has accepted it, or when it has
   * ended before that. It waits through an outage.
   */
  readonly accepted: Promise<void>;
}

export interface ScheduleOptions {
  /** IANA name of the expression's time zone, such as `Europe/Berlin`. `@every` has none. Default: the schedule's stored zone, or else the process's. */
  readonly timeZone?: string | undefined;
  /** Number of crashed attempts after which a run is given up. Attempts that a stop ends do not count. Default 3. */
  readonly attempts?: number | undefined;
  /** How often a job that throws or times out is repeated, after 1 s, 2 s, 4 s, up to a minute. Default 0. */
  readonly retries?: number | undefined;
  /** Milliseconds after which an attempt's signal aborts, and its outcome is `timed_out`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Whether the job catches up on the last missed time. Other missed times are `skipped`. Default true. */
  readonly catchUp?: boolean | undefined;
  /** Milliseconds that a running job may continue after its node begins to stop, before its signal aborts. Default 0. */
  readonly graceMs?: number | undefined;
}

/**
 * - `ok`: the job returned before its signal aborted.
 * - `failed`: the job threw.
 * - `timed_out`: the job took longer than `timeoutMs`.
 * - `interrupted`: its node stopped, crashed or lost the schedule's lock.
 * - `given_up`: `attempts` attempts have crashed, and no further one begins.
 * - `skipped`: the time was missed and is not caught up, or the schedule was paused.
 */
export type RunOutcome = "ok" | "failed" | "timed_out" | "interrupted" | "given_up" | "skipped";

/** An entry of a schedule's history: an attempt, or a time that was skipped or given up. */
export interface RunInfo {
  /** Scheduled time. For a manual run: the time of the request, or the past time that an operator repeats. */
  readonly time: Date;
  /**
   * Number of the attempt, starting at 1. A `given_up` entry has the number of the last attempt, a `skipped` one has 0.
   */
  readonly attempt: number;
  /** Name of the node or client that ran the attempt or recorded the entry. Empty if unknown. */
  readonly node: string;
  /** Start of the attempt; null for `skipped` and `given_up`, and if the time is unknown. */
  readonly began: Date | null;
  /** End of the attempt, or when another node noticed its crash; null while the attempt runs. */
  readonly ended: Date | null;
  /** null while the attempt runs. */
  readonly outcome: RunOutcome | null;
  /** Reason for an outcome other than `ok`, maximum 500 characters; else null. */
  readonly error: string | null;
  /** Whether an operator or `runSchedule` started the run. Such a run has one attempt, whatever `attempts` and `retries` are. */
  readonly manual: boolean;
  /**
   * Present if the run repeats a time after which the schedule had reached a later one. Its outcome then changes neither
   * `lastSuccess` nor an alert.
   */
  readonly superseded?: true;
}

export interface ScheduleInfo {
  readonly name: string;
  /** The cron expression. */
  readonly cron: string;
  readonly timeZone: string;
  /** Time of the next attempt. In the past if no process runs the schedule. null with `pausedAt`. */
  readonly next: Date | null;
  /** When `pauseSchedule` paused the schedule; null unless it is paused. */
  readonly pausedAt: Date | null;
  /** End of the last run with the outcome `ok`; null if there was none. */
  readonly lastSuccess: Date | null;
  /** The last 10 entries of the history, newest first. */
  readonly runs: readonly RunInfo[];
}

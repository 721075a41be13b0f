import { isPaused } from "./schedule-pause.ts";
import { LAST_TIME, type Progress, type ScheduleState, type StateRow } from "./schedule-state.ts";

// Converts between a schedule's state and its rows. The key `schedule/NAME` has a copy of the progress, which an export
// carries to another cluster. Stored data of 0.1.0 has only that key.

/** Stored data of 0.6.0 to 0.11.0 has this `cron` for an expression with `@every` or `L`, which is then in `masked`. */
const MASK = "00 00 29 02 *";

/**
 * The value of the key `schedule/NAME`. It is "foreign" if a user has stored something else there, and null if
 * missing.
 */
export type ProgressCopy = Progress | "damaged" | "foreign" | null;

/** Whether the copy of the progress must be written. A user's value is never replaced. */
export function isCopyOutdated(copy: ProgressCopy, state: ScheduleState): boolean {
  return copy !== "foreign" && !Bun.deepEquals(copy, state.progress);
}

export function isCopyAhead(copy: Progress, own: Progress): boolean {
  if (copy.time !== own.time) return copy.time > own.time;
  return copy.attempt === own.attempt ? copy.done && !own.done : copy.attempt > own.attempt;
}

/** The row of a state. 0.11.0 takes a pause for ended unless its `retryAt` is in the year 9999. */
export function rowOfState(state: ScheduleState): StateRow {
  return isPaused(state) ? { ...state, retryAt: LAST_TIME } : state;
}

export function stateOfRow({ masked, ...row }: StateRow): ScheduleState {
  const state = row.cron === MASK ? { ...row, ...masked } : row;
  return isPaused(state) && state.retryAt === LAST_TIME ? { ...state, retryAt: undefined } : state;
}

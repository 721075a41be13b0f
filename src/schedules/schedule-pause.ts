import type { Pause, PauseChange, ScheduleState, StoredRun } from "./schedule-state.ts";

// The rules for pausing a schedule, without I/O. DESIGN.md has their reasons. An attempt holds the schedule's lock,
// without which no process can write the schedule's stored state. So a pause or resumption during an attempt is stored
// in a separate row, as a `PauseChange`.

/** Whether the schedule is paused: it has a pause that was not resumed. */
export function isPaused({ pause }: ScheduleState): boolean {
  return pause !== undefined && pause.until === undefined;
}

/** Returns the state with the pause or resumption in `change`, unless that is applied already or outdated. */
export function withPauseChange(state: ScheduleState, change: PauseChange | null): ScheduleState {
  if (change === null || change.token === state.pauseToken) return state;
  // The change is outdated if the state has moved on to another scheduled time or a later attempt. Applying it now
  // would unexpectedly stop a schedule that has been running since.
  const isLater = ({ token }: StoredRun) => Number(token) > Number(change.token);
  if (state.progress.time !== change.time || state.runs.some(isLater)) return state;
  return { ...state, pause: change.pause, pauseToken: change.token };
}

/** Returns a pause that starts now, or the existing pause if the schedule is paused already. */
export function beginPause(state: ScheduleState, now: number): Pause | undefined {
  return isPaused(state) ? state.pause : { from: now };
}

/**
 * Returns the state's pause with `now` as its end, or unchanged if the schedule is not paused. `isRunning` says
 * whether an attempt holds the schedule's lock.
 */
export function endPause(state: ScheduleState, now: number, isRunning: boolean): Pause | undefined {
  const { pause } = state;
  if (pause === undefined || !isPaused(state)) return pause;
  return { from: pause.from, until: now, ...(isRunning && { keepsRun: true }) };
}

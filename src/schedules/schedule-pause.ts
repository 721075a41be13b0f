import type { Pause, PauseChange, ScheduleState, StoredRun } from "./schedule-state.ts";

// The rules of pauses, without I/O. DESIGN.md has their reasons.

/** Whether the schedule is paused: it has a pause that was not resumed. */
export function isPaused({ pause }: ScheduleState): boolean {
  return pause !== undefined && pause.until === undefined;
}

/** Returns the state with the change that was stored during its last attempt, unless that change is outdated. */
export function withPauseChange(state: ScheduleState, change: PauseChange | null): ScheduleState {
  if (change === null || change.token === state.pauseToken) return state;
  // Only an older release goes on without applying the change.
  const isLater = ({ token }: StoredRun) => Number(token) > Number(change.token);
  if (state.progress.time !== change.time || state.runs.some(isLater)) return state;
  return { ...state, pause: change.pause, pauseToken: change.token };
}

/** Returns the state's own pause if the schedule is paused already. */
export function beginPause(state: ScheduleState, now: number): Pause | undefined {
  return isPaused(state) ? state.pause : { from: now };
}

/** Returns the state's own pause unless the schedule is paused. `isRunning`: an attempt holds the schedule's lock. */
export function endPause(state: ScheduleState, now: number, isRunning: boolean): Pause | undefined {
  const { pause } = state;
  if (pause === undefined || !isPaused(state)) return pause;
  return { from: pause.from, until: now, ...(isRunning && { keepsRun: true }) };
}

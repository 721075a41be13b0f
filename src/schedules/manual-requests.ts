// A request for a manual run is known by its time, which the state has until the run begins, and the run afterwards.
import { HedgerowError } from "../errors.ts";
import type { RepeatedSchedule } from "./repeat-request.ts";
import { KEPT_RUNS } from "./schedule-rows.ts";
import type { ScheduleState, StoredRun } from "./schedule-state.ts";

const KEPT_IDS = 10;

export interface ManualRequest {
  readonly requestedAt: number;
  /** Absent until the run is known to have begun. */
  readonly run?: StoredRun | undefined;
}

/** When the state's request for a run was made; 0 if it has none. */
export function requestTimeOf({ requestedAt, repeat }: ScheduleState): number {
  return requestedAt ?? repeat?.requestedAt ?? 0;
}

export function requestedRun(
  runs: readonly StoredRun[] | undefined,
  requestedAt: number,
): StoredRun | undefined {
  return runs?.find((run) => run.manual && (run.requestedAt ?? run.time) === requestedAt);
}

/** Records the id of the state's present request. */
export function withRequestId(state: ScheduleState, id: string | undefined): ScheduleState {
  if (id === undefined) return state;
  const others = state.requestIds?.filter((each) => each.id !== id) ?? [];
  const requestIds = [{ id, requestedAt: requestTimeOf(state) }, ...others].slice(0, KEPT_IDS);
  return { ...state, requestIds };
}

/**
 * The request that was made at this time. Returns null if it has ended without a run, as a withdrawn one has. Throws
 * `conflict` if the history no longer reaches back that far.
 */
export function earlierRequest(
  { what, state, history }: RepeatedSchedule,
  requestedAt: number,
): ManualRequest | null {
  const run = requestedRun(history, requestedAt);
  if (run !== undefined || requestTimeOf(state) === requestedAt) return { requestedAt, run };
  const oldest = history[KEPT_RUNS - 1];
  if (oldest === undefined || (oldest.began ?? oldest.time) < requestedAt) return null;
  const problem = `${what} had a request with this id before the oldest run of its history`;
  throw new HedgerowError(
    "conflict",
    `${problem}: make a new request only if the job must run again`,
  );
}

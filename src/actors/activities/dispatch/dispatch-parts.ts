import type { Runtime } from "../../../runtime/runtime.ts";
import type { ActivityRows, ActivityVersion } from "../activity-rows.ts";
import type { AttemptCounts } from "../attempt-counts.ts";
import type { AttemptName, AttemptRecorder } from "../attempt-recorder.ts";
import type { ActivityTable } from "./activity-table.ts";
import type { AttemptLocks } from "./attempt-locks.ts";
import type { TrackedActivity } from "./tracked-activity.ts";

/** What the parts of one dispatcher share. */
export interface DispatchParts {
  readonly runtime: Runtime;
  /** Aborts when the dispatcher ends. */
  readonly signal: AbortSignal;
  /** The lease of the attempts' locks. */
  readonly leaseMs: number;
  readonly table: ActivityTable;
  readonly rows: ActivityRows;
  readonly locks: AttemptLocks;
  readonly recorder: AttemptRecorder;
  readonly counts: AttemptCounts;
  /** Warns that an action has failed, and will be retried. `what` is a fixed text. */
  readonly warn: (what: string, error: unknown) => void;
}

/** Gives the table what a read or a write has found, before the watch reports it. */
export function applyRow(
  table: ActivityTable,
  activity: TrackedActivity,
  row: ActivityVersion | null,
): void {
  // The watch may have reported the row's tombstone meanwhile. Nothing would delete an older version again.
  if (!table.has(activity)) return;
  // A promoted replica may have an older version than the tracked one.
  const isLost = row !== null && activity.stage !== "removed" && row.timestamp < activity.timestamp;
  if (row === null || isLost) table.delete(activity);
  if (row !== null) table.apply(activity, row);
}

export function attemptOf({ queue, key, id }: TrackedActivity, token: string): AttemptName {
  return { prefix: queue.prefix, key, id, token };
}

// The sweep is the leader's slow background pass over the stored alarms under a key prefix. It deletes each alarm
// whose key has no state, that is, no stored value.
import { isDeleted } from "../../keys/entry.ts";
import type { Log } from "../../keys/log.ts";
import type { AlarmRoot } from "../../keys/read/prefix-rules.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { LogStore, VersionHead } from "../../store/ports.ts";
import { type AlarmRow, isEmptyRow, readAlarmRows, writeInBatches } from "./alarm-rows.ts";
import type { AlarmWarner } from "./alarm-warner.ts";

/**
 * Milliseconds between two pages of the sweep. With a fixed pause, an idle leader makes as few queries for a million
 * alarms as for one. After a page with deleted alarms the pause is short, since more are likely: stored data from before
 * 0.7.0 may have the alarms of many deleted keys.
 */
export const SWEEP_PAUSE_MS = { usual: 30_000, afterDrops: 100 } as const;
/**
 * An alarm whose key has no state is kept until it is this many milliseconds old. A program that copies
 * keys may write the alarms before the states, and the sweep must not delete them in between.
 */
export const STATE_GRACE_MS = 600_000;

export interface AlarmSweepOptions {
  readonly runtime: Runtime;
  readonly root: AlarmRoot;
  readonly prefix: string;
  readonly store: Pick<LogStore, "newest" | "lookUp">;
  readonly log: Pick<Log, "writer">;
  readonly warner: AlarmWarner;
  readonly signal: AbortSignal;
  /**
   * Called before each page that follows the usual pause. If it returns true, the sweep reads nothing until after the
   * next pause. The caller can thus make a query of its own without adding to an idle leader's queries.
   */
  readonly skipsPage?: () => boolean;
}

/** Visits the alarms of a prefix page by page, and drops those without a state. Resolves when the signal aborts. */
export async function sweepAlarms(options: AlarmSweepOptions): Promise<void> {
  const { runtime, root, prefix, store, warner, signal, skipsPage } = options;
  let after: string | null = null;
  let dropped = 0;
  while (!signal.aborted) {
    try {
      await sleep(runtime.clock, SWEEP_PAUSE_MS[dropped > 0 ? "afterDrops" : "usual"], signal);
      if (dropped === 0 && skipsPage?.()) continue;
      dropped = 0;
      const { rows, next } = await readAlarmRows(store, root, prefix, after, { signal });
      after = next;
      const stateless = await findStateless(options, rows);
      dropped = (await writeInBatches(stateless, (row) => dropAlarm(options, row))).length;
    } catch (error) {
      if (!signal.aborted) warner.warnOfFailure("drop alarms without a state", prefix, error);
    }
  }
}

async function findStateless(
  { store, signal }: AlarmSweepOptions,
  rows: readonly AlarmRow[],
): Promise<AlarmRow[]> {
  const alarms = rows.filter((row) => !isEmptyRow(row));
  if (alarms.length === 0) return [];
  const keys = alarms.map(({ key }) => key);
  const { newest, time } = await store.lookUp({ keys, ids: [], locks: [] }, { signal });
  return alarms.filter((alarm, i) => isStateless(alarm, newest[i] ?? null, time));
}

/**
 * Whether the alarm should be dropped: its state was deleted after it was written, or is still missing after
 * `STATE_GRACE_MS`. `state` is the state's newest version, and `time` the database's time in microseconds.
 */
function isStateless({ timestamp }: AlarmRow, state: VersionHead | null, time: number): boolean {
  if (state !== null && !isDeleted(state)) return false;
  const isDeletedSince = state !== null && state.timestamp > timestamp;
  return isDeletedSince || time - timestamp > STATE_GRACE_MS * 1e3;
}

/** Deletes the alarm's row. Throws `conflict` if the state or the alarm has been written since the sweep read them. */
function dropAlarm({ log, signal }: AlarmSweepOptions, row: AlarmRow): Promise<unknown> {
  const alarmKey = row.root + row.key;
  const conditions = [
    { key: row.key, version: "" },
    { key: alarmKey, version: row.version },
  ];
  return log.writer.transact({ if: conditions, delete: [alarmKey] }, { signal });
}

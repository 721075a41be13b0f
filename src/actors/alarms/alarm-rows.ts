// The alarms of the key `games/7` are stored in two rows. `__alarms/games/7` has its plain alarm, which has no name,
// and `__timers/games/7` has all its named alarms. A row's root is the first part of these keys, such as `__alarms/`.
import type { LogEntry } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import { entryOf } from "../../keys/entry.ts";
import { PAGE_SIZE } from "../../keys/read/page.ts";
import { ALARM_ROOTS, type AlarmRoot } from "../../keys/read/prefix-rules.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { isMarkerName, markerOf, withMarker } from "../activities/activity-marker.ts";
import { PLAIN_ALARM } from "./key-alarms.ts";
import {
  ALARM_ROWS,
  formatNamedAlarms,
  NAMED_ALARM_ROWS,
  parseAlarm,
  parseNamedAlarms,
  type StoredAlarm,
} from "./stored-alarm.ts";

/**
 * Maximum concurrent writes of `writeInBatches`. The node joins concurrent writes into one commit, and a larger commit
 * would delay all other writes.
 */
const WRITES_AT_ONCE = 100;

/** One version of the row of a key's alarm, or of its named alarms. */
export interface AlarmRow {
  readonly root: AlarmRoot;
  /** The key to which the alarms belong, without the root. */
  readonly key: string;
  readonly version: string;
  readonly timestamp: number;
  /** The row's alarms with their names. The list is empty for a tombstone, and for a row with only a marker. */
  readonly alarms: readonly (readonly [name: string, alarm: StoredAlarm])[];
  /** The life in the row's marker of activities; null if it has no marker. */
  readonly life: string | null;
  /** The count in that marker, or 0. */
  readonly activityCount: number;
}

export interface AlarmRowPage {
  readonly rows: readonly AlarmRow[];
  /** The key after which the next page starts; null after the last page. */
  readonly next: string | null;
}

export function alarmRowOf({ key, version, timestamp, value, deleted }: LogEntry): AlarmRow {
  const root = key.startsWith(ALARM_ROWS) ? ALARM_ROWS : NAMED_ALARM_ROWS;
  const content = deleted === true ? NO_CONTENT : contentOf(root, value);
  return { root, key: key.slice(root.length), version, timestamp, ...content };
}

/** Whether the row has neither an alarm nor a marker. */
export function isEmptyRow({ alarms, life }: AlarmRow): boolean {
  return alarms.length === 0 && life === null;
}

/** The stored value of a row that is not empty. */
export function formatAlarmRow({ root, alarms, life, activityCount: count }: AlarmRow): string {
  if (root === ALARM_ROWS) return JSON.stringify(alarms[0]?.[1]);
  return formatNamedAlarms(withMarker(new Map(alarms), { life: life ?? "", count }) ?? new Map());
}

type RowContent = Pick<AlarmRow, "alarms" | "life" | "activityCount">;
const NO_CONTENT: RowContent = { alarms: [], life: null, activityCount: 0 };

function contentOf(root: AlarmRoot, value: string): RowContent {
  if (root === ALARM_ROWS) return { ...NO_CONTENT, alarms: [[PLAIN_ALARM, parseAlarm(value)]] };
  const named = parseNamedAlarms(value);
  const { life = null, count = 0 } = markerOf(named) ?? {};
  return { alarms: [...named].filter(([name]) => !isMarkerName(name)), life, activityCount: count };
}

/**
 * Reads one page of the alarm rows under a prefix, starting after the key `after`. Each page has the versions that
 * are newest when it is read. The pages thus share no snapshot, which could expire during a long scan.
 */
export async function readAlarmRows(
  store: Pick<LogStore, "newest">,
  root: AlarmRoot,
  prefix: string,
  after: string | null,
  call: CallOptions,
): Promise<AlarmRowPage> {
  const start = after === null ? null : root + after;
  const { entries, next } = await store.newest(root + prefix, null, start, PAGE_SIZE, call);
  return {
    rows: entries.map((entry) => alarmRowOf(entryOf(entry))),
    next: next?.slice(root.length) ?? null,
  };
}

/**
 * Like `readAlarmRows`, but merges the rows of plain and named alarms. The page ends at the last key that both reads
 * have reached, so the next page misses no row.
 */
export async function readAllAlarmRows(
  store: Pick<LogStore, "newest">,
  prefix: string,
  after: string | null,
  call: CallOptions,
): Promise<AlarmRowPage> {
  const pages = await Promise.all(
    ALARM_ROOTS.map((root) => readAlarmRows(store, root, prefix, after, call)),
  );
  const used = pages.filter(({ rows, next }) => rows.length > 0 || next !== null);
  if (used.length < 2) return used[0] ?? { rows: [], next: null };
  const [next = null] = pages.flatMap((page) => page.next ?? []).sort(compareKeys);
  const rows = pages
    .flatMap((page) => page.rows)
    .filter(({ key }) => next === null || compareKeys(key, next) <= 0);
  return { rows: rows.sort((a, b) => compareKeys(a.key, b.key)), next };
}

/** Compares keys by their UTF-8 bytes, as the stores sort them. */
function compareKeys(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/**
 * Calls `write` for each row, and returns the rows that were written. Skips a row whose write fails with `conflict`,
 * and throws any other error.
 */
export async function writeInBatches<Row extends AlarmRow>(
  rows: readonly Row[],
  write: (row: Row) => Promise<unknown>,
): Promise<Row[]> {
  const written: Row[] = [];
  for (let start = 0; start < rows.length; start += WRITES_AT_ONCE) {
    const writes = rows
      .slice(start, start + WRITES_AT_ONCE)
      .map((row) => write(row).then(() => row));
    for (const result of await Promise.allSettled(writes)) {
      if (result.status === "fulfilled") written.push(result.value);
      else if (!HedgerowError.is(result.reason, "conflict")) throw result.reason;
    }
  }
  return written;
}

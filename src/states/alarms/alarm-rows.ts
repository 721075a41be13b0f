import type { LogEntry } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import { entryOf } from "../../keys/entry.ts";
import { PAGE_SIZE } from "../../keys/read/page.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { ALARM_ROWS, parseAlarm, type StoredAlarm } from "../stored-alarm.ts";

/** Maximum concurrent writes. They share a commit, which other writes wait for. */
const WRITES_AT_ONCE = 100;

/** One version of an alarm's key. */
export interface AlarmRow {
  /** The key of the state. */
  readonly key: string;
  readonly version: string;
  readonly timestamp: number;
  /** null: the version is a tombstone. */
  readonly alarm: StoredAlarm | null;
}

export interface AlarmRowPage {
  readonly rows: readonly AlarmRow[];
  /** The key after which the next page starts; null after the last page. */
  readonly next: string | null;
}

export function alarmRowOf({ key, version, timestamp, value, deleted }: LogEntry): AlarmRow {
  const alarm = deleted === true ? null : parseAlarm(value);
  return { key: key.slice(ALARM_ROWS.length), version, timestamp, alarm };
}

/**
 * Reads the newest versions of the alarms of the keys with a prefix, after the key `after`. Each page is read at the
 * table's end. So pages form no snapshot, and a scan of any length never expires.
 */
export async function readAlarmRows(
  store: Pick<LogStore, "newest">,
  prefix: string,
  after: string | null,
  call: CallOptions,
): Promise<AlarmRowPage> {
  const start = after === null ? null : ALARM_ROWS + after;
  const { entries, next } = await store.newest(ALARM_ROWS + prefix, null, start, PAGE_SIZE, call);
  return {
    rows: entries.map((entry) => alarmRowOf(entryOf(entry))),
    next: next?.slice(ALARM_ROWS.length) ?? null,
  };
}

/** Makes a conditional write for each row. Returns the number of those without a conflict, and throws other errors. */
export async function writeInBatches(
  rows: readonly AlarmRow[],
  write: (row: AlarmRow) => Promise<unknown>,
): Promise<number> {
  let written = 0;
  for (let start = 0; start < rows.length; start += WRITES_AT_ONCE) {
    const writes = rows.slice(start, start + WRITES_AT_ONCE).map(write);
    for (const result of await Promise.allSettled(writes)) {
      if (result.status === "fulfilled") written++;
      else if (!HedgerowError.is(result.reason, "conflict")) throw result.reason;
    }
  }
  return written;
}

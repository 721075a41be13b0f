import { HedgerowError, usageError } from "../../errors.ts";
import { exceeds, MAX_NAME_BYTES } from "../../limits.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { MIN_KEEP_MS } from "../expiry/timeline.ts";

// The times for which state prefixes keep their history are one setting: a JSON object of milliseconds by prefix. It is
// separate from the prefixes' own setting.

const MAX_HISTORY_MS = 3_650 * 86_400_000;

/** Milliseconds by state prefix. A prefix without an entry keeps its history for MIN_KEEP_MS. */
export type HistoryTimes = ReadonlyMap<string, number>;

export function historySettingName(lockName: string): string {
  return `state-history/${lockName}`;
}

/** Throws `invalid_argument` for a time that no prefix can have. */
export function checkHistoryMs(ms: number): void {
  if (isHistoryMs(ms)) return;
  throw usageError("the time of a history is out of range: give 1m to 3650d, such as 30d");
}

/** Throws `too_large` if the times do not fit into a setting. */
export function formatHistorySetting(times: HistoryTimes): string {
  const text = JSON.stringify(Object.fromEntries(times));
  if (!exceeds(text, MAX_NAME_BYTES)) return text;
  const problem = `the list of state prefixes with a longer history would have more than ${MAX_NAME_BYTES} bytes`;
  throw new HedgerowError("too_large", `${problem}: set some back with --keep-history 1m`);
}

/** `text` is null if no time was ever set. Throws `store_failed` for a row that was edited by hand. */
export function parseHistorySetting(text: string | null): HistoryTimes {
  const times = historyTimesOf(parseJsonObject(text ?? "{}"));
  if (times !== null) return times;
  const problem = "the stored times of the states' history are no JSON object of milliseconds";
  const fix = "correct the lock table's row that has state-history/ in its name";
  throw new HedgerowError("store_failed", `${problem}: ${fix}`);
}

/** The times in parsed JSON; null unless that is an object of valid milliseconds. */
export function historyTimesOf(json: unknown): HistoryTimes | null {
  if (typeof json !== "object" || json === null || Array.isArray(json)) return null;
  return Object.values(json).every(isHistoryMs) ? new Map(Object.entries(json)) : null;
}

function isHistoryMs(value: unknown): boolean {
  return typeof value === "number" && value >= MIN_KEEP_MS && value <= MAX_HISTORY_MS;
}

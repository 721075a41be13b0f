import { prefixesOverlap } from "../state-prefixes/prefix-checks.ts";
import { parseFields } from "./due-rows.ts";

// The leader trims actors' states and alarms: it deletes their replaced versions. Later it erases deleted keys, that
// is, it deletes their tombstones.

/**
 * Key of the row that has the `TrimProgress` of each prefix that was ever trimmed, as a JSON object. The row has the id
 * `-`, so each write replaces it.
 */
export const TRIM_PROGRESS_KEY = "__hedgerow/trimmed";

/**
 * The progress of the trimming under one prefix of states, or of their alarms. All fields are timestamps, and only
 * rise.
 */
export interface TrimProgress {
  /**
   * Versions that were replaced up to this timestamp may already be gone. The leader stores this field before it
   * deletes them, so a reader of an older snapshot can tell that it may have missed a key.
   */
  limit: number;
  /** Versions that were replaced up to this timestamp have all been deleted. */
  trimmed: number;
  /** The timestamp of the newest tombstone that the trimming has read and handled. */
  lastTombstone: number;
  /** The keys that were deleted up to this timestamp have been erased. */
  erased: number;
}

const FIELDS = ["limit", "trimmed", "lastTombstone", "erased"] as const;

/**
 * Decodes the progress of each prefix. An entry that this release does not understand is left out, and the leader
 * then trims that prefix from its beginning.
 */
export function parseTrimProgress(value: string | null): Map<string, TrimProgress> {
  const entries = Object.entries(parseFields(value ?? "{}"));
  return new Map(entries.filter((entry): entry is [string, TrimProgress] => isProgress(entry[1])));
}

function isProgress(value: unknown): boolean {
  const fields = Object(value) as Record<string, unknown>;
  return FIELDS.every((name) => Number.isSafeInteger(fields[name]) && Number(fields[name]) >= 0);
}

/**
 * Merges this leader's progress into the row's value. The greater timestamp wins in each field, since another cluster
 * on the same table shares the row, and its leader may have trimmed further.
 */
export function mergeTrimProgress(
  value: string | null,
  known: ReadonlyMap<string, TrimProgress>,
): string {
  const merged = parseTrimProgress(value);
  for (const [prefix, progress] of known) {
    const greater = { ...(merged.get(prefix) ?? progress) };
    for (const name of FIELDS) greater[name] = Math.max(greater[name], progress[name]);
    merged.set(prefix, greater);
  }
  return JSON.stringify(Object.fromEntries(merged));
}

/**
 * The greatest `limit` of the trimmed prefixes that overlap `prefix`. A snapshot of `prefix` at an earlier timestamp
 * may lack keys. `value` is the value of TRIM_PROGRESS_KEY.
 */
export function trimLimitOf(value: string | null, prefix: string): number {
  const touched = [...parseTrimProgress(value)].filter(([each]) => prefixesOverlap(each, prefix));
  return Math.max(0, ...touched.map(([, { limit }]) => limit));
}

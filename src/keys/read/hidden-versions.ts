import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { MAX_BATCH_ENTRIES } from "../../limits.ts";
import {
  type LogStore,
  NO_APPEND_ID,
  type StoredEntry,
  type VersionHead,
} from "../../store/ports.ts";
import { MIN_KEEP_MS } from "../expiry/timeline.ts";
import type { StoredLogOptions } from "../options.ts";
import { checkFolderFloor, judgeByFolderFloors } from "./floor-check.ts";
import { dueKey, type DueVersion, isSameVersion, parseDueRow } from "../expiry/due-rows.ts";
import { FLOOR_KEY, floorOf } from "../expiry/floor.ts";
import { TRIM_PROGRESS_KEY, trimLimitOf } from "../expiry/trim-progress.ts";
import { markOf } from "../marks.ts";

// A purge hides a key's older versions at once, but the leader erases them only later. A reader that has the key's
// later versions finds the purge among them. Any other reader looks up the purge's due row, which outlasts the versions.

/**
 * A reader that has read everything within this time has missed no version, since younger versions are never
 * deleted. The margin is for different clock rates.
 */
export const SURELY_KEPT_MS = MIN_KEEP_MS - 10_000;

type LookUp = Pick<LogStore, "lookUp">;

/** Whether the row is the tombstone of a purge. */
export function isPurge({ leader }: Pick<VersionHead, "leader">): boolean {
  return markOf(leader) === "purged";
}

/** Drops the rows that a later row of the list hides. The rows are in the order of their versions. */
export function sinceLastPurges(rows: readonly StoredEntry[]): readonly StoredEntry[] {
  const lastPurges = new Map<string, number>();
  for (const [i, row] of rows.entries()) if (isPurge(row)) lastPurges.set(row.key, i);
  if (lastPurges.size === 0) return rows;
  return rows.filter(({ key }, i) => i >= (lastPurges.get(key) ?? 0));
}

/** Drops the rows that any purge hides. */
export async function withoutPurged(
  store: LookUp,
  rows: readonly StoredEntry[],
  call: CallOptions,
): Promise<readonly StoredEntry[]> {
  const purges = await readPurges(store, [...new Set(rows.map(({ key }) => key))], call);
  return rows.filter(({ key, id, timestamp }) => {
    const purge = purges.get(key);
    return purge === undefined || timestamp >= purge.timestamp || id === purge.id;
  });
}

/** The tombstones of the keys' last purges, by key. Each is its key's oldest visible version. */
export async function readPurgeTombstones(
  store: LookUp,
  keys: readonly string[],
  call: CallOptions,
): Promise<Map<string, StoredEntry>> {
  const purges = [...(await readPurges(store, keys, call)).values()];
  const rows = await readVersions(store, purges, call);
  const tombstones = new Map<string, StoredEntry>();
  for (const [i, purge] of purges.entries()) {
    const row = rows[i];
    if (row && isSameVersion(purge, row)) tombstones.set(row.key, row);
  }
  return tombstones;
}

/**
 * Throws `expired` if a tombstone after the snapshot's position may have been erased, or if a list may lack a state that
 * was trimmed. A watch gets the key's newer version as a change. Call it after the read that it checks.
 */
export async function checkSnapshotKept(
  options: Pick<StoredLogOptions, "store" | "locks" | "runtime">,
  { what, prefix, at }: { what: "list" | "watch"; prefix: string; at: number },
  call: CallOptions,
): Promise<void> {
  const keys = what === "list" ? [FLOOR_KEY, TRIM_PROGRESS_KEY] : [FLOOR_KEY];
  const ids = keys.map((key) => ({ key, id: NO_APPEND_ID }));
  const [floor = null, progress = null] = await readVersions(options.store, ids, call);
  if (at < floorOf(floor)) {
    const judge = async () => (await judgeByFolderFloors(options, [{ prefix, at }], call))[0];
    await checkFolderFloor(what, judge, options.runtime.clock, call);
  }
  if (at >= trimLimitOf(progress?.value ?? null, prefix)) return;
  const problem =
    "list: the first page is over a minute old, and states of that moment are trimmed";
  throw new HedgerowError(
    "expired",
    `${problem}: start at the first page, or use a mirror or a watch`,
  );
}

/** The due rows of the keys' last purges, by key. */
async function readPurges(
  store: LookUp,
  keys: readonly string[],
  call: CallOptions,
): Promise<Map<string, DueVersion>> {
  const heads: VersionHead[] = [];
  for (const batch of batchesOf(keys.map((key) => dueKey("purge", key)))) {
    const { newest } = await store.lookUp({ keys: batch, ids: [], locks: [] }, call);
    heads.push(...newest.filter((head) => head !== null));
  }
  const purges = new Map<string, DueVersion>();
  for (const row of await readVersions(store, heads, call)) {
    const purge = row && parseDueRow(row);
    if (purge) purges.set(purge.key, purge);
  }
  return purges;
}

async function readVersions(
  store: LookUp,
  versions: readonly Pick<VersionHead, "key" | "id">[],
  call: CallOptions,
): Promise<(StoredEntry | null)[]> {
  const rows: (StoredEntry | null)[] = [];
  for (const ids of batchesOf(versions)) {
    rows.push(...(await store.lookUp({ keys: [], ids, locks: [] }, call)).versions);
  }
  return rows;
}

function* batchesOf<Item>(items: readonly Item[]): Generator<Item[]> {
  for (let start = 0; start < items.length; start += MAX_BATCH_ENTRIES) {
    yield items.slice(start, start + MAX_BATCH_ENTRIES);
  }
}

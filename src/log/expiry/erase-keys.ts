import { NO_APPEND_ID, type VersionHead } from "../../store/ports.ts";
import { versionOf } from "../marks.ts";
import { type DueKind, dueKey } from "./due-rows.ts";
import { FLOOR_KEY, floorOf, readFloorRow } from "./floor.ts";
import type { Term } from "./term.ts";

const HOUR_MS = 3_600_000;

/** Milliseconds for which a tombstone stays. A watcher that returns within this time still sees the deletion. */
export function tombstoneKeepMs({ options }: Term): number {
  return Math.max(HOUR_MS, options.retention?.keepAgeMs ?? 0);
}

/** A key's rows up to a timestamp. */
type RowsUpTo = Pick<VersionHead, "key" | "timestamp">;

/** Erases deleted keys up to their tombstones. Later versions stay. */
export async function eraseKeys(term: Term, tombstones: readonly RowsUpTo[]): Promise<void> {
  if (tombstones.length === 0) return;
  await raiseFloor(term, Math.max(...tombstones.map(({ timestamp }) => timestamp)));
  const keys = tombstones.map(({ key, timestamp }) => ({ key, before: timestamp + 1 }));
  const deleted = await term.trim(keys, 0);
  term.counts.deletedVersions += deleted;
  term.counts.erasedKeys += keys.length;
}

/** Deletes the keys' due rows of these kinds. */
export async function deleteDueRows(
  term: Term,
  kinds: readonly DueKind[],
  keys: readonly RowsUpTo[],
): Promise<void> {
  for (const kind of kinds) {
    const rows = keys.map(({ key, timestamp }) => ({
      key: dueKey(kind, key),
      before: timestamp + 1,
    }));
    await term.trim(rows, 0);
  }
}

/** The condition keeps the leader of another cluster from lowering the floor. */
async function raiseFloor(term: Term, floor: number): Promise<void> {
  const changes = [{ key: FLOOR_KEY, value: String(floor), mark: "" as const }];
  for (;;) {
    const row = await readFloorRow(term.store);
    if (floorOf(row) >= floor) return;
    const conditions = [{ key: FLOOR_KEY, version: row === null ? "" : versionOf(row) }];
    if (await term.writeIf({ id: NO_APPEND_ID, changes, conditions })) return;
  }
}

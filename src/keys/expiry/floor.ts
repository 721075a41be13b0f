import type { CallOptions } from "../../runtime/runtime.ts";
import { type LogStore, NO_APPEND_ID, type StoredEntry } from "../../store/ports.ts";

// The leader erases old tombstones from the table. Before it does, it raises the "floor" to the greatest of their
// timestamps, so no tombstone above the floor was erased.

/** Key of the row whose value is the floor. The row has the id `-`, so each write replaces it. */
export const FLOOR_KEY = "__hedgerow/floor";

/** The floor's row; null if no key was ever erased. */
export async function readFloorRow(
  store: Pick<LogStore, "lookUp">,
  options?: CallOptions,
): Promise<StoredEntry | null> {
  const ids = [{ key: FLOOR_KEY, id: NO_APPEND_ID }];
  const { versions } = await store.lookUp({ keys: [], ids, locks: [] }, options);
  return versions[0] ?? null;
}

/**
 * The floor in this row, or 0 without a row. A reader that continues from a timestamp below the floor may miss the
 * deletion of a key.
 */
export function floorOf(row: StoredEntry | null): number {
  return row === null ? 0 : Number(row.value);
}

import { sleep } from "../../runtime/operation.ts";
import type { CallOptions, Clock } from "../../runtime/runtime.ts";
import { type LookupOptions, NO_APPEND_ID } from "../../store/ports.ts";
import { LOCK_ROW_PREFIX } from "../../store/reserved-names.ts";
import { FLOOR_KEY, floorOf } from "../expiry/floor.ts";
import { floorOfPrefix, FOLDER_FLOORS_KEY, parseFolderFloors } from "../expiry/folder-floors.ts";
import type { StoredLogOptions } from "../options.ts";
import { cursorExpiredError } from "./cursor.ts";

/** Milliseconds for which a reader waits for a new leader to record its term, and between its reads. */
const UNCOVERED_MS = { max: 3_000, pause: 200 } as const;

export interface PrefixPosition {
  readonly prefix: string;
  readonly at: number;
}

/** Whether the tombstones after a position exist. "uncovered": unknown, since a leader may have erased some without a record. */
export type FloorVerdict = "kept" | "erased" | "uncovered";

/** Judges positions below the global floor by the folder floors. Call it after the reads that it checks. */
export async function judgeByFolderFloors(
  { store, locks }: Pick<StoredLogOptions, "store" | "locks">,
  positions: readonly PrefixPosition[],
  call: LookupOptions,
): Promise<FloorVerdict[]> {
  const ids = [FLOOR_KEY, FOLDER_FLOORS_KEY].map((key) => ({ key, id: NO_APPEND_ID }));
  const [floor = null, row] = (await store.lookUp({ keys: [], ids, locks: [] }, call)).versions;
  const floors = parseFolderFloors(row?.value ?? null);
  const hasAllRaises = floorOf(floor) <= floors.top;
  const areAbove = positions.map(
    ({ prefix, at }) => hasAllRaises && at >= floorOfPrefix(floors, prefix),
  );
  const leaders = areAbove.includes(true) ? await locks.list(LOCK_ROW_PREFIX, call) : [];
  const terms = new Map(floors.terms);
  const isCovered = leaders.every(
    ({ name, row }) => row.token <= (terms.get(name.slice(LOCK_ROW_PREFIX.length)) ?? 0),
  );
  return areAbove.map((isAbove) => (!isAbove ? "erased" : isCovered ? "kept" : "uncovered"));
}

/** Throws `expired` unless `judge` finds that a position below the global floor has lost no tombstone. */
export async function checkFolderFloor(
  what: "list" | "watch",
  judge: () => Promise<FloorVerdict | undefined>,
  clock: Clock,
  { signal }: CallOptions,
): Promise<void> {
  const giveUpAt = clock.now() + UNCOVERED_MS.max;
  for (let verdict = await judge(); verdict !== "kept"; verdict = await judge()) {
    if (verdict !== "uncovered")
      throw cursorExpiredError(what, "keys that were deleted after the cursor have been erased");
    if (clock.now() >= giveUpAt) {
      const problem =
        "deleted keys may have been erased by a leader that has not recorded its term, of this or another cluster";
      throw cursorExpiredError(what, problem);
    }
    await sleep(clock, UNCOVERED_MS.pause, signal);
  }
}

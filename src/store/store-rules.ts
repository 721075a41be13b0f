import type { LockRow, LogPage, PageSize, ReadLimit, StoredEntry, Takeover } from "./ports.ts";

/**
 * Whether a contender may take over the row that its transaction has just read: only if the row still has the
 * expected token, and its heartbeat is old enough. All stores use this function.
 */
export function mayTakeOver(row: LockRow | null, takeover: Takeover): boolean {
  if (row === null) return takeover.expectedToken === null;
  if (row.token !== takeover.expectedToken) return false;
  if (row.ageMs !== null && row.ageMs >= takeover.minAgeMs) return true;
  return row.heartbeatId === takeover.watchedHeartbeatId;
}

/** Maximum token and timestamp, in microseconds since the epoch: in the year 2255. Leaves room for later ones. */
export const LAST_MICROS = 2 ** 53 - 2 ** 32;
/** Maximum lease of a lock. */
const MAX_LEASE_MS = 86_400_000;

// The next three functions validate the columns of a lock's row, which other programs may have written.

/** The token; 0 if it is missing or impossible. */
export function validToken(stored: number | null): number {
  return stored !== null && stored > 0 && stored <= LAST_MICROS ? stored : 0;
}

/** The lease; null if it is missing or impossible. */
export function validLease(storedMs: number | null): number | null {
  return storedMs !== null && storedMs > 0 && storedMs <= MAX_LEASE_MS ? storedMs : null;
}

/** The age; null for a heartbeat from the future. */
export function validAge(ageMs: number): number | null {
  return ageMs >= 0 ? ageMs : null;
}

/** The next token or timestamp: the wall clock's time, but always greater than the earlier one. */
export function rising(wallMicros: number, earlier: number): number {
  return Math.max(wallMicros, earlier + 1);
}

export interface ReadRange {
  readonly oldestFirst: boolean;
  /** Maximum number of versions; Infinity: all. */
  readonly count: number;
}

export function readRange(limit: ReadLimit): ReadRange {
  if (limit === -2) return { oldestFirst: true, count: 1 };
  if (limit === -1) return { oldestFirst: false, count: Number.POSITIVE_INFINITY };
  return { oldestFirst: false, count: Number.isInteger(limit) && limit > 0 ? limit : 1 };
}

/** The items that fit into a page. Pass one item more than the page may have, which shows whether there are more. */
export function fillPage<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number,
  { count, bytes }: PageSize,
): { readonly taken: T[]; readonly more: boolean } {
  const taken: T[] = [];
  let left = bytes;
  for (const item of items) {
    left -= bytesOf(item);
    if (taken.length === count || (left < 0 && taken.length > 0)) return { taken, more: true };
    taken.push(item);
  }
  return { taken, more: false };
}

export function pageOf(rows: Iterable<StoredEntry>, size: PageSize): LogPage {
  const { taken, more } = fillPage(rows, entryBytes, size);
  return { entries: taken, more };
}

/** The first items, up to the one with which their bytes reach `untilBytes`. */
export function takeUntilBytes<T>(
  items: Iterable<T>,
  bytesOf: (item: T) => number,
  untilBytes = Infinity,
): T[] {
  const taken: T[] = [];
  let bytes = 0;
  for (const item of items) {
    taken.push(item);
    bytes += bytesOf(item);
    if (bytes >= untilBytes) break;
  }
  return taken;
}

export function valueBytes({ value }: StoredEntry): number {
  return Buffer.byteLength(value);
}

/** Bytes of an entry in a message, without its texts. */
export const ENTRY_OVERHEAD_BYTES = 32;

export function entryBytes({ key, id, value, leader }: StoredEntry): number {
  return Buffer.byteLength(key + id + value + leader) + ENTRY_OVERHEAD_BYTES;
}

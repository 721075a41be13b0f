import type { DueRow } from "./due-rows.ts";

/** Maximum bytes of the remembered keys: about 50,000 short ones. */
const MAX_BYTES = 16 * 1024 * 1024;
/** Estimated bytes of a row in memory, without its strings. */
const ROW_BYTES = 200;
/**
 * A lock with at most this many keys is remembered even beyond MAX_BYTES. Otherwise one lock with many keys could fill
 * the memory, and the keys of every other lock could be found only by a scan of the table.
 */
const FEW_KEYS = 4;

export type EphemeralRow = DueRow & { readonly kind: "ephemeral" };

/**
 * Remembers the ephemeral keys of each lock. The database has a due row for each ephemeral key, which names its lock.
 * Without this class, the leader would have to scan all those rows at the end of each lock.
 */
export class EphemeralKeys {
  /** The newest due row of each key, by lock. The value is null if the lock's keys were dropped for lack of memory. */
  readonly #byLock = new Map<string, Map<string, EphemeralRow> | null>();
  #bytes = 0;

  constructor(private readonly maxBytes = MAX_BYTES) {}

  add(lock: string, row: EphemeralRow): void {
    const rows = this.#byLock.getOrInsertComputed(lock, () => new Map());
    const known = rows?.get(row.key);
    if (rows === null || (known !== undefined && known.timestamp >= row.timestamp)) return;
    rows.set(row.key, row);
    this.#bytes += bytesOf(row) - (known === undefined ? 0 : bytesOf(known));
    if (this.#bytes <= this.maxBytes || rows.size <= FEW_KEYS) return;
    this.take(lock);
    this.#byLock.set(lock, null);
  }

  /** Forgets the lock, and returns the rows of its keys; null if they were dropped for lack of memory. */
  take(lock: string): EphemeralRow[] | null {
    const remembered = this.#byLock.get(lock);
    this.#byLock.delete(lock);
    if (remembered === null) return null;
    const rows = [...(remembered?.values() ?? [])];
    for (const row of rows) this.#bytes -= bytesOf(row);
    return rows;
  }
}

function bytesOf({ key, id, fence }: EphemeralRow): number {
  return ROW_BYTES + 2 * (key.length + id.length + fence.name.length);
}

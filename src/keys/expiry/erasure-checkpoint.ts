import { parseFields } from "./due-rows.ts";

/** Key of the row whose value is the `Checkpoint`. The row has the id `-`, so each write replaces it. */
export const CHECKPOINT_KEY = "__hedgerow/erasure";

/**
 * The latest timestamp of the table of keys, and when a leader read it. A purge deletes a key and hides its versions,
 * which may be erased from the table only a minute later. A leader may stop sooner than that. A later leader then uses
 * the checkpoint to prove that the purges up to that timestamp are a minute old.
 */
export interface Checkpoint {
  /** The fencing token of the leader that took the checkpoint. */
  readonly token: number;
  /** All versions up to this timestamp had been committed. */
  readonly position: number;
  /** The versions that the purges up to this timestamp hide were already erased. Their tombstones may remain. */
  readonly erasedUpTo: number;
  /**
   * Each purge is recorded in a due row, and leaders work through these rows in the order of their keys. The next
   * leader continues after this key, or at the first row if it is null.
   */
  readonly after: string | null;
  /**
   * When the checkpoint was taken: `at` by the monotonic clock of the boot `bootId`, and `wallMs` by the wall clock.
   */
  readonly bootId: string;
  readonly at: number;
  readonly wallMs: number;
  /**
   * The database's time minus `wallMs`, in milliseconds. A leader on another machine trusts `wallMs` only if its own
   * clock is about as far from the database's.
   */
  readonly skewMs: number;
}

/** Returns null for a value that this release does not understand. The leader then writes a new checkpoint. */
export function parseCheckpoint(value: string): Checkpoint | null {
  const fields = parseFields(value);
  const { token, position, erasedUpTo, after, bootId, at, wallMs, skewMs } = fields;
  const isValid =
    [token, position, erasedUpTo].every((n) => Number.isSafeInteger(n) && (n as number) >= 0) &&
    [at, wallMs, skewMs].every(Number.isFinite) &&
    typeof bootId === "string" &&
    (after === null || typeof after === "string");
  return isValid ? (fields as unknown as Checkpoint) : null;
}

import { isEntryId } from "../api/checks/keys.ts";
import { HedgerowError, usageError } from "../errors.ts";
import { checkFence, checkStoredId, checkVersionId } from "../store/argument-checks.ts";
import { checkUserKey } from "../store/reserved-names.ts";
import {
  checkValue,
  type EntryLimits,
  exceeds,
  MAX_COMMIT_ENTRIES,
  MAX_KEY_BYTES,
  MAX_MESSAGE_BYTES,
  MAX_VALUE_BYTES,
} from "../limits.ts";
import { type Fence, NO_APPEND_ID } from "../store/ports.ts";
import { isTombstone, type Mark } from "./marks.ts";

/** Maximum different keys of a write, including those that it only checks. */
export const MAX_WRITE_KEYS = 100;
/** Maximum bytes of a write's keys, values and versions together. */
export const MAX_WRITE_BYTES = MAX_MESSAGE_BYTES;
/** The same limits for a step. Its activities may have 2 MiB of inputs, and long keys. One row remains for a due row. */
const STEP_LIMITS = { keys: MAX_COMMIT_ENTRIES - 1, bytes: 5 * MAX_WRITE_BYTES } as const;
const USER_LIMITS = { keys: MAX_WRITE_KEYS, bytes: MAX_WRITE_BYTES } as const;

/** A new version of a key. */
export interface Change {
  readonly key: string;
  readonly value: string;
  readonly mark: Mark;
}

export interface Condition {
  readonly key: string;
  /** The key's newest version, see `versionOf`. Empty: the key has none, or is deleted. `-`: any `-` row. */
  readonly version: string;
}

/** The one kind of write. A put, a delete, a purge and a transaction differ only in their changes. */
export interface Write {
  /** Id of all new versions. */
  readonly id: string;
  /** Minimum one, and at most one for each key. */
  readonly changes: readonly Change[];
  /** At most one for each key. */
  readonly conditions: readonly Condition[];
  /** A lock that must have this token. The write's ephemeral versions belong to it. */
  readonly fence: Fence | null;
  /** Id of a queued call that must still wait, and that the commit deletes. Such a write is never sent to the leader. */
  readonly queuedCall?: string;
  /** Whether it is a step's commit beyond the limits of users. No leader takes such a write in a `Commit`. */
  readonly isLargeStep?: true;
}

export type WriteParts = Pick<Write, "changes" | "conditions">;

/** Whether the write exceeds the limits of a user's transaction. */
export function isLargeWrite(write: WriteParts): boolean {
  const mayHaveMany = write.changes.length + write.conditions.length > MAX_WRITE_KEYS;
  return (
    (mayHaveMany && new Set(keysOf(write)).size > MAX_WRITE_KEYS) ||
    writeBytes(write) > MAX_WRITE_BYTES
  );
}

/** Whether the write is a put that the first format of the log allows: one key, and no mark. */
export function isPlainPut({ changes, conditions }: Write): boolean {
  const [change] = changes;
  return (
    changes.length === 1 && change?.mark === "" && conditions.every(({ key }) => key === change.key)
  );
}

/** The keys that the write changes or checks. A key may occur twice. */
export function keysOf({ changes, conditions }: WriteParts): string[] {
  return [...changes, ...conditions].map(({ key }) => key);
}

/** Whether a second attempt is safe. The database recognizes the first by its id, but a `-` row has none. */
export function isRepeatable({ id }: Write): boolean {
  return id !== NO_APPEND_ID;
}

/** The call that made the write, for messages. */
export function callOf({ changes, conditions }: Write): string {
  const [change] = changes;
  if (changes.length !== 1 || conditions.some(({ key }) => key !== change?.key))
    return "transaction";
  return change?.mark === "deleted" ? "delete" : change?.mark === "purged" ? "purge" : "put";
}

export function writeBytes({ changes, conditions }: WriteParts): number {
  let bytes = 0;
  for (const { key, value } of changes) bytes += Buffer.byteLength(key) + Buffer.byteLength(value);
  for (const { key, version } of conditions) bytes += Buffer.byteLength(key + version);
  return bytes;
}

/**
 * Whether a leader may refuse a whole `Commit` that has this write. Each does if a key or value exceeds the limits of all
 * stores. One of 0.11.0 also does if a condition names an id that only another program can write.
 */
export function mustBypassLeader({ changes, conditions }: Write): boolean {
  return (
    changes.some(
      ({ key, value }) => exceeds(key, MAX_KEY_BYTES) || exceeds(value, MAX_VALUE_BYTES),
    ) || conditions.some(({ key, version }) => exceeds(key, MAX_KEY_BYTES) || isForeign(version))
  );
}

function isForeign(version: string): boolean {
  return version !== "" && version !== NO_APPEND_ID && !isEntryId(version);
}

/** Checks a user's write. Throws `invalid_argument` or `too_large`. */
export function checkWrite(write: Write, limits?: EntryLimits): void {
  const { id, changes, conditions, fence } = write;
  checkVersionId(id);
  if (fence !== null) checkFence(fence);
  for (const { key, value, mark } of changes) {
    checkUserKey(key, limits);
    checkValue(value, limits);
    if (isTombstone(mark) && value !== "") throw usageError("a deleted key has no value");
  }
  for (const { key, version } of conditions) {
    checkUserKey(key, limits);
    checkStoredId(version);
  }
  if (changes.length !== 1 || conditions.length > 1) checkTransaction(write);
}

function checkTransaction(write: Write): void {
  const { id, changes, conditions } = write;
  if (changes.length === 0) {
    throw usageError("transaction: nothing to write: give at least one put or delete");
  }
  if (id === NO_APPEND_ID) throw usageError("transaction: id - is not valid: give another id");
  checkDistinct(changes, "put or delete");
  checkDistinct(conditions, "condition");
  const limits = write.isLargeStep ? STEP_LIMITS : USER_LIMITS;
  const keys = new Set(keysOf(write)).size;
  if (keys > limits.keys) throw tooLargeError(`${keys} keys`, limits.keys);
  const bytes = writeBytes(write);
  if (bytes > limits.bytes) throw tooLargeError(`${bytes} bytes`, limits.bytes);
}

function checkDistinct(items: readonly { readonly key: string }[], what: string): void {
  const seen = new Set<string>();
  for (const { key } of items) {
    if (seen.has(key)) {
      throw usageError(`transaction: key ${JSON.stringify(key)} is named twice: give one ${what}`);
    }
    seen.add(key);
  }
}

function tooLargeError(size: string, limit: number): HedgerowError {
  return new HedgerowError("too_large", `transaction: ${size}, the limit is ${limit}: split it`);
}

/** The error of a write that may have been committed. */
export function unconfirmedError(write: Write, cause?: HedgerowError): HedgerowError {
  const why = cause === undefined || cause.code === "outcome_unknown" ? "" : ` (${cause.message})`;
  const message = `${callOf(write)}: the commit was not confirmed${why}: check with get`;
  return new HedgerowError("outcome_unknown", message, { cause });
}

/** Whether the write has ephemeral keys without a lock to belong to. */
export function lacksFence({ changes, fence }: Write): boolean {
  return fence === null && changes.some(({ mark }) => mark === "ephemeral");
}

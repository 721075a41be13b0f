import { checkEntryId } from "../api/checks/keys.ts";
import { HedgerowError, usageError } from "../errors.ts";
import {
  checkKey,
  checkName,
  checkText,
  checkValue,
  type EntryLimits,
  MAX_COMMIT_ENTRIES,
  MAX_KEY_BYTES,
} from "../limits.ts";
import type { TableNames } from "./adapter.ts";
import {
  type Commit,
  type LogAbilities,
  type Lookup,
  type PageSize,
  type Fence,
  type KeyStart,
  NO_APPEND_ID,
  type PermitChange,
  type LockContender,
  type Takeover,
  type Trim,
} from "./ports.ts";
import { checkLockRow, checkUserKey, DUE_PREFIX, settingRow } from "./reserved-names.ts";

// Checks of the arguments of a store's calls, before it uses its database. They throw `invalid_argument` or `too_large`.

/** Checks an id that a write names: an appended entry's, or NO_APPEND_ID. */
export function checkVersionId(id: string): void {
  if (id !== NO_APPEND_ID) checkEntryId(id);
}

/** Checks an id that a read or a condition names. Another program's row may have an id that no write accepts. */
export function checkStoredId(id: string): void {
  checkText("id", id, MAX_KEY_BYTES);
}

export interface TableNameRules {
  readonly maxLength: number;
  /** Names that no table can have. */
  readonly reserved?: RegExp;
  /** Whether the database ignores letter case. */
  readonly ignoresCase?: boolean;
}

/** Checks that the names differ and are safe in SQL text. */
export function checkTableNames({ lockTable, logTable }: TableNames, rules: TableNameRules): void {
  const { maxLength, reserved, ignoresCase = false } = rules;
  const names = { "--lock-table": lockTable, ...(logTable !== "" && { "--log-table": logTable }) };
  for (const [flag, name] of Object.entries(names)) {
    if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.length > maxLength) {
      const fix = `use 1 to ${maxLength} letters, digits and _, and do not begin with a digit`;
      throw usageError(`${flag} ${JSON.stringify(name)}: ${fix}`);
    }
    if (reserved?.test(name)) throw usageError(`${flag} ${name} is reserved: choose another name`);
  }
  const stored = (name: string) => (ignoresCase ? name.toLowerCase() : name);
  if (stored(lockTable) === stored(logTable)) {
    throw usageError(
      `--lock-table and --log-table are both ${lockTable}: give two different names`,
    );
  }
}

export function checkContender({ name, writer, leaseMs }: LockContender): void {
  checkLockRow(name);
  checkName(writer, "writer");
  if (!(leaseMs > 0)) throw usageError("leaseMs must be more than 0 milliseconds");
}

export function checkTakeover(takeover: Takeover): void {
  checkContender(takeover);
  if (takeover.expectedToken !== null) checkToken(takeover.expectedToken);
  if (!(takeover.minAgeMs >= 0)) {
    throw usageError("minAgeMs must be 0 or more milliseconds");
  }
}

export function checkClaim(name: string, token: number): void {
  checkLockRow(name);
  checkToken(token);
}

/** Checks a setting. Returns the name of its row. */
export function checkSetting(name: string, value: string): string {
  checkName(value, "setting");
  return settingRow(name);
}

export function checkFence(fence: Fence): void {
  checkClaim(fence.name, fence.token);
}

/** Checks a commit for a store with these abilities. */
export function checkCommit(
  commit: Commit,
  fence: Fence | null,
  abilities: LogAbilities,
  limits?: EntryLimits,
): void {
  const { rows, expected, fences, validUntil } = commit;
  if (fence !== null) checkFence(fence);
  checkBatchSize(rows.length, expected.length, fences.length);
  if (validUntil !== Infinity) checkWhole("validUntil", validUntil, 0);
  const lastIds = new Map<string, string>();
  for (const { key, id, value, leader } of rows) {
    checkKey(key, limits);
    checkVersionId(id);
    checkValue(value, limits);
    checkName(leader, "leader");
    if (!mayFollow(lastIds.get(key), id, abilities.versionsPerKey)) {
      throw usageError(
        "this store cannot commit these versions of a key together: split the commit",
      );
    }
    lastIds.set(key, id);
  }
  for (const { key, id } of expected) {
    checkKey(key, limits);
    checkStoredId(id);
  }
  fences.forEach(checkFence);
}

/** Whether a commit may have a version with this id after the key's version with the id `previous`. */
export function mayFollow(
  previous: string | undefined,
  id: string,
  versionsPerKey: LogAbilities["versionsPerKey"],
): boolean {
  if (previous === undefined || versionsPerKey === "any") return true;
  // Databases compare UTF-8, whose order may differ from that of JavaScript's texts.
  return (
    versionsPerKey === "rising-ids" && Buffer.compare(Buffer.from(previous), Buffer.from(id)) < 0
  );
}

export function checkLookup({ keys, ids, locks }: Lookup, limits?: EntryLimits): void {
  checkBatchSize(keys.length, ids.length, locks.length);
  for (const key of keys) checkKey(key, limits);
  for (const { key, id } of ids) {
    checkKey(key, limits);
    checkStoredId(id);
  }
  locks.forEach(checkLockRow);
}

/** Checks the arguments of a read by prefix. */
export function checkPrefixRead(prefix: string, timestamp: number, { count }: PageSize): void {
  checkText("prefix", prefix, MAX_KEY_BYTES);
  checkWhole("a time", timestamp, 0);
  checkCount(count);
}

function checkBatchSize(...sizes: number[]): void {
  const size = Math.max(...sizes);
  if (size <= MAX_COMMIT_ENTRIES) return;
  const message = `a batch of ${size} entries, the limit is ${MAX_COMMIT_ENTRIES}: split it`;
  throw new HedgerowError("too_large", message);
}

export function checkTrim(
  keys: readonly Trim[],
  keep: number,
  limit: number,
  fence: Fence | null,
  limits?: EntryLimits,
) {
  if (fence !== null) checkFence(fence);
  for (const { key, before } of keys) {
    if (key.startsWith(DUE_PREFIX)) checkKey(key, limits);
    else checkUserKey(key, limits);
    checkWhole("a time", before, 0);
  }
  checkWhole("keep", keep, 0);
  checkCount(limit);
}

/** Checks a number of requested items. */
export function checkCount(count: number): void {
  checkWhole("a limit", count, 1);
}

/** The first possible key of a listing, for stores that compare whole keys. */
export function firstKeyFrom(start: KeyStart, limits?: EntryLimits): string {
  if (start === null) return "";
  if (typeof start !== "string") return start.from;
  checkKey(start, limits);
  return `${start}\0`; // the smallest key after this one
}

export function checkChanges(changes: readonly PermitChange[], fence: Fence | null): void {
  if (fence !== null) checkFence(fence);
  for (const change of changes) checkChange(change);
  if (new Set(changes.map(({ semaphore }) => semaphore)).size < changes.length) {
    throw usageError(
      "two changes of one semaphore in a transaction: make them one after the other",
    );
  }
}

function checkChange({ semaphore, limit, release, acquire }: PermitChange): void {
  checkName(semaphore, "semaphore name");
  checkWhole("a semaphore's limit", limit, 1);
  for (const { owner } of release) checkName(owner, "owner");
  for (const { owner, holder, incarnation, grant } of acquire) {
    checkName(owner, "owner");
    checkName(holder, "holder");
    checkName(grant, "grant");
    checkWhole("an incarnation", incarnation, 0);
  }
}

function checkWhole(what: string, value: number, least: number): void {
  if (!Number.isSafeInteger(value) || value < least) {
    throw usageError(`${what} must be a whole number from ${least} up`);
  }
}

function checkToken(token: number): void {
  if (!Number.isSafeInteger(token) || token < 0) {
    throw usageError("a token must be whole microseconds from 0 up");
  }
}

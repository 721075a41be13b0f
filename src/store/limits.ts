import { HedgerowError } from "../errors.ts";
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
  type TakeOver,
  type Trim,
} from "./ports.ts";

// Limits of all stores, names of rows, and checks of input before a store uses its database. The checks throw
// `invalid_argument` or `too_large`.

/** Limits in bytes of UTF-8, the same for every store. */
export const MAX_NAME_BYTES = 1024;
export const MAX_KEY_BYTES = 4096;
export const MAX_VALUE_BYTES = 2 * 1024 * 1024;
export const MAX_ID_BYTES = 128;
/** Maximum rows of one commit. */
export const MAX_BATCH_ENTRIES = 1000;
/** Maximum bytes of a message or a broadcast, and of its reply. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;

/** Prefix of the rows that tell the leader which keys it must delete or erase later. */
export const DUE_PREFIX = "__hedgerow/due/";

export const RESERVED_PREFIXES = ["__hedge/", "__hedgerow/", "__caller="];

/** Checks the name of a lock or semaphore. Throws `invalid_argument` or `too_large`. */
export function checkName(name: string, what = "name"): void {
  checkFilled(what, name, MAX_NAME_BYTES);
}

/** Whether `checkName` accepts the name. */
export function isName(name: string): boolean {
  return name !== "" && Buffer.byteLength(name) <= MAX_NAME_BYTES && name.isWellFormed();
}

/** Prefix of all rows of the lock table except users' locks. Escaped names of users' locks also have this prefix. */
export const OWN_ROW_PREFIX = "hedge/spindle/";

/** Prefix of a leader lock's row, as in the Go system. */
export const LOCK_ROW_PREFIX = "hedge/spindle/lockname/";

/** Prefix of the rows of users' locks whose bare names are not possible. At most as long as LOCK_ROW_PREFIX. */
export const ESCAPED_ROW_PREFIX = "hedge/spindle/named/";

/** Whether a lock's row belongs to a user's lock, not to a cluster's own. */
export function isUsersRow(row: string): boolean {
  return !row.startsWith(OWN_ROW_PREFIX) || row.startsWith(ESCAPED_ROW_PREFIX);
}

/** Prefix of a setting's row in the lock table. No user's lock has a name with this prefix. */
const SETTING_ROW_PREFIX = "hedge/spindle/setting/";

/** Prefix of the row that asks the leader to yield. No user's lock has a name with this prefix. */
export const YIELD_ROW_PREFIX = "hedge/spindle/yield/";

/** Checks the name of a setting, which may contain a lock's name. Returns the name of its row. */
export function settingRow(name: string): string {
  checkFilled("setting's name", name, 2 * MAX_NAME_BYTES);
  return `${SETTING_ROW_PREFIX}${name}`;
}

/** Prefix of a shard's row, before the escaped name of the cluster's lock. */
export const SHARD_ROW_PREFIX = "hedge/spindle/shard/";

/** Checks the name of a lock's row. The limit applies to the lock's name without its prefix. */
export function checkLockRow(row: string): void {
  const prefix = [LOCK_ROW_PREFIX, ESCAPED_ROW_PREFIX].find((each) => row.startsWith(each)) ?? "";
  // Escaping turns a byte into up to three.
  if (row.startsWith(SHARD_ROW_PREFIX)) checkText("shard's name", row, 4 * MAX_NAME_BYTES);
  else if (row.startsWith(YIELD_ROW_PREFIX)) checkText("yield request", row, 2 * MAX_NAME_BYTES);
  else checkName(row.slice(prefix.length), "lock name");
}

/** Checks a user's key. Rejects the prefixes of Hedgerow's own rows. */
export function checkUserKey(key: string): void {
  checkKey(key);
  const prefix = reservedPrefix(key);
  if (prefix !== undefined) {
    throw invalid(`keys that begin with ${prefix} are Hedgerow's own: choose another key`);
  }
}

export function isReservedKey(key: string): boolean {
  return reservedPrefix(key) !== undefined;
}

/** The first key after all keys with the same reserved prefix; null for a user's key. */
export function pastReserved(key: string): string | null {
  const prefix = reservedPrefix(key);
  if (prefix === undefined) return null;
  const last = prefix.length - 1;
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

function reservedPrefix(key: string): string | undefined {
  return RESERVED_PREFIXES.find((reserved) => key.startsWith(reserved));
}

/** Checks any key, including Hedgerow's own. */
export function checkKey(key: string): void {
  checkFilled("key", key, MAX_KEY_BYTES);
}

export function checkValue(value: string): void {
  checkText("value", value, MAX_VALUE_BYTES);
}

/** Checks the id of an appended entry. */
export function checkEntryId(id: string): void {
  checkText("id", id, MAX_ID_BYTES);
  if (id === "" || id === NO_APPEND_ID || id.startsWith("limit=")) {
    throw invalid(`id is not valid: give 1 to ${MAX_ID_BYTES} bytes, not - and not limit=...`);
  }
}

/** Checks the id of an existing version: an appended entry's, or that of the `-` row. */
export function checkVersionId(id: string): void {
  if (id !== NO_APPEND_ID) checkEntryId(id);
}

/** Checks the size. `what` names the bytes in the error, as in "message". */
export function checkBytes(what: string, bytes: Uint8Array, maxBytes: number): void {
  if (bytes.length > maxBytes) throw tooLarge(what, bytes.length, maxBytes);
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
      const fix = `use 1 to ${maxLength} letters, digits and _, the first no digit`;
      throw invalid(`${flag} ${JSON.stringify(name)}: ${fix}`);
    }
    if (reserved?.test(name)) throw invalid(`${flag} ${name} is reserved: choose another name`);
  }
  const stored = (name: string) => (ignoresCase ? name.toLowerCase() : name);
  if (stored(lockTable) === stored(logTable)) {
    throw invalid(`--lock-table and --log-table are both ${lockTable}: give two different names`);
  }
}

export function checkTakeOver(takeOver: TakeOver): void {
  checkLockRow(takeOver.name);
  checkName(takeOver.writer, "writer");
  if (takeOver.expectedToken !== null) checkToken(takeOver.expectedToken);
  if (!(takeOver.leaseMs > 0)) {
    throw invalid("leaseMs must be more than 0 milliseconds");
  }
  if (!(takeOver.minAgeMs >= 0)) {
    throw invalid("minAgeMs must be 0 or more milliseconds");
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
export function checkCommit(commit: Commit, fence: Fence | null, abilities: LogAbilities): void {
  const { rows, expected, fences, validUntil } = commit;
  if (fence !== null) checkFence(fence);
  checkBatchSize(rows.length, expected.length, fences.length);
  if (validUntil !== Infinity) checkWhole("validUntil", validUntil, 0);
  const lastIds = new Map<string, string>();
  for (const { key, id, value, leader } of rows) {
    checkKey(key);
    checkVersionId(id);
    checkValue(value);
    checkName(leader, "leader");
    if (!mayFollow(lastIds.get(key), id, abilities.versionsPerKey)) {
      throw invalid("this store cannot commit these versions of a key together: split the commit");
    }
    lastIds.set(key, id);
  }
  for (const { key, id } of expected) {
    checkKey(key);
    checkText("id", id, MAX_ID_BYTES);
    if (!abilities.hasTableOrder && !lastIds.has(key)) {
      throw invalid("this store checks only keys that the commit writes: drop the condition");
    }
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

export function checkLookup({ keys, ids, locks }: Lookup): void {
  checkBatchSize(keys.length, ids.length, locks.length);
  keys.forEach(checkKey);
  for (const { key, id } of ids) {
    checkKey(key);
    checkVersionId(id);
  }
  locks.forEach(checkLockRow);
}

/** Checks the arguments of a read by prefix. */
export function checkPrefixRead(prefix: string, timestamp: number, { count }: PageSize): void {
  checkText("prefix", prefix, MAX_KEY_BYTES);
  checkWhole("a time", timestamp, 0);
  checkCount(count);
}

/** Whether a read by prefix returns the key. */
export function matchesPrefix(key: string, prefix: string): boolean {
  return key.startsWith(prefix) && (prefix.startsWith("__hedgerow/") || !isReservedKey(key));
}

function checkBatchSize(...sizes: number[]): void {
  const size = Math.max(...sizes);
  if (size <= MAX_BATCH_ENTRIES) return;
  const message = `a batch of ${size} entries, the limit is ${MAX_BATCH_ENTRIES}: split it`;
  throw new HedgerowError("too_large", message);
}

export function checkTrim(keys: readonly Trim[], keep: number, limit: number, fence: Fence | null) {
  if (fence !== null) checkFence(fence);
  for (const { key, before } of keys) {
    if (key.startsWith(DUE_PREFIX)) checkKey(key);
    else checkUserKey(key);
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
export function firstKeyFrom(start: KeyStart): string {
  if (start === null) return "";
  if (typeof start !== "string") return start.from;
  checkKey(start);
  return `${start}\0`; // the smallest key after this one
}

export function checkChanges(changes: readonly PermitChange[], fence: Fence | null): void {
  if (fence !== null) checkFence(fence);
  for (const change of changes) checkChange(change);
  if (new Set(changes.map(({ semaphore }) => semaphore)).size < changes.length) {
    throw invalid("two changes of one semaphore in a transaction: make them one after the other");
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
    throw invalid(`${what} must be a whole number from ${least} up`);
  }
}

function checkToken(token: number): void {
  if (!Number.isSafeInteger(token) || token < 0) {
    throw invalid("a token must be whole microseconds from 0 up");
  }
}

/** Checks a text that must not be empty. */
function checkFilled(what: string, text: string, maxBytes: number): void {
  checkText(what, text, maxBytes);
  if (text === "") throw invalid(`${what} is empty: give one`);
}

function checkText(what: string, text: string, maxBytes: number): void {
  // A UTF-16 unit takes one to three bytes of UTF-8, so most texts need no exact count.
  if (
    text.length > maxBytes ||
    (text.length * 3 > maxBytes && Buffer.byteLength(text) > maxBytes)
  ) {
    throw tooLarge(what, Buffer.byteLength(text), maxBytes);
  }
  if (!text.isWellFormed()) {
    throw invalid(`${what} is not well-formed Unicode: encode it as UTF-8`);
  }
}

function tooLarge(what: string, bytes: number, maxBytes: number): HedgerowError {
  return new HedgerowError(
    "too_large",
    `${what} is ${bytes} bytes, the limit is ${maxBytes}: shorten it`,
  );
}

export function invalid(problem: string): HedgerowError {
  return new HedgerowError("invalid_argument", problem);
}

// A key's state, its alarm without a name, and its named alarms are three rows of the store. A direct write is a write
// of such a row that bypasses the handler. The fence makes the database refuse a commit once the key's shard has a
// newer fencing token.
import type { LogEntry, PutResult, Transaction } from "../../api/keys.ts";
import type { OwnedKey } from "../../api/owners.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError, isOutcomeUnknown } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { OMITS_LARGE_VALUE } from "../../keys/read/page.ts";
import type { TurnMemory } from "../../owners/turn-memory.ts";
import { OMITTED_VALUE } from "../../store/small-values.ts";
import type { Clock, Random } from "../../runtime/runtime.ts";
import type { ActivityChange } from "../activities/owner/activity-change.ts";
import { ActivityCommit } from "../activities/owner/activity-commit.ts";
import type { RowAccess, VersionedRow } from "../activities/owner/cancellations.ts";
import type { CallRecord } from "./call-records.ts";
import { StateCache } from "./state-cache.ts";
import { directWriteError, keyMovedError } from "../../owners/step-errors.ts";
import {
  ALARM_ROWS,
  formatNamedAlarms,
  NAMED_ALARM_ROWS,
  type NamedAlarms,
  parseAlarm,
  parseNamedAlarms,
  type StoredAlarm,
} from "../alarms/stored-alarm.ts";

/**
 * Milliseconds after which a cached key is read again before its step. This only limits how stale a state a handler
 * can see after a direct write. Such a step is discarded anyway, since the rows' versions no longer match.
 */
const MAX_CACHED_MS = 10_000;
/** Milliseconds for which a stopping node waits for the commits in progress, as for its other calls to the store. */
export const LAST_COMMITS_MS = 2_000;
/**
 * The `limit` of a read of a row. With an explicit limit of 1, `get` returns the newest version even if it is a
 * tombstone.
 */
const NEWEST_VERSION = 1;
/** Estimated memory of one named alarm in the cache, in characters, without its error text. */
const NAMED_ALARM_CHARACTERS = 100;
const NO_ROW: Row<never> = { value: null, version: "", timestamp: 0 };
const ROW_NAMES = [
  ["state", ""],
  ["alarm", ALARM_ROWS],
  ["named", NAMED_ALARM_ROWS],
] as const;

/** The newest version of a state or of an alarm. */
interface Row<Value> {
  /** null: there is no version, or it is a tombstone. */
  readonly value: Value | null;
  /**
   * The version that a commit requires the row to have. For a deleted row it is the tombstone's version. The condition
   * "absent" ("") would work too, but is slow: the database would first refuse the leader's whole batch of writes, and
   * the leader would have to read the rows before it tries again.
   */
  readonly version: string;
  readonly timestamp: number;
}

/** A key's state and alarms. */
export interface KeyRows {
  /** In a step's rows, `OMITTED_VALUE` stands for a state above 64 KiB. */
  readonly state: Row<string>;
  readonly alarm: Row<StoredAlarm>;
  /** undefined: not read, since the key's handler declares neither named alarms nor activities. */
  readonly named?: Row<NamedAlarms> | undefined;
}

/** A key's rows, as its owner has read or written them. */
export interface StoredKey extends KeyRows {
  /** The fencing token under which the owner has read or written the rows. */
  readonly token: string;
  /**
   * When that read or commit began, by the monotonic clock. The rows are known to have been current at some time
   * after it.
   */
  readonly checkedAt: number;
  /** Id of the queued call (see inbox/) that the commit of these rows has deleted from the queue, if any. */
  readonly deletedCall?: string | undefined;
}

/** New values of a key. undefined: unchanged; null: deleted. */
export interface KeyChange {
  readonly state?: string | null | undefined;
  readonly alarm?: StoredAlarm | null | undefined;
  readonly named?: NamedAlarms | null | undefined;
  readonly calls?: readonly CallRecord[] | undefined;
  /** The commit derives the marker in `named` from this. */
  readonly activities?: ActivityChange | undefined;
  /** Id of a queued call that the commit deletes from the queue. The commit fails if the call no longer waits there. */
  readonly queuedCall?: string | undefined;
}

/** The rows whose versions a commit checks: those of the state and of the alarms, or only the latter. */
type CheckedRows = "both" | "alarm";

export interface StoredKeysOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Log, "reader" | "writer">;
  /**
   * False only in negative controls, which are tests that must fail without the safety checks. Commits then have no
   * fence or conditions, and the cache is always trusted.
   */
  readonly protections: boolean;
  readonly maxCacheBytes: () => number;
  readonly hasNamedAlarms: (key: string) => boolean;
  /**
   * Ends this node's ownership of the key's shard under this token. The node takes the shard again, with a new token.
   */
  readonly replaceToken: (owned: OwnedKey) => void;
  readonly onStateStored: (key: string, state: string) => void;
}

/**
 * Reads, caches and commits the states and alarms of this node's keys. The caller has the key's turn, and has reserved its
 * memory.
 */
export class StoredKeys {
  readonly #cache: StateCache<StoredKey>;
  readonly #commits = new CallGate();

  constructor(private readonly options: StoredKeysOptions) {
    this.#cache = new StateCache(options.clock, charactersOf, options.maxCacheBytes);
  }

  /**
   * Returns the key's rows as this node has last read or written them under its current fencing token; null if they
   * must be loaded. A direct write may have replaced them since.
   */
  cached({ key, token }: OwnedKey, memory: TurnMemory): StoredKey | null {
    const { clock, protections, hasNamedAlarms } = this.options;
    const stored = this.#cache.get(key);
    if (stored === undefined || (stored.named === undefined && hasNamedAlarms(key))) return null;
    const isUsable = stored.token === token && clock.now() - stored.checkedAt < MAX_CACHED_MS;
    if (protections && !isUsable) return null;
    memory.countRows(charactersOf(stored));
    return stored;
  }

  forget(key: string): void {
    this.#cache.delete(key);
  }

  /**
   * Reads the key's rows. If the key has alarms but no state, deletes the alarms. Throws the errors of `commit` and of
   * `TurnMemory.reserve`. `withNames` reads the named alarms even if the key's handler declares none.
   */
  async load(owned: OwnedKey, memory: TurnMemory, { withNames = false } = {}): Promise<StoredKey> {
    const stored = await this.#read(owned, memory, withNames);
    memory.countRows(charactersOf(stored));
    if (stored.state.value !== null || !(stored.alarm.value || stored.named?.value)) return stored;
    const withoutAlarms = await this.commit(owned, stored, {
      alarm: stored.alarm.value ? null : undefined,
      named: stored.named?.value ? null : undefined,
    });
    if (withoutAlarms === null) throw directWriteError(owned.key);
    return withoutAlarms;
  }

  /**
   * Reads `row`, which has the recorded result of a call with an id; null if there is none. The key's turn and the
   * fence keep the row unchanged until the commit.
   */
  async readCall(owned: OwnedKey, row: string, memory: TurnMemory): Promise<string | null> {
    return (await this.readRow(owned, row, memory))?.value ?? null;
  }

  /** Like `readCall`, outside the key's turn. */
  async peekCall(owned: OwnedKey, row: string): Promise<string | null> {
    const entry = await this.#readEntry(owned, row, false);
    return entry === undefined || entry.deleted ? null : entry.value;
  }

  /** Reads a further row of the key, such as an activity; null if there is none. Throws like `load`. */
  async readRow(owned: OwnedKey, row: string, memory: TurnMemory): Promise<LogEntry | null> {
    const [entry] = await this.#readRows(owned, [row], memory);
    return entry === undefined || entry.deleted ? null : entry;
  }

  /** Reads and writes such rows. Its writes are fenced, and throw like `commit`. */
  accessOf(owned: OwnedKey): RowAccess {
    return {
      read: (rows) => this.#readRows(owned, rows, null),
      put: (row) => this.#putRow(owned, row),
    };
  }

  async #putRow(owned: OwnedKey, { key, value, version }: VersionedRow): Promise<string | null> {
    const leave = this.#commits.enter();
    try {
      const options = { ifVersion: version, fence: this.fenceOf(owned) };
      return (await this.options.log.writer.put(key, value, options)).version;
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) return null;
      this.forget(owned.key);
      throw this.#onCommitFailed(owned, HedgerowError.from(error));
    } finally {
      leave();
    }
  }

  /**
   * Whether `stored` was still current at some moment after `time`. Reads the key, unless `stored.checkedAt` proves
   * that already.
   */
  async isCurrentAfter(owned: OwnedKey, stored: StoredKey, time: number): Promise<boolean> {
    if (stored.checkedAt > time || !this.options.protections) return true;
    const newest = await this.#read(owned, null, stored.named !== undefined);
    const isSame =
      isSameRow(stored.state, newest.state) &&
      isSameRow(stored.alarm, newest.alarm) &&
      isSameRow(stored.named ?? NO_ROW, newest.named ?? NO_ROW);
    if (!isSame) this.forget(owned.key);
    return isSame;
  }

  /**
   * Writes the change in one fenced transaction, if the rows still have the versions of `stored`. Returns null if they
   * have not. Throws `outcome_unknown`, or an error that says that nothing was stored.
   */
  async commit(
    owned: OwnedKey,
    stored: StoredKey,
    change: KeyChange,
    checked: CheckedRows = "both",
  ): Promise<StoredKey | null> {
    const { clock, random } = this.options;
    const checkedAt = clock.now();
    const activities =
      change.activities &&
      new ActivityCommit(
        this.accessOf(owned),
        owned.key,
        stored.named?.value ?? null,
        change.activities,
        random,
      );
    const leave = this.#commits.enter();
    try {
      const written = await this.#transact(owned, stored, change, checked, activities);
      const state = rowAfter(stored.state, change.state, written);
      const alarm = rowAfter(stored.alarm, change.alarm, written);
      const namedAfter = activities ? activities.namedAlarmsAfter(change) : change.named;
      const named = stored.named && rowAfter(stored.named, namedAfter, written);
      const committed = {
        state,
        alarm,
        named,
        token: owned.token,
        checkedAt,
        deletedCall: change.queuedCall,
      };
      if (checked === "both") this.#cache.set(owned.key, committed);
      else this.forget(owned.key);
      if (typeof change.state === "string") this.options.onStateStored(owned.key, change.state);
      if (activities) await activities.finish();
      return committed;
    } catch (error) {
      this.forget(owned.key);
      if (HedgerowError.is(error, "conflict")) return null;
      throw this.#onCommitFailed(owned, HedgerowError.from(error));
    } finally {
      leave();
    }
  }

  /** Purges rows of the key in one fenced commit. Throws like `commit`. */
  async purge(owned: OwnedKey, rows: readonly string[]): Promise<void> {
    const leave = this.#commits.enter();
    try {
      await this.options.log.writer.purgeAll(rows, { fence: this.fenceOf(owned) });
    } catch (error) {
      throw this.#onCommitFailed(owned, HedgerowError.from(error));
    } finally {
      this.forget(owned.key);
      leave();
    }
  }

  /** Resolves when no commit is in progress, or after 2 s. */
  commitsEnded(): Promise<void> {
    return this.#commits.drained(this.options.clock, LAST_COMMITS_MS);
  }

  /** Returns the fence of a commit. It is a method so a test can replace it, and show that the fence is needed. */
  fenceOf(owned: OwnedKey): OwnedKey | undefined {
    return this.options.protections ? owned : undefined;
  }

  /** Returns the versions that a commit requires. A test replaces this method too. */
  conditionsOf(key: string, stored: StoredKey, checked: CheckedRows): Conditions {
    if (!this.options.protections) return [];
    const conditions = checked === "both" ? [{ key, version: stored.state.version }] : [];
    conditions.push({ key: ALARM_ROWS + key, version: stored.alarm.version });
    if (stored.named)
      conditions.push({ key: NAMED_ALARM_ROWS + key, version: stored.named.version });
    return conditions;
  }

  /**
   * Reads the state and the alarms, and caches them. PostgreSQL's adapter joins the reads into one statement. In
   * other stores a direct write may fall between them, but no step can, since the caller has the key's turn.
   */
  async #read(owned: OwnedKey, memory: TurnMemory | null, withNames = false): Promise<StoredKey> {
    const { clock, hasNamedAlarms } = this.options;
    const { key, token } = owned;
    const checkedAt = clock.now();
    const hasNames = withNames || hasNamedAlarms(key);
    const rows = [key, ALARM_ROWS + key, ...(hasNames ? [NAMED_ALARM_ROWS + key] : [])];
    try {
      const [state, alarm, named] = await this.#readRows(owned, rows, memory);
      const stored = {
        state: rowOf(state, String),
        alarm: rowOf(alarm, parseAlarm),
        named: hasNames ? rowOf(named, parseNamedAlarms) : undefined,
        token,
        checkedAt,
      };
      if (!isOmitted(alarm) && !isOmitted(named)) this.#cache.set(key, stored);
      return stored;
    } catch (error) {
      this.forget(key);
      throw error;
    }
  }

  /**
   * Reads the newest versions of rows. A state above 64 KiB stays in the database, since no step takes it. So does another
   * such row, until the turn has memory for it. With null for `memory` it is omitted too, which suffices to compare versions.
   */
  async #readRows(
    owned: OwnedKey,
    rows: readonly string[],
    memory: TurnMemory | null,
  ): Promise<(LogEntry | undefined)[]> {
    const entries = await Promise.all(rows.map((row) => this.#readEntry(owned, row, true)));
    const large = rows.filter((row, i) => row !== owned.key && isOmitted(entries[i]));
    if (memory === null || large.length === 0) return entries;
    await memory.reserveLargeRows(large.length);
    return await Promise.all(
      rows.map((row, i) => (large.includes(row) ? this.#readEntry(owned, row, false) : entries[i])),
    );
  }

  #readEntry(
    owned: OwnedKey,
    row: string,
    omitsLargeValue: boolean,
  ): Promise<LogEntry | undefined> {
    const { signal } = owned;
    return this.options.log.reader
      .get(row, { limit: NEWEST_VERSION, signal, [OMITS_LARGE_VALUE]: omitsLargeValue })
      .then(
        ([entry]) => entry,
        (error: unknown) => Promise.reject(readError(owned, error)),
      );
  }

  async #transact(
    owned: OwnedKey,
    stored: StoredKey,
    change: KeyChange,
    checked: CheckedRows,
    activities: ActivityCommit | undefined,
  ): Promise<PutResult> {
    const { key } = owned;
    if (activities) await activities.prepare();
    const rows = activities ? { ...change, named: activities.namedAlarmsAfter(change) } : change;
    const transaction = transactionOf(key, rows, this.conditionsOf(key, stored, checked));
    try {
      return await this.options.log.writer.transactStep(
        activities?.addTo(transaction) ?? transaction,
        { fence: this.fenceOf(owned) },
        change.queuedCall,
      );
    } catch (error) {
      if (activities?.mayRepeatAfter(error))
        return await this.#transact(owned, stored, change, checked, activities);
      // The conflict may only mean that the leader has erased an old tombstone whose version the commit required. The
      // row is still absent, as the step saw it, so the commit is retried without running the step again.
      if (!HedgerowError.is(error, "conflict") || error.current !== "") throw error;
      const name = ROW_NAMES.find(([, root]) => error.key === root + key)?.[0];
      const { value, version } = (name && stored[name]) ?? NO_ROW;
      if (name === undefined || value !== null || version === "") throw error;
      return await this.#transact(
        owned,
        { ...stored, [name]: NO_ROW },
        change,
        checked,
        activities,
      );
    }
  }

  /** Returns the error for the step's caller. */
  #onCommitFailed(owned: OwnedKey, error: HedgerowError): HedgerowError {
    if (error.code === "fenced" || error.code === "stopped") return keyMovedError(owned.key);
    if (error.code === "handler_failed" || error.code === "moved") return error;
    const step = `the step of ${JSON.stringify(owned.key)}`;
    if (!isOutcomeUnknown(error) && error.code !== "internal")
      return notStoredError(`${step} has stored nothing`, error);
    // The commit may still arrive, even after a later step has replied from the old state. Taking the shard again
    // with a new token fences it off.
    if (this.options.protections) this.options.replaceToken(owned);
    const message = `${step} may have been stored (${error.message}): check the key's state`;
    return new HedgerowError("outcome_unknown", message, { cause: error });
  }
}

type Conditions = NonNullable<Transaction["if"]>;

export function transactionOf(
  key: string,
  { state, alarm, named, calls = [] }: KeyChange,
  conditions: Conditions,
): Transaction {
  const put: { key: string; value: string }[] = [];
  const deleted: string[] = [];
  if (state === null) deleted.push(key);
  else if (state !== undefined) put.push({ key, value: state });
  if (alarm === null) deleted.push(ALARM_ROWS + key);
  else if (alarm !== undefined) put.push({ key: ALARM_ROWS + key, value: JSON.stringify(alarm) });
  if (named === null) deleted.push(NAMED_ALARM_ROWS + key);
  else if (named !== undefined)
    put.push({ key: NAMED_ALARM_ROWS + key, value: formatNamedAlarms(named) });
  put.push(...calls);
  return { if: conditions, put, delete: deleted };
}

/** The rows with these newest versions of the state, the alarm and the named alarms. */
export function keyRowsOf([state, alarm, named]: readonly (LogEntry | undefined)[]): KeyRows {
  return {
    state: rowOf(state, String),
    alarm: rowOf(alarm, parseAlarm),
    named: rowOf(named, parseNamedAlarms),
  };
}

function rowOf<Value>(entry: LogEntry | undefined, parse: (text: string) => Value): Row<Value> {
  if (entry === undefined) return NO_ROW;
  const { deleted, value, version, timestamp } = entry;
  return { value: deleted === true ? null : parse(value), version, timestamp };
}

function isOmitted(entry: LogEntry | undefined): boolean {
  return entry?.value === OMITTED_VALUE;
}

function rowAfter<Value>(
  row: Row<Value>,
  value: Value | null | undefined,
  { version, timestamp }: PutResult,
): Row<Value> {
  return value === undefined ? row : { value, version, timestamp };
}

function isSameRow<Value>(one: Row<Value>, other: Row<Value>): boolean {
  return one.version === other.version || (one.value === null && other.value === null);
}

function charactersOf({ state, alarm, named }: StoredKey): number {
  const characters = (state.value?.length ?? 0) + (alarm.value?.error?.length ?? 0);
  if (!named?.value) return characters;
  return named.value
    .values()
    .reduce((sum, { error = "" }) => sum + NAMED_ALARM_CHARACTERS + error.length, characters);
}

function readError({ key, heldForMs }: OwnedKey, thrown: unknown): HedgerowError {
  if (heldForMs === 0) return keyMovedError(key);
  return notStoredError(`cannot read ${JSON.stringify(key)}`, HedgerowError.from(thrown));
}

/** The error of a read or a refused commit. Its code says that nothing was done, and whether another attempt may help. */
function notStoredError(problem: string, cause: HedgerowError): HedgerowError {
  const isTransient = isOutcomeUnknown(cause) || ["expired", "not_leader"].includes(cause.code);
  const code = isTransient ? "unavailable" : cause.code;
  return new HedgerowError(code, `${problem}: ${cause.message}`, { cause });
}

import { HedgerowError } from "../../errors.ts";
import { nameOfRow } from "../../lease/row-name.ts";
import { replacedAt, versionOf } from "../../portable/keys/version-text.ts";
import { mayFollow } from "../../store/argument-checks.ts";
import {
  type Commit,
  type Entry,
  type ExpectedVersion,
  type Fence,
  type LogAbilities,
  type Lookup,
  type LookupResult,
  NO_APPEND_ID,
  type StoredEntry,
  type VersionHead,
} from "../../store/ports.ts";
import { isUsersRow } from "../../store/reserved-names.ts";
import { ephemeralRowId, lockOfVersion } from "../expiry/due-rows.ts";
import { isTombstone, markOf } from "../marks.ts";
import { type Condition, callOf, isRepeatable, unconfirmedError, type Write } from "../write.ts";

/** A write that waits for its verdict. */
export interface Candidate {
  readonly write: Write;
  /** One row for each change, then the write's due rows and dropped alarms. */
  readonly rows: readonly Entry[];
  /** Last time at which the write may take effect, by the database's clock. */
  readonly validUntil: number;
  /** For a `-` row after a commit with an unknown outcome: a timestamp from before that commit. Otherwise null. */
  readonly attemptedAfter: number | null;
  /** Whether a commit was refused since the write's queued call no longer waits. An earlier attempt may have deleted it. */
  readonly lacksCall?: boolean;
}

/** The verdicts on a batch of writes. */
export interface Plan<C extends Candidate> {
  readonly commit: Commit;
  /** Writes of the commit, in the order of its rows. */
  readonly accepted: readonly C[];
  /** Writes that an earlier attempt has stored, with their timestamps. The commit makes them durable. */
  readonly repeated: ReadonlyMap<C, number>;
  readonly refused: ReadonlyMap<C, HedgerowError>;
  /** Writes that need the result of the commit, or cannot share it. */
  readonly deferred: readonly C[];
}

/**
 * Judges a batch of writes, in their order. This function alone decides on conditions, ids and fences.
 *
 * Without a snapshot it assumes that all conditions hold and all ids are new, and the commit carries these assumptions.
 * If the store refuses the commit, the caller reads a snapshot and asks again. The judge refuses a write only on a
 * snapshot, never on an assumption: the write may be a repetition of one that is stored.
 */
export function judge<C extends Candidate>(
  batch: readonly C[],
  snapshot: BatchSnapshot | null,
  versionsPerKey: LogAbilities["versionsPerKey"],
): Plan<C> {
  const draft = new CommitDraft(versionsPerKey);
  const accepted: C[] = [];
  const deferred: C[] = [];
  const repeated = new Map<C, number>();
  const refused = new Map<C, HedgerowError>();
  for (const candidate of batch) {
    const { conditions } = candidate.write;
    const stored = snapshot && storedOutcome(candidate, snapshot);
    if (typeof stored === "number") repeated.set(candidate, stored);
    else if (stored !== null) refused.set(candidate, stored);
    else if (draft.mustWait(candidate)) {
      draft.defer(candidate);
      deferred.push(candidate);
    } else {
      const refusal = snapshot && refusalOf(candidate, snapshot);
      if (refusal !== null) refused.set(candidate, refusal);
      else {
        draft.add(candidate, conditions.map(snapshot === null ? assumed : snapshot.expected));
        accepted.push(candidate);
      }
    }
  }
  return { commit: draft.commit(), accepted, repeated, refused, deferred };
}

/** The rows and tokens on which the verdicts on a batch depend, as of one moment. */
export class BatchSnapshot {
  readonly #newest: ReadonlyMap<string, VersionHead | null>;
  readonly #versions = new Map<string, StoredEntry>();
  readonly #tokens: ReadonlyMap<string, number | null>;
  /** The database's time. */
  readonly time: number;
  /** The greatest timestamp of the versions; 0 without any. */
  readonly lastTimestamp: number = 0;

  /** The data to read for a batch. */
  static lookupFor(batch: readonly Candidate[]): Lookup {
    const keys = new Set<string>();
    const locks = new Set<string>();
    const ids = batch.flatMap(({ write, attemptedAfter }) => {
      const { id, changes, conditions, fence } = write;
      for (const { key } of conditions) keys.add(key);
      if (attemptedAfter !== null) for (const { key } of changes) keys.add(key);
      if (fence !== null) locks.add(fence.name);
      if (!isRepeatable(write) && attemptedAfter === null) return [];
      return changes.flatMap(({ key, mark }) =>
        mark === "ephemeral" ? [{ key, id }, ephemeralRowId(key)] : { key, id },
      );
    });
    return { keys: [...keys], ids, locks: [...locks] };
  }

  constructor({ keys, locks }: Lookup, { newest, versions, tokens, time }: LookupResult) {
    this.#newest = new Map(keys.map((key, i) => [key, newest[i] ?? null]));
    this.#tokens = new Map(locks.map((name, i) => [name, tokens[i] ?? null]));
    for (const version of versions)
      if (version !== null) this.#versions.set(rowKey(version), version);
    for (const version of [...newest, ...versions])
      this.lastTimestamp = Math.max(this.lastTimestamp, version?.timestamp ?? 0);
    this.time = time;
  }

  newest(key: string): VersionHead | null {
    return this.#newest.get(key) ?? null;
  }

  /** The stored version with the row's key and id. */
  stored(row: Pick<Entry, "key" | "id">): StoredEntry | null {
    return this.#versions.get(rowKey(row)) ?? null;
  }

  holds({ name, token }: Fence): boolean {
    return this.#tokens.get(name) === token;
  }

  /** The version that the condition's key must keep until the commit. */
  readonly expected = ({ key }: Condition): ExpectedVersion => {
    const newest = this.newest(key);
    return newest === null ? { key, id: "" } : { key, id: newest.id, timestamp: newest.timestamp };
  };
}

function rowKey({ key, id }: Pick<Entry, "key" | "id">): string {
  return `${id.length} ${id}${key}`;
}

/** The version that the judge expects for a condition without a snapshot. */
function assumed({ key, version }: Condition): ExpectedVersion {
  const timestamp = replacedAt(version);
  return timestamp === null ? { key, id: version } : { key, id: NO_APPEND_ID, timestamp };
}

/** The timestamp of a write that is stored, the error if its rows prevent it, or null for a new write. */
function storedOutcome(
  candidate: Candidate,
  snapshot: BatchSnapshot,
): number | HedgerowError | null {
  const { write, rows, validUntil } = candidate;
  if (!isRepeatable(write)) return replacedOutcome(candidate, snapshot);
  let found: StoredEntry | null = null;
  let missing: Entry | null = null;
  for (const row of rows.slice(0, write.changes.length)) {
    const stored = snapshot.stored(row);
    const difference = stored && differenceOf(stored, row, write, snapshot);
    if (difference !== null) return usedIdError(write, row.key, difference);
    if (stored === null) missing = row;
    else found = stored;
  }
  if (found === null || missing === null) return found?.timestamp ?? null;
  // The missing row of a late attempt may have been erased. `refusalOf` refuses such an attempt.
  if (snapshot.time > validUntil) return null;
  return usedIdError(write, found.key, `but not for ${JSON.stringify(missing.key)}`);
}

/**
 * As `storedOutcome`, for a `-` row. A row from after the unconfirmed attempt may be another writer's, so it stands for
 * the write only if writing again would change nothing.
 */
function replacedOutcome(
  candidate: Candidate,
  snapshot: BatchSnapshot,
): number | HedgerowError | null {
  const { write, rows, attemptedAfter, validUntil } = candidate;
  const [row] = rows;
  if (attemptedAfter === null || row === undefined) return null;
  // The row of a write that is late may have been erased.
  if (snapshot.time > validUntil) return unconfirmedError(write);
  const stored = snapshot.stored(row);
  const isAllowed = refusalOf(candidate, snapshot) === null;
  if (stored === null || stored.timestamp <= attemptedAfter) {
    // After the database's clock was set back, the write's own row may be the reason for a refusal.
    return isAllowed ? null : unconfirmedError(write);
  }
  const isSame = differenceOf(stored, row, write, snapshot) === null;
  const standsForWrite = isSame && snapshot.newest(row.key)?.id === NO_APPEND_ID && isAllowed;
  return standsForWrite ? stored.timestamp : unconfirmedError(write);
}

/** How a stored version differs from the write's row with the same id, as part of a message; null if it does not. */
function differenceOf(
  stored: StoredEntry,
  row: Entry,
  { fence }: Write,
  snapshot: BatchSnapshot,
): string | null {
  if (stored.timestamp <= 0 || stored.value !== row.value) return "with another value";
  const [storedMark, mark] = [markOf(stored.leader), markOf(row.leader)];
  if (storedMark !== mark) {
    const isDeletion = isTombstone(storedMark) || isTombstone(mark);
    return isDeletion ? "with another value" : "with another lifetime";
  }
  if (mark !== "ephemeral") return null;
  // Without its due row the version has been replaced, so its lock no longer matters.
  const lock = lockOfVersion(stored, snapshot.stored(ephemeralRowId(row.key)));
  if (lock === null || (lock.name === fence?.name && lock.token === fence.token)) return null;
  // The lock may be outside the caller's scope, so its name and token stay secret.
  return "and ends with another lock or token";
}

/** The reason why a new write must not be committed; null if it may be. */
function refusalOf(
  { write, validUntil, lacksCall }: Candidate,
  snapshot: BatchSnapshot,
): HedgerowError | null {
  const { conditions, fence } = write;
  // The rows of a late write may have been erased, so a failed condition does not prove that it was never stored.
  if (snapshot.time > validUntil) {
    return new HedgerowError(
      "expired",
      `${callOf(write)}: the attempt reached the database too late`,
    );
  }
  if (fence !== null && !snapshot.holds(fence)) return fencedError(write, fence);
  if (lacksCall) return new HedgerowError("conflict", "the queued call no longer waits");
  for (const condition of conditions) {
    const newest = snapshot.newest(condition.key);
    if (!matches(newest, condition.version)) return otherVersionError(write, condition, newest);
  }
  return null;
}

function matches(newest: VersionHead | null, version: string): boolean {
  if (version === "") return !isAlive(newest);
  return newest !== null && (version === newest.id || version === versionOf(newest));
}

function isAlive(newest: VersionHead | null): newest is VersionHead {
  return newest !== null && !isTombstone(markOf(newest.leader));
}

/** Collects the rows and conditions of a commit, and knows which writes cannot join it. */
class CommitDraft {
  readonly #rows: Entry[] = [];
  /** Ids of each key's rows. */
  readonly #ids = new Map<string, string[]>();
  /** The version that each checked key must have, as a write named it. */
  readonly #checked = new Map<string, string>();
  readonly #expected = new Map<string, ExpectedVersion>();
  readonly #fences = new Map<string, Fence>();
  /** Keys whose later writes must wait. Those of deferred writes are among them, which keeps the order of arrival. */
  readonly #closedKeys = new Set<string>();
  readonly #queuedCalls: string[] = [];
  #validUntil = Infinity;

  constructor(private readonly versionsPerKey: LogAbilities["versionsPerKey"]) {}

  mustWait({ write, rows }: Candidate): boolean {
    return rows.some(this.#blocksRow) || write.conditions.some(this.#blocksCondition);
  }

  defer({ rows }: Candidate): void {
    for (const { key } of rows) this.#closedKeys.add(key);
  }

  add({ write, rows, validUntil }: Candidate, expected: readonly ExpectedVersion[]): void {
    for (const row of rows) {
      this.#rows.push(row);
      const ids = this.#ids.get(row.key);
      if (ids === undefined) this.#ids.set(row.key, [row.id]);
      else ids.push(row.id);
      if (this.#needsOwnTimestamp(row)) this.#closedKeys.add(row.key);
    }
    for (const { key, version } of write.conditions) this.#checked.set(key, version);
    for (const version of expected) this.#expected.set(version.key, version);
    const { fence, queuedCall } = write;
    if (queuedCall !== undefined) this.#queuedCalls.push(queuedCall);
    if (fence !== null) this.#fences.set(`${fence.token} ${fence.name}`, fence);
    this.#validUntil = Math.min(this.#validUntil, validUntil);
  }

  commit(): Commit {
    return {
      rows: this.#rows,
      expected: [...this.#expected.values()],
      fences: [...this.#fences.values()],
      validUntil: this.#validUntil,
      ...(this.#queuedCalls.length > 0 && { queuedCalls: this.#queuedCalls }),
    };
  }

  /** A purge erases the versions before its timestamp. */
  #needsOwnTimestamp({ leader }: Entry): boolean {
    return this.versionsPerKey === "rising-ids" && markOf(leader) === "purged";
  }

  readonly #blocksRow = (row: Entry): boolean => {
    const { key, id } = row;
    if (this.#closedKeys.has(key)) return true;
    const ids = this.#ids.get(key);
    if (ids === undefined) return false;
    const isCopy = id !== NO_APPEND_ID && ids.includes(id);
    return (
      isCopy || this.#needsOwnTimestamp(row) || !mayFollow(ids.at(-1), id, this.versionsPerKey)
    );
  };

  readonly #blocksCondition = ({ key, version }: Condition): boolean => {
    const isChanged = this.#ids.has(key) || this.#closedKeys.has(key);
    return isChanged || (this.#checked.get(key) ?? version) !== version;
  };
}

function usedIdError(write: Write, key: string, difference: string): HedgerowError {
  const problem = `id ${JSON.stringify(write.id)} exists for key ${JSON.stringify(key)} ${difference}`;
  return new HedgerowError("conflict", `${callOf(write)}: ${problem}: use a new id`, { key });
}

function otherVersionError(
  write: Write,
  { key, version }: Condition,
  newest: VersionHead | null,
): HedgerowError {
  const current = isAlive(newest) ? versionOf(newest) : "";
  const shown = (text: string) => (text === "" ? "none" : JSON.stringify(text));
  const problem = `newest version of ${JSON.stringify(key)} is ${shown(current)}, expected ${shown(version)}`;
  const message = `${callOf(write)}: ${problem}: read it and decide again`;
  return new HedgerowError("conflict", message, { key, current });
}

function fencedError(write: Write, { name, token }: Fence): HedgerowError {
  const problem = `lock ${JSON.stringify(nameOfRow(name))} no longer has token ${token}; nothing was written`;
  const fix = isUsersRow(name)
    ? "acquire the lock again"
    : "stop this work, since that term as leader or owner has ended";
  return new HedgerowError("fenced", `${callOf(write)}: ${problem}: ${fix}`);
}

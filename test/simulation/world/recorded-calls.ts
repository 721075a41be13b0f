import { HedgerowError, mayHaveTakenEffect } from "../../../src/errors.ts";
import type { PutOptions, PutResult } from "../../../src/log/api.ts";
import type { LogEntry } from "../../../src/log/entry.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import { exists, isPurge, nameOf, type TableHistory, type Version } from "./table-history.ts";

const TIMEOUT_MS = 4_000;

/** The entry of a key that a caller has read; null: the key did not exist. */
export interface Seen {
  readonly key: string;
  readonly entry: LogEntry | null;
}

/** A put, delete, purge or transaction. */
export interface WriteSpec {
  /** New values by key. null: a tombstone. Several keys, or conditions on other keys, make a transaction. */
  readonly changes: ReadonlyMap<string, string | null>;
  readonly conditions?: readonly Seen[];
  readonly isPurge?: boolean;
  readonly options?: PutOptions;
}

/** A write with the outcomes of all calls that carried it. */
export interface WriteRecord extends WriteSpec {
  readonly id: string;
  readonly attempts: Attempt[];
}

interface Attempt {
  readonly startedAt: number;
  /** null while the call is open. It stays open if its node dies. */
  end: { readonly at: number; readonly outcome: PutResult | HedgerowError } | null;
}

interface GetRecord {
  readonly key: string;
  readonly isHistory: boolean;
  readonly entries: readonly LogEntry[];
  readonly startedAt: number;
  readonly endedAt: number;
}

/**
 * Makes writes and gets, and checks their results against the table's history. The order of the commits is the
 * sequential order, so all calls together are linearizable if each result fits a moment between its start and its end.
 */
export class RecordedCalls {
  readonly writes: WriteRecord[] = [];
  readonly #gets: GetRecord[] = [];

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly table: TableHistory,
  ) {}

  /** A write that has not been sent yet. */
  prepare(spec: WriteSpec): WriteRecord {
    const record = { ...spec, id: `w${String(this.writes.length).padStart(6, "0")}`, attempts: [] };
    this.writes.push(record);
    return record;
  }

  /** Sends the write, or repeats it with its id. Never rejects. */
  async send(node: SimulatedNode, write: WriteRecord): Promise<PutResult | HedgerowError> {
    const { scheduler } = this.cluster;
    const attempt: Attempt = { startedAt: scheduler.now, end: null };
    write.attempts.push(attempt);
    const outcome = await callFor(node, write).catch((error: unknown) => HedgerowError.from(error));
    attempt.end = { at: scheduler.now, outcome };
    return outcome;
  }

  /** Reads a key's newest entry, or its whole history. Throws the errors of `get`. */
  async get({ core }: SimulatedNode, key: string, isHistory = false): Promise<Seen> {
    const { scheduler } = this.cluster;
    const startedAt = scheduler.now;
    const entries = await core.log.get(key, { limit: isHistory ? -1 : 0, timeoutMs: TIMEOUT_MS });
    this.#gets.push({ key, isHistory, entries, startedAt, endedAt: scheduler.now });
    return { key, entry: entries[0]?.deleted ? null : (entries[0] ?? null) };
  }

  /** The versions that the write has added to the table. A `noAppend` put is known by its value. */
  versionsOf({ id, changes, options }: WriteRecord): Version[] {
    return [...changes].flatMap(([key, value]) =>
      this.table.of(key).filter((row) => (options?.noAppend ? row.value === value : row.id === id)),
    );
  }

  check(): string[] {
    return [
      ...this.writes.flatMap((write) =>
        [...this.#problemsOf(write)].map((problem) => `write ${write.id} ${problem}`),
      ),
      ...this.#gets.filter((get) => !this.#fitsAMoment(get)).map(describeGet),
    ];
  }

  *#problemsOf(write: WriteRecord): Generator<string> {
    const versions = this.versionsOf(write);
    const [first] = versions;
    const timestamp = Math.max(...versions.map((version) => version.timestamp));
    if (versions.length > write.changes.size) yield `is written twice: ${versions.map(nameOf)}`;
    else if (first !== undefined) yield* this.#problemsOfCommit(write, versions);
    for (const { startedAt, end } of write.attempts) {
      if (end === null) continue;
      const { at, outcome } = end;
      if (!(outcome instanceof HedgerowError)) {
        if (first === undefined || first.at > at) yield "is acknowledged, but not in the table";
        else if (outcome.timestamp !== timestamp) yield "has another time";
      } else if (outcome.code === "internal") {
        yield `ended with an internal error: ${outcome.message}`;
      } else if (outcome.code === "conflict" && !this.#hasConflict(write, outcome, startedAt, at)) {
        yield `ended with a conflict that fits no moment: ${outcome.message}`;
      }
    }
    const errors = write.attempts.map(({ end }) => end?.outcome);
    if (first !== undefined && errors.every(isRefusal)) {
      yield `ended with ${errors.map(({ code }) => code)}, and is in the table`;
    }
  }

  *#problemsOfCommit(write: WriteRecord, versions: readonly Version[]): Generator<string> {
    const first = versions[0] as Version;
    const isWhole = versions.length === write.changes.size;
    if (!isWhole || versions.some(({ commit }) => commit !== first.commit)) yield "is not atomic";
    for (const version of versions) {
      const value = exists(version) ? version.value : null;
      if (value !== write.changes.get(version.key)) yield `has another value for ${version.key}`;
    }
    const order = this.table.versions;
    const start = Math.min(...versions.map((version) => order.lastIndexOf(version)));
    for (const seen of write.conditions ?? []) {
      const before = order.findLast(({ key }, index) => index < start && key === seen.key);
      if (!isSeen(before, seen.entry)) yield `is written, though ${seen.key} had changed`;
    }
  }

  /** Whether the named key had the named version during the call, while the write was not in the table. */
  #hasConflict(write: WriteRecord, error: HedgerowError, from: number, to: number): boolean {
    const seen = write.conditions?.find(({ key }) => key === error.key);
    const writtenAt = this.versionsOf(write)[0]?.at ?? Infinity;
    if (seen === undefined || writtenAt < from) return false;
    return this.table.newestDuring(seen.key, from, Math.min(to, writtenAt)).some((newest) => {
      const id = exists(newest) ? newest.id : "";
      const isNamed = id === "-" ? error.current?.startsWith("-") : error.current === id;
      return isNamed && !isSeen(newest, seen.entry);
    });
  }

  #fitsAMoment({ key, isHistory, entries, startedAt, endedAt }: GetRecord): boolean {
    const all = this.table.of(key);
    return this.table.newestDuring(key, startedAt, endedAt).some((newest) => {
      if (!isHistory) return isSeen(newest, entries[0] ?? null);
      const visible = visibleOf(newest === null ? [] : all.slice(0, all.indexOf(newest) + 1));
      // The tombstone of a purge is erased after an hour by the database's clock, which may jump.
      const withoutTombstone = visible.filter((version) => !isPurge(version));
      const read = entries.map(nameOf).join();
      return [visible, withoutTombstone].some((versions) => versions.map(nameOf).join() === read);
    });
  }
}

function callFor({ core }: SimulatedNode, write: WriteRecord): Promise<PutResult> {
  const { writer } = core.log;
  const { changes, conditions = [], options: given = {} } = write;
  const options = { ...given, id: given.noAppend ? undefined : write.id, timeoutMs: TIMEOUT_MS };
  const versions = conditions.map(({ key, entry }) => ({ key, version: entry?.version ?? "" }));
  const [[key, value]] = [...changes] as [[string, string | null]];
  if (changes.size === 1 && conditions.every((seen) => seen.key === key)) {
    const conditional = { ...options, ifVersion: versions[0]?.version };
    if (value !== null) return writer.put(key, value, conditional);
    return writer.remove(write.isPurge ? "purge" : "delete", key, conditional);
  }
  const put = [...changes].flatMap(([key, value]) => (value === null ? [] : { key, value }));
  const deleted = [...changes.keys()].filter((key) => changes.get(key) === null);
  return writer.transact({ if: versions, put, delete: deleted }, options);
}

/** Whether a caller has chosen the id. The leader generates the ids of expiries. */
export function isCallersId(id: string): boolean {
  return id === "-" || id.startsWith("w");
}

/** Whether the outcome says that the call has written nothing. */
export function isRefusal(outcome: unknown): outcome is HedgerowError {
  return outcome instanceof HedgerowError && !mayHaveTakenEffect(outcome);
}

function isSeen(newest: Version | null | undefined, entry: LogEntry | null): boolean {
  if (!exists(newest)) return entry === null;
  return entry !== null && nameOf(entry) === nameOf(newest) && entry.value === newest.value;
}

/** The history that a get shows, newest first: back to the last purge, with only the last `-` row. */
function visibleOf(versions: readonly Version[]): Version[] {
  const replacing = versions.findLast(({ id }) => id === "-");
  return versions
    .slice(Math.max(0, versions.findLastIndex(isPurge)))
    .filter((version) => version.id !== "-" || version === replacing)
    .reverse();
}

function describeGet({ key, startedAt, entries }: GetRecord): string {
  return `get of ${key} at ${startedAt.toFixed(0)} fits no moment: [${entries.map(nameOf)}]`;
}

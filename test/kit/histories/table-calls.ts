// The checker of writes and gets whose table's history is known. Imports nothing of src.
import {
  exists,
  isPurge,
  nameOf,
  type Row,
  type TableHistory,
  type Version,
} from "./table-history.ts";

/** The entry of a key that a caller has read; null: the key did not exist. */
export interface Seen {
  readonly key: string;
  readonly entry: (Row & { readonly version: string }) | null;
}

/** A put, delete, purge or transaction. */
export interface Write {
  /** New values by key. null: a tombstone. Several keys, or conditions on other keys, make a transaction. */
  readonly changes: ReadonlyMap<string, string | null>;
  readonly conditions?: readonly Seen[];
  readonly options?: { readonly noAppend?: boolean | undefined };
}

/** A write with the outcomes of all calls that carried it. */
export interface WriteRecord extends Write {
  readonly id: string;
  readonly attempts: Attempt[];
}

export interface Attempt {
  readonly startedAt: number;
  /** null while the call is open. It stays open if its node dies. */
  end: { readonly at: number; readonly outcome: Outcome } | null;
}

export type Outcome = { readonly timestamp: number } | Failure;

interface Failure {
  readonly code: string;
  readonly message: string;
  /** Whether the error says that the call has written nothing. */
  readonly isRefusal: boolean;
  /** After a `conflict`: the key, and its newest version. */
  readonly key?: string | undefined;
  readonly current?: string | undefined;
}

export interface GetRecord {
  readonly key: string;
  readonly isHistory: boolean;
  readonly entries: readonly Row[];
  readonly startedAt: number;
  readonly endedAt: number;
}

type PeriodFilter = (from: number, to: number) => boolean;

/**
 * Checks the results of writes and gets against the table's history. The order of the commits is the sequential order,
 * so all calls together are linearizable if each result fits a moment between its start and its end.
 */
export class TableCalls {
  readonly writes: WriteRecord[] = [];
  readonly gets: GetRecord[] = [];

  constructor(private readonly table: TableHistory) {}

  /** Records a write that has not been sent yet. */
  prepare<Spec extends Write>(spec: Spec): Spec & WriteRecord {
    const record = { ...spec, id: `w${String(this.writes.length).padStart(6, "0")}`, attempts: [] };
    this.writes.push(record);
    return record;
  }

  /** The versions that the write has added to the table. A `noAppend` put is known by its value. */
  versionsOf({ id, changes, options }: WriteRecord): Version[] {
    return [...changes].flatMap(([key, value]) =>
      this.table.of(key).filter((row) => (options?.noAppend ? row.value === value : row.id === id)),
    );
  }

  /** `isExempt` names the periods in which gets and conflicts may show versions that the table's history lacks. */
  check(isExempt: PeriodFilter = () => false): string[] {
    return [
      ...this.writes.flatMap((write) =>
        [...this.#problemsOf(write, isExempt)].map((problem) => `write ${write.id} ${problem}`),
      ),
      ...this.gets
        .filter((get) => !isExempt(get.startedAt, get.endedAt) && !this.#fitsAMoment(get))
        .map(describeGet),
    ];
  }

  *#problemsOf(write: WriteRecord, isExempt: PeriodFilter): Generator<string> {
    const versions = this.versionsOf(write);
    const [first] = versions;
    const timestamp = Math.max(...versions.map((version) => version.timestamp));
    if (versions.length > write.changes.size) yield `is written twice: ${versions.map(nameOf)}`;
    else if (first !== undefined) yield* this.#problemsOfCommit(write, versions);
    for (const { startedAt, end } of write.attempts) {
      if (end === null) continue;
      const { at, outcome } = end;
      if ("timestamp" in outcome) {
        if (first === undefined || first.at > at) yield "is acknowledged, but not in the table";
        else if (outcome.timestamp !== timestamp) yield "has another time";
      } else if (outcome.code === "internal") {
        yield `ended with an internal error: ${outcome.message}`;
      } else if (
        outcome.code === "conflict" &&
        !isExempt(startedAt, at) &&
        !this.#hasConflict(write, outcome, startedAt, at)
      ) {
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
  #hasConflict(write: WriteRecord, error: Failure, from: number, to: number): boolean {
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

/** The states in which the values of a prefix's keys do not add up to 0. */
export function wrongSums(table: TableHistory, prefix: string): string[] {
  return table
    .states(prefix)
    .map(({ keys }) => keys.values().reduce((sum, { value }) => sum + Number(value), 0))
    .filter((sum) => sum !== 0)
    .map((sum) => `the accounts add up to ${sum}`);
}

function isRefusal(outcome: Outcome | undefined): outcome is Failure {
  return outcome !== undefined && "code" in outcome && outcome.isRefusal;
}

function isSeen(newest: Version | null | undefined, entry: Row | null): boolean {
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

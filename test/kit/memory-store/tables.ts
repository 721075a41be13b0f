import type { Clock } from "../../../src/runtime/runtime.ts";
import { rising } from "../../../src/store/store-rules.ts";
import type { Entry, LogAbilities, StoredEntry } from "../../../src/store/ports.ts";
import { LockTable } from "./lock-table.ts";

/** Called for the rows of each commit, and for each row that `trim` deletes. */
export interface LogObserver {
  inserted(rows: readonly StoredEntry[]): void;
  erased(row: StoredEntry): void;
}

/** The tables of a database in memory with their basic operations, all synchronous. */
export class MemoryTables {
  /** Versions by key and id. Those of one key are in order of their timestamps, which is the order of insertion. */
  readonly #versions = new Map<string, Map<string, StoredEntry>>();
  /** All rows in the order of their insertion, including those that were removed or replaced. */
  readonly #inserted: StoredEntry[] = [];
  observer: LogObserver | null = null;
  abilities: LogAbilities = {
    versionsPerKey: "any",
    backgroundRowsPerCommit: 192,
  };

  constructor(
    readonly clock: Clock,
    readonly locks = new LockTable(clock),
  ) {}

  keys(): Iterable<string> {
    return this.#versions.keys();
  }

  /** Versions of a key, oldest first. */
  versions(key: string): StoredEntry[] {
    return [...(this.#versions.get(key)?.values() ?? [])];
  }

  find(key: string, id: string): StoredEntry | undefined {
    return this.#versions.get(key)?.get(id);
  }

  /** The greatest timestamp that a row ever had. */
  get end(): number {
    return this.#inserted.at(-1)?.timestamp ?? 0;
  }

  /** The rows with greater timestamps, oldest first. */
  *rowsAfter(timestamp: number): Generator<StoredEntry> {
    const inserted = this.#inserted;
    const first = inserted.findLastIndex((row) => row.timestamp <= timestamp) + 1;
    for (let i = first; i < inserted.length; i++) {
      const row = inserted[i] as StoredEntry;
      if (this.find(row.key, row.id) === row) yield row;
    }
  }

  nextTimestamp(): number {
    return rising(this.clock.wallMicros(), this.end);
  }

  /** Adds a row as the newest of the table. Replaces a row with the same key and id. */
  insert({ key, id, value, leader }: Entry, timestamp = this.nextTimestamp()): number {
    const row = { key, id, value, leader, timestamp };
    const versions = this.#versions.get(key) ?? new Map<string, StoredEntry>();
    versions.delete(id);
    versions.set(id, row);
    this.#versions.set(key, versions);
    this.#inserted.push(row);
    return timestamp;
  }

  /** Saves all rows. The returned function restores them, and returns the versions that this deletes. */
  snapshot(): () => StoredEntry[] {
    const locks = new Map(this.locks.rows);
    const versions = new Map([...this.#versions].map(([key, ids]) => [key, new Map(ids)]));
    const { length } = this.#inserted;
    return () => {
      this.#inserted.splice(length);
      const all = [...this.keys()].flatMap((key) => this.versions(key));
      const gone = all.filter(({ key, id }) => versions.get(key)?.has(id) !== true);
      this.locks.rows.clear();
      for (const [name, row] of locks) this.locks.rows.set(name, row);
      this.#versions.clear();
      for (const [key, ids] of versions) this.#versions.set(key, ids);
      return gone;
    };
  }

  remove(key: string, id: string): boolean {
    const versions = this.#versions.get(key);
    const removed = versions?.delete(id) ?? false;
    if (versions?.size === 0) this.#versions.delete(key);
    return removed;
  }
}

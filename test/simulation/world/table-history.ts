import type { StoredEntry } from "../../../src/store/ports.ts";
import type { SimulatedCluster } from "./cluster.ts";

/** A row that the log table had at some time. */
export interface Version extends StoredEntry {
  /** Simulated time of its commit. */
  readonly at: number;
  /** Number of its commit, from 1. */
  readonly commit: number;
  /** The text after the address in the column `leader`. */
  readonly mark: string;
}

/**
 * Records what the database does to the keys with some prefixes, below all faults and controls. Commits are atomic and have one order,
 * so the table at each moment is known. Checkers compare callers' results with it.
 */
export class TableHistory {
  /** In the order of their commits. */
  readonly versions: Version[] = [];
  /** Erasures of versions that no purge had hidden. */
  readonly violations: string[] = [];
  /** Whether the leader has announced the erasure of a tombstone. */
  hasFloor = false;
  /** Called at the commit of each version. */
  onVersion: (version: Version) => void = () => {};
  readonly #byKey = new Map<string, Version[]>();
  #commits = 0;

  constructor(
    { database, scheduler }: SimulatedCluster,
    private readonly prefixes: readonly string[],
  ) {
    database.observe({
      inserted: (rows) => this.#add(rows, scheduler.now),
      erased: (row) => {
        const version = this.find(row);
        if (version !== undefined) this.#erase(version, scheduler.now);
      },
    });
  }

  /** The newest version of each key. */
  newest(): Version[] {
    return [...this.#byKey.values()].flatMap((versions) => versions.at(-1) ?? []);
  }

  /** All versions that a key ever had, oldest first. */
  of(key: string): readonly Version[] {
    return this.#byKey.get(key) ?? [];
  }

  find({ key, id, timestamp }: StoredEntry): Version | undefined {
    return this.of(key).findLast((version) => version.timestamp === timestamp && version.id === id);
  }

  /** The versions of its key that follow this one. */
  after(version: Version): readonly Version[] {
    const all = this.of(version.key);
    return all.slice(all.lastIndexOf(version) + 1);
  }

  /** The versions that were a key's newest between two times, oldest first. null: it had none. */
  newestDuring(key: string, from: number, to: number): (Version | null)[] {
    const all = this.of(key);
    const first = all.findLast(({ at }) => at < from) ?? null;
    return [first, ...all.filter(({ at }) => at >= from && at <= to)];
  }

  /** The existing keys with a prefix after each commit that changed them. The first state is empty. */
  states(prefix: string): TableState[] {
    const states: TableState[] = [{ at: 0, keys: new Map() }];
    const matching = this.versions.filter(({ key }) => key.startsWith(prefix));
    for (const rows of Map.groupBy(matching, ({ commit }) => commit).values()) {
      const keys = new Map(states.at(-1)?.keys);
      for (const row of rows) {
        keys.delete(row.key);
        if (exists(row)) keys.set(row.key, row);
      }
      states.push({ at: (rows[0] as Version).at, keys });
    }
    return states;
  }

  #add(rows: readonly StoredEntry[], at: number): void {
    const commit = ++this.#commits;
    for (const row of rows) {
      this.hasFloor ||= row.key === "__hedgerow/floor";
      if (!this.prefixes.some((prefix) => row.key.startsWith(prefix))) continue;
      const version = { ...row, at, commit, mark: row.leader.split(" ")[1] ?? "" };
      this.versions.push(version);
      this.#byKey.getOrInsert(row.key, []).push(version);
      this.onVersion(version);
    }
  }

  #erase(version: Version, at: number): void {
    if (isPurge(version) || this.after(version).some(isPurge)) return;
    this.violations.push(`${at.toFixed(0)}: ${nameOf(version)} is erased, though not purged`);
  }
}

export interface TableState {
  readonly at: number;
  readonly keys: ReadonlyMap<string, Version>;
}

/** Whether the version has a value, unlike a tombstone. */
export function exists(version: Version | null | undefined): version is Version {
  return version != null && version.mark !== "deleted" && !isPurge(version);
}

export function isPurge({ mark }: Version): boolean {
  return mark === "purged";
}

/** Identifies a version, also one that `noAppend` wrote. */
export function nameOf({ key, id, timestamp }: StoredEntry): string {
  return `${key} ${id === "-" ? `-${timestamp}` : id}`;
}

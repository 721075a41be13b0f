// The commits of the log's table, which checkers compare with callers' results. Imports nothing of src.

/** A version of a key, as a reader gets it. */
export interface Row {
  readonly key: string;
  readonly id: string;
  readonly value: string;
  readonly timestamp: number;
  /** Address of the node that wrote the row. */
  readonly leader: string;
}

/** A row with its mark: "", `deleted`, `purged`, `ephemeral` or `ttl=MS`. */
export interface MarkedRow extends Row {
  readonly mark: string;
}

/** Bounds of a commit's time, by the callers' clock. They are equal in the simulation, which knows that time. */
export interface CommitTime {
  readonly notBefore: number;
  readonly at: number;
}

/** A row that the table had at some time. */
export interface Version extends MarkedRow, CommitTime {
  /** Number of its commit, from 1. */
  readonly commit: number;
}

/** Commits are atomic and have one order, so each state that the table ever had is known. */
export class TableHistory {
  /** In the order of their commits. */
  readonly versions: Version[] = [];
  /** Called at the commit of each version. */
  onVersion: (version: Version) => void = () => {};
  readonly #byKey = new Map<string, Version[]>();
  #commits = 0;

  /** Adds the next commit. */
  add(rows: readonly MarkedRow[], time: CommitTime): void {
    const commit = ++this.#commits;
    for (const row of rows) {
      const version = { ...row, ...time, commit };
      this.versions.push(version);
      this.#byKey.getOrInsert(row.key, []).push(version);
      this.onVersion(version);
    }
  }

  /** The newest version of each key. */
  newest(): Version[] {
    return [...this.#byKey.values()].flatMap((versions) => versions.at(-1) ?? []);
  }

  /** All versions that a key ever had, oldest first. */
  of(key: string): readonly Version[] {
    return this.#byKey.get(key) ?? [];
  }

  find({ key, id, timestamp }: Row): Version | undefined {
    return this.of(key).findLast((version) => version.timestamp === timestamp && version.id === id);
  }

  /** The versions of its key that follow this one. */
  after(version: Version): readonly Version[] {
    const all = this.of(version.key);
    return all.slice(all.lastIndexOf(version) + 1);
  }

  /** The versions that may have been a key's newest between two times, oldest first. null: it had none. */
  newestDuring(key: string, from: number, to: number): (Version | null)[] {
    const all = this.of(key);
    const first = all.findLastIndex(({ at }) => at < from);
    return [all[first] ?? null, ...all.slice(first + 1).filter(({ notBefore }) => notBefore <= to)];
  }

  /** The existing keys with a prefix after each commit that changed them. The first state is empty. */
  states(prefix: string): TableState[] {
    const states: TableState[] = [{ notBefore: 0, at: 0, keys: new Map() }];
    const matching = this.versions.filter(({ key }) => key.startsWith(prefix));
    for (const rows of Map.groupBy(matching, ({ commit }) => commit).values()) {
      const keys = new Map(states.at(-1)?.keys);
      for (const row of rows) {
        keys.delete(row.key);
        if (exists(row)) keys.set(row.key, row);
      }
      const { notBefore, at } = rows[0] as Version;
      states.push({ notBefore, at, keys });
    }
    return states;
  }
}

export interface TableState extends CommitTime {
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
export function nameOf({ key, id, timestamp }: Row): string {
  return `${key} ${id === "-" ? `-${timestamp}` : id}`;
}

/** Whether a caller has chosen the id. The leader generates the ids of expiries. */
export function isCallersId(id: string): boolean {
  return id === "-" || id.startsWith("w");
}

/** The table's order. */
export function compareRows(a: Row, b: Row): number {
  const [first, second] = [`${a.id}\0${a.key}`, `${b.id}\0${b.key}`];
  return a.timestamp - b.timestamp || Number(first > second) - Number(first < second);
}

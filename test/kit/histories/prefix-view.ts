// The checker of lists, watches and mirrors of a prefix. Imports nothing of src.
import {
  compareRows,
  exists,
  isCallersId,
  isPurge,
  nameOf,
  type Row,
  type TableHistory,
  type Version,
} from "./table-history.ts";

/** A batch of a watch, or all pages of a list. */
export interface Batch {
  readonly entries: readonly (Row & { readonly deleted?: boolean })[];
  readonly cursor: string;
  readonly synced: boolean;
}

/** The existing keys that a reader knew at a time. */
interface Copy {
  readonly at: number;
  readonly text: string;
}

/** What one reader has learned of the keys with a prefix. */
export class PrefixView {
  readonly name: string;
  /** The cursor of the last batch. */
  cursor: string | undefined;
  readonly #startedAt: number;
  #keys = new Map<string, Row>();
  readonly #copies: Copy[] = [];
  /** The last version that the reader got or skipped. undefined: it was not synced yet. null: no version existed. */
  #position: Version | null | undefined;
  readonly #problems: string[] = [];

  constructor(
    what: string,
    readonly prefix: string,
    private readonly table: TableHistory,
    private readonly clock: { readonly now: number },
  ) {
    this.#startedAt = clock.now;
    this.name = `${what} of ${prefix} from ${clock.now.toFixed(0)}`;
  }

  receive({ entries, cursor, synced }: Batch): void {
    const versions = entries.flatMap((entry) => this.#versionOf(entry) ?? []);
    if (this.#position !== undefined) this.#checkChanges(versions);
    for (const entry of entries) {
      if (entry.deleted) this.#keys.delete(entry.key);
      else this.#keys.set(entry.key, entry);
    }
    this.cursor = cursor === "" ? undefined : cursor;
    if (!synced) return;
    this.#position ??= null;
    this.#addCopy();
  }

  /** Takes the entries of a mirror. */
  replace(entries: Iterable<Row>): void {
    this.#keys = new Map([...entries].map((entry) => [entry.key, entry]));
    this.#addCopy();
  }

  /** Forgets all keys, before a watch without a cursor. */
  restart(): void {
    this.#keys.clear();
    this.cursor = undefined;
    this.#position = undefined;
  }

  isCurrent(): boolean {
    const current = this.table.newest().filter((version) => exists(version) && this.#has(version));
    return this.#copies.at(-1)?.text === textOf(current);
  }

  /** Checks that each synced copy was the table's state, not before the reader's start or its previous copy. */
  check(): string[] {
    const states = this.table.states(this.prefix);
    let index = Math.max(
      0,
      states.findLastIndex(({ at }) => at < this.#startedAt),
    );
    for (const { at, text } of this.#copies) {
      while (index < states.length && textOf(states[index]?.keys.values() ?? []) !== text) index++;
      if ((states[index]?.notBefore ?? Infinity) <= at) continue;
      this.#problems.push(`at ${at.toFixed(0)} it has [${text}], which is no state of the table`);
      break;
    }
    return this.#problems.map((problem) => `${this.name}: ${problem}`);
  }

  #addCopy(): void {
    this.#copies.push({ at: this.clock.now, text: textOf(this.#keys.values()) });
  }

  #has({ key }: Row): boolean {
    return key.startsWith(this.prefix);
  }

  #versionOf(entry: Row): Version | undefined {
    const version = this.table.find(entry);
    if (version?.value === entry.value && this.#has(version)) return version;
    this.#problems.push(`it got ${nameOf(entry)}, which is not in the prefix`);
    return undefined;
  }

  /** Checks that changes come once, in order, without gaps, and with whole transactions. */
  #checkChanges(changes: readonly Version[]): void {
    const all = this.table.versions;
    for (const version of changes) {
      const previous = this.#position;
      this.#position = version;
      if (previous && compareRows(previous, version) >= 0) {
        this.#problems.push(`it got ${nameOf(version)} after ${nameOf(previous)}`);
      }
      const commits = { from: previous?.commit ?? version.commit, to: version.commit };
      const start = all.findLastIndex(({ commit }) => commit < commits.from) + 1;
      for (const other of all.slice(start)) {
        if (other.commit > commits.to) break;
        if (!this.#has(other) || changes.includes(other) || this.#mayBeHidden(other)) continue;
        const isBetween =
          previous && compareRows(previous, other) < 0 && compareRows(other, version) < 0;
        if (other.id === version.id && isTransaction(other)) {
          this.#problems.push(`a batch has ${nameOf(version)} without ${nameOf(other)}`);
        } else if (isBetween) this.#problems.push(`it missed ${nameOf(other)}`);
      }
    }
  }

  /** Whether a purge has hidden the version by now, or a `noAppend` put has replaced it. */
  #mayBeHidden(version: Version): boolean {
    return this.table.after(version).some((later) => isPurge(later) || later.id === version.id);
  }
}

/** Expiries also share an id, but each key expires alone. */
function isTransaction({ id }: Version): boolean {
  return id !== "-" && isCallersId(id);
}

function textOf(entries: Iterable<Row>): string {
  return [...entries].map(nameOf).sort().join();
}

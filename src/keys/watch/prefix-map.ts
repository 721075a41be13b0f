/** A map whose keys are prefixes. Finding the prefixes of a key costs one lookup for each length in use. */
export class PrefixMap<T> extends Map<string, T> {
  /** Number of prefixes of each length. */
  readonly #lengths = new Map<number, number>();

  override set(prefix: string, value: T): this {
    if (!this.has(prefix)) this.#count(prefix, 1);
    return super.set(prefix, value);
  }

  override delete(prefix: string): boolean {
    if (this.has(prefix)) this.#count(prefix, -1);
    return super.delete(prefix);
  }

  /** The prefixes with which one of the keys begins. */
  matching(keys: Iterable<string>): Set<string> {
    const found = new Set<string>();
    if (this.size === 0) return found;
    for (const key of keys) {
      for (const length of this.#lengths.keys()) {
        const prefix = key.slice(0, length);
        if (this.has(prefix)) found.add(prefix);
      }
    }
    return found;
  }

  #count({ length }: string, change: number): void {
    const count = (this.#lengths.get(length) ?? 0) + change;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}

/** The longest prefix of all names; empty without names. */
export function commonPrefix(names: Iterable<string>): string {
  let prefix: string | undefined;
  for (const name of names) {
    prefix ??= name;
    while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  }
  prefix ??= "";
  return prefix.isWellFormed() ? prefix : prefix.slice(0, -1);
}

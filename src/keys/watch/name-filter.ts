/** Limits of a filter. Each request carries its bytes, and the leader tests each length for each written key. */
const MAX_BYTES = 16 * 1024;
const MAX_LENGTHS = 16;
/** With less than a byte for each name, too many other keys would pass. */
const MAX_NAMES = MAX_BYTES;
/** With these numbers, one of 5,000 other keys passes a new filter without prefixes. */
const BYTES_PER_NAME = 4;
const BITS_SET_PER_NAME = 4;
/** Part of a filter's names that may be added or removed before the filter is rebuilt. */
const MAX_CHANGED_PART = 1 / 4;

/**
 * A Bloom filter of a node's watched keys and prefixes. See AwaitCommitsRequest in claims.proto. All releases must
 * choose the same bits for a name.
 */
export interface NameFilter {
  readonly filterBits: Uint8Array;
  readonly filterLengths: number[];
}

/** A node's watched keys and prefixes. */
interface NameSource {
  readonly size: number;
  names(): { readonly keys: readonly string[]; readonly prefixes: readonly string[] };
}

/** Whether the filter is present, and within the limits. */
export function isUsableFilter({ filterBits, filterLengths }: NameFilter): boolean {
  return filterBits.length > 0 && filterLengths.length <= MAX_LENGTHS;
}

/** Returns true for each watched key, for each key under a watched prefix, and for a few other keys. */
export function mayBeWatched({ filterBits, filterLengths }: NameFilter, key: string): boolean {
  if (hasName(filterBits, key)) return true;
  return filterLengths.some((length) => hasName(filterBits, key.slice(0, length)));
}

/** Keeps the filter of a node's names. A removed name stays in the filter until the next rebuild. */
export class NameFilterBuilder {
  #filter: NameFilter | null = null;
  #changesLeft = 0;

  constructor(private readonly source: NameSource) {}

  /** Returns null if the names or the prefixes' lengths are too many. */
  current(): NameFilter | null {
    if (this.source.size > MAX_NAMES) return null;
    this.#filter ??= this.#build();
    return isUsableFilter(this.#filter) ? this.#filter : null;
  }

  onAdded(name: string, isPrefix: boolean): void {
    this.#countChange();
    if (this.#filter !== null) addName(this.#filter, name, isPrefix);
  }

  onRemoved(): void {
    this.#countChange();
  }

  #countChange(): void {
    if (--this.#changesLeft < 0) this.#filter = null;
  }

  #build(): NameFilter {
    const { size } = this.source;
    const filterBits = new Uint8Array(Math.min(MAX_BYTES, BYTES_PER_NAME * size));
    const filter = { filterBits, filterLengths: [] };
    const { keys, prefixes } = this.source.names();
    for (const key of keys) addName(filter, key, false);
    for (const prefix of prefixes) addName(filter, prefix, true);
    this.#changesLeft = MAX_CHANGED_PART * size;
    return filter;
  }
}

function addName({ filterBits, filterLengths }: NameFilter, name: string, isPrefix: boolean): void {
  for (let seed = 0; seed < BITS_SET_PER_NAME; seed++) {
    const bit = bitOf(filterBits, name, seed);
    filterBits[bit >> 3] = (filterBits[bit >> 3] as number) | (1 << (bit & 7));
  }
  if (isPrefix && !filterLengths.includes(name.length)) filterLengths.push(name.length);
}

function hasName(bits: Uint8Array, name: string): boolean {
  for (let seed = 0; seed < BITS_SET_PER_NAME; seed++) {
    const bit = bitOf(bits, name, seed);
    if (((bits[bit >> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function bitOf(bits: Uint8Array, name: string, seed: number): number {
  return Bun.hash.xxHash32(name, seed) % (8 * bits.length);
}

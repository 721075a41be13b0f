/** An entry of at most one `MomentHeap`. */
export interface HeapEntry {
  /** The moment of the next check. It must not change while the entry is in a heap. */
  readonly checkAt: number;
  /** Index in the heap, which only the heap sets. */
  index: number;
}

/** A binary heap by `checkAt`, from which any entry can be removed. */
export class MomentHeap<Entry extends HeapEntry> {
  readonly #entries: Entry[] = [];

  /** The earliest `checkAt`; Infinity if the heap is empty. */
  get nextAt(): number {
    return this.#entries[0]?.checkAt ?? Infinity;
  }

  add(entry: Entry): void {
    entry.index = this.#entries.length;
    this.#entries.push(entry);
    this.#settle(entry);
  }

  /** The entry must be in this heap. */
  remove(entry: Entry): void {
    const last = this.#entries.pop() as Entry;
    if (last === entry) return;
    last.index = entry.index;
    this.#entries[last.index] = last;
    this.#settle(last);
  }

  /** Removes and returns at most `count` entries whose moment has come, the earliest first. */
  take(now: number, count: number): Entry[] {
    const taken: Entry[] = [];
    while (taken.length < count && this.nextAt <= now) {
      const first = this.#entries[0] as Entry;
      this.remove(first);
      taken.push(first);
    }
    return taken;
  }

  /** Removes and returns the later half of the entries, the earliest first. */
  takeLaterHalf(): Entry[] {
    // A sorted array is a heap.
    const entries = this.#entries.sort((a, b) => a.checkAt - b.checkAt);
    const later = entries.splice(entries.length >>> 1);
    for (const [index, entry] of entries.entries()) entry.index = index;
    return later;
  }

  /** Moves the entry up or down until the heap is in order. */
  #settle(entry: Entry): void {
    const heap = this.#entries;
    for (;;) {
      const parent = entry.index === 0 ? entry : (heap[(entry.index - 1) >>> 1] as Entry);
      const left = heap[2 * entry.index + 1] ?? entry;
      const right = heap[2 * entry.index + 2] ?? entry;
      const child = right.checkAt < left.checkAt ? right : left;
      if (parent.checkAt > entry.checkAt) this.#swap(entry, parent);
      else if (child.checkAt < entry.checkAt) this.#swap(entry, child);
      else return;
    }
  }

  #swap(a: Entry, b: Entry): void {
    [a.index, b.index] = [b.index, a.index];
    this.#entries[a.index] = a;
    this.#entries[b.index] = b;
  }
}

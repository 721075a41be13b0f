// The leader's `TtlSchedule` keeps the due rows of keys with a ttl in memory. When it is full, it forgets the rows that
// are due last, and they must be read from the database again before they are due.

/**
 * Initial width of a range, in microseconds of timestamps. The width doubles whenever there are too many ranges, which
 * merges neighboring ranges.
 */
const FIRST_WIDTH = 1_000_000;
/** Maximum number of ranges, about 1 MiB. */
const MAX_RANGES = 8_192;

/** A range of timestamps with due rows that are not in memory. */
export interface ForgottenRange {
  /** The least and the greatest timestamp of these rows. */
  first: number;
  last: number;
  /** The earliest time at which one of them is due, in milliseconds of `Clock.now`. */
  checkAt: number;
}

/**
 * Records the ranges of timestamps that have forgotten rows, and when each range must be read again. Keys that were
 * written together with the same ttl are due together, so a range is read about once for each distinct ttl in it.
 */
export class ForgottenRanges {
  /** The range with the earliest `checkAt`; null if there is none. */
  earliest: Readonly<ForgottenRange> | null = null;
  /**
   * The ranges, by number. A row belongs to the range whose number is its timestamp divided by the width, rounded down.
   * When a page of rows covers only part of a range, the unread rest gets the negative number `-first`, which `add`
   * never computes. Otherwise a row of that page that is forgotten again would extend the rest back to the page's
   * start, and the same page would be read for ever.
   */
  #ranges = new Map<number, ForgottenRange>();
  #width = FIRST_WIDTH;

  constructor(private readonly maxRanges = MAX_RANGES) {}

  get size(): number {
    return this.#ranges.size;
  }

  add(first: number, last: number, checkAt: number): void {
    this.#merge(Math.floor(first / this.#width), { first, last, checkAt });
    while (this.#ranges.size > this.maxRanges) {
      this.#width *= 2;
      for (const range of this.#takeAll())
        this.#merge(Math.floor(range.first / this.#width), range);
    }
  }

  /**
   * Records that the rows with the timestamps `first` to `last` were read: removes the ranges that start there, except
   * their parts after `last`. Call it before adding these rows to the `TtlSchedule`, which may forget some of them
   * again.
   */
  markRead(first: number, last: number): void {
    const rests: ForgottenRange[] = [];
    this.earliest = null;
    for (const [key, range] of this.#ranges) {
      if (range.first < first || range.first > last) {
        this.#rank(range);
        continue;
      }
      this.#ranges.delete(key);
      if (range.last > last) rests.push({ ...range, first: last + 1 });
    }
    for (const rest of rests) this.#merge(-rest.first, rest);
    if (this.#ranges.size === 0) this.#width = FIRST_WIDTH;
  }

  #takeAll(): Iterable<ForgottenRange> {
    const ranges = this.#ranges;
    this.#ranges = new Map();
    this.earliest = null;
    return ranges.values();
  }

  #merge(key: number, added: ForgottenRange): void {
    const range = this.#ranges.getOrInsert(key, added);
    range.first = Math.min(range.first, added.first);
    range.last = Math.max(range.last, added.last);
    range.checkAt = Math.min(range.checkAt, added.checkAt);
    this.#rank(range);
  }

  /**
   * Updates `earliest`. If ranges are due together, the one with the oldest rows comes first, since a page that is read
   * from there may also cover the next ranges.
   */
  #rank(range: ForgottenRange): void {
    const { checkAt = Infinity, first = Infinity } = this.earliest ?? {};
    if (range.checkAt < checkAt || (range.checkAt === checkAt && range.first < first))
      this.earliest = range;
  }
}

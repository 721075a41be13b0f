import { BACKGROUND, type StoredEntry } from "../../store/ports.ts";
import { BackgroundLoop, REST } from "./background-loop.ts";
import { PAGE } from "./due-reader.ts";
import { type ExpiryTerm, TRIM_KEYS } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";

// The `Timeline` records the moment at which the leader first knew of each timestamp.

/**
 * Reading pauses while this many items wait in memory for their rows to become old enough. Rows are read that early
 * because a write with `noAppend` replaces its key's row, and gives it a new timestamp. If only old rows were read, a
 * key that is often written in this way would never be seen.
 */
const READ_AHEAD = 10_000;
/**
 * Minimum milliseconds between two steps of the loop, so each step finds many rows. The next step follows at once if
 * rows remain to be read, or if `handle` has just got a full batch.
 */
const COLLECT_MS = 5_000;
const BEHIND_MS = 2 * COLLECT_MS;

export interface DelayedReaderOptions<Item> {
  /** Names the loop in log lines. */
  readonly what: string;
  readonly prefix: string;
  /** The age in milliseconds at which a row is handled. It must be at least MIN_KEEP_MS. */
  readonly ageMs: number;
  /** The part of a row that `handle` needs; null skips the row. */
  readonly itemOf: (entry: StoredEntry) => Item | null;
  /** Resolves to false if it cannot process the items yet, and then gets them again later. `time` is the log's time. */
  readonly handle: (items: readonly Item[], time: number) => Promise<boolean>;
}

/**
 * Reads the rows of a prefix in the order of their commits, and passes each to `handle` once it is `ageMs` old. The
 * leader's monotonic clock and the log's time must both show at least that age.
 */
export class DelayedReader<Item extends { readonly timestamp: number }> {
  readonly loop: BackgroundLoop;
  /** The timestamps that remain to be read: greater than `after`, up to `last`. */
  #unread: { after: number; last: number } | null = null;
  readonly #items: Item[] = [];
  /** Whether the last call of `handle` resolved to false. The items that wait then do not count as overdue. */
  #isDeclined = false;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    private readonly options: DelayedReaderOptions<Item>,
  ) {
    this.loop = new BackgroundLoop(term, {
      what: options.what,
      step: () => this.#step(),
      rest: () => (this.loop.backlogMs > BEHIND_MS ? REST.behind : REST.usual),
      dueSince: () => (this.#isDeclined ? Infinity : this.#firstDueAt),
    });
  }

  /**
   * Makes the loop read the rows with a timestamp above `after` and up to `last`. Ranges must be added in ascending
   * order. `last` must not exceed `timeline.position`, the greatest timestamp whose age the `Timeline` knows.
   */
  include(after: number, last: number): void {
    if (last <= after) return;
    this.#unread ??= { after, last };
    this.#unread.last = last;
    if (this.#mayRead) this.loop.runBy(this.term.clock.now() + COLLECT_MS);
  }

  get #mayRead(): boolean {
    return this.#unread !== null && this.#items.length < READ_AHEAD;
  }

  /**
   * The moment at which the oldest unhandled row is old enough. Unread rows count too: otherwise a reader that handles
   * each page as soon as it has read it would never report overdue work.
   */
  get #firstDueAt(): number {
    const first = this.#items[0]?.timestamp ?? (this.#unread && this.#unread.after + 1);
    return first === null ? Infinity : this.timeline.agedAt(first, this.options.ageMs);
  }

  async #step(): Promise<number> {
    const { clock } = this.term;
    const hasMoreRows = this.#mayRead && (await this.#readPage());
    const isDue = this.#items.length > 0 && this.#firstDueAt <= clock.now();
    const hasMoreItems = isDue && (await this.#handleBatch());
    if (hasMoreRows || hasMoreItems) return clock.now();
    return Math.max(clock.now() + COLLECT_MS, this.#mayRead ? 0 : this.#firstDueAt);
  }

  /** Returns whether more rows can be read now. */
  async #readPage(): Promise<boolean> {
    const unread = this.#unread;
    if (unread === null) return false;
    const { prefix, itemOf } = this.options;
    const { after, last } = unread;
    const { entries, position, more } = await this.term.store.changes(
      prefix,
      after,
      PAGE,
      BACKGROUND,
    );
    for (const entry of entries) {
      const item = entry.timestamp <= last ? itemOf(entry) : null;
      if (item !== null) this.#items.push(item);
    }
    unread.after = more ? Math.min(position, last) : last;
    if (unread.after >= unread.last) this.#unread = null;
    return unread.after < last;
  }

  /** Passes the items that are old enough to `handle`, at most TRIM_KEYS. Returns whether it has handled that many. */
  async #handleBatch(): Promise<boolean> {
    const { term, timeline } = this;
    const { ageMs, handle } = this.options;
    const time = await term.store.time();
    const bound = timeline.agedUpTo(ageMs, term.clock.now(), time);
    const batch = this.#items.slice(0, TRIM_KEYS).filter(({ timestamp }) => timestamp <= bound);
    if (batch.length === 0) return false;
    this.#isDeclined = !(await handle(batch, time));
    if (this.#isDeclined) return false;
    this.#items.splice(0, batch.length);
    return batch.length === TRIM_KEYS;
  }
}

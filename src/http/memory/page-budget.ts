import type { ClientMemory, MemoryWaiter } from "../../concurrency/client-memory.ts";
import type { PageMeter } from "../../keys/watch/page-meter.ts";
import type { StoredEntry } from "../../store/ports.ts";

/** Bytes of pages in one stream, from which further watches wait. */
export const MAX_STREAM_PAGE_BYTES = 64 * 1024 * 1024;
/** Pages up to this size are part of a watch's own cost. So a change of a small value never waits. */
const SMALL_PAGE_BYTES = 1024;
/** Memory of a row beside its key and value. */
const ROW_BYTES = 256;
/** A page is soon encoded into its connection's buffer too, and that write cannot wait. */
const COPIES = 2;

/** Bytes that a budget counts once, for all watchers that have shared the read. */
interface CountedPage {
  /** Identifies the read. null: the bytes are reserved for a page that is read again. */
  readonly lastRow: StoredEntry | null;
  readonly bytes: number;
  holders: number;
}

interface DroppedPage {
  readonly bytes: number;
  readonly resume: () => void;
}

/** The meter of one watch. Only its budget changes the fields. */
export class WatchMeter implements PageMeter {
  page: CountedPage | null = null;
  /** Lasts from a dropped page until the watch holds one again. */
  isPaused = false;

  constructor(private readonly budget: PageBudget) {}

  hold(rows: readonly StoredEntry[]): Promise<void> | null {
    return this.budget.hold(this, rows);
  }

  release(): void {
    if (this.page !== null || this.isPaused) this.budget.release(this);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}

/**
 * Limits the pages that the watches of one stream hold for its client. Paused watches resume in FIFO order. A stream with pages
 * waits for its own client. Only a stream without any waits for the node's memory, so stalled streams never stand before it.
 */
export class PageBudget implements MemoryWaiter {
  readonly #paused = new Map<WatchMeter, DroppedPage>();
  readonly #byLastRow = new Map<StoredEntry, CountedPage>();
  #bytes = 0;

  constructor(private readonly memory: ClientMemory) {}

  /** See `PageMeter.hold`. */
  hold(meter: WatchMeter, rows: readonly StoredEntry[]): Promise<void> | null {
    let bytes = 0;
    for (const { key, value } of rows) bytes += ROW_BYTES + key.length + value.length;
    if (bytes <= SMALL_PAGE_BYTES) {
      meter.release();
      return null;
    }
    const reserved = meter.page;
    meter.page = this.#admit(rows.at(-1) as StoredEntry, bytes, reserved);
    meter.isPaused = meter.page === null;
    const resumed = meter.isPaused ? this.#pause(meter, bytes) : null;
    this.#free(reserved);
    return resumed;
  }

  release(meter: WatchMeter): void {
    const { page } = meter;
    meter.page = null;
    meter.isPaused = false;
    this.#paused.delete(meter);
    this.#free(page);
  }

  /** Resumes the watches whose pages fit, and reserves their bytes. */
  onCapacity(): void {
    for (const [meter, { bytes, resume }] of this.#paused) {
      if (!this.#hasCapacity) break;
      this.#paused.delete(meter);
      meter.page = this.#count(null, bytes);
      resume();
    }
    if (this.#paused.size > 0 && this.#bytes === 0) this.memory.addWaiter(this);
    else this.memory.removeWaiter(this);
  }

  get #hasCapacity(): boolean {
    return this.#bytes < Math.min(MAX_STREAM_PAGE_BYTES, this.memory.streamBytes / COPIES);
  }

  /** Returns null if the page must wait. It may have grown since its reservation, and a busy key's page always has. */
  #admit(lastRow: StoredEntry, bytes: number, reserved: CountedPage | null): CountedPage | null {
    const shared = this.#byLastRow.get(lastRow);
    if (shared?.bytes === bytes) {
      shared.holders++;
      return shared;
    }
    const fits =
      reserved === null
        ? this.#paused.size === 0 && this.#hasCapacity
        : bytes <= 2 * reserved.bytes || this.#hasCapacity;
    return fits ? this.#count(lastRow, bytes) : null;
  }

  #pause(meter: WatchMeter, bytes: number): Promise<void> {
    return new Promise((resume) => this.#paused.set(meter, { bytes, resume }));
  }

  #count(lastRow: StoredEntry | null, bytes: number): CountedPage {
    const page = { lastRow, bytes, holders: 1 };
    if (lastRow !== null) this.#byLastRow.set(lastRow, page);
    this.#bytes += bytes;
    this.memory.take("responses", COPIES * bytes);
    return page;
  }

  #free(page: CountedPage | null): void {
    if (page !== null && --page.holders === 0) {
      if (page.lastRow !== null) this.#byLastRow.delete(page.lastRow);
      this.#bytes -= page.bytes;
      this.memory.release("responses", COPIES * page.bytes);
    }
    this.onCapacity();
  }
}

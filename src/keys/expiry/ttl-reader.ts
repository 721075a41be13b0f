import { BACKGROUND } from "../../store/ports.ts";
import { CALL_ROWS, PAST_CALL_ROWS } from "../read/prefix-rules.ts";
import { DueScan, PAGE } from "./due-reader.ts";
import { dueKey, duePrefix, parseDueRow } from "./due-rows.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { ForgottenRanges } from "./forgotten-ranges.ts";
import type { Timeline } from "./timeline.ts";
import type { TtlSchedule } from "./ttl-schedule.ts";

// "Ids" are the keys under CALL_ROWS, which record the ids of actors' calls.

/**
 * A version that the `TtlSchedule` has dropped for lack of memory is read back this many milliseconds before it is due.
 * Ids get the shorter time, so fewer of them wait in memory. If an id then expires late, that does no harm. With
 * `scansForChanges` ids get the usual time too, since each read is a long scan.
 */
const READ_AHEAD_MS = { usual: 30_000, rangeOfIds: 1_000 } as const;
/**
 * A new leader scans all due rows in the order of their keys. If that scan is longer than a page, the leader also reads
 * the rows of the last 30 s before its term at once. Keys with a short ttl are among these rows, and would otherwise
 * expire only when the scan reaches them.
 */
const RECENT_MICROS = 30_000_000;

/**
 * Ids and users' keys each have their own `TtlExpirer`, so millions of due ids do not delay the expiry of users' keys.
 */
export type TtlGroup = "ids" | "keys";

export function ttlGroupOf(key: string): TtlGroup {
  return key.startsWith(CALL_ROWS) ? "ids" : "keys";
}

export interface TtlReaderOptions {
  readonly group: TtlGroup;
  /**
   * Whether each read of a range of timestamps scans all due rows, as on Spanner. The reader then reads back all rows
   * that the schedule has dropped in one scan, not range by range.
   */
  readonly scansForChanges: boolean;
  /**
   * Called when the reader of the group `keys` has ended its first scan, if that scan has met ids. The reader of the
   * group `ids` then starts its own scan.
   */
  readonly onIdsSkipped?: () => void;
}

/**
 * Fills a `TtlSchedule`, the queue in memory of the keys that are due next, from the table's due rows. It first reads
 * the rows from before this term. Later it reads back the rows that the schedule had to forget for lack of memory,
 * shortly before they are due. Of these it knows only the "forgotten ranges" of timestamps in which they lie.
 */
export class TtlReader {
  readonly #forgotten = new ForgottenRanges();
  #scan: DueScan<"ttl"> | null = null;
  #isFirstScan = true;
  #hasSkippedIds = false;
  #scannedRows = 0;
  /**
   * The greatest timestamp that this reader reads. Later rows are new writes, which the `DueReader` adds to the
   * schedule.
   */
  #observedUpTo: number;
  /**
   * Converts a row's timestamp to the moment of its write: that moment is at most `timestamp / 1e3 + #maxOffsetMs`. The
   * value is the greatest difference between the two clocks that was seen at the term's start or at any write since. A
   * smaller difference could date a write too early, and so expire its key early.
   */
  #maxOffsetMs: number;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    private readonly schedule: TtlSchedule,
    private readonly options: TtlReaderOptions,
  ) {
    const { at, position, time } = timeline.start;
    this.#observedUpTo = position;
    this.#maxOffsetMs = at - time / 1e3;
  }

  /** The moment at which the first forgotten version is due. */
  get firstDueAt(): number {
    return this.#forgotten.earliest?.checkAt ?? Infinity;
  }

  /** The moment from which `read` has work. */
  get nextAt(): number {
    return this.#scan === null ? this.#nextRangeAt : -Infinity;
  }

  /**
   * The moment at which to read the next forgotten range. Infinity while the schedule is too full to accept any of
   * its versions, since it would only forget them again.
   */
  get #nextRangeAt(): number {
    if (this.firstDueAt >= this.schedule.horizon) return Infinity;
    const { group, scansForChanges } = this.options;
    const isRangeOfIds = group === "ids" && !scansForChanges;
    return this.firstDueAt - READ_AHEAD_MS[isRangeOfIds ? "rangeOfIds" : "usual"];
  }

  startScan(): void {
    const keyPrefix = this.options.group === "ids" ? CALL_ROWS : "";
    this.#scan = new DueScan(this.term.store, "ttl", this.#observedUpTo, keyPrefix);
  }

  /**
   * Called for each row that is written during the term. `writtenAt` is the latest moment at which it may have been
   * written.
   */
  observe(timestamp: number, writtenAt: number): void {
    this.#maxOffsetMs = Math.max(this.#maxOffsetMs, writtenAt - timestamp / 1e3);
    this.#observedUpTo = Math.max(this.#observedUpTo, timestamp);
  }

  /** Called for each version that the schedule drops for lack of memory. `checkAt` is the moment at which it is due. */
  forget(timestamp: number, checkAt: number): void {
    this.#forgotten.add(timestamp, timestamp, checkAt);
  }

  /**
   * Reads one page of the scan, if a scan runs. If it is time to read a forgotten range, also reads one page of rows
   * from that range's start. With `scansForChanges` it starts a new scan instead, once none runs.
   */
  async read(): Promise<void> {
    if (this.#scan !== null) await this.#readScanPage(this.#scan);
    const range = this.#forgotten.earliest;
    if (range === null || this.term.clock.now() < this.#nextRangeAt) return;
    if (!this.options.scansForChanges) return await this.#readFrom(range.first);
    if (this.#scan !== null) return;
    this.#forgotten.markRead(0, Infinity);
    this.startScan();
  }

  async #readScanPage(scan: DueScan<"ttl">): Promise<void> {
    const { timeline } = this;
    const page = await scan.nextPage();
    const rows = page.filter(({ key }) => ttlGroupOf(key) === this.options.group);
    for (const row of rows) this.schedule.add(row, timeline.writtenAt(row.timestamp) + row.ttlMs);
    this.#hasSkippedIds ||= rows.length < page.length;
    if (this.options.group === "keys" && !scan.isComplete) {
      if (scan.isWithin(CALL_ROWS)) await this.#skipIds(scan);
      this.#addRecentRange(rows.length);
    }
    if (!scan.isComplete) return;
    if (this.#isFirstScan && this.#hasSkippedIds) this.options.onIdsSkipped?.();
    this.#scan = null;
    this.#isFirstScan = false;
  }

  /**
   * Makes the scan of users' keys jump over the ids, which all begin with `__calls/`. It continues after `__calls0`,
   * the first possible key that sorts after them. A user's key with exactly that name would be skipped, so its due row
   * is read separately.
   */
  async #skipIds(scan: DueScan<"ttl">): Promise<void> {
    const entry = await this.term.readRow(dueKey("ttl", PAST_CALL_ROWS));
    const row = entry && parseDueRow(entry);
    if (row?.kind === "ttl" && row.timestamp <= scan.position)
      this.schedule.add(row, this.timeline.writtenAt(row.timestamp) + row.ttlMs);
    scan.continueAfter(PAST_CALL_ROWS);
    this.#hasSkippedIds = true;
  }

  /**
   * Once the scan proves longer than one page, adds the newest rows as a forgotten range that is already due, so `read`
   * fetches them next: see RECENT_MICROS.
   */
  #addRecentRange(scannedRows: number): void {
    const wasLong = this.#scannedRows >= PAGE.count;
    this.#scannedRows += scannedRows;
    if (wasLong || this.#scannedRows < PAGE.count || this.options.scansForChanges) return;
    const { at, position } = this.timeline.start;
    this.#forgotten.add(Math.max(1, position - RECENT_MICROS), position, at);
  }

  async #readFrom(first: number): Promise<void> {
    const { group } = this.options;
    const prefix = duePrefix("ttl") + (group === "ids" ? CALL_ROWS : "");
    const observedUpTo = this.#observedUpTo;
    const page = await this.term.store.changes(prefix, first - 1, PAGE, BACKGROUND);
    const last = page.more ? Math.min(page.position, observedUpTo) : observedUpTo;
    this.#forgotten.markRead(first, last);
    for (const row of page.entries.map(parseDueRow)) {
      if (row?.kind !== "ttl" || row.timestamp > last || ttlGroupOf(row.key) !== group) continue;
      this.schedule.add(row, this.#writtenAt(row.timestamp) + row.ttlMs);
    }
  }

  /**
   * The moment at which a forgotten row was written. Two estimates exist, and neither is ever too early, so the earlier
   * one is the better. The estimate of the `Timeline` becomes coarse for old rows, which would make long ttls end late.
   * The estimate from `#maxOffsetMs` stays exact unless the database's clock jumps.
   */
  #writtenAt(timestamp: number): number {
    return Math.min(this.timeline.writtenAt(timestamp), timestamp / 1e3 + this.#maxOffsetMs);
  }
}

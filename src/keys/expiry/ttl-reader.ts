import { BACKGROUND } from "../../store/ports.ts";
import { CALL_ROWS, PAST_CALL_ROWS } from "../read/prefix-rules.ts";
import { DueScan, PAGE } from "./due-reader.ts";
import { dueKey, duePrefix, parseDueRow } from "./due-rows.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { ForgottenRanges } from "./forgotten-ranges.ts";
import type { Timeline } from "./timeline.ts";
import type { TtlSchedule } from "./ttl-schedule.ts";

/** Milliseconds before its time at which a forgotten version is read again. Ids may be late, and so need less memory. */
const READ_AHEAD_MS = { usual: 30_000, rangeOfIds: 1_000 } as const;
/** Microseconds at the table's end that a new leader reads beside a long scan. The keys with a short ttl are there. */
const RECENT_MICROS = 30_000_000;

/** The ids of calls expire apart from all other keys, so millions of them delay none. */
export type TtlGroup = "ids" | "keys";

export function ttlGroupOf(key: string): TtlGroup {
  return key.startsWith(CALL_ROWS) ? "ids" : "keys";
}

export interface TtlReaderOptions {
  readonly group: TtlGroup;
  /** See `LogAbilities`. On such a store a scan replaces the reads of ranges, each of which would cost as much. */
  readonly scansForChanges: boolean;
  /** Called at the end of the term's first scan, if that has skipped ids. */
  readonly onIdsSkipped?: () => void;
}

/** Fills a schedule with the due rows of one group: first with the inherited ones, and later with those that it has forgotten. */
export class TtlReader {
  readonly #forgotten = new ForgottenRanges();
  #scan: DueScan<"ttl"> | null = null;
  #isFirstScan = true;
  #hasSkippedIds = false;
  #scannedRows = 0;
  /** All of the group's rows up to this timestamp are inherited, or were passed to `observe`. */
  #observedUpTo: number;
  /** The greatest difference so far between the moment of a write and its timestamp, in milliseconds. */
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

  /** A range waits while the schedule would accept none of its forgotten versions. */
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

  /** Called for each row that is written during the term. `writtenAt` is its moment on the timeline. */
  observe(timestamp: number, writtenAt: number): void {
    this.#maxOffsetMs = Math.max(this.#maxOffsetMs, writtenAt - timestamp / 1e3);
    this.#observedUpTo = Math.max(this.#observedUpTo, timestamp);
  }

  /** Called for each version that the schedule forgets. */
  forget(timestamp: number, checkAt: number): void {
    this.#forgotten.add(timestamp, timestamp, checkAt);
  }

  /** Reads at most one page of the scan, and one of the forgotten ranges. */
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

  /** Continues the scan after the ids. The next page omits the key `__calls0` itself, so this method looks it up. */
  async #skipIds(scan: DueScan<"ttl">): Promise<void> {
    const entry = await this.term.readRow(dueKey("ttl", PAST_CALL_ROWS));
    const row = entry && parseDueRow(entry);
    if (row?.kind === "ttl" && row.timestamp <= scan.position)
      this.schedule.add(row, this.timeline.writtenAt(row.timestamp) + row.ttlMs);
    scan.continueAfter(PAST_CALL_ROWS);
    this.#hasSkippedIds = true;
  }

  /** Once the scan has exceeded one page, adds the table's last 30 s as a range that is due now. */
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

  /** The earlier of two upper bounds. The timeline's error grows with the row's age, and the offset's error only if a clock jumps. */
  #writtenAt(timestamp: number): number {
    return Math.min(this.timeline.writtenAt(timestamp), timestamp / 1e3 + this.#maxOffsetMs);
  }
}

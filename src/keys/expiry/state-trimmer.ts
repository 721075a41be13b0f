import { onAbort } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import {
  BACKGROUND,
  type ChangePage,
  type Entry,
  type KeyStart,
  type PageSize,
  type StoredEntry,
} from "../../store/ports.ts";
import { markOf } from "../marks.ts";
import { ACTIVITY_ROOTS, keyOfActivityRow } from "../read/prefix-rules.ts";
import type { HistoryTimes } from "../state-prefixes/history-setting.ts";
import { BackgroundLoop, REST } from "./background-loop.ts";
import { type ExpiryTerm, TRIM_KEYS } from "./expiry-term.ts";
import { MIN_KEEP_MS, type Timeline } from "./timeline.ts";
import { TrimGate } from "./trim-gate.ts";
import {
  mergeTrimProgress,
  parseTrimProgress,
  TRIM_PROGRESS_KEY,
  type TrimProgress,
} from "./trim-progress.ts";

// The replaced versions of an actor's state, alarms and activities stay for a minute, or for the prefix's longer "history time". A
// row is due when it is old enough to be trimmed, and the backlog is how long the oldest due row has waited.

const MIB = 1024 * 1024;
/**
 * Limits of one read of a prefix's rows. At a thousand writes a second, an `indexed` page holds two seconds of them. A
 * store that scans the whole prefix for each read, such as Spanner, gets the larger `scanned` pages, and so needs fewer
 * scans.
 */
const PAGES = {
  indexed: { count: 2_000, bytes: 4 * MIB },
  scanned: { count: 10_000, bytes: 16 * MIB },
} as const;
/** Minimum rows that a read asks for. */
const MIN_PAGE_ROWS = 8;
/**
 * Factors for the size of a read. A cursor's next read asks for `next` times the rows that it has just handled. If
 * all rows of a page are due, the page is read again with `again` times as many.
 */
const PAGE_GROWTH = { next: 1.5, again: 4 } as const;
/** Milliseconds between the reads of a cursor that has handled all due rows, by its job. */
const COLLECT_MS = { trim: 10_000, erase: 60_000 } as const;
/**
 * On a store that scans the whole prefix for each read, a cursor without due rows reads at most this many times within
 * its prefix's history time. With a history time of 100 days it reads once a day.
 */
const SCANS_PER_HISTORY = 100;
/**
 * Milliseconds between the reads of a prefix for which the leader has committed nothing. These reads find the rows that
 * other nodes have committed directly to the database.
 */
const IDLE_MS = 600_000;
/**
 * Milliseconds until a cursor tries again after the `TrimGate` has forbidden a deletion, as it does while a member has
 * not confirmed the state prefixes.
 */
const BLOCKED_MS = 30_000;
/**
 * Milliseconds between two reads of the setting with the history times. A cursor may pause for days, and without these
 * reads would not notice that an operator has shortened its prefix's history time.
 */
const HISTORY_POLL_MS = 60_000;
/** Once the backlog exceeds this many milliseconds, the loop shortens its pauses to catch up. */
const BEHIND_MS = 10_000;
/**
 * A cursor that deletes nothing still stores its position once it has advanced by this many microseconds. That bounds
 * the rows that the next leader must read again.
 */
const UNSAVED_MICROS = 600_000_000;

/**
 * A position in the rows of one prefix. The job `trim` deletes replaced versions, and `erase` deletes the tombstones of
 * deleted keys. The cursor stops before the first row that needs its job but is not due yet.
 */
interface TrimCursor {
  readonly prefix: string;
  readonly job: "trim" | "erase";
  readonly progress: TrimProgress;
  /**
   * The number of rows that the next read asks for. With a long history most rows are not due yet, and a page of a
   * fixed size would read those rows again and again.
   */
  pageRows: number;
  /**
   * The greatest timestamp that this leader knew after its last commit under the prefix. Once the cursor has reached
   * it, the prefix counts as idle: see IDLE_MS. Only set for the job `trim`.
   */
  lastWrite: number;
  /** The moment before which the cursor does not read. */
  restsUntil: number;
  /**
   * The end of the cursor's last planned pause. Rows that become due during the pause count as backlog only from then.
   */
  excusedUntil: number;
}

/**
 * Deletes the old versions of actors' states and other rows: see "State prefixes" in DESIGN.md. Each prefix has two
 * cursors. The first deletes a version a minute after it was replaced, or later if the prefix keeps a longer history.
 * The second erases deleted keys once their tombstones, the versions that mark them as deleted, are old enough. Both
 * positions are stored, so a new leader continues there and need not visit all keys.
 */
export class StateTrimmer {
  readonly loop: BackgroundLoop;
  readonly #gate: TrimGate;
  readonly #page: PageSize;
  /**
   * Most actors start no activity. So a prefix such as `__activities/games/` is dormant, and has no cursors, until it has a
   * stored progress, or this leader commits an activity of that state prefix. Each attempt is such a commit.
   */
  readonly #dormant = new Set<string>();
  readonly #woken = new Set<string>();
  /** The cursors of all prefixes. One that has handled a page moves to the end, so a busy prefix starves no other. */
  #cursors: TrimCursor[] = [];
  /** For each prefix, the position `trimmed` that was last stored in the table. */
  readonly #saved = new Map<string, number>();
  /** The history times as last read, and the latest moment at which to read them again. */
  #history: { readonly times: HistoryTimes; readonly pollAt: number } = {
    times: new Map(),
    pollAt: Infinity,
  };
  #stepStartedAt = 0;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    private readonly scansForChanges: boolean,
  ) {
    const { statePrefixes } = term.options;
    this.#gate = new TrimGate(term);
    this.#page = scansForChanges ? PAGES.scanned : PAGES.indexed;
    this.loop = new BackgroundLoop(term, {
      what: "trim the history of states",
      step: () => this.#step(),
      rest: () => this.#restFactor(),
      dueSince: () => this.#earliest(({ excusedUntil }) => excusedUntil),
    });
    onAbort(
      term.signal,
      statePrefixes.observe(() => this.loop.runBy(0)),
    );
    if (statePrefixes.all().length > 0) this.loop.runBy(0);
  }

  /** Called when the leader may have learned of new commits. Schedules a step for when their rows can first be due. */
  advance(): void {
    if (this.#cursors.length > 0) this.loop.runBy(this.term.clock.now() + MIN_KEEP_MS);
  }

  /** Called after each commit of the leader, once `timeline.position` includes it. */
  committed(rows: readonly Entry[]): void {
    for (const { key } of rows) this.#wakeFor(key);
    for (const cursor of this.#cursors) {
      if (cursor.job !== "trim" || !rows.some(({ key }) => key.startsWith(cursor.prefix))) continue;
      cursor.lastWrite = this.timeline.position;
      const restMs = Math.max(MIN_KEEP_MS, this.#collectMs(cursor));
      if (this.term.clock.now() + restMs < cursor.restsUntil) this.#rest(cursor, restMs);
    }
    this.advance();
  }

  #wakeFor(row: string): void {
    const key = keyOfActivityRow(row);
    const statePrefix = key === null ? null : this.term.options.statePrefixes.prefixOf(key);
    if (statePrefix === null) return;
    for (const prefix of ACTIVITY_ROOTS.map((root) => root + statePrefix)) {
      this.#woken.add(prefix);
      if (this.#dormant.delete(prefix)) this.loop.runBy(0);
    }
  }

  /**
   * The pause after a step of the loop, as a multiple of the step's duration. A step can take seconds, and the usual
   * multiple would then make the pause so long that it causes a backlog. So the pause is at most BEHIND_MS, unless the
   * loop is behind already and uses the much smaller `REST.behind`.
   */
  #restFactor(): number {
    if (this.loop.backlogMs > BEHIND_MS) return REST.behind;
    return Math.min(REST.usual, BEHIND_MS / (this.term.clock.now() - this.#stepStartedAt));
  }

  async #step(): Promise<number> {
    this.#stepStartedAt = this.term.clock.now();
    await this.#followPrefixes();
    if (this.#history.pollAt <= this.#stepStartedAt) await this.#readHistory();
    const now = this.term.clock.now();
    const cursor = this.#cursors.find(
      (each) => Math.max(this.#agedAt(each), each.restsUntil) <= now,
    );
    if (cursor !== undefined) {
      this.#cursors = [...this.#cursors.filter((each) => each !== cursor), cursor];
      await this.#handlePage(cursor);
    }
    return Math.min(
      this.#history.pollAt,
      this.#earliest(({ restsUntil }) => restsUntil),
    );
  }

  async #readHistory(): Promise<void> {
    const times = await this.term.options.statePrefixes.history.read();
    const now = this.term.clock.now();
    // If a prefix's history time has changed, its cursors read at once. Rows that a shorter time has made due count as
    // backlog only from now on, since the leader could not delete them before.
    for (const cursor of this.#cursors) {
      if (times.get(cursor.prefix) !== this.#history.times.get(cursor.prefix))
        this.#rest(cursor, 0);
    }
    this.#history = { times, pollAt: times.size > 0 ? now + HISTORY_POLL_MS : Infinity };
  }

  /**
   * The first moment at which any cursor may have a due row. A cursor's moment is postponed to `from(cursor)` if that
   * is later.
   */
  #earliest(from: (cursor: TrimCursor) => number): number {
    return Math.min(...this.#cursors.map((each) => Math.max(this.#agedAt(each), from(each))));
  }

  /** The moment from which the cursor's next row may be due; Infinity if no row can follow. */
  #agedAt(cursor: TrimCursor): number {
    const { job, progress } = cursor;
    const position = positionOf(cursor);
    const end = job === "trim" ? this.timeline.position : progress.lastTombstone;
    return position < end ? this.timeline.agedAt(position + 1, this.#ageMs(cursor)) : Infinity;
  }

  #ageMs({ prefix, job }: TrimCursor): number {
    const keepMs = this.#history.times.get(prefix) ?? MIN_KEEP_MS;
    return job === "trim" ? keepMs : Math.max(keepMs, this.term.tombstoneKeepMs);
  }

  #collectMs(cursor: TrimCursor): number {
    const scanGapMs = this.scansForChanges ? this.#ageMs(cursor) / SCANS_PER_HISTORY : 0;
    return Math.max(COLLECT_MS[cursor.job], scanGapMs);
  }

  /**
   * The size of the next read. A store that scans always gets a full page, since a smaller page would cost the same
   * scan.
   */
  #pageRowsFor(wantedRows: number): number {
    if (this.scansForChanges) return this.#page.count;
    return Math.min(Math.max(MIN_PAGE_ROWS, Math.ceil(wantedRows)), this.#page.count);
  }

  #rest(cursor: TrimCursor, ms: number): void {
    cursor.restsUntil = this.term.clock.now() + ms;
    cursor.excusedUntil = cursor.restsUntil;
  }

  /** Drops the cursors of removed prefixes, and creates those of added ones. */
  async #followPrefixes(): Promise<void> {
    const { rowPrefixes } = this.term.options.statePrefixes;
    this.#cursors = this.#cursors.filter(({ prefix }) => rowPrefixes.includes(prefix));
    const missing = rowPrefixes.filter(
      (each) => !this.#dormant.has(each) && !this.#cursors.some(({ prefix }) => prefix === each),
    );
    if (missing.length === 0) return;
    const row = await this.term.readRow(TRIM_PROGRESS_KEY);
    const stored = parseTrimProgress(row?.value ?? null);
    for (const prefix of missing) {
      const isOfActivities = ACTIVITY_ROOTS.some((root) => prefix.startsWith(root));
      if (isOfActivities && !stored.has(prefix) && !this.#woken.has(prefix))
        this.#dormant.add(prefix);
    }
    const added = missing.filter((prefix) => !this.#dormant.has(prefix));
    for (const prefix of added) {
      const progress = stored.get(prefix) ?? (await this.#firstProgress(prefix));
      this.#saved.set(prefix, progress.trimmed);
      const pageRows = this.#pageRowsFor(0);
      const state = { prefix, progress, pageRows, lastWrite: 0, restsUntil: 0, excusedUntil: 0 };
      this.#cursors.push({ ...state, job: "trim" }, { ...state, job: "erase" });
    }
    if (added.some((prefix) => !stored.has(prefix))) await this.#save();
  }

  /**
   * The first progress of a prefix that was never trimmed: its cursor starts just before the prefix's oldest version.
   * Finding that version lists all keys of the prefix. There are usually few, since declaring a state prefix over
   * existing keys needs an operator's confirmation.
   */
  async #firstProgress(prefix: string): Promise<TrimProgress> {
    const { store, clock, signal } = this.term;
    let trimmed = this.timeline.position;
    for (let start: KeyStart = { from: prefix }; start !== null;) {
      const page = await store.keys(start, TRIM_KEYS, BACKGROUND);
      const keys = page.filter(({ key }) => key.startsWith(prefix));
      for (const { oldest } of keys) trimmed = Math.min(trimmed, Math.max(0, oldest - 1));
      start = keys[TRIM_KEYS - 1]?.key ?? null;
      await sleep(clock, 0, signal); // SQLite reads on the event loop
    }
    return { limit: 0, trimmed, lastTombstone: 0, erased: 0 };
  }

  /**
   * Reads the cursor's next `count` rows. If all are due and more follow, reads a larger page in their place: each
   * page costs a deletion, so small pages would be slow to clear a backlog.
   */
  async #readPage(cursor: TrimCursor, count: number): Promise<ChangePage> {
    const { store, clock } = this.term;
    const size = { ...this.#page, count };
    const page = await store.changes(cursor.prefix, positionOf(cursor), size, BACKGROUND);
    const isSmall = count < this.#page.count && page.more && page.entries.length >= count;
    if (!isSmall) return page;
    await this.#readHistory(); // a new leader does not know the prefix's history time yet
    if (this.timeline.agedAt(page.position, this.#ageMs(cursor)) > clock.now()) return page;
    return await this.#readPage(cursor, this.#pageRowsFor(page.entries.length * PAGE_GROWTH.again));
  }

  async #handlePage(cursor: TrimCursor): Promise<void> {
    const { term, timeline } = this;
    const { prefix, job, progress } = cursor;
    const page = await this.#readPage(cursor, cursor.pageRows);
    const rows = job === "trim" ? page.entries : page.entries.filter(isDeletion);
    const [time] =
      rows.length === 0 ? [0] : await Promise.all([term.store.time(), this.#readHistory()]);
    const bound = timeline.agedUpTo(this.#ageMs(cursor), term.clock.now(), time);
    const due = rows.filter(({ timestamp }) => timestamp <= bound);
    if (due.length > 0) {
      if (!(await this.#gate.allows(prefix))) return this.#rest(cursor, BLOCKED_MS);
      await (job === "trim" ? this.#trim(progress, due) : this.#erase(due));
    }
    const waiting = rows[due.length];
    const position = waiting === undefined ? page.position : waiting.timestamp - 1;
    progress[job === "trim" ? "trimmed" : "erased"] = position;
    const passed = page.entries.filter(({ timestamp }) => timestamp <= position);
    cursor.pageRows = this.#pageRowsFor(passed.length * PAGE_GROWTH.next);
    const hasCaughtUp = waiting !== undefined || !page.more;
    if (waiting !== undefined && this.#agedAt(cursor) <= term.clock.now() && due.length === 0) {
      // The row is due by the leader's clock, but not yet by the database's. The cursor pauses without raising
      // `excusedUntil`, so the delay shows as backlog.
      cursor.restsUntil = term.clock.now() + COLLECT_MS[job];
    } else if (hasCaughtUp) {
      const isIdle = job === "trim" && waiting === undefined && cursor.lastWrite <= position;
      this.#rest(cursor, Math.max(isIdle ? IDLE_MS : 0, this.#collectMs(cursor)));
    }
    // If the job `trim` has more pages to handle, the position need not be saved here: `#trim` saves it before it
    // deletes the next page's versions.
    const hasWorked = due.length > 0 && (hasCaughtUp || job === "erase");
    if (hasWorked || (await this.#isFarAhead(cursor))) await this.#save();
  }

  /**
   * Whether the cursor is so far beyond its stored position that it should be saved. Returns false if the position is
   * the timestamp of the last save's own row. Each save is itself a commit, and would otherwise cause another, even on
   * an idle table.
   */
  async #isFarAhead({ prefix, progress }: TrimCursor): Promise<boolean> {
    if (progress.trimmed - (this.#saved.get(prefix) ?? 0) <= UNSAVED_MICROS) return false;
    return progress.trimmed !== (await this.term.readRow(TRIM_PROGRESS_KEY))?.timestamp;
  }

  /**
   * Deletes the versions that these rows have replaced. `progress.limit` is stored first. A user's `list` whose
   * snapshot is older than that limit then fails, instead of missing a key whose version was deleted.
   */
  async #trim(progress: TrimProgress, rows: readonly StoredEntry[]): Promise<void> {
    progress.limit = Math.max(progress.limit, (rows.at(-1) as StoredEntry).timestamp);
    for (const { timestamp } of rows.filter(isDeletion)) {
      // If the erasing cursor has handled all known tombstones, it can jump to this one without reading the rows
      // between.
      if (progress.erased >= progress.lastTombstone && timestamp > progress.lastTombstone)
        progress.erased = timestamp - 1;
      progress.lastTombstone = Math.max(progress.lastTombstone, timestamp);
    }
    await this.#save();
    await this.#inBatches(rows, (batch) =>
      this.term.deleteVersions(
        batch.map(({ key, timestamp }) => ({ key, before: timestamp })),
        1,
      ),
    );
  }

  #erase(tombstones: readonly StoredEntry[]): Promise<void> {
    return this.#inBatches(tombstones, (batch) => this.term.eraseKeys(batch));
  }

  /**
   * Passes the last row of each key to `handle`, in batches, the newest rows first. Before it erases a batch,
   * `eraseKeys` stores the greatest timestamp of any erased tombstone (floor.ts). In this order, only the first batch
   * raises that value.
   */
  async #inBatches(
    rows: readonly StoredEntry[],
    handle: (batch: readonly StoredEntry[]) => Promise<void>,
  ): Promise<void> {
    const last = [...new Map(rows.map((row) => [row.key, row])).values()];
    last.sort((a, b) => b.timestamp - a.timestamp);
    while (last.length > 0) await handle(last.splice(0, TRIM_KEYS));
  }

  async #save(): Promise<void> {
    const known = new Map(this.#cursors.map(({ prefix, progress }) => [prefix, progress]));
    await this.term.changeRow(TRIM_PROGRESS_KEY, (value) => mergeTrimProgress(value, known));
    for (const [prefix, { trimmed }] of known) this.#saved.set(prefix, trimmed);
  }
}

function positionOf({ job, progress }: TrimCursor): number {
  return job === "trim" ? progress.trimmed : progress.erased;
}

/**
 * Whether the row is the tombstone of a plain delete. A purge, which also hides the key's older versions, writes
 * another kind of tombstone, and the `PurgeEraser` erases that.
 */
function isDeletion({ leader }: StoredEntry): boolean {
  return markOf(leader) === "deleted";
}

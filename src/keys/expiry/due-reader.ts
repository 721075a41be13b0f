import type { PendingNotices } from "../../concurrency/pending-notices.ts";
import { errorFields } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import { askLeader, type LeaderAccess } from "../../leader/call-leader.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { DUE_PREFIX } from "../../store/reserved-names.ts";
import {
  BACKGROUND,
  type Entry,
  type LogStore,
  type PageSize,
  type StoredEntry,
} from "../../store/ports.ts";
import { BackgroundLoop } from "./background-loop.ts";
import { dueKey, type DueKind, type DueRow, duePrefix, parseDueRow } from "./due-rows.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import type { Timeline } from "./timeline.ts";

/** Limits of one read of the table. */
export const PAGE: PageSize = { count: 500, bytes: 1024 * 1024 };
/**
 * Milliseconds from a commit of due rows until the leader reads them, or until another node reports them to the leader.
 * Commits within this time share one read or report.
 */
const COLLECT_MS = 100;
/**
 * Minimum milliseconds between two calls of `LogStore.changes`, on a store where each call scans all rows of its
 * prefix.
 */
export const SCAN_GAP_MS = 5_000;
const REPORT_TIMEOUT_MS = 3_000;

/** Reads each due row that is written during the term, whichever node or cluster commits it. */
export class DueReader {
  readonly #loop: BackgroundLoop;
  #position: number;
  #readAt = -Infinity;
  /**
   * The due rows that `committed` has already given to `onRow`: the timestamp of each, by its key. The next read
   * finds them again, and must skip them.
   */
  readonly #passed = new Map<string, number>();

  constructor(
    private readonly term: ExpiryTerm,
    private readonly timeline: Timeline,
    private readonly onRow: (row: DueRow) => void,
    private readonly onRead: () => void,
    private readonly scansForChanges: boolean,
  ) {
    this.#position = timeline.position;
    this.#loop = new BackgroundLoop(term, { what: "read the due keys", step: () => this.#read() });
    this.#loop.runBy(term.clock.now() + idlePollMs(term));
  }

  /** Called when due rows were committed. */
  readSoon(): void {
    const earliest = this.#readAt + (this.scansForChanges ? SCAN_GAP_MS : 0);
    this.#loop.runBy(Math.max(earliest, this.term.clock.now() + COLLECT_MS));
  }

  /**
   * Gives the due rows of the leader's own commit straight to `onRow`, on a store whose reads are SCAN_GAP_MS apart. A
   * key with a short ttl would otherwise expire late. The due rows of purges, which make the leader erase a deleted
   * key's versions, are left to the next read: the `PurgeEraser` needs them in the order of all nodes' commits.
   */
  committed(rows: readonly Entry[], timestamps: readonly number[]): void {
    if (!this.scansForChanges) return;
    for (const [i, entry] of rows.entries()) {
      const timestamp = timestamps[i] as number;
      if (timestamp <= this.#position || !entry.key.startsWith(DUE_PREFIX)) continue;
      const row = parseDueRow({ ...entry, timestamp });
      if (row === null || row.kind === "purge") continue;
      this.#passed.set(entry.key, timestamp);
      this.onRow(row);
    }
  }

  async #read(): Promise<number> {
    const { store, clock } = this.term;
    this.#readAt = clock.now();
    const { entries, position, more } = await store.changes(
      DUE_PREFIX,
      this.#position,
      PAGE,
      BACKGROUND,
    );
    const now = clock.now();
    this.#position = position;
    this.timeline.observe(position, now);
    const unknown = entries.filter(({ key, timestamp }) => this.#passed.get(key) !== timestamp);
    for (const [key, timestamp] of this.#passed)
      if (timestamp <= position) this.#passed.delete(key);
    for (const row of dueRowsOf(unknown)) this.onRow(row);
    this.onRead();
    return more ? now : now + idlePollMs(this.term);
  }
}

/**
 * Milliseconds between the leader's reads of the due rows while no commit or report announces any. The interval grows
 * with the leader's lease: a longer lease is renewed less often, and these reads should stay few beside the renewals.
 */
function idlePollMs({ options }: ExpiryTerm): number {
  return Math.max(20_000, 4 * options.leaseMs);
}

/** Reads the due rows of one kind up to a position, in pages by key. The `DueReader` reads the later rows. */
export class DueScan<Kind extends DueKind> {
  isComplete = false;
  #after: string | null = null;

  constructor(
    private readonly store: LogStore,
    private readonly kind: Kind,
    readonly position: number,
    /** Only the due rows of keys with this prefix are read. */
    private readonly keyPrefix = "",
  ) {}

  /** Whether more pages follow, and the last page ended at the due row of a key with this prefix. */
  isWithin(keyPrefix: string): boolean {
    return this.#after?.startsWith(duePrefix(this.kind) + keyPrefix) === true;
  }

  /** Makes the next page start after this key's due row. */
  continueAfter(key: string): void {
    this.#after = dueKey(this.kind, key);
  }

  async nextPage(): Promise<(DueRow & { readonly kind: Kind })[]> {
    const { store, kind, position } = this;
    const { entries, next } = await store.newest(
      duePrefix(kind) + this.keyPrefix,
      position,
      this.#after,
      PAGE,
      BACKGROUND,
    );
    this.#after = next;
    this.isComplete = next === null;
    return dueRowsOf(entries).filter(
      (row): row is DueRow & { readonly kind: Kind } =>
        row.kind === kind && row.timestamp <= position,
    );
  }
}

function dueRowsOf(entries: readonly StoredEntry[]): DueRow[] {
  return entries.map(parseDueRow).filter((row) => row !== null);
}

/**
 * Notifies the leader that this node, which does not lead, has committed due rows directly to the database. The leader
 * would otherwise find them only at its next poll.
 */
export class DueReporter {
  #hasUnreported = false;
  #isRunning = false;

  constructor(
    private readonly access: LeaderAccess,
    private readonly notices: PendingNotices,
  ) {}

  report(): void {
    this.#hasUnreported = true;
    if (!this.#isRunning) void this.notices.add(this.#run());
  }

  async #run(): Promise<void> {
    const { runtime, shutdown, logger } = this.access;
    this.#isRunning = true;
    while (this.#hasUnreported && !shutdown.aborted) {
      try {
        await sleep(runtime.clock, COLLECT_MS, shutdown);
        this.#hasUnreported = false;
        using operation = new Operation(runtime.clock, "report", {}, REPORT_TIMEOUT_MS, shutdown);
        await askLeader(this.access, operation, LogService.method.reportDueRows, () => ({}));
      } catch (error) {
        logger.debug("cannot report keys with a lifetime to the leader", errorFields(error));
      }
    }
    this.#isRunning = false;
  }
}

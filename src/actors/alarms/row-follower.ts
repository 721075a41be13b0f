import type { LogEntry } from "../../api/keys.ts";
import { entryOf } from "../../keys/entry.ts";
import { SCAN_GAP_MS } from "../../keys/expiry/due-reader.ts";
import type { Log } from "../../keys/log.ts";
import { formatCursor, parseCursor } from "../../keys/read/cursor.ts";
import { PAGE_SIZE } from "../../keys/read/page.ts";
import { readDespiteOutages } from "../../keys/watch/watch-target.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { CommittedRows, type FollowedRow } from "./committed-rows.ts";

/** Milliseconds between two reads of changes. A busy prefix would otherwise cost a query for each commit. */
const CHANGES_PAUSE_MS = 10;

export interface RowFollowerOptions<Row extends FollowedRow> {
  readonly runtime: Runtime;
  readonly rowPrefix: string;
  readonly store: Pick<LogStore, "abilities" | "end" | "newest">;
  readonly log: Pick<Log, "commits" | "reader">;
  /** Ends the watch and the scans. */
  readonly signal: AbortSignal;
  /** Names the work in errors, as in "read alarms". */
  readonly what: string;
  readonly rowOf: (entry: LogEntry) => Row;
  /** Called after a read has failed that will be retried. */
  readonly onFailure: (what: string, error: unknown) => void;
  /**
   * May get an older version of a key after a newer one, since a scan can be ahead of the watch. Once the watch has
   * caught up, the last call for each key has its newest version.
   */
  readonly onRows: (rows: readonly Row[], source: "watch" | "scan") => void;
}

/**
 * Reads the rows under one prefix for the leader: a watch follows the changes after a position in the store's log, and
 * scans find the older rows. Both run at once, and both outlast an outage of the store. On Spanner each read of the
 * watch is a costly scan, so the watch pauses for seconds, and new rows are taken directly from this node's own commits.
 */
export class RowFollower<Row extends FollowedRow> {
  /**
   * The keys that the watch has reported while a scan reads a page. The page may have older versions of these keys, so
   * the scan skips them. It is null between two reads.
   */
  #changedDuringRead: Set<string> | null = null;
  #isPaced = false;

  constructor(private readonly options: RowFollowerOptions<Row>) {}

  /**
   * Returns the current end of the store's log, from which `watch` starts. Call it before the first scan, or a change
   * between the scan's read and the start of the watch would be missed.
   */
  async readPosition(): Promise<number> {
    const { scansForChanges = false } = await this.#read(() => this.options.store.abilities());
    this.#isPaced = scansForChanges;
    return await this.#read(() => this.options.store.end());
  }

  /**
   * Reports the changes after `position` until the signal aborts. Throws `expired` if the store no longer has all of
   * these changes, and those errors of the store that a retry cannot cure.
   */
  async watch(position: number): Promise<void> {
    const { log, runtime, signal, rowPrefix: prefix, what, rowOf, onFailure } = this.options;
    const cursor = formatCursor({ at: position, snapshot: null }, prefix);
    const committed = new CommittedRows<Row>(position);
    if (this.#isPaced) {
      const leave = log.commits.observe(prefix, (rows) =>
        this.#report(committed.takeCommitted(rows.map((row) => rowOf(entryOf(row))))),
      );
      onAbort(signal, leave);
    }
    for await (const batch of log.reader.watchPrefix({ prefix, cursor, signal })) {
      if (batch.error) onFailure(what, batch.error);
      const reached = parseCursor(`${what}: the cursor`, batch.cursor, prefix)?.at ?? position;
      this.#report(committed.takeWatched(batch.entries.map(rowOf), reached));
      if (!batch.synced) continue;
      if (this.#isPaced) await sleep(runtime.clock, SCAN_GAP_MS, signal);
      else if (batch.entries.length > 0) await sleep(runtime.clock, CHANGES_PAUSE_MS, signal);
    }
  }

  /**
   * Reads all rows. Each page has the versions that are newest when it is read, so the pages share no snapshot that could
   * expire. `onPage` also gets the rows that the watch has overtaken. Only one scan may run at a time.
   */
  async scan(onPage?: (rows: readonly Row[]) => void): Promise<void> {
    const { runtime, signal, store, rowPrefix, rowOf, onRows } = this.options;
    let after: string | null = null;
    do {
      let changed = new Set<string>();
      const page = await this.#read(() => {
        changed = new Set();
        this.#changedDuringRead = changed;
        return store.newest(rowPrefix, null, after, PAGE_SIZE, {});
      });
      this.#changedDuringRead = null;
      const rows = page.entries.map((entry) => rowOf(entryOf(entry)));
      onRows(
        rows.filter(({ key }) => !changed.has(key)),
        "scan",
      );
      onPage?.(rows);
      after = page.next;
      // SQLite's reads block the event loop, so let other work run between two pages.
      await sleep(runtime.clock, 0, signal);
    } while (after !== null);
  }

  #report(changes: readonly Row[]): void {
    for (const { key } of changes) this.#changedDuringRead?.add(key);
    this.options.onRows(changes, "watch");
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    const { runtime, signal, what, onFailure } = this.options;
    using operation = new Operation(runtime.clock, what, { signal }, Infinity);
    return await readDespiteOutages(runtime, operation, () =>
      read().catch((error: unknown) => {
        if (!signal.aborted) onFailure(what, error);
        throw error;
      }),
    );
  }
}

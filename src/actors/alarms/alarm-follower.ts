import { entryOf } from "../../keys/entry.ts";
import { SCAN_GAP_MS } from "../../keys/expiry/due-reader.ts";
import type { Log } from "../../keys/log.ts";
import { formatCursor, parseCursor } from "../../keys/read/cursor.ts";
import type { AlarmRoot } from "../../keys/read/prefix-rules.ts";
import { readDespiteOutages } from "../../keys/watch/watch-target.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { type AlarmRow, type AlarmRowPage, alarmRowOf, readAlarmRows } from "./alarm-rows.ts";
import type { AlarmWarner } from "./alarm-warner.ts";
import { CommittedAlarms } from "./committed-alarms.ts";
import {
  type AlarmHealth,
  type AlarmTally,
  NO_ALARMS,
  sumOfTallies,
  tallyOf,
  worstHealthOf,
} from "./tracked-alarm.ts";

/** Milliseconds between two reads of changes. A busy prefix would otherwise cost a query for each commit. */
const CHANGES_PAUSE_MS = 10;

export interface AlarmFollowerOptions {
  readonly runtime: Runtime;
  readonly root: AlarmRoot;
  readonly prefix: string;
  readonly store: Pick<LogStore, "abilities" | "end" | "newest">;
  readonly log: Pick<Log, "commits" | "reader">;
  readonly warner: AlarmWarner;
  /** Ends the watch and the scans. */
  readonly signal: AbortSignal;
}

/**
 * Reads the stored alarms of one key prefix for the leader: a watch follows the changes after a position in the
 * store's log, and scans find the older alarms. Both run at once, and both outlast an outage of the store. On Spanner
 * each read of the watch is a costly scan, so the watch pauses for seconds, and new alarms are taken directly from
 * this node's own commits.
 */
export class AlarmFollower {
  /**
   * The keys that the watch has reported while a scan reads a page. The page may have older versions of these keys, so
   * the scan skips them. It is null between two reads.
   */
  #changedDuringRead: Set<string> | null = null;
  #isPaced = false;

  /**
   * `onRows` may get an older version of a key after a newer one, since a scan can be ahead of the watch. Once the
   * watch has caught up, the last call for each key has its newest version.
   */
  constructor(
    private readonly options: AlarmFollowerOptions,
    private readonly onRows: (rows: readonly AlarmRow[]) => void,
  ) {}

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
    const { log, runtime, signal, warner } = this.options;
    const prefix = this.options.root + this.options.prefix;
    const cursor = formatCursor({ at: position, snapshot: null }, prefix);
    const committed = new CommittedAlarms(position);
    if (this.#isPaced) {
      const leave = log.commits.observe(prefix, (rows) =>
        this.#report(committed.takeCommitted(rows.map((row) => alarmRowOf(entryOf(row))))),
      );
      onAbort(signal, leave);
    }
    for await (const batch of log.reader.watchPrefix({ prefix, cursor, signal })) {
      if (batch.error) warner.warnOfFailure("read alarms", this.options.prefix, batch.error);
      const reached = parseCursor("the cursor of alarms", batch.cursor, prefix)?.at ?? position;
      this.#report(committed.takeWatched(batch.entries.map(alarmRowOf), reached));
      if (!batch.synced) continue;
      if (this.#isPaced) await sleep(runtime.clock, SCAN_GAP_MS, signal);
      else if (batch.entries.length > 0) await sleep(runtime.clock, CHANGES_PAUSE_MS, signal);
    }
  }

  #report(changes: readonly AlarmRow[]): void {
    for (const { key } of changes) this.#changedDuringRead?.add(key);
    this.onRows(changes);
  }

  /**
   * Reads all rows, and counts their alarms. All alarms of a row count under the health of its worst one: healthy,
   * retrying or failed. Only one scan may run at a time.
   */
  async scan(): Promise<Record<AlarmHealth, AlarmTally>> {
    const { runtime, signal } = this.options;
    const found = { healthy: NO_ALARMS, retrying: NO_ALARMS, failed: NO_ALARMS };
    let after: string | null = null;
    do {
      const { rows, next } = await this.#scanPage(after);
      for (const tally of rows.filter(({ alarms }) => alarms.length > 0).map(tallyOf)) {
        const health = worstHealthOf(tally);
        found[health] = sumOfTallies(found[health], tally);
      }
      after = next;
      // SQLite's reads block the event loop, so let other work run between two pages.
      await sleep(runtime.clock, 0, signal);
    } while (after !== null);
    return found;
  }

  async #scanPage(after: string | null): Promise<AlarmRowPage> {
    const { store, root, prefix } = this.options;
    let changed = new Set<string>();
    const page = await this.#read(() => {
      changed = new Set();
      this.#changedDuringRead = changed;
      return readAlarmRows(store, root, prefix, after, {});
    });
    this.#changedDuringRead = null;
    this.onRows(page.rows.filter(({ key }) => !changed.has(key)));
    return page;
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    const { runtime, signal, warner, prefix } = this.options;
    using operation = new Operation(runtime.clock, "read alarms", { signal }, Infinity);
    return await readDespiteOutages(runtime, operation, () =>
      read().catch((error: unknown) => {
        if (!signal.aborted) warner.warnOfFailure("read alarms", prefix, error);
        throw error;
      }),
    );
  }
}

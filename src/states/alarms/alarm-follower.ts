import type { Log } from "../../keys/log.ts";
import { formatCursor } from "../../keys/read/cursor.ts";
import { readDespiteOutages } from "../../keys/watch/watch-target.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { ALARM_ROWS } from "../stored-alarm.ts";
import { type AlarmRow, type AlarmRowPage, alarmRowOf, readAlarmRows } from "./alarm-rows.ts";
import type { AlarmWarner } from "./alarm-warner.ts";

/** Milliseconds between two reads of changes. A busy prefix would otherwise cost a query for each commit. */
const CHANGES_PAUSE_MS = 10;

export interface AlarmFollowerOptions {
  readonly runtime: Runtime;
  readonly prefix: string;
  readonly store: Pick<LogStore, "end" | "newest">;
  readonly log: Pick<Log, "reader">;
  readonly warner: AlarmWarner;
  /** Ends the watch and the scans. */
  readonly signal: AbortSignal;
}

/**
 * Reads the alarms of one prefix: a watch follows the changes after a position, and scans find the older alarms. Both
 * run at once, and both outlast an outage of the store.
 */
export class AlarmFollower {
  /** The keys that the watch has reported during a scan's read. The read may have older versions of them. */
  #changedDuringRead: Set<string> | null = null;

  /** `onRows` may get a key's versions out of order. Its last call for a key has the newest version. */
  constructor(
    private readonly options: AlarmFollowerOptions,
    private readonly onRows: (rows: readonly AlarmRow[]) => void,
  ) {}

  /** The position for `watch`. Read it before the first scan. */
  readPosition(): Promise<number> {
    return this.#read(() => this.options.store.end());
  }

  /** Resolves when the signal aborts. Throws `expired` if changes are lost, and lasting errors of the store. */
  async watch(position: number): Promise<void> {
    const { log, runtime, signal, warner } = this.options;
    const prefix = ALARM_ROWS + this.options.prefix;
    const cursor = formatCursor({ at: position, snapshot: null }, prefix);
    for await (const batch of log.reader.watchPrefix({ prefix, cursor, signal })) {
      if (batch.error) warner.warnOfFailure("read alarms", this.options.prefix, batch.error);
      const rows = batch.entries.map(alarmRowOf);
      for (const { key } of rows) this.#changedDuringRead?.add(key);
      this.onRows(rows);
      if (batch.synced && rows.length > 0) await sleep(runtime.clock, CHANGES_PAUSE_MS, signal);
    }
  }

  /** Reads all stored alarms, and returns their numbers. Only one scan may run at a time. */
  async scan(): Promise<{ pending: number; failed: number }> {
    const { runtime, signal } = this.options;
    const found = { pending: 0, failed: 0 };
    let after: string | null = null;
    do {
      const { rows, next } = await this.#scanPage(after);
      for (const { alarm } of rows) {
        if (alarm !== null) found[alarm.at === undefined ? "failed" : "pending"]++;
      }
      after = next;
      await sleep(runtime.clock, 0, signal); // SQLite reads on the event loop
    } while (after !== null);
    return found;
  }

  async #scanPage(after: string | null): Promise<AlarmRowPage> {
    const { store, prefix } = this.options;
    let changed = new Set<string>();
    const page = await this.#read(() => {
      changed = new Set();
      this.#changedDuringRead = changed;
      return readAlarmRows(store, prefix, after, {});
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

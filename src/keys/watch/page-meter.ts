import type { StoredEntry } from "../../store/ports.ts";

/** Marks the options of a watch whose pages count against a limit. */
export const PAGE_METER = Symbol("pageMeter");

export interface MeteredWatch {
  readonly [PAGE_METER]?: PageMeter | undefined;
}

/** Counts the page that one watcher holds. The end of the watch disposes of it. */
export interface PageMeter extends Disposable {
  /**
   * Counts the rows until `release`, and returns null. If they do not fit, the watcher must drop them, await the returned
   * promise, and read them again.
   */
  hold(rows: readonly StoredEntry[]): Promise<void> | null;
  /** Called when the caller has taken all rows. */
  release(): void;
}

import { usageError } from "../../errors.ts";
import { type Operation, sleep } from "../../runtime/operation.ts";
import { type ChangePage, INITIAL_TIMELINE, type StoredEntry } from "../../store/ports.ts";
import { type Cursor, formatCursor, parseCursor, type SnapshotCursor } from "../read/cursor.ts";
import { entryOf } from "../entry.ts";
import { sinceLastPurges, SURELY_KEPT_MS } from "../read/hidden-versions.ts";
import type { StoredLogOptions } from "../options.ts";
import { checkNotLost } from "../promotions.ts";
import type { WatchBatch } from "../../api/watches.ts";
import type { PageMeter } from "./page-meter.ts";
import type { PrefixPageSource } from "./prefix-page-source.ts";
import { isOutage, readDespiteOutages, type WatchTarget } from "./watch-target.ts";

export type PrefixTarget = WatchTarget<number, ChangePage, PrefixPageSource>;

/** One step of a watch: rows to yield, and the position after them. */
interface Step {
  readonly rows: readonly StoredEntry[];
  readonly cursor: Cursor;
  /** Only at the table's end: resolves when a change may have followed. */
  readonly changed: (() => Promise<void>) | null;
  /** Only at the table's end: start of the read, by this node's clock. */
  readonly completeAt?: number;
  /** Only at the table's end: the timeline that has the cursor. */
  readonly timeline?: number;
}

/** One watcher of a prefix. It reads at its own pace, and keeps one page. */
export class PrefixWatch {
  /** Time by this node's clock at which the watcher was last at the table's end. */
  #completeAt = Number.NEGATIVE_INFINITY;
  /** The timeline that certainly has the watcher's position; null if there is none yet. */
  #timeline: number | null;

  constructor(
    private readonly target: PrefixTarget,
    private readonly operation: Operation,
    private readonly options: StoredLogOptions,
  ) {
    this.#timeline = options.promotions.isRestored ? null : INITIAL_TIMELINE;
  }

  /** See HedgerowNode.watch. */
  async *batches(from = "", meter?: PageMeter): AsyncGenerator<WatchBatch, never, undefined> {
    const { operation, target } = this;
    const { prefix } = target.source;
    const { runtime } = this.options;
    let position = this.#parse(from);
    let reported = { cursor: from, synced: false };
    let changed: Step["changed"] = null;
    for (;;) {
      const read = () => this.#readAfter(position);
      let step: Step;
      try {
        if (changed !== null) await target.unlessOutage(operation.race(changed()));
        step = await target.unlessOutage(operation.race(read()));
      } catch (error) {
        if (!isOutage(error)) throw error;
        meter?.release();
        reported = { ...reported, synced: false };
        yield { entries: [], ...reported, error };
        step = await readDespiteOutages(runtime, operation, read);
      }
      const paused = meter?.hold(step.rows) ?? null;
      if (paused !== null) {
        changed = () => paused;
        continue;
      }
      // A generator keeps each variable that it uses after a pause. An idle watcher must not keep `step`.
      changed = step.changed;
      position = step.cursor;
      this.#timeline = step.timeline ?? this.#timeline;
      this.#completeAt = step.completeAt ?? this.#completeAt;
      const cursor = formatCursor(position, prefix);
      const synced = step.changed !== null;
      const hasChanged = cursor !== reported.cursor || synced !== reported.synced;
      reported = { cursor, synced };
      if (hasChanged) yield { entries: step.rows.map(entryOf), cursor, synced };
      meter?.release();
      // Yields to the event loop, since a store without I/O would block it during a long history.
      if (changed === null) await sleep(runtime.clock, 0, operation.signal);
    }
  }

  #parse(text: string): Cursor | null {
    if (text === "") return null;
    const cursor = parseCursor("watch: the cursor", text, this.target.source.prefix);
    if (cursor !== null) return cursor;
    const shown = JSON.stringify(text.slice(0, 100));
    throw usageError(`watch: cursor ${shown} is invalid: use the cursor of a batch or of a list`);
  }

  #readAfter(from: Cursor | null): Promise<Step> {
    return from?.snapshot === null ? this.#readChanges(from.at) : this.#readSnapshot(from);
  }

  /** The snapshot's last part comes with the first changes, so a small prefix is synced in one batch. */
  async #readSnapshot(from: SnapshotCursor | null): Promise<Step> {
    const { prefix, reader } = this.target.source;
    const { rows, cursor } = await reader.readSnapshot(prefix, from, this.operation);
    if (cursor.snapshot !== null) return { rows, cursor, changed: null };
    // The snapshot may have `-` rows that are newer than the read in progress.
    this.target.closeRead();
    const changes = await this.#readChanges(cursor.at);
    return { ...changes, rows: sinceLastPurges([...rows, ...changes.rows]) };
  }

  async #readChanges(after: number): Promise<Step> {
    const { promotions } = this.options;
    const { timeline } = promotions;
    const { page, signals, readAt } = await this.target.read(after, this.operation);
    if (promotions.timeline !== timeline) return await this.#readChanges(after);
    if (timeline !== this.#timeline)
      checkNotLost("watch", after, await this.target.source.reader.readLostRanges(this.operation));
    const isLate = this.options.runtime.clock.now() - this.#completeAt > SURELY_KEPT_MS;
    const { prefix, reader } = this.target.source;
    if (isLate) await reader.checkFloor({ prefix, at: after }, this.operation);
    // A shared read may have ended before this watcher's position.
    const isAtEnd = !page.more && page.position >= after;
    const rows = page.entries.filter(({ timestamp }) => timestamp > after);
    const cursor = { at: Math.max(after, page.position), snapshot: null };
    if (!isAtEnd) return { rows, cursor, changed: null };
    return {
      rows,
      cursor,
      changed: () => this.target.changedSince({ signals }),
      completeAt: readAt,
      timeline,
    };
  }
}

import type { LogEntry } from "../../api/keys.ts";
import type { WatchOptions } from "../../api/watches.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { versionOf } from "../../portable/keys/version-text.ts";
import { type Operation, sleep } from "../../runtime/operation.ts";
import { checkStoredId } from "../../store/argument-checks.ts";
import {
  type LogCursor,
  NO_APPEND_ID,
  type StoredEntry,
  type VersionHead,
} from "../../store/ports.ts";
import { entryOf, isDeleted } from "../entry.ts";
import { isPurge, SURELY_KEPT_MS } from "../read/hidden-versions.ts";
import type { StoredLogOptions } from "../options.ts";
import { IS_MOVABLE, LASTING_OUTAGE_MS, type MovableWatch } from "./lasting-outage.ts";
import { type MeteredWatch, PAGE_METER } from "./page-meter.ts";
import {
  type PageSource,
  type ReadCaller,
  readDespiteOutages,
  type SharedPage,
  type SignalKind,
  type WatchTarget,
} from "./watch-target.ts";
import type { VersionsAfter, WatchedKeyReader } from "./watched-key-reader.ts";

/** The versions of one key. */
export class KeyPageSource implements PageSource<LogCursor | null, VersionsAfter> {
  constructor(
    readonly key: string,
    readonly reader: WatchedKeyReader,
  ) {}

  serves(started: LogCursor | null, wanted: LogCursor | null): boolean {
    return started?.timestamp === wanted?.timestamp && started?.id === wanted?.id;
  }

  read(after: LogCursor | null, signal: SignalKind, caller: ReadCaller): Promise<VersionsAfter> {
    return this.reader.readAfter(this.key, after, signal, caller);
  }
}

export type KeyTarget = WatchTarget<LogCursor | null, VersionsAfter, KeyPageSource>;

/** Position of a watcher. */
interface KeyPosition {
  readonly after: LogCursor | null;
  /** Whether the key has a value at the position. */
  readonly exists: boolean;
  /** The last appended version up to the position. While it exists, no later version has been deleted. */
  readonly anchor: LogCursor | null;
  /** Time by this node's clock at which no version followed the position. */
  readonly completeAt: number;
}

const START: KeyPosition = {
  after: null,
  exists: false,
  anchor: null,
  completeAt: Number.NEGATIVE_INFINITY,
};

/** The result of a watcher's first read. */
export interface KeyWatchStart {
  readonly position: KeyPosition;
  /** The timeline that certainly has the position. */
  readonly timeline: number;
  /** With `initial`: the current value until the watcher yields it. */
  readonly unread: StoredEntry[];
}

/** Option of a client's watch that resumes: the last version that it saw, if that is a `-` row after `fromId`. */
export const LAST_VERSION = Symbol("lastVersion");

type KeyWatchOptions = WatchOptions &
  MovableWatch &
  MeteredWatch & { readonly [LAST_VERSION]?: string | undefined };

/** One watcher of a key. It reads at its own pace, and keeps one page. */
export class KeyWatch {
  /** The timeline that certainly has the watcher's position. */
  #timeline: number;

  constructor(
    private readonly target: KeyTarget,
    private readonly operation: Operation,
    private readonly options: StoredLogOptions,
  ) {
    this.#timeline = options.promotions.timeline;
  }

  /** Reads the position after which the watcher yields versions. */
  async readStart(watch: KeyWatchOptions): Promise<KeyWatchStart> {
    const { fromId, initial } = watch;
    const timeline = this.#timeline;
    if (initial) {
      const { rows, readAt } = await this.#retry(watch, () => this.#readCurrent());
      const position = advance(START, rows, readAt);
      return { position, timeline, unread: position.exists ? rows : [] };
    }
    const begin = () => this.#begin(fromId, watch[LAST_VERSION]);
    // A watch for new versions fails in an outage: if it started late, it would miss the versions until then.
    const read = fromId === undefined ? this.operation.race(begin()) : this.#retry(watch, begin);
    return { position: await read, timeline, unread: [] };
  }

  /** See HedgerowNode.watch. `started` is the result of an earlier `readStart`, perhaps of another `KeyWatch`. */
  async *versions(
    watch: KeyWatchOptions,
    started: Promise<KeyWatchStart> = this.readStart(watch),
  ): AsyncGenerator<LogEntry, never, undefined> {
    const { target, operation } = this;
    const { runtime } = this.options;
    const meter = watch[PAGE_METER];
    const start = await started;
    let { position } = start;
    this.#timeline = start.timeline;
    while (start.unread.length > 0) yield entryOf(start.unread.pop() as StoredEntry);
    for (;;) {
      const { page, signals, readAt } = await this.#retry(watch, () => this.#readAfter(position));
      const { rows, more } = page;
      const paused = meter?.hold(rows) ?? null;
      if (paused !== null) {
        await operation.race(paused);
        continue;
      }
      position = advance(position, rows, more ? position.completeAt : readAt);
      // A generator keeps each variable that it uses after a pause. An idle watcher must keep no rows.
      const left = rows.toReversed();
      while (left.length > 0) yield entryOf(left.pop() as StoredEntry);
      meter?.release();
      // Yields to the event loop, since a store without I/O would block it during a long history.
      if (more) await sleep(runtime.clock, 0, operation.signal);
      else await operation.race(target.changedSince({ signals }));
    }
  }

  #retry<T>(watch: MovableWatch, read: () => Promise<T>): Promise<T> {
    const maxOutageMs = watch[IS_MOVABLE] ? LASTING_OUTAGE_MS : Infinity;
    return readDespiteOutages(this.options.runtime, this.operation, read, maxOutageMs);
  }

  /** Reads the newest version with its value. `rows` is empty if the key has no version. */
  async #readCurrent(): Promise<{ rows: StoredEntry[]; readAt: number }> {
    const { key, reader } = this.target.source;
    const readAt = this.options.runtime.clock.now();
    const newest = await reader.readNewest(key, this.operation);
    // If that version is erased meanwhile, all versions that are left follow it.
    const row = newest && (await this.#find(newest));
    return { rows: row === null ? [] : [row], readAt };
  }

  async #begin(fromId: string | undefined, lastVersion = ""): Promise<KeyPosition> {
    const { key, reader } = this.target.source;
    if (fromId === "") return START;
    if (fromId !== undefined) checkStoredId(fromId);
    const completeAt = this.options.runtime.clock.now();
    const newest = await reader.readNewest(key, this.operation);
    if (newest !== null && newest.timestamp < noAppendTimestampOf(lastVersion))
      throw lostError(key);
    const startsAtEnd = fromId === undefined || (newest !== null && fromId === versionOf(newest));
    if (startsAtEnd) return advance(START, newest === null ? [] : [newest], completeAt);
    const version = await reader.findVersion(key, fromId, this.operation);
    if (version && version.timestamp > 0) return advance(START, [version], START.completeAt);
    // The version of a `-` row has its position, even if the row has been replaced.
    const timestamp = noAppendTimestampOf(fromId);
    if (timestamp <= (newest?.timestamp ?? -1)) {
      return { ...START, after: { timestamp, id: NO_APPEND_ID } };
    }
    // The oldest versions go first, so those that are left follow the trimmed one.
    if (newest !== null && (await this.#isTrimmed())) return START;
    throw usageError(
      `watch: ${JSON.stringify(key)} has no version ${JSON.stringify(fromId)}, or no longer: start at another version`,
    );
  }

  /** Throws `expired` if versions between the position and the page may have been deleted, or if the position is lost. */
  async #readAfter(position: KeyPosition): Promise<SharedPage<VersionsAfter>> {
    const read = await this.target.read(position.after, this.operation);
    const { timeline } = this.options.promotions;
    if (timeline !== this.#timeline) {
      if (await this.#isLost(position)) throw lostError(this.target.source.key);
      this.#timeline = timeline;
      return await this.#readAfter(position); // the page may be the former primary's
    }
    const isLate = this.options.runtime.clock.now() - position.completeAt > SURELY_KEPT_MS;
    if (isLate && (await this.#mayHaveMissed(position, read.page.rows[0]))) {
      throw expiredError(this.target.source.key, position.anchor);
    }
    return read;
  }

  /** Whether a promoted replica lacks the version at the position. A later `-` row or state replaces it whole. */
  async #isLost({ after, exists }: KeyPosition): Promise<boolean> {
    if (after === null || (await this.#find(after))?.timestamp === after.timestamp) return false;
    const { key, reader } = this.target.source;
    const newest = await reader.readNewest(key, this.operation);
    if (newest === null) return exists; // a tombstone may have been erased
    if (newest.timestamp <= after.timestamp) return true;
    return after.id !== NO_APPEND_ID && !(await this.#isTrimmed());
  }

  /** Versions are deleted from the oldest on, so none is missing while an earlier one exists. */
  async #mayHaveMissed(position: KeyPosition, next: StoredEntry | undefined): Promise<boolean> {
    const { after, exists } = position;
    // The key may have been deleted, and then erased with its tombstone.
    if (next === undefined) return exists && after !== null && (await this.#find(after)) === null;
    if (isPurge(next)) return false;
    return (await this.#mayHaveGap(position)) && !(await this.#isTrimmed());
  }

  /** Whether versions may have been deleted between the position and the version that follows it now. */
  async #mayHaveGap({ anchor, completeAt }: KeyPosition): Promise<boolean> {
    if (anchor !== null) return (await this.#find(anchor))?.timestamp !== anchor.timestamp;
    // Without an anchor, versions that came after an empty read may have been deleted unseen. A watch from the oldest
    // version has not read yet.
    return this.options.retention !== null && completeAt !== START.completeAt;
  }

  /** Whether the key is a state or an alarm of any cluster. Each version is then whole, so a late watcher skips the trimmed ones. */
  async #isTrimmed(): Promise<boolean> {
    const { statePrefixes } = this.options;
    await statePrefixes.load();
    const { key } = this.target.source;
    return statePrefixes.isTrimmed(key) || (await statePrefixes.foreign.isTrimmed(key));
  }

  #find({ id }: LogCursor): Promise<StoredEntry | null> {
    const { key, reader } = this.target.source;
    return reader.findVersion(key, id, this.operation);
  }
}

/** The position after some rows. The `-` row is no anchor, since it is replaced. */
function advance(from: KeyPosition, rows: readonly VersionHead[], completeAt: number): KeyPosition {
  const last = rows.at(-1);
  if (last === undefined) return { ...from, completeAt };
  const appended = rows.findLast(({ id }) => id !== NO_APPEND_ID);
  const anchor = appended === undefined ? from.anchor : cursorOf(appended);
  return { after: cursorOf(last), exists: !isDeleted(last), anchor, completeAt };
}

/** The position of a version, without its value. */
function cursorOf({ timestamp, id }: VersionHead): LogCursor {
  return { timestamp, id };
}

/** The timestamp in the version of a `-` row; NaN for any other text. */
function noAppendTimestampOf(version: string): number {
  return Number(/^-@(\d{1,16})$/.exec(version)?.[1]);
}

function lostError(key: string): HedgerowError {
  const problem = `a failover or restore of the database has lost the last version of ${JSON.stringify(key)} that this watch saw`;
  return new HedgerowError("expired", `watch: ${problem}: start a new watch`);
}

function expiredError(key: string, anchor: LogCursor | null): HedgerowError {
  const after = anchor === null ? "" : ` after ${JSON.stringify(anchor.id)}`;
  return new HedgerowError(
    "expired",
    `watch: versions of ${JSON.stringify(key)}${after} may have been deleted: start a new watch`,
  );
}

import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { OFFSET_BYTES } from "../../rpc/byte-batch.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { Columns } from "../batch.ts";
import type { StoredSegment } from "../catalog.ts";
import type { Loaded, Loader } from "../loader.ts";

/** Milliseconds that a segment stays loaded after its last use. */
export const KEPT_MS = 5_000;
/** Maximum bytes of all segments, and their maximum share of the memory for clients. One segment always fits. */
const MAX_BYTES = 128 * 1024 * 1024;
const MEMORY_SHARE = 0.5;

/** The parts of a store that load its segments. */
export interface SegmentSource {
  readonly loader: Loader;
  /** Aborts when the store is closed. */
  readonly closed: AbortSignal;
}

/** A segment that is loaded, or is being loaded. */
interface Entry {
  readonly stored: StoredSegment;
  readonly loading: Promise<Loaded<Columns>>;
  /** Aborts when the entry is dropped, which ends its transfer. */
  readonly dropped: AbortController;
  readonly unfollowStore: () => void;
  /** Number of calls that wait for the segment. */
  users: number;
  /** Whether a call has read the last record, or no call can use the segment any more. */
  isFinished: boolean;
  timer: Timer | null;
}

/**
 * Keeps segments from disks and other nodes between the fetches of clients, which take a segment in several parts. All
 * stores of a node share it. A kept segment does not keep its store alive.
 */
export class LoadedSegments {
  /** The least recently used first. */
  readonly #entries = new Map<StoredSegment, Entry>();
  readonly #maxBytes: number;
  #bytes = 0;
  /** Resolves when an entry has lost its last user. */
  #unused = Promise.withResolvers<void>();

  constructor(
    private readonly clock: Clock,
    private readonly memory: ClientMemory,
  ) {
    this.#maxBytes = Math.min(MAX_BYTES, memory.limit * MEMORY_SHARE);
  }

  /**
   * Returns what `copy` takes from the segment, whose memory is valid only during that call. Waits while other segments
   * in use fill the limit. Throws the errors of loading, and the operation's reason.
   */
  async read<Part extends { readonly end: number }>(
    source: SegmentSource,
    stored: StoredSegment,
    operation: Operation,
    copy: (columns: Columns) => Part,
  ): Promise<Part> {
    while (!this.#entries.has(stored) && !this.#evictFor(stored))
      await operation.race(this.#unused.promise);
    source.closed.throwIfAborted();
    const entry = this.#enter(source, stored);
    try {
      const { content } = await operation.race(entry.loading);
      const part = copy(content);
      if (part.end === stored.end) entry.isFinished = true;
      return part;
    } finally {
      this.#leave(entry);
    }
  }

  /** Starts to load a segment that a reader will soon need, if it fits beside the others. */
  prefetch(source: SegmentSource, stored: StoredSegment): void {
    if (this.#entries.has(stored) || this.#fits(stored)) this.#leave(this.#enter(source, stored));
  }

  #fits(stored: StoredSegment): boolean {
    return this.#entries.size === 0 || this.#bytes + bytesOf(stored) <= this.#maxBytes;
  }

  /** Drops unused entries until the segment fits. Returns whether it does. */
  #evictFor(stored: StoredSegment): boolean {
    for (const entry of this.#entries.values()) {
      if (this.#fits(stored)) break;
      if (entry.users === 0) this.#drop(entry);
    }
    return this.#fits(stored);
  }

  #enter(source: SegmentSource, stored: StoredSegment): Entry {
    const entry = this.#entries.get(stored) ?? this.#load(source, stored);
    this.#entries.delete(stored);
    this.#entries.set(stored, entry);
    entry.timer?.cancel();
    entry.users++;
    return entry;
  }

  #leave(entry: Entry): void {
    if (--entry.users > 0) return;
    if (entry.isFinished) this.#drop(entry);
    else entry.timer = this.clock.schedule(KEPT_MS, () => this.#drop(entry));
    this.#unused.resolve();
    this.#unused = Promise.withResolvers();
  }

  #load({ loader, closed }: SegmentSource, stored: StoredSegment): Entry {
    const dropped = new AbortController();
    const finish = () => {
      entry.isFinished = true;
      if (entry.users === 0) this.#drop(entry);
    };
    const unfollowStore = onAbort(closed, () => {
      dropped.abort(closed.reason);
      finish();
    });
    const loading = loader.load(stored, dropped.signal);
    loading.catch(finish); // the users get the error, and a later call loads again
    const entry: Entry = {
      stored,
      loading,
      dropped,
      unfollowStore,
      users: 0,
      isFinished: false,
      timer: null,
    };
    this.#count(bytesOf(stored));
    return entry;
  }

  /** Idempotent. */
  #drop(entry: Entry): void {
    if (this.#entries.get(entry.stored) !== entry) return;
    this.#entries.delete(entry.stored);
    entry.timer?.cancel();
    entry.unfollowStore();
    entry.dropped.abort();
    entry.loading.then(
      (loaded) => loaded.release(),
      () => {}, // a failed load holds nothing
    );
    this.#count(-bytesOf(entry.stored));
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.memory.change("responses", bytes);
  }
}

function bytesOf({ valueBytes, count }: StoredSegment): number {
  return valueBytes + count * OFFSET_BYTES;
}

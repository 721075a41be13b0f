import type { PrefixWatchOptions, WatchBatch } from "../../api/watches.ts";
import { withLeaveSignal } from "../../runtime/iteration.ts";
import { UncachedIterator } from "../../runtime/uncached-iterator.ts";
import type { Clock } from "../../runtime/runtime.ts";

/**
 * Milliseconds after its creation for which a watch that begins with the current values holds writes. Such a watch
 * waits out any outage. If it starts later, its first values include those writes.
 */
const SNAPSHOT_HOLD_MS = 2_000;

type Starts = Map<string, Set<Promise<void>>>;

/**
 * The watches of one client or node that are reading their positions. A write of a watched key waits for that read.
 * Otherwise the write could overtake the read, and the watch would begin after the write.
 */
export class WatchStarts {
  readonly #keys: Starts = new Map();
  readonly #prefixes: Starts = new Map();

  constructor(private readonly clock: Clock) {}

  get isEmpty(): boolean {
    return this.#keys.size === 0 && this.#prefixes.size === 0;
  }

  /** Holds the key's writes until `read` settles. */
  addKey(key: string, read: Promise<unknown>, isSnapshot: boolean): void {
    this.#add(this.#keys, key, read, isSnapshot);
  }

  /** Holds the writes under the prefix until `read` settles. */
  addPrefix(prefix: string, read: Promise<unknown>): void {
    this.#add(this.#prefixes, prefix, read, true);
  }

  /** Resolves when a write of these keys, and of all keys with a prefix, may begin. null: it need not wait. */
  before(keys: readonly string[], removedPrefix = ""): Promise<unknown> | null {
    const isRemoved = (name: string) => removedPrefix !== "" && name.startsWith(removedPrefix);
    const watched = removedPrefix === "" ? keys : [...this.#keys.keys()].filter(isRemoved);
    const starts = watched.flatMap((key) => [...(this.#keys.get(key) ?? [])]);
    const written = removedPrefix === "" ? keys : [removedPrefix];
    for (const [prefix, ofPrefix] of this.#prefixes) {
      if (isRemoved(prefix) || written.some((key) => key.startsWith(prefix)))
        starts.push(...ofPrefix);
    }
    return starts.length === 0 ? null : Promise.all(starts);
  }

  #add(starts: Starts, name: string, read: Promise<unknown>, isSnapshot: boolean): void {
    const ofName = starts.get(name) ?? new Set();
    const started = new Promise<void>((resolve) => {
      const end = () => {
        timer?.cancel();
        if (ofName.delete(started) && ofName.size === 0) starts.delete(name);
        resolve();
      };
      const timer = isSnapshot ? this.clock.schedule(SNAPSHOT_HOLD_MS, end) : null;
      read.then(end, end); // the watch's loop gets the error
    });
    starts.set(name, ofName.add(started));
  }
}

/**
 * Reads the first batch of a prefix watch at once. If no loop has begun by then, it ends that watch, and a later loop
 * continues at the batch's cursor. So a watch that is never iterated holds one batch, and nothing at a node.
 *
 * `open` watches from a cursor, or from a snapshot for "". Its watch ends without an error when `left` or `signal` aborts.
 */
export function startPrefixWatch(
  starts: WatchStarts,
  { prefix, signal }: PrefixWatchOptions,
  open: (cursor: string, left: AbortSignal) => AsyncIterableIterator<WatchBatch>,
): AsyncGenerator<WatchBatch, void, undefined> {
  return withLeaveSignal((left) => {
    let batches: AsyncIterableIterator<WatchBatch> | null = open("", left);
    let isIterated = false;
    /** The first batch until the loop takes it, since an idle watch must keep no entries. */
    const unread: WatchBatch[] = [];
    const started = batches.next().then(async ({ done, value }) => {
      if (!done) unread.push(value);
      if (isIterated) return;
      const unused = batches;
      batches = null;
      await unused?.return?.();
    });
    starts.addPrefix(prefix, started);

    async function* follow(): AsyncGenerator<WatchBatch, void, undefined> {
      isIterated = true;
      try {
        await started;
        if (unread[0] === undefined || signal?.aborted || left.aborted) return;
        const { cursor } = unread[0];
        let repeated = batches === null ? stateOf(unread[0]) : null;
        yield unread.pop() as WatchBatch;
        batches ??= open(cursor, left);
        for await (const batch of new UncachedIterator(batches)) {
          if (repeated === null || batch.entries.length > 0 || stateOf(batch) !== repeated)
            yield batch;
          repeated = null;
        }
      } finally {
        await batches?.return?.();
      }
    }
    return follow();
  });
}

/** The part of a batch that the first batch of the next watch may repeat. */
function stateOf({ cursor, synced, error }: WatchBatch): string {
  return `${synced} ${error?.code} ${cursor}`;
}

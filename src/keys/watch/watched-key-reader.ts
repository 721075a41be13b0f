import { MAX_BATCH_ENTRIES } from "../../limits.ts";
import type { Entry, LogCursor, LogStore, StoredEntry, VersionHead } from "../../store/ports.ts";
import { valueBytes } from "../../store/store-rules.ts";
import type { StoredLogOptions } from "../options.ts";
import { readPurgeTombstones, sinceLastPurges } from "../read/hidden-versions.ts";
import { BatchedRead, MIN_SHARED_READS } from "./batched-read.ts";
import { ReadQueue } from "./read-queue.ts";
import { READ_LIMITS, type ReadCaller, type SignalKind } from "./watch-target.ts";

/** Maximum versions of one read. */
const PAGE_ENTRIES = 32;
/** Bytes of values with which a read ends earlier. 32 of the largest would take 64 MiB. */
const PAGE_BYTES = 256 * 1024;
const PAGE_LIMITS = { ...READ_LIMITS, untilBytes: PAGE_BYTES } as const;
/** Limits of the lookups without values. The store runs one while this node handles the other. */
const HEAD_BATCHES = { pending: 2, size: MAX_BATCH_ENTRIES } as const;
/** Limits of the lookups with values. */
const VERSION_BATCHES = { pending: 2, size: PAGE_ENTRIES } as const;

/** The next visible versions of a key. */
export interface VersionsAfter {
  readonly rows: readonly StoredEntry[];
  readonly more: boolean;
}

const NO_VERSIONS: VersionsAfter = { rows: [], more: false };

interface KeyRead {
  readonly key: string;
  readonly after: LogCursor | null;
}

/**
 * Makes the reads of all watchers of keys on this node. Most reads without a reported write find nothing. One lookup of
 * the newest versions proves that for a thousand keys, and only the other keys are read one by one.
 */
export class WatchedKeyReader {
  readonly #store: LogStore;
  readonly #queue: ReadQueue;
  readonly #newest: BatchedRead<string, VersionHead | null>;
  readonly #versions: BatchedRead<Pick<Entry, "key" | "id">, StoredEntry | null>;
  readonly #isAtEnd: BatchedRead<KeyRead, boolean>;

  constructor(options: Pick<StoredLogOptions, "store" | "runtime" | "shutdown">) {
    const { store } = options;
    const { clock } = options.runtime;
    this.#store = store;
    this.#queue = new ReadQueue(options);
    this.#newest = new BatchedRead(clock, HEAD_BATCHES, (keys) => this.#readNewest(keys));
    this.#isAtEnd = new BatchedRead(clock, HEAD_BATCHES, (reads) => this.#proveAtEnd(reads));
    this.#versions = new BatchedRead(clock, VERSION_BATCHES, async (ids) => {
      return (await store.lookUp({ keys: [], ids, locks: [] }, READ_LIMITS)).versions;
    });
  }

  /** The key's newest version; null without one. */
  readNewest(key: string, caller: ReadCaller): Promise<VersionHead | null> {
    return this.#newest.readNow(key, caller);
  }

  /** The version with this id; null if it does not exist. */
  findVersion(key: string, id: string, caller: ReadCaller): Promise<StoredEntry | null> {
    return this.#versions.readNow({ key, id }, caller);
  }

  /** The visible versions after a position. `signal` is the reason for the read. */
  async readAfter(
    key: string,
    after: LogCursor | null,
    signal: SignalKind,
    caller: ReadCaller,
  ): Promise<VersionsAfter> {
    if (signal === "poll") {
      if (this.#queue.isFull) await this.#queue.gather();
      if (await this.#isAtEnd.read({ key, after }, caller)) return NO_VERSIONS;
    }
    return await this.#queue.run(caller, () => this.#readVersionsAfter(key, after));
  }

  async #readVersionsAfter(key: string, after: LogCursor | null): Promise<VersionsAfter> {
    const rows = await this.#store.readAfter(key, after, PAGE_ENTRIES, PAGE_LIMITS);
    const bytes = rows.reduce((sum, row) => sum + valueBytes(row), 0);
    // The store may have counted each byte twice.
    const last = 2 * bytes >= PAGE_BYTES ? rows.at(-1) : rows[PAGE_ENTRIES - 1];
    if (last === undefined) return { rows: sinceLastPurges(rows), more: false };
    const purge = (await readPurgeTombstones(this.#store, [key], READ_LIMITS)).get(key);
    const isAllHidden = purge !== undefined && purge.timestamp > last.timestamp;
    return { rows: isAllHidden ? [purge] : sinceLastPurges(rows), more: true };
  }

  async #readNewest(keys: readonly string[]): Promise<readonly (VersionHead | null)[]> {
    const store = this.#store;
    if (keys.length < MIN_SHARED_READS)
      return await Promise.all(keys.map(async (key) => (await store.read(key, 0))[0] ?? null));
    return (await store.lookUp({ keys, ids: [], locks: [] }, { ignoresAbandonedCommits: true }))
      .newest;
  }

  /** For each read, true if no version follows its position. False: the key must be read. */
  async #proveAtEnd(reads: readonly KeyRead[]): Promise<boolean[]> {
    if (reads.length < MIN_SHARED_READS) return reads.map(() => false);
    const keys = reads.map(({ key }) => key);
    const { newest } = await this.#store.lookUp({ keys, ids: [], locks: [] }, READ_LIMITS);
    return reads.map(({ after }, i) => {
      const head = newest[i] ?? null;
      return head === null || (head.timestamp === after?.timestamp && head.id === after.id);
    });
  }
}

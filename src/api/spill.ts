import type { CallOptions } from "../runtime/runtime.ts";

/** The four tiers of records, in the order in which they are filled. */
export const TIERS = ["localMemory", "localDisk", "remoteMemory", "remoteDisk"] as const;

export type Tier = (typeof TIERS)[number];

/** Limits of a spill store. */
export interface SpillLimits {
  /** Maximum bytes of memory on each node. Default: the node's own limit. */
  readonly memoryBytes?: number | undefined;
  /** Maximum bytes of disk on each node. Default: the node's own limit. */
  readonly diskBytes?: number | undefined;
  /** Milliseconds that the store lives after its last use, 100 to one day. Default 30,000. */
  readonly expiryMs?: number | undefined;
}

/**
 * Records in the memory and on the disks of the cluster, in the order of their appends.
 *
 * The store lives while a writer is open or an iteration is in progress, and for `expiryMs` afterwards. `close` frees
 * it at once. After that all methods throw `not_found`, except `stats` and `count`, which return zeros, and the name
 * can be used again. When the node stops, the methods throw `stopped`.
 */
export interface SpillStore extends AsyncDisposable {
  readonly name: string;
  /**
   * Names this store in the whole cluster, and no later store of the same name. With it a client writes and reads the
   * store through any node.
   */
  readonly handle: string;
  /** Number of appended records. */
  readonly count: number;
  /** Maximum bytes of a record: the largest power of two up to a sixteenth of the larger limit, 4 KiB to 8 MiB. */
  readonly maxRecordBytes: number;
  /**
   * Creates a writer. Several writers can append at the same time. Records are in the order of the calls.
   *
   * @example
   * await using writer = store.writer();
   * await writer.append("order 1");
   */
  writer(): SpillWriter;
  /**
   * Creates a reader, which starts at record `from`.
   *
   * @example
   * for await (const record of store.reader({ from: 100 })) console.log(record.length);
   */
  reader(options?: SpillReadOptions): SpillReader;
  /**
   * Returns a copy of record `index`. Use it for single records; for consecutive ones a reader is faster.
   *
   * A record on disk takes about 0.4 ms, since its whole segment is verified each time. For a record on another node
   * the segment is fetched, which takes tens of milliseconds or more. It is kept for a second after its last use, for
   * records nearby.
   *
   * Default timeout: 30 s. Throws `invalid_argument` if there is no such record, `data_lost`, `out_of_reach`,
   * `not_found` if the store is closed, `timeout`, `canceled`.
   *
   * @example
   * const last = await store.at(store.count - 1);
   */
  at(index: number, options?: CallOptions): Promise<Uint8Array>;
  /**
   * Yields each segment as the bytes of an Arrow file with one Binary column, `record`. Written to files, other
   * programs can read them. The bytes are a view that is valid until the next step. Throws the errors of a reader's
   * iterations.
   *
   * @example
   * let segment = 0;
   * for await (const file of store.arrowFiles()) await Bun.write(`orders-${segment++}.arrow`, file);
   */
  arrowFiles(options?: Pick<SpillReadOptions, "signal">): AsyncIterableIterator<Uint8Array>;
  /**
   * Returns the store's size, tiers, losses and limits. Needs no I/O.
   *
   * @example
   * const { records, tiers } = store.stats();
   * console.log(tiers.localMemory.records, "of", records, "records are in this node's memory");
   */
  stats(): SpillStats;
  /**
   * Frees all records, on this and other nodes, even if they are in use. Idempotent. Disposing does the same.
   *
   * @example
   * await node.findSpill("orders").close();
   */
  close(): Promise<void>;
}

export interface SpillWriter extends AsyncDisposable {
  /**
   * Appends one record. Text is stored as UTF-8. Returns `undefined` if the record was stored at once. Otherwise
   * returns a promise that resolves when the record is stored. Await the promise before you append again or change the
   * bytes. A stored record can be read.
   *
   * Throws directly or through the promise:
   * - `too_large`: the record exceeds `maxRecordBytes`.
   * - `no_space`: no node has capacity. A later record may succeed.
   * - `data_lost`: a node with records of this store is gone. Close the store and start again.
   * - `out_of_reach`: such a node does not respond. A later record may succeed.
   * - `overloaded`: this writer's previous promise was not awaited.
   * - `not_found`: the writer or the store is closed.
   * - `invalid_argument`: the record is neither bytes nor text.
   *
   * @example
   * await using writer = store.writer();
   * for (let i = 0; i < 1_000_000; i++) {
   *   const pending = writer.append(`order ${i}`);
   *   if (pending !== undefined) await pending; // faster than an `await` for each record
   * }
   */
  append(record: Uint8Array | string): Promise<void> | undefined;
  /**
   * Appends all records, and awaits promises where necessary.
   *
   * @example
   * await using writer = store.writer();
   * await writer.appendAll(["order 1", new Uint8Array([2])]);
   */
  appendAll(
    records: Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>,
  ): Promise<void>;
  /**
   * Closes the writer. Idempotent.
   *
   * @example
   * const writer = store.writer();
   * await writer.append("order 1");
   * await writer.close(); // without other references, the store expires after `expiryMs`
   */
  close(): Promise<void>;
}

export interface SpillReadOptions {
  /** Index of the first record to read. Default 0. */
  readonly from?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Reads records. Each iteration covers the records that exist when it begins, and you can iterate repeatedly. Yielded
 * records are views: copy what you keep, and do not write to them. A view is valid until the next step.
 *
 * If a node does not respond, an iteration waits up to 10 s, or up to the store's expiry if that is shorter.
 * Iterations throw:
 * - `data_lost` with the range of lost records. Continue after them with `from`.
 * - `out_of_reach` with the range of records on a node that does not respond. A later iteration may find them.
 * - `not_found` if the store is closed.
 * - `canceled`, or the HedgerowError with which the signal aborts.
 *
 * Leaving an iteration (`return`) also ends a step in progress.
 */
export interface SpillReader extends AsyncIterable<Uint8Array> {
  /**
   * Yields many records at a time. Several times as fast as single records.
   *
   * @example
   * let bytes = 0;
   * for await (const batch of store.reader().batches()) {
   *   for (const record of batch) bytes += record.length;
   * }
   */
  batches(): AsyncIterableIterator<SpillBatch>;
}

/**
 * Consecutive records, as views of their memory: copy what you keep, and do not write to them. Valid until the next
 * step of the iteration.
 */
export interface SpillBatch extends Iterable<Uint8Array> {
  /** Index of the first record in the store. */
  readonly first: number;
  readonly length: number;
  /** `length + 1` offsets: record `i` is `values` from `offsets[i]` to `offsets[i + 1]`. */
  readonly offsets: Int32Array;
  readonly values: Uint8Array;
  /**
   * A view of record `i` of the batch, from 0 to `length - 1`.
   *
   * @example
   * for await (const batch of store.reader().batches()) console.log(batch.first, batch.at(0));
   */
  at(i: number): Uint8Array;
}

export interface SpillStats {
  readonly records: number;
  /** Total bytes of the records. */
  readonly bytes: number;
  readonly tiers: Readonly<Record<Tier, TierStats>>;
  /** Number of records on nodes that are known to be gone, or not to respond. Reading may reveal more. */
  readonly lost: number;
  readonly outOfReach: number;
  /** Memory and disk of this node that the store uses, in bytes. */
  readonly memoryUsed: number;
  readonly diskUsed: number;
  /** The store's limits, including defaults. */
  readonly limits: { readonly [Limit in keyof SpillLimits]-?: number };
  /** Number of open writers and iterations in progress. */
  readonly references: number;
}

export interface TierStats {
  readonly segments: number;
  readonly records: number;
  /** Total bytes of the records. */
  readonly bytes: number;
}

import { HedgerowError } from "../errors.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { Operation } from "../runtime/operation.ts";
import type {
  SpillReader,
  SpillReadOptions,
  SpillStats,
  SpillStore,
  SpillWriter,
} from "../api/spill.ts";
import { Appender, type AppenderOptions } from "./appender.ts";
import { copyOf } from "./batch.ts";
import { Budget } from "./budget.ts";
import { Catalog, isRemote, type RemoteSegments, type StoredSegment } from "./catalog.ts";
import { endedStoreError, type Ending, stoppedError } from "./errors.ts";
import { NumberedWriters } from "./handles/numbered-writers.ts";
import { SegmentCache } from "./segment-cache.ts";
import type { CompleteLimits } from "./limits.ts";
import { Loader } from "./loader.ts";
import type { RemoteLeases } from "./remote/remote-leases.ts";
import { freeLocation } from "./placer.ts";
import { Reader } from "./reader.ts";
import { abandoned, References } from "./references.ts";
import { Relocator } from "./relocator.ts";
import { Writer } from "./writer.ts";

/** Options of a store. All stores of the node share the budgets. */
export interface StoreOptions extends Omit<AppenderOptions, "catalog" | "remote" | "closed"> {
  readonly handle: string;
  /** null: there are no other nodes. */
  readonly leases: RemoteLeases | null;
  /** Called when the name is free again. */
  readonly onEnded: (how: Ending) => void;
}

/** Default timeout of `at` in milliseconds. */
const DEFAULT_AT_TIMEOUT_MS = 30_000;

/**
 * One spill store, on the node that created it.
 *
 * Writers add records through the `Appender`, which fills segments and moves those beyond the memory limit to disk or
 * to other nodes. The `Catalog` lists the segments with their locations. Readers get segments from the `Loader`, and
 * reads of single remote records go through the `SegmentCache`. The `Relocator` moves segments away from a host that
 * stops. `References` ends the store when it has been unused for too long.
 */
export class LocalSpillStore implements SpillStore {
  readonly name: string;
  readonly handle: string;
  readonly limits: CompleteLimits;
  readonly catalog = new Catalog();
  readonly references: References;
  readonly loader: Loader;
  readonly relocator: Relocator;
  /** The writers of clients. */
  readonly writers: NumberedWriters;
  readonly #memory: Budget;
  readonly #disk: Budget;
  readonly #remote: RemoteSegments | null;
  readonly #appender: Appender;
  readonly #fetched: SegmentCache;
  /** Aborts when the store is closed, which ends its transfers. */
  readonly #closed = new AbortController();
  #closing: Promise<void> | null = null;

  constructor(private readonly options: StoreOptions) {
    const { name, limits, clock, leases } = options;
    const { expiryMs } = limits;
    const { catalog } = this;
    this.name = name;
    this.handle = options.handle;
    this.limits = limits;
    this.references = new References(clock, expiryMs, () => {
      const how = "expired without use";
      void this.#end(
        endedStoreError(name, how, `has expired after ${expiryMs} ms without use`),
        how,
      );
    });
    this.#remote = leases?.store(name, limits, catalog) ?? null;
    this.loader = new Loader(name, this.#remote, options.buffers);
    this.#fetched = new SegmentCache(clock, this.loader, this.#closed.signal);
    const memory = new Budget(limits.memoryBytes, options.memory);
    const disk = new Budget(limits.diskBytes, options.disk);
    this.#memory = memory;
    this.#disk = disk;
    const [remote, closed] = [this.#remote, this.#closed.signal];
    const parts = { ...options, memory, disk, catalog, remote, closed };
    this.#appender = new Appender(parts);
    const firstMoves = () => this.#appender.moves;
    this.relocator = new Relocator({ ...parts, loader: this.loader, firstMoves });
    this.writers = new NumberedWriters(name, this.#appender);
  }

  /** Aborts when the store is closed, with the error of later calls. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  get count(): number {
    return this.catalog.count;
  }

  get maxRecordBytes(): number {
    return this.limits.segmentBytes;
  }

  writer(): SpillWriter {
    this.#check();
    const release = this.references.take();
    const writer = new Writer(this.name, this.#appender, release);
    abandoned.register(writer, release);
    return writer;
  }

  reader(options: SpillReadOptions = {}): SpillReader {
    this.#check();
    const { from = 0 } = options;
    if (!(Number.isSafeInteger(from) && from >= 0)) {
      throw new HedgerowError("invalid_argument", `from ${from}: give the index of a record`);
    }
    return this.#reader(options);
  }

  async at(index: number, options: CallOptions = {}): Promise<Uint8Array> {
    this.#check();
    const { catalog, name } = this;
    if (!(Number.isSafeInteger(index) && index >= 0 && index < catalog.count)) {
      const message = `spill store ${name}: no record ${index}: the store has ${catalog.count} records`;
      throw new HedgerowError("invalid_argument", message);
    }
    const release = this.references.take();
    const { clock } = this.options;
    using operation = new Operation(clock, "spill at", options, DEFAULT_AT_TIMEOUT_MS);
    try {
      operation.check();
      const stored = catalog.segments[catalog.positionOf(index)] as StoredSegment;
      if (isRemote(stored.location)) {
        const fetched = await this.#fetched.record(stored, index, operation);
        this.#check();
        return fetched;
      }
      const loaded = await this.loader.load(stored);
      try {
        this.#check();
        return copyOf(loaded.content, index - stored.first);
      } finally {
        loaded.release();
      }
    } catch (error) {
      this.#check(); // a closed store throws `not_found`, not `data_lost`
      throw error;
    } finally {
      release();
    }
  }

  arrowFiles(options: Pick<SpillReadOptions, "signal"> = {}): AsyncIterableIterator<Uint8Array> {
    return this.#reader(options).arrowFiles();
  }

  stats(): SpillStats {
    const [memoryUsed, diskUsed] = [this.#memory.used, this.#disk.used];
    const { memoryBytes, diskBytes, expiryMs } = this.limits;
    const limits = { memoryBytes, diskBytes, expiryMs };
    const { count: references } = this.references;
    return { ...this.catalog.stats(), memoryUsed, diskUsed, limits, references };
  }

  close(): Promise<void> {
    return this.#end(endedStoreError(this.name, "was closed"));
  }

  /** Like `close`, but calls in progress fail with `stopped`. */
  stop(): Promise<void> {
    return this.#end(stoppedError());
  }

  #end(why: HedgerowError, how: Ending = "was closed"): Promise<void> {
    this.#closing ??= this.#close(why, how);
    return this.#closing;
  }

  /** Throws if the store is closed. */
  #check(): void {
    this.#closed.signal.throwIfAborted();
  }

  #reader(options: SpillReadOptions): Reader {
    const { catalog, loader, references, closed } = this;
    return new Reader({ ...options, catalog, loader, references, closed });
  }

  async #close(why: HedgerowError, how: Ending): Promise<void> {
    this.references.end();
    this.#closed.abort(why);
    const placed = this.#appender.close();
    for (const { location } of this.catalog.segments) freeLocation(location, this.#disk);
    this.catalog.segments.length = 0;
    this.#remote?.free();
    this.options.onEnded(how);
    await placed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

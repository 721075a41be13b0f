import type { SpillBatch, SpillReader, SpillReadOptions } from "../../api/spill.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { SpillFetchResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchItems, type WireBatch } from "../../rpc/byte-batch.ts";
import { onLeave } from "../../runtime/iteration.ts";
import { Operation } from "../../runtime/operation.ts";
import { ItemIterator } from "../items/item-iterator.ts";
import { KeepAlive } from "./keep-alive.ts";
import type { StoreAccess } from "./store-access.ts";

/** Ends the iterations that a program has dropped without leaving them. They would keep their stores alive. */
const abandoned = new FinalizationRegistry<BatchFetcher>((fetcher) => fetcher.end());

/** Reads a store's records by `SpillFetch`, one response ahead. */
export class RemoteSpillReader implements SpillReader {
  readonly #store: StoreAccess;
  readonly #options: SpillReadOptions;
  readonly #flushWriters: () => Promise<void>;

  constructor(store: StoreAccess, options: SpillReadOptions, flushWriters: () => Promise<void>) {
    this.#store = store;
    this.#options = options;
    this.#flushWriters = flushWriters;
  }

  batches(): AsyncIterableIterator<SpillBatch> {
    const fetcher = new BatchFetcher(this.#store, this.#options.signal);
    const batches = this.#fetchAll(fetcher);
    abandoned.register(batches, fetcher);
    return onLeave(batches, () => fetcher.leave());
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Uint8Array> {
    return new ItemIterator(this.#store.calls.clock, this.batches());
  }

  async *#fetchAll(fetcher: BatchFetcher): AsyncGenerator<SpillBatch, void, undefined> {
    const { operation } = fetcher;
    let next = this.#options.from ?? 0;
    let to: number | undefined;
    try {
      operation.check();
      await operation.race(this.#flushWriters());
      for (let ahead = fetcher.fetch(next, to); to === undefined || next < to;) {
        const response = await ahead;
        to ??= Number(response.to);
        const batch = this.#batchOf(response, next, to);
        next += batch.length;
        if (next < to) ahead = fetcher.fetch(next, to);
        if (batch.length > 0) yield batch;
        operation.check();
      }
    } catch (error) {
      if (!fetcher.isLeft) throw error;
    } finally {
      fetcher.end();
    }
  }

  /** A response without records before `to` must not look like the end. */
  #batchOf({ records }: SpillFetchResponse, first: number, to: number): SpillBatch {
    try {
      const batch = new FetchedBatch(first, records);
      const wanted = Math.max(0, to - first);
      if (batch.length <= wanted && batch.length >= Math.min(1, wanted)) return batch;
      throw new RangeError(`it has ${batch.length} records, but ${wanted} remain`);
    } catch (cause) {
      const problem = `the response for record ${first} is invalid (${messageOf(cause)})`;
      const message = `spill store ${this.#store.name}: ${problem}: read again from there`;
      throw new HedgerowError("internal", message, { cause });
    }
  }
}

/** The calls of one iteration. It has no reference to the iteration. */
class BatchFetcher {
  readonly operation: Operation;
  /** Whether the program has left the loop, and so gets no error. */
  isLeft = false;
  readonly #keepAlive: KeepAlive;

  constructor(
    private readonly store: StoreAccess,
    signal: AbortSignal | undefined,
  ) {
    const { calls, name, expiryMs, closed } = store;
    const what = `reading spill store ${name}`;
    this.operation = new Operation(calls.clock, what, { signal }, Infinity, closed);
    this.#keepAlive = new KeepAlive(calls, expiryMs, () => this.#ping());
  }

  fetch(from: number, to: number | undefined): Promise<SpillFetchResponse> {
    const { calls, handle } = this.store;
    const request = { handle, from: BigInt(from), ...(to !== undefined && { to: BigInt(to) }) };
    const call = calls.call("spillFetch", request, { signal: this.operation.signal });
    const response = this.#keepAlive.track(call);
    response.catch(() => {}); // thrown when the iteration gets to these records
    return response;
  }

  leave(): void {
    this.isLeft = true;
    this.end();
  }

  end(): void {
    this.#keepAlive.stop();
    this.operation.abandon();
  }

  async #ping(): Promise<void> {
    const { calls, handle: store } = this.store;
    this.operation.check();
    const { signal } = this.operation;
    await this.#keepAlive.track(calls.call("spillFind", { store }, { signal }));
  }
}

class FetchedBatch extends BatchItems implements SpillBatch {
  constructor(
    readonly first: number,
    records: WireBatch | undefined,
  ) {
    super(records);
  }

  override at(i: number): Uint8Array {
    if (!(i >= 0 && i < this.length)) throw new RangeError(`no record ${i} in the batch`);
    return super.at(i);
  }
}

import {
  type BulkPool,
  type Reservation,
  SMALL_TRANSFER_BYTES,
} from "../../concurrency/bulk-pool.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { HedgerowError } from "../../errors.ts";
import {
  BatchBuilder,
  batchBytesOf,
  BatchItems,
  MAX_SENT_BATCH_BYTES,
} from "../../rpc/byte-batch.ts";
import { STREAM_WAIT_MS } from "../../rpc/limits.ts";
import type { Replies } from "../../rpc/port.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { LongPoll } from "./long-poll.ts";

const NO_ITEMS = new BatchItems(undefined);
const DONE = { done: true, value: undefined } as const;

type Step = IteratorResult<Uint8Array, undefined>;

/** One call of WriteStream. */
export interface WrittenBatch {
  readonly sequence: bigint;
  readonly items: BatchItems;
  readonly end: boolean;
}

/** The fields of `WriteStreamResponse`. */
export interface WriteResult {
  readonly accepted?: true;
  readonly closed?: true;
  readonly full?: true;
  readonly batchBytes?: number;
}

/**
 * The messages that a client writes, as an iterator for one reader. Holds one batch. While memory is short, it takes only
 * what the reader waits for, and a large batch in pieces: the client sends the whole batch until it is accepted.
 */
export class WrittenMessages implements Replies {
  readonly #changed: ConditionVariable;
  /** Number of the last accepted batch. */
  #sequence = 0n;
  /** Of the next batch: the number of taken messages, and the size of the one after them, or 0 if that is unknown. */
  #rest = { start: 0, firstBytes: 0 };
  #items = NO_ITEMS;
  #isAwaited = false;
  /** The memory for a large message that the client has offered. */
  #reservation: Reservation | null = null;
  /** Ends the reservation of a client that has stopped offering. */
  #expiry: Timer | null = null;
  /** Index of the reader's next item. */
  #next = 0;
  /** What the reader gets after the items; null while more may come. */
  #end: HedgerowError | "done" | null = null;
  #isDiscarding = false;

  constructor(
    private readonly clock: Clock,
    private readonly pool: BulkPool,
  ) {
    this.#changed = new ConditionVariable(clock);
  }

  /** The field `batchBytes` of a response. */
  get batchAdvice(): Pick<WriteResult, "batchBytes"> {
    const { batchBytes } = this.pool;
    return batchBytes < MAX_SENT_BATCH_BYTES ? { batchBytes } : {};
  }

  /** Accepts each batch once, when the reader has taken the previous one. Throws `conflict`. */
  async write(batch: WrittenBatch, poll: LongPoll): Promise<WriteResult> {
    const bytes = batchBytesOf(batch.items);
    for (;;) {
      if (batch.sequence <= this.#sequence) return { accepted: true, ...this.batchAdvice };
      if (this.#end !== null) return { closed: true };
      if (batch.sequence > this.#sequence + 1n) throw this.#gapError(batch);
      if (this.#tryAccept(batch)) continue;
      // A large batch that is taken in pieces would hold its memory for a slow reader.
      if (poll.isOver || !(this.pool.isAmple || bytes <= this.#pieceBytes)) return { full: true };
      this.pool.change(bytes);
      try {
        await poll.waitFor(this.#changed);
      } finally {
        this.pool.change(-bytes);
      }
    }
  }

  /** Resolves with whether a write would make progress now. `offeredBytes` is the size of its batch's first message. */
  async awaitCapacity(offeredBytes: number, poll: LongPoll): Promise<boolean> {
    for (;;) {
      if (this.#end !== null || this.#mayTake(this.#rest.firstBytes || offeredBytes)) return true;
      if (poll.isOver) return false;
      await poll.waitFor(this.#changed);
    }
  }

  /** Accepts no more batches. The reader gets the remaining messages, and then the error, if there is one. */
  end(error: HedgerowError | null): void {
    this.#end ??= error ?? "done";
    this.#endReservation();
    this.#changed.wakeAll();
  }

  /** Like `end`, but drops the remaining messages. */
  cut(error: HedgerowError): void {
    if (this.#items.length > 0) this.#end = error;
    this.#replaceItems(NO_ITEMS);
    this.end(error);
  }

  /** Drops each batch as it is accepted, in place of a reader. */
  discard(): void {
    this.#isDiscarding = true;
  }

  next(): Promise<Step> {
    if (this.#items.length === 0) return this.#waitForNext();
    const value = this.#items.at(this.#next++);
    if (this.#next === this.#items.length) this.#replaceItems(NO_ITEMS);
    return Promise.resolve({ done: false, value });
  }

  return(): Promise<Step> {
    this.#replaceItems(NO_ITEMS);
    this.end(null);
    return Promise.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Bytes that a waiting reader always gets. A client that follows `batchAdvice` stays below them while more streams open. */
  get #pieceBytes(): number {
    return Math.max(SMALL_TRANSFER_BYTES, 2 * this.pool.batchBytes);
  }

  /** Takes what it may of the batch. Returns whether that was all. */
  #tryAccept({ sequence, items, end }: WrittenBatch): boolean {
    const { start } = this.#rest;
    if (start < items.length && !this.#isDiscarding) {
      this.#rest = { start, firstBytes: items.at(start).length };
      if (!this.#mayTake(this.#rest.firstBytes)) return false;
      this.#endReservation();
      this.#replaceItems(pieceOf(items, start, this.pool.isAmple ? Infinity : this.#pieceBytes));
      const next = start + this.#items.length;
      if (next < items.length) {
        this.#rest = { start: next, firstBytes: items.at(next).length };
        return false;
      }
    }
    this.#rest = { start: 0, firstBytes: 0 };
    this.#sequence = sequence;
    if (end) this.end(null);
    return true;
  }

  /** Whether a message of this size may come now. A large one gets a reservation, or a place in the pool's queue. */
  #mayTake(bytes: number): boolean {
    const { pool, clock } = this;
    if (this.#items.length > 0) return false;
    if (this.#reservation === null) {
      if (!this.#isAwaited && !pool.isAmple && !this.#isDiscarding) return false;
      if (bytes <= this.#pieceBytes) return true;
      this.#reservation = pool.reserve(bytes, () => this.#changed.wakeAll());
    }
    this.#expiry?.cancel();
    this.#expiry = clock.schedule(2 * STREAM_WAIT_MS, () => this.#endReservation());
    return this.#reservation.isGranted;
  }

  #endReservation(): void {
    this.#expiry?.cancel();
    this.#reservation?.release();
    this.#reservation = null;
  }

  async #waitForNext(): Promise<Step> {
    while (this.#items.length === 0) {
      if (this.#end === "done") return DONE;
      if (this.#end !== null) throw this.#end;
      if (!this.#isAwaited) this.#changed.wakeAll();
      this.#isAwaited = true;
      await this.#changed.wait(Infinity);
    }
    return this.next();
  }

  #replaceItems(items: BatchItems): void {
    this.pool.change(batchBytesOf(items) - batchBytesOf(this.#items));
    this.#items = items;
    this.#next = 0;
    this.#isAwaited = false;
    this.#changed.wakeAll();
  }

  #gapError({ sequence }: WrittenBatch): HedgerowError {
    const problem = `batch ${sequence} does not follow batch ${this.#sequence}`;
    return new HedgerowError("conflict", `${problem}: send each batch until it is accepted`);
  }
}

/** The items from `start` on that fit into `maxBytes`, at least one. A part is copied, so it does not hold the batch's memory. */
function pieceOf(items: BatchItems, start: number, maxBytes: number): BatchItems {
  if (start === 0 && (items.length === 1 || batchBytesOf(items) <= maxBytes)) return items;
  const piece = new BatchBuilder();
  for (let i = start; i < items.length; i++) {
    const item = items.at(i);
    if (i > start && piece.bytes + item.length > maxBytes) break;
    piece.add(item);
  }
  return new BatchItems(piece.toWire());
}

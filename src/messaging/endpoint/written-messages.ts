import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { HedgerowError } from "../../errors.ts";
import { batchBytesOf, BatchItems } from "../../rpc/byte-batch.ts";
import type { Replies } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { LongPoll } from "./long-poll.ts";

/** A batch of up to this many bytes passes a node that is short of memory. */
export const SMALL_BATCH_BYTES = 8 * 1024;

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
}

/** The messages that a client writes, as an iterator for one reader. Holds one batch. */
export class WrittenMessages implements Replies {
  readonly #changed: ConditionVariable;
  /** Number of the last accepted batch. */
  #sequence = 0n;
  #items = NO_ITEMS;
  /** Index of the reader's next item. */
  #next = 0;
  /** What the reader gets after the items; null while more may come. */
  #end: HedgerowError | "done" | null = null;
  #isDiscarding = false;

  constructor(
    clock: Clock,
    private readonly memory: ClientMemory,
  ) {
    this.#changed = new ConditionVariable(clock);
  }

  /** Accepts each batch once, when the reader has taken the previous one. Throws `conflict` and `overloaded`. */
  async write(batch: WrittenBatch, poll: LongPoll): Promise<WriteResult> {
    for (;;) {
      if (batch.sequence <= this.#sequence) return { accepted: true };
      if (this.#end !== null) return { closed: true };
      if (batch.sequence > this.#sequence + 1n) throw this.#gapError(batch);
      if (this.#items.length === 0 || batch.items.length === 0) break;
      if (poll.isOver) return {};
      await poll.waitFor(this.#changed);
    }
    this.#accept(batch);
    return { accepted: true };
  }

  /** Accepts no more batches. The reader gets the remaining messages, and then the error, if there is one. */
  end(error: HedgerowError | null): void {
    this.#end ??= error ?? "done";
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

  #accept({ sequence, items, end }: WrittenBatch): void {
    if (batchBytesOf(items) > SMALL_BATCH_BYTES && !this.memory.isWithinShare("streams"))
      throw this.memory.refusalError();
    this.#sequence = sequence;
    if (items.length > 0 && !this.#isDiscarding) this.#replaceItems(items);
    if (end) this.end(null);
  }

  async #waitForNext(): Promise<Step> {
    while (this.#items.length === 0) {
      if (this.#end === "done") return DONE;
      if (this.#end !== null) throw this.#end;
      await this.#changed.wait(Infinity);
    }
    return this.next();
  }

  #replaceItems(items: BatchItems): void {
    this.memory.change("streams", batchBytesOf(items) - batchBytesOf(this.#items));
    this.#items = items;
    this.#next = 0;
    this.#changed.wakeAll();
  }

  #gapError({ sequence }: WrittenBatch): HedgerowError {
    const problem = `batch ${sequence} does not follow batch ${this.#sequence}`;
    return new HedgerowError("conflict", `${problem}: send each batch until it is accepted`);
  }
}

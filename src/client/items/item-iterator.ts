import type { Clock } from "../../runtime/runtime.ts";
import { ItemPacer } from "./item-pacer.ts";

/** Consecutive items, which become objects only when they are read. */
export interface ItemBatch<T> {
  readonly length: number;
  at(i: number): T;
}

type Step<T> = IteratorResult<T, undefined>;

const DONE = { done: true, value: undefined } as const;

/** Yields the items of batches. Written by hand, since nested generators take several times as long. */
export class ItemIterator<T> implements AsyncIterableIterator<T> {
  readonly #pacer: ItemPacer;
  #batch: ItemBatch<T> | null = null;
  #index = 0;
  #isLeft = false;
  /** The last waiting step. Each waits for the previous one. */
  #last: Promise<unknown> | null = null;

  constructor(
    clock: Clock,
    private readonly batches: AsyncIterator<ItemBatch<T>, void>,
  ) {
    this.#pacer = new ItemPacer(clock);
  }

  next(): Promise<Step<T>> {
    const before = this.#last ?? this.#pacer.pass();
    const batch = this.#batch;
    if (before === undefined && batch !== null && this.#index < batch.length)
      return Promise.resolve({ done: false, value: batch.at(this.#index++) });
    const step = this.#step(before).finally(() => {
      if (this.#last === step) this.#last = null;
    });
    this.#last = step;
    return step;
  }

  async return(): Promise<Step<T>> {
    this.#isLeft = true;
    this.skipBatch();
    await this.batches.return?.();
    return DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Drops the rest of the current batch. */
  skipBatch(): void {
    this.#batch = null;
  }

  async #step(before: Promise<unknown> | undefined): Promise<Step<T>> {
    await before?.catch(() => {}); // the caller of that step gets the error
    while (!this.#isLeft) {
      const batch = this.#batch;
      if (batch !== null && this.#index < batch.length)
        return { done: false, value: batch.at(this.#index++) };
      this.#batch = null;
      const next = await this.batches.next();
      if (next.done) break;
      this.#batch = next.value;
      this.#index = 0;
    }
    return DONE;
  }
}

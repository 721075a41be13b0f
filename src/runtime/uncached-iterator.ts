/**
 * Hides a generator from `for await`. Bun otherwise caches the generator's last result for reuse, so each idle watch would keep
 * its last value in memory.
 */
export class UncachedIterator<T> implements AsyncIterableIterator<T> {
  readonly #source: AsyncIterator<T>;

  constructor(source: AsyncIterable<T>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  next(): Promise<IteratorResult<T>> {
    return this.#source.next();
  }

  return(): Promise<IteratorResult<T>> {
    return this.#source.return?.() ?? Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

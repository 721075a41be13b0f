/** A condition variable: its waiters check their own condition again after each `notify`. */
export class Condition {
  #waiters: PromiseWithResolvers<void> | null = null;

  wait(): Promise<void> {
    this.#waiters ??= Promise.withResolvers();
    return this.#waiters.promise;
  }

  readonly notify = (): void => {
    this.#waiters?.resolve();
    this.#waiters = null;
  };
}

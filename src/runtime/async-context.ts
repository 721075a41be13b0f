import type { AsyncLocalStorage } from "node:async_hooks";

/**
 * A value that follows the running code across awaits. Loads node:async_hooks at the first `run`, not at the start.
 * Where that is impossible, as in browsers, the value is always undefined.
 */
export class AsyncContext<T> {
  #storage: AsyncLocalStorage<T> | null = null;

  /** Undefined outside of `run`. */
  get current(): T | undefined {
    return this.#storage?.getStore();
  }

  run<R>(value: T, work: () => R): R {
    if (this.#storage === null) {
      const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks");
      if (hooks === undefined) return work();
      this.#storage = new hooks.AsyncLocalStorage();
    }
    return this.#storage.run(value, work);
  }
}

/** Returns a function that runs work in the current async context. Loads node:async_hooks. */
export function captureAsyncContext(): <R>(work: () => R) => R {
  return process.getBuiltinModule("node:async_hooks").AsyncLocalStorage.snapshot();
}

/** Returns a function that runs `work` once, in the current async context. Needs no node:async_hooks. */
export function inCurrentContext<T>(work: () => Promise<T>): () => Promise<T> {
  const { promise: started, resolve: start } = Promise.withResolvers<void>();
  const result = started.then(work); // a reaction runs in the context that registered it
  return () => {
    start();
    return result;
  };
}

import type { Store } from "../../../src/store/ports.ts";

/** Makes a store one that programs of Go's hedge may use, as Spanner is. */
export function withGoReaders(store: Store): Store {
  return {
    ...store,
    semaphores: store.semaphores && { ...store.semaphores, hasOtherWriters: true },
  };
}

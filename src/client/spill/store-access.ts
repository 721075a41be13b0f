import type { TransferCalls } from "../transport/transfer-calls.ts";

/** One spill store, as its writers and readers see it. */
export interface StoreAccess {
  readonly calls: TransferCalls;
  readonly name: string;
  readonly handle: string;
  readonly expiryMs: number;
  /** Aborts with `not_found` when the program closes this store object. */
  readonly closed: AbortSignal;
}

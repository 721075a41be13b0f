import type { TransferCalls } from "../transport/transfer-calls.ts";

/** One spill store, as its writers and readers see it. */
export interface StoreAccess {
  readonly calls: TransferCalls;
  readonly name: string;
  readonly handle: string;
  readonly expiryMs: number;
  /** Ends all calls. A client aborts it with `not_found` when the program closes the store object. */
  readonly closed: AbortSignal;
}

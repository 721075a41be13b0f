import type { TransferCalls } from "../transport/transfer-calls.ts";

/** One side of an open stream, as its two directions see it. */
export interface StreamAccess {
  readonly calls: TransferCalls;
  /** The node's id for this side. */
  readonly id: string;
  /** Aborts when this side is over, and ends its calls. */
  readonly signal: AbortSignal;
}

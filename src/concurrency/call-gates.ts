import { CallGate } from "./call-gate.ts";

/** A gate for each kind of call. So slow handlers cannot keep out the calls for which they wait. */
export interface CallGates {
  /** Reads and writes. */
  readonly keys: CallGate;
  readonly messages: CallGate;
  /** Messages that the handlers of keys send to keys. */
  readonly nestedMessages: CallGate;
  /** Appends to spill stores, and fetches from them. */
  readonly spill: CallGate;
}

/** Each gate admits `maxCalls`. `maxWriteBytes` may lower the limit of large writes. */
export function callGates(maxCalls: number, maxWriteBytes?: () => number): CallGates {
  return {
    keys: new CallGate(maxCalls, maxWriteBytes),
    messages: new CallGate(maxCalls),
    nestedMessages: new CallGate(maxCalls),
    spill: new CallGate(maxCalls),
  };
}

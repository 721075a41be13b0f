// The calls that wait behind a step may join its chain. They stay in the key's queue, and get their verdicts from that step.
import type { TraceHeaders } from "../observe/trace-context.ts";
import type { CallId } from "../portable/actors/call-id.ts";
import type { HedgerowError } from "../errors.ts";

/** A call to an actor at the key's owner. */
export interface ArrivedCall {
  readonly data: Uint8Array;
  /** The id that the caller has given, if any. */
  readonly callId: CallId | undefined;
  /** When the call reached this node, by the node's clock. */
  readonly arrivedAt: number;
  /** Maximum bytes of a reply that this node and the sender accept. */
  readonly maxReplyBytes: number;
  /** Whether it shares no chain: it is a handler's, or one of its chains has failed as a whole. */
  runsAlone: boolean;
  /** The error of a chain with this call whose process has died. The call may be the cause, so it joins no further chain at any owner. */
  crash: HedgerowError | null;
}

/** A call that waits for its key's turn. */
export interface JoinableCall {
  readonly call: ArrivedCall;
  readonly message: { readonly id: string; readonly attempt: number; readonly from: string };
  readonly trace: TraceHeaders | undefined;
  /** Milliseconds for which its sender still waits; 0 if it has left. */
  remainingMs(): number;
  /** From now on the call may take effect. So only the end of its sender's wait fails it, with an unknown outcome. */
  join(): void;
  /** Ends a joined call. */
  settle(verdict: Uint8Array | HedgerowError): void;
  /** Lets a joined call that has had no effect wait again. Does nothing after `settle`. Call it before the turn ends. */
  leave(): void;
}

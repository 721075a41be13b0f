import type { CallGate } from "../concurrency/call-gate.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { AttachNode } from "./attach-node.ts";
import type { Attachments } from "./attachments.ts";
import type { Grants } from "./grants.ts";
import type { HandlerFailures } from "./handler-failures.ts";
import type { ProcessWaiters } from "./process-waiters.ts";

/** The parts that the relays of messages and of streams share. */
export interface RelayParts {
  readonly node: AttachNode;
  readonly runtime: Runtime;
  readonly attachments: Attachments;
  readonly grants: Grants;
  readonly waiters: ProcessWaiters;
  readonly handlerFailures: HandlerFailures;
  /** Counts the messages and streams for which a stop waits. */
  readonly inProgress: CallGate;
}

import { toBinary } from "@bufbuild/protobuf";
import { ProcessStateHandlers } from "../attach/state-handlers.ts";
import { type StateHandler, StateHandlerSchema } from "../gen/hedgerow/v1/hedgerow_pb.ts";

/** Workers of this node that have equal handlers, as it lists them for other nodes. */
export interface OwnGroup {
  readonly handlers: readonly StateHandler[];
  readonly ids: readonly number[];
}

/** Workers of one home that have equal handlers, and take steps now. */
export interface WorkerGroup {
  /** Address of the node that has their attachments. */
  readonly home: string;
  readonly handlers: ProcessStateHandlers;
  /** Equal for equal handlers. */
  readonly signature: string;
  /** Random numbers below 2^32. */
  readonly ids: readonly number[];
}

export function workerGroupOf(home: string, { handlers, ids }: OwnGroup): WorkerGroup {
  return {
    home,
    handlers: new ProcessStateHandlers(handlers),
    signature: signatureOf(handlers),
    ids,
  };
}

export function signatureOf(handlers: readonly StateHandler[]): string {
  return handlers.map((handler) => toBinary(StateHandlerSchema, handler).toBase64()).join();
}

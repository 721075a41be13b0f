import { toBinary } from "@bufbuild/protobuf";
import { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { type StateHandler, StateHandlerSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";

/** Maximum characters of the signature of a worker's handlers, which all nodes keep. */
const MAX_SIGNATURE = 64 * 1024;
/** Maximum timeout of an alarm in milliseconds. Its step is one call between nodes, and those end after an hour. */
const MAX_TIMEOUT_MS = 50 * 60_000;

/** Workers of this node that have equal handlers, as it lists them for other nodes. */
export interface OwnGroup {
  /** The same array while the group has workers. */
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

/** Throws `too_large` or `invalid_argument` if no worker may have these handlers. */
export function checkWorkerHandlers(handlers: readonly StateHandler[]): void {
  if (signatureOf(handlers).length > MAX_SIGNATURE) {
    const problem = "attach: the names of the process's actors, methods and alarms are too long";
    throw new HedgerowError("too_large", `${problem}: divide the actors among several services`);
  }
  for (const { prefix, alarmTimeoutMs, namedAlarms } of handlers) {
    const named = namedAlarms?.handlers.map(({ timeoutMs = 0 }) => timeoutMs) ?? [];
    if (Math.max(alarmTimeoutMs, ...named) <= MAX_TIMEOUT_MS) continue;
    const problem = `attach: an alarm of ${JSON.stringify(prefix)} has a timeout above ${MAX_TIMEOUT_MS / 60_000} minutes, the limit for workers`;
    throw usageError(`${problem}: shorten it, and divide the work among several alarms`);
  }
}

export function signatureOf(handlers: readonly StateHandler[]): string {
  return handlers.map((handler) => toBinary(StateHandlerSchema, handler).toBase64()).join();
}

import type { DescMethod, DescMethodServerStreaming, Message } from "@bufbuild/protobuf";
import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import {
  type GetRequest,
  HedgerowService,
  type SendToOwnerRequest,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";

const METHODS = HedgerowService.method;

/** The methods that carry many calls each. The client API of `createClient` omits them. */
export const BATCH_METHODS: readonly DescMethod[] = [
  METHODS.batchReads,
  METHODS.batchWrites,
  METHODS.batchClaims,
];

/** One of `BATCH_METHODS`. */
export type BatchMethod = (typeof METHODS)["batchReads" | "batchWrites" | "batchClaims"] &
  DescMethodServerStreaming;

/** Marks a call that acquires a new lock or permit. By its request alone, a permit's renewal would look the same. */
export interface BatchableAcquisition {
  /** Whether a node may keep the call waiting. The request then has `wait` and `waited`. */
  readonly mayWait: boolean;
  /** A call that is not at a node when this signal aborts is never sent. */
  readonly canceled: AbortSignal;
  /** Called with a grant that arrives in a batch after the call's signal has ended the call. */
  onLateGrant(response: Message): void;
}

/** Copies the request of a waiting acquisition that is sent late. It keeps its position in the queue, and the end of its wait. */
export function acquisitionAfter<Request extends Message>(
  request: Request,
  elapsedMs: number,
): Request {
  const { wait, waited } = request as Request & { wait?: Duration; waited?: Duration };
  if (wait === undefined || waited === undefined) return request; // a call of Status may come first
  return {
    ...request,
    wait: durationFromMs(Math.max(1, durationMs(wait) - elapsedMs)),
    waited: durationFromMs(durationMs(waited) + elapsedMs),
  };
}

export interface BatchableCallOptions extends CallOptions {
  readonly acquisition?: BatchableAcquisition;
  /** Whether the call renews a lock or permit. Renewals have a queue of their own, so no acquisition delays them. */
  readonly isRenewal?: boolean;
  /** Whether the call leaves in a batch even if no other call joins it. */
  readonly needsBatch?: boolean;
  /** Whether the attempt needs a request of its own. */
  readonly isAlone?: boolean;
}

/** Whether the method calls a key's handler. Such calls have a queue of their own, since they may last long. */
export function isActorCall(method: DescMethod): boolean {
  return method === METHODS.sendToOwner || method === METHODS.sendToOwnerOnce;
}

/** The method that can carry this call; null if the call always needs a request of its own. */
export function batchMethodOf(
  method: DescMethod,
  request: Message,
  { acquisition, isRenewal = false, isAlone = false }: BatchableCallOptions,
): BatchMethod | null {
  if (isAlone) return null;
  switch (method) {
    case METHODS.sendToOwner:
    case METHODS.sendToOwnerOnce:
      // A handler's own call holds its key's turn, so it waits for nothing.
      return (request as SendToOwnerRequest).callers ? null : METHODS.batchWrites;
    case METHODS.get: {
      const { limit, pageToken } = request as GetRequest;
      const isNewest = Number(limit) === 0 || Number(limit) === 1;
      return isNewest && !pageToken ? METHODS.batchReads : null;
    }
    case METHODS.put:
    case METHODS.transact:
      return METHODS.batchWrites;
    case METHODS.delete:
    case METHODS.purge:
      return (request as { prefix?: string }).prefix ? null : METHODS.batchWrites;
    case METHODS.acquireLock:
    case METHODS.acquireSemaphore:
      return acquisition !== undefined || isRenewal ? METHODS.batchClaims : null;
    case METHODS.releaseLock:
    case METHODS.releaseSemaphore:
      return METHODS.batchClaims;
    default:
      return null;
  }
}

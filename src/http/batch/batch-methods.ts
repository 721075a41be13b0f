import type { DescMethod } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { Deadlines } from "../../concurrency/deadlines.ts";
import { HedgerowError } from "../../errors.ts";
import { type GetRequest, HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { PeerRoute } from "../../rpc/port.ts";
import { replyReservationOf } from "../../rpc/unsent-replies.ts";
import type { CallContext } from "../connect/call-context.ts";
import { Batch, type BatchKind, type CallInBatch, type ResultInBatch } from "./batch.ts";

const { method: methods } = HedgerowService;

/** The methods that each batch method carries. `access.ts` must require the same permission for them. */
export const CARRIED: ReadonlyMap<DescMethod, readonly DescMethod[]> = new Map<
  DescMethod,
  readonly DescMethod[]
>([
  [methods.batchReads, [methods.get]],
  [methods.batchWrites, [methods.put, methods.transact, methods.delete, methods.purge]],
  [
    methods.batchClaims,
    [methods.acquireLock, methods.releaseLock, methods.acquireSemaphore, methods.releaseSemaphore],
  ],
]);

/** Whether the method carries calls. Its stream is short, and has the limits of a unary call. */
export function isBatchMethod(method: DescMethod): boolean {
  return CARRIED.has(method);
}

/** The batch methods. Of two routes for a method, the later one counts. No route may wait for a lock or permit. */
export function batchKinds(
  all: readonly PeerRoute[],
  options: Pick<BatchKind, "clock" | "logger" | "timeoutMs">,
): ReadonlyMap<DescMethod, BatchKind> {
  const deadlines = new Deadlines(options.clock);
  const kinds = new Map<DescMethod, BatchKind>();
  for (const [method, carried] of CARRIED) {
    const routes = new Map<string, PeerRoute>();
    for (const route of all.filter(({ method }) => carried.includes(method))) {
      routes.set(route.method.name, route.method === methods.get ? withoutHistory(route) : route);
    }
    kinds.set(method, { ...options, routes, deadlines, isReadOnly: method === methods.batchReads });
  }
  return kinds;
}

/** A Get of several versions must reserve memory before it starts, which only its own method does. */
function withoutHistory({ method, handle }: PeerRoute): PeerRoute {
  return {
    method,
    handle(request, call) {
      const { limit, pageToken } = request as GetRequest;
      return limit > 1n || limit === -1n || pageToken
        ? Promise.resolve(null)
        : handle(request, call);
    },
  };
}

/** Handles a batch method in any protocol. */
export async function* batchResults(
  kind: BatchKind,
  { calls }: { readonly calls: readonly CallInBatch[] },
  context: HandlerContext,
): AsyncIterable<{ results: ResultInBatch[] }> {
  // `CallRunner` reports the signal's reason if the node's stop or the deadline has aborted it.
  if (context.signal.aborted) throw new HedgerowError("canceled", "the caller left");
  const reply = replyReservationOf(context);
  const batch = new Batch(kind, { calls, timeoutMs: context.timeoutMs(), reply });
  // The context's signal would also cancel the calls when the node stops. `openCall` creates all contexts.
  (context as CallContext).onEnd = () => batch.cancel();
  while (!batch.isDone) yield { results: await batch.next() };
}

import type { DescMethod, DescMethodUnary } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { Deadlines } from "../../concurrency/deadlines.ts";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { BatchSizes } from "../../node/metrics/batch-sizes.ts";
import { RENEW_CLAIMS } from "../../rpc/client-services.ts";
import { decodeFast, encodeFast, type MessageFields } from "../../rpc/plain-codec.ts";
import type { PeerRoute } from "../../rpc/port.ts";
import { pathOf } from "../../rpc/server.ts";
import { replyReservationOf } from "../../rpc/unsent-replies.ts";
import type { RevocableCalls } from "../access/revocable-calls.ts";
import { requestRefusal } from "../access/scoped-methods.ts";
import type { CallContext } from "../connect/call-context.ts";
import {
  CallBatch,
  type BatchKind,
  type CallInBatch,
  type CarriedMethod,
  type ResultInBatch,
} from "./call-batch.ts";

const { method: methods } = HedgerowService;

/** The calls of actors. Each lasts as long as its handler, and its reply may be large. */
export const LONG_METHODS: readonly DescMethodUnary[] = [
  methods.sendToOwner,
  methods.sendToOwnerOnce,
];

/** The batch methods, and the methods that each carries. `access.ts` must require the same permission for them. */
export const BATCH_METHODS = [
  { name: "reads", method: methods.batchReads, carries: [methods.get] },
  {
    name: "writes",
    method: methods.batchWrites,
    carries: [methods.put, methods.transact, methods.delete, methods.purge, ...LONG_METHODS],
  },
  {
    name: "claims",
    method: methods.batchClaims,
    carries: [
      methods.acquireLock,
      methods.releaseLock,
      methods.acquireSemaphore,
      methods.releaseSemaphore,
    ],
  },
] as const;

/** Whether the method carries calls. Its stream has the limits of a unary call. */
export function isBatchMethod(given: DescMethod): boolean {
  return BATCH_METHODS.some(({ method }) => method === given);
}

/**
 * Connects each batch method with the handlers of the methods that it carries. Of two routes for a method, the later
 * one counts. No handler may wait for a lock or permit.
 */
export function batchKinds(
  routes: readonly PeerRoute[],
  renewClaims: CarriedMethod["handle"],
  sizes: BatchSizes,
  options: Pick<BatchKind, "clock" | "logger" | "timeoutMs" | "meterOf" | "waits">,
  revocable: RevocableCalls | null = null,
): ReadonlyMap<DescMethod, BatchKind> {
  const deadlines = new Deadlines(options.clock);
  const carry = (method: DescMethod): [string, CarriedMethod] => {
    const route = routes.findLast((route) => route.method === method) as PeerRoute;
    const handle: CarriedMethod["handle"] = (request, call, scope) => {
      const refusal = scope && requestRefusal(scope, method, request);
      return refusal === null ? route.handle(request, call) : Promise.reject(refusal);
    };
    const longPath = LONG_METHODS.some((each) => each === method) ? pathOf(method) : undefined;
    return [method.name, { handle, longPath, ...codingOf(method) }];
  };
  return new Map(
    BATCH_METHODS.map(({ name, method, carries }) => {
      const carried = new Map(carries.map(carry));
      if (name === "claims")
        carried.set(RENEW_CLAIMS.name, {
          handle: renewClaims,
          mustBeFirst: true,
          ...codingOf(RENEW_CLAIMS),
        });
      const checkAccess: BatchKind["checkAccess"] =
        revocable === null
          ? undefined
          : (headers) => revocable.checkAccess({ method, request: {}, headers });
      const own = { carried, checkAccess, sizes: sizes[name], isReadOnly: name === "reads" };
      return [method, { ...options, ...own, deadlines }];
    }),
  );
}

/** Decodes the requests of a carried method, and encodes its responses. */
export function codingOf({
  input,
  output,
}: Pick<DescMethod, "input" | "output">): Omit<CarriedMethod, "handle"> {
  return {
    decodeRequest: (bytes) => decodeFast(input, bytes),
    encodeResponse: (response) => encodeFast(output, response as MessageFields),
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
  const headers = context.requestHeader;
  const reply = replyReservationOf(context);
  const batch = new CallBatch(kind, { calls, timeoutMs: context.timeoutMs(), reply, headers });
  // The context's signal would also cancel the calls when the node stops. `openCall` creates all contexts.
  (context as CallContext).onEnd = () => batch.end();
  while (!batch.isDone) yield { results: await batch.next() };
}

import { AsyncLocalStorage } from "node:async_hooks";
import { Dismissal } from "../../../src/http/dismissal.ts";
import type { ClientApi } from "../../../src/http/api/client-api.ts";
import { callGates } from "../../../src/concurrency/call-gates.ts";
import { serve } from "../../../src/rpc/port.ts";
import { UnsentReplies } from "../../../src/rpc/unsent-replies.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import {
  ConformanceService,
  IdempotentUnaryRequestSchema,
  UnaryRequestSchema,
} from "../gen/connectrpc/conformance/v1/service_pb.ts";
import { answerOne, bidiStream, clientStream, type Metadata, serverStream } from "./service.ts";

const { unary, idempotentUnary } = ConformanceService.method;

/** Metadata of the current unary call. A node's routes do not support metadata. */
const metadata = new AsyncLocalStorage<Metadata>();
const current = () => metadata.getStore() as Metadata;

/** The methods that a listener serves by its own code, without Connect's handlers. */
export const UNARY_ROUTES = [
  serve(unary, (request) =>
    answerOne(UnaryRequestSchema, [request], request.responseDefinition, current()),
  ),
  serve(idempotentUnary, (request) =>
    answerOne(IdempotentUnaryRequestSchema, [request], request.responseDefinition, current()),
  ),
];

/** Serves the suite's methods in place of a node's client API. */
export function conformanceApi(clock: Clock): ClientApi {
  const unsent = new UnsentReplies(clock);
  return {
    services: [ConformanceService],
    routes: UNARY_ROUTES,
    batches: new Map(),
    timeoutMs: 60_000,
    calls: callGates(Infinity),
    dismissal: new Dismissal(() => false),
    unsent,
    stop: () => unsent.stop(),
    // Registers single methods, as a node does. So the suite's method `Unimplemented` is unknown to the listener.
    register(router) {
      const { method } = ConformanceService;
      router.rpc(unary, (request, context) =>
        answerOne(UnaryRequestSchema, [request], request.responseDefinition, context),
      );
      router.rpc(idempotentUnary, (request, context) =>
        answerOne(IdempotentUnaryRequestSchema, [request], request.responseDefinition, context),
      );
      router.rpc(method.clientStream, clientStream);
      router.rpc(method.serverStream, serverStream);
      router.rpc(method.bidiStream, bidiStream);
    },
  };
}

/** Adds metadata to `UNARY_ROUTES`. Trailers are headers with a prefix, as in Connect's protocol. */
export async function withMetadata(
  request: Request,
  answer: () => Response | Promise<Response>,
): Promise<Response> {
  const timeout = request.headers.get("connect-timeout-ms");
  const call: Metadata = {
    requestHeader: request.headers,
    responseHeader: new Headers(),
    responseTrailer: new Headers(),
    timeoutMs: () => (timeout === null ? undefined : Number(timeout)),
  };
  const response = await metadata.run(call, answer);
  for (const [name, value] of call.responseHeader) response.headers.append(name, value);
  for (const [name, value] of call.responseTrailer)
    response.headers.append(`trailer-${name}`, value);
  return response;
}

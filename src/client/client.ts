import type { DescMethod } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError, usageError } from "../errors.ts";
import { HedgerowService } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { untilLeft, withLeaveSignal } from "../runtime/iteration.ts";
import type { Clock } from "../runtime/runtime.ts";
import { webRuntime } from "../runtime/web.ts";
import type { HedgerowClient } from "./api.ts";
import { type ProtocolCall, protocolClientOf } from "./protocol-client.ts";
import { Calls } from "./transport/calls.ts";
import { reopenedWhenRefused } from "./transport/resumed-stream.ts";
import { BATCH_METHODS } from "./transport/sharing/call-kinds.ts";
import { subscribe } from "./transport/subscribe.ts";
import { watchLog } from "./transport/watch-log.ts";
import { watchPrefix } from "./transport/watch-prefix.ts";
import { checkClientOptions, type ClientOptions } from "./client-options.ts";
import { checkRequest } from "./transport/check-request.ts";

export type { HedgerowClient };

/**
 * Creates a client for browsers, Node, Deno and Bun. All errors are HedgerowErrors. Leaving a stream by `break` or
 * `return` ends the stream. Bidirectional streams need a fetch that streams its request body; browsers have none over
 * HTTP/1.1. Throws `invalid_argument` for invalid options.
 *
 * - Requests have the schema's fields, which differ from the library's options. An unknown field or a wrong type fails
 *   with `invalid_argument`, and nothing is sent.
 * - If an error names a leader that is in `addresses`, the client retries there. It reads a long history in pages.
 * - `watchLog` and `watchPrefix` resume at the next address when their stream breaks or is silent for 12 s. `watchPrefix`
 *   also leaves a node that has reported an `outage` for 8 s, and never yields a `partial` batch.
 * - Node's fetch ends other streams with `outcome_unknown` after five idle minutes. Reopen the stream, or pass a `fetch`
 *   with another `dispatcher`.
 * - On Bun the client uses the environment's proxy. On other platforms, set a proxy in the `fetch` that you pass.
 *
 * @example
 * const client = createClient({ addresses: ["http://127.0.0.1:9090", "http://127.0.0.1:9091"] });
 * await client.put({ key: "greeting", value: "hello" });
 */
export function createClient(options: ClientOptions): HedgerowClient {
  const runtime = webRuntime();
  const calls = new Calls(checkClientOptions(options), runtime);
  const client = clientOf(calls, runtime.clock);
  return protocolClientOf((method) => {
    const call: ProtocolCall | null = Reflect.get(client, method.localName) ?? null;
    return call !== null && givesStream(method) ? leavable(call) : call;
  });
}

function givesStream({ methodKind }: DescMethod): boolean {
  return methodKind === "server_streaming" || methodKind === "bidi_streaming";
}

/** Makes the call's streams end at `return`, also while they wait for a message. */
function leavable(call: ProtocolCall): ProtocolCall {
  return (request, options = {}) =>
    withLeaveSignal((left) =>
      untilLeft(left, options.signal, (signal) => call(request, { ...options, signal })),
    );
}

export function clientOf(calls: Calls, clock: Clock): HedgerowClient {
  const functions = (method: DescMethod) =>
    BATCH_METHODS.includes(method) ? null : checked(method, functionOf(calls, clock, method));
  return protocolClientOf(functions);
}

function functionOf(calls: Calls, clock: Clock, method: DescMethod): ProtocolCall {
  return (request, options) => {
    if (method === HedgerowService.method.get) return calls.get(request, options);
    if (method === HedgerowService.method.watchLog) return watchLog(calls, clock, request, options);
    if (method === HedgerowService.method.watchPrefix)
      return watchPrefix(calls, clock, request, options);
    if (method === HedgerowService.method.subscribe)
      return subscribe(calls, clock, request, options);
    if (method === HedgerowService.method.watchMembers) {
      const { watchMembers } = HedgerowService.method;
      return reopenedWhenRefused(clock, () => calls.stream(watchMembers, [request], options));
    }
    switch (method.methodKind) {
      case "unary":
        return calls.unary(method as never, request, options);
      case "server_streaming":
        return calls.stream(method as never, [request] as never, options);
      case "bidi_streaming":
        return calls.stream(method as never, request, options);
      case "client_streaming":
        return onlyOne(calls.stream(method as never, request, options));
    }
  };
}

/** Checks the arguments before the call. The promise or the stream reports invalid arguments like any other error. */
function checked(method: DescMethod, call: ProtocolCall) {
  const { methodKind } = method;
  const takesStream = methodKind === "client_streaming" || methodKind === "bidi_streaming";
  async function* checkedRequests(requests: AsyncIterable<unknown>) {
    for await (const request of requests) {
      checkRequest(method, request);
      yield request;
    }
  }
  return (given: Parameters<ProtocolCall>[0], options: CallOptions = {}) => {
    try {
      checkHeaders(method, options);
      if (takesStream && Symbol.asyncIterator in Object(given))
        return call(checkedRequests(given), options);
      for (const request of takesStream && Array.isArray(given) ? given : [given])
        checkRequest(method, request);
    } catch (error) {
      return givesStream(method) ? failingStream(error) : Promise.reject(error);
    }
    return call(given, options);
  };
}

function checkHeaders({ localName }: DescMethod, { headers }: CallOptions): void {
  try {
    if (headers !== undefined) new Headers(headers);
  } catch {
    // The runtime's error would show the value, which may be secret.
    throw usageError(`${localName}: headers are invalid: give names and values of one line each`);
  }
}

async function* failingStream(error: unknown): AsyncGenerator<never> {
  yield await Promise.reject<never>(error);
}

async function onlyOne<T>(messages: AsyncIterable<T>): Promise<T> {
  for await (const message of messages) return message;
  throw new HedgerowError(
    "outcome_unknown",
    "the stream ended without a reply: check whether the call took effect",
  );
}

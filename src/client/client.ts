import type { DescMethod } from "@bufbuild/protobuf";
import { type CallOptions, makeAnyClient } from "@connectrpc/connect";
import { HedgerowError } from "../errors.ts";
import { HedgerowService } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../runtime/runtime.ts";
import { webRuntime } from "../runtime/web.ts";
import type { HedgerowClient } from "./api.ts";
import { Calls } from "./calls.ts";
import { watchLog } from "./watch-log.ts";
import { watchPrefix } from "./watch-prefix.ts";
import { checkClientOptions, type ClientOptions } from "./options.ts";

export type { HedgerowClient };

/**
 * Creates a client for browsers, Node, Deno and Bun. All errors are HedgerowErrors. Leaving a stream by `break` or
 * `return` ends the stream. Bidirectional streams need a fetch that streams its request body; browsers have none over
 * HTTP/1.1. Throws `invalid_argument` for invalid options.
 *
 * @example
 * const client = createClient({ addresses: ["http://127.0.0.1:9090", "http://127.0.0.1:9091"] });
 * await client.put({ key: "greeting", value: "hello" });
 */
export function createClient(options: ClientOptions): HedgerowClient {
  const runtime = webRuntime();
  const calls = new Calls(checkClientOptions(options), runtime);
  const functions = (method: DescMethod) => functionOf(calls, runtime.clock, method);
  return makeAnyClient(HedgerowService, functions) as HedgerowClient;
}

function functionOf(calls: Calls, clock: Clock, method: DescMethod) {
  // biome-ignore lint/suspicious/noExplicitAny: the type of HedgerowClient says what each method takes.
  return (request: any, options: CallOptions = {}) => {
    if (method === HedgerowService.method.get) return calls.get(request, options);
    if (method === HedgerowService.method.watchLog) return watchLog(calls, clock, request, options);
    if (method === HedgerowService.method.watchPrefix)
      return watchPrefix(calls, clock, request, options);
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

async function onlyOne<T>(messages: AsyncIterable<T>): Promise<T> {
  for await (const message of messages) return message;
  throw new HedgerowError(
    "outcome_unknown",
    "the stream ended without a reply: check whether the call took effect",
  );
}

import { CALL_BOUNDS, CallLimiter } from "../../concurrency/call-limiter.ts";
import { inCurrentContext } from "../../runtime/async-context.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { onlyChunk } from "./connection.ts";
import { bytesOf, type HttpClient } from "./http-client.ts";

/** Maximum reads of starting watches that travel alone, as those of large values do. Over HTTP/1.1 each needs a connection. */
const MAX_SINGLE_GETS = 4;

/** An HTTP client that sends only a few requests of Get at a time. Batches pass at once. */
export function withLimitedGets(http: HttpClient, clock: Clock): HttpClient {
  const { signal } = new AbortController(); // each request's own signal ends its wait
  const limiter = new CallLimiter(clock, signal, { ...CALL_BOUNDS, running: MAX_SINGLE_GETS });
  return async (request, isStreamed) => {
    if (!request.url.endsWith("/Get")) return await http(request, isStreamed);
    using turn = new Operation(clock, "Get", { signal: request.signal }, Infinity);
    const send = async () => {
      const response = await http(request, isStreamed);
      return { ...response, body: onlyChunk(await bytesOf(response.body)) };
    };
    return await limiter.run(turn, 0, send, inCurrentContext);
  };
}

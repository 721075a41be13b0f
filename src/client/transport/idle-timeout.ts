import { HedgerowError } from "../../errors.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { shownUrl } from "../../runtime/text.ts";
import type { HttpClient } from "./http-client.ts";

/** Milliseconds without a byte after which a stream is broken. Nodes send a heartbeat after 8 quiet seconds. */
export const IDLE_TIMEOUT_MS = 12_000;
/** A client cannot tell a silent node from a proxy that holds a stream back. */
export const SILENT_STREAM_FIX =
  "see `hedgerow doctor`, and let no proxy buffer streams (nginx: proxy_buffering off)";

/**
 * An HTTP client for streams with heartbeats, which fails with `timeout` if the node falls silent. It counts bytes,
 * since a large message may take longer on a slow network. Time in which the caller does not read does not count.
 */
export function withIdleTimeout(
  http: HttpClient,
  clock: Clock,
  idleMs = IDLE_TIMEOUT_MS,
): HttpClient {
  function unlessIdle<T>(url: string, arrival: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(idleMs, () => reject(idleError(url, idleMs)));
      const cancel = () => timer.cancel();
      arrival.then(cancel, cancel);
      arrival.then(resolve, reject);
    });
  }

  function chunksOf(url: string, body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const chunks = body[Symbol.asyncIterator]();
    const next = () => unlessIdle(url, chunks.next());
    // Connect's transport needs `throw`. The request's signal ends the response.
    return { [Symbol.asyncIterator]: () => ({ next, throw: (error) => Promise.reject(error) }) };
  }

  return async (request, isStreamed) => {
    const response = await unlessIdle(request.url, http(request, isStreamed));
    return { ...response, body: chunksOf(request.url, response.body) };
  };
}

function idleError(url: string, idleMs: number): HedgerowError {
  const problem = `${shownUrl(new URL(url).origin)} has sent nothing for ${idleMs / 1_000} s`;
  return new HedgerowError("timeout", `${problem}: ${SILENT_STREAM_FIX}`);
}

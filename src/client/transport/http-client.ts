import {
  type UniversalClientRequest,
  type UniversalClientResponse,
  universalClientResponseFromFetch,
} from "@connectrpc/connect/protocol";
import { joinBytes } from "../../runtime/join-bytes.ts";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/**
 * Sends an HTTP request. `isStreamed`: the body's messages arrive over time. Throws the runtime's error
 * if the connection fails.
 */
export type HttpClient = (
  request: UniversalClientRequest,
  isStreamed: boolean,
) => Promise<UniversalClientResponse>;

const IS_DENO = "Deno" in globalThis;
/** Deno's `fetch` sends a request again if its connection breaks, unless the body is a stream. */
const REPEATS_WHOLE_BODIES = IS_DENO;

/** After a garbage collection, Deno's `fetch` misses the abort of an open response. A watch would outlast its signal. */
function abortable(response: Response, signal: AbortSignal | undefined): Response {
  if (!IS_DENO || signal === undefined || response.body === null) return response;
  const reader = response.body.getReader();
  const cancel = () => reader.cancel().catch(() => {}); // the body has failed already
  signal.addEventListener("abort", cancel, { once: true });
  const chunks: UnderlyingDefaultSource<Uint8Array> = {
    async pull(controller) {
      const { done, value } = await reader.read();
      signal.throwIfAborted();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel,
  };
  return new Response(new ReadableStream(chunks, { highWaterMark: 0 }), response);
}

/** An HTTP client that calls `fetch`. Outside Deno it streams only where it must, since browsers cannot. */
export function fetchClient(fetch: Fetch): HttpClient {
  return async ({ url, method, header, body, signal }, isStreamed) => {
    const init: RequestInit & { duplex?: "half"; timeout?: boolean } = {
      method,
      headers: header,
      redirect: "error",
      timeout: false, // no idle timeout in Bun: a stream may be quiet
      signal: signal ?? null,
      body: null,
    };
    if (body !== undefined && (isStreamed || REPEATS_WHOLE_BODIES)) {
      init.body = streamOf(body);
      init.duplex = "half";
    } else if (body !== undefined) {
      init.body = await bytesOf(body);
    }
    const response = universalClientResponseFromFetch(abortable(await fetch(url, init), signal));
    return { ...response, header: decodedHeader(response.header) };
  };
}

/** The headers of a request with this token, or without one. */
export function headersWith(authorization: string | undefined): Headers {
  return authorization === undefined ? new Headers() : new Headers({ authorization });
}

/** Removes the headers of a compressed body. `fetch` decompresses the body, but keeps these headers. */
function decodedHeader(header: Headers): Headers {
  const decoded = new Headers(header);
  decoded.delete("content-encoding");
  decoded.delete("content-length");
  return decoded;
}

export async function bytesOf(body: AsyncIterable<Uint8Array>): Promise<Uint8Array<ArrayBuffer>> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return chunks.length === 1 ? (chunks[0] as Uint8Array<ArrayBuffer>) : joinBytes(chunks);
}

/** A stream that reads the next chunk only when the reader has capacity. */
function streamOf(body: AsyncIterable<Uint8Array>): ReadableStream<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  return new ReadableStream(
    {
      async pull(controller) {
        const { done, value } = await chunks.next();
        if (done) controller.close();
        else controller.enqueue(value);
      },
      async cancel() {
        await chunks.return?.();
      },
    },
    { highWaterMark: 0 },
  );
}

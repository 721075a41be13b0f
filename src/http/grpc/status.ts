import type { Http2ServerResponse } from "node:http2";
import { setTrailerStatus } from "@connectrpc/connect/protocol-grpc";
import type { HedgerowError } from "../../errors.ts";
import { toConnectError } from "../../rpc/errors.ts";

/**
 * Sends a response that has only an error, unless the caller has disconnected. gRPC allows an error in headers that end
 * the stream, but headers from node:http2 do not end streams. So the error is in the trailers.
 */
export function refuseCall(response: Http2ServerResponse, error: HedgerowError): void {
  if (response.headersSent || response.destroyed) return;
  // Clients expect their own codec, even in a response without a message.
  const isJson = response.req.headers["content-type"]?.startsWith("application/grpc+json") === true;
  response.writeHead(200, { "content-type": `application/grpc${isJson ? "+json" : ""}` });
  endCall(response, new Headers(), error);
}

/** Ends a response with the handler's trailers and the status. */
export function endCall(
  response: Http2ServerResponse,
  trailer: Headers,
  error: HedgerowError | undefined,
): void {
  setTrailerStatus(trailer, error && toConnectError(error));
  // Connect escapes more characters than gRPC's protocol (PROTOCOL-HTTP2.md), which grpc-js does not decode.
  const message = error?.message.toWellFormed();
  if (message !== undefined) {
    trailer.set("grpc-message", message.replace(/[^\x20-\x24\x26-\x7e]+/g, encodeURIComponent));
  }
  response.addTrailers(Object.fromEntries(trailer));
  response.end();
}

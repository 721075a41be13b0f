import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from "../limits.ts";

/**
 * Maximum bytes of a request or reply of the client API. In JSON a byte of a value may need six bytes (`\u0000`), and
 * three bytes of a message need four.
 */
export const MAX_API_BYTES = 6 * MAX_VALUE_BYTES + 64 * 1024;

/** Maximum bytes of a request or reply if messages have this maximum size. At least MAX_API_BYTES. */
export function apiBytesFor(maxMessageBytes: number): number {
  return Math.max(MAX_API_BYTES, Math.ceil((maxMessageBytes * 4) / 3) + 64 * 1024);
}

/** Maximum body of a demo endpoint: a message, or a key, a space and a value. */
export function textBytesFor(maxMessageBytes: number): number {
  return Math.max(maxMessageBytes, MAX_KEY_BYTES + 1 + MAX_VALUE_BYTES);
}

/** Milliseconds for which a stopping node still serves. A busy client needs no more to leave its connections. */
export const DEFAULT_SHUTDOWN_DELAY_MS = 200;

/** Maximum bytes that the kernel queues for a client that does not read. */
export const MAX_SOCKET_BYTES = 64 * 1024;

/** Bytes that the server of each listener buffers for a request that is not read, as measured on Bun 1.5. */
export const SERVER_BUFFER_BYTES = { http: 1536 * 1024, grpc: 128 * 1024 } as const;

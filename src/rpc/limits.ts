import { MAX_MESSAGE_BYTES } from "../limits.ts";

/** Maximum bytes of an encoded request or reply: a user's largest message, and 64 KiB for the other fields. */
export const MAX_CALL_BYTES = MAX_MESSAGE_BYTES + 64 * 1024;

/** Allowed values for the largest message, in bytes. */
export const MESSAGE_LIMIT_RANGE = { min: 1024, max: 64 * 1024 * 1024 } as const;

/**
 * Maximum bytes of a client's request or reply between nodes: the largest message of any node, a batch before it, and
 * other fields. The client listener and the handler apply the limits of their own nodes.
 */
export const MAX_FORWARDED_BYTES = MESSAGE_LIMIT_RANGE.max + 2 * 1024 * 1024;

/** Maximum bytes of an encoded request or reply, if messages may have `maxMessageBytes`. */
export function callBytesFor(maxMessageBytes: number): number {
  return Math.max(MAX_CALL_BYTES, maxMessageBytes + 64 * 1024);
}

/** Timeout of a call in milliseconds, if its caller gives none. */
export const DEFAULT_TIMEOUT_MS = 10_000;
/** Maximum timeout of a call in milliseconds. */
export const MAX_TIMEOUT_MS = 3_600_000;
/** Maximum timeout of a stream in milliseconds, which is the longest time of a timer. */
export const MAX_STREAM_TIMEOUT_MS = 2 ** 31 - 1;
/** Maximum milliseconds for which a node lets `WriteStream` and `ReadStream` wait. */
export const STREAM_WAIT_MS = 2_000;

/** The least that the log's clock advances in a millisecond of another machine's monotonic clock. */
export const SLOWEST_RATE = 0.95;

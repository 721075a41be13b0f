import type { DescMethodUnary } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { MAX_MESSAGE_BYTES } from "../../limits.ts";

/** Limits for streams between nodes. Each has its own error. */
export interface StreamLimits {
  /** Maximum bytes of one message. A larger one ends its stream with `too_large`. Default 4 MiB. */
  readonly maxMessageBytes: number;
  /** Maximum open streams of each kind from one node to another. More are rejected with `overloaded`. Default 4,096. */
  readonly maxStreams: number;
  /**
   * Maximum unread bytes of all streams from one other node. The streams share this memory, and a writer waits while
   * its share is full. Default 8 MiB, twice the data of a 1 GB/s link in 4 ms.
   *
   * Each writer may once exceed its share with one large message. A stream ends with `overloaded` if all unread data
   * then exceeds 32 times this limit, and the first credits of all streams.
   */
  readonly maxBufferedBytes: number;
}

export const DEFAULT_STREAM_LIMITS: StreamLimits = {
  maxMessageBytes: MAX_MESSAGE_BYTES,
  maxStreams: 4_096,
  maxBufferedBytes: 8 * 1024 * 1024,
};

/** Cost of a message besides its bytes. Otherwise the number of empty messages would have no limit. */
export const MESSAGE_COST_BYTES = 64;
/** Bytes that each side may send before it receives credit. Both sides must use the same number. */
export const FIRST_CREDIT_BYTES = 8 * 1024;
/** Maximum credit of one stream. At 1 GB/s it lasts 4 ms, which is longer than a round trip in a data center. */
const MAX_WINDOW_BYTES = 4 * 1024 * 1024;

/** Credit of one stream, if `streams` share the limit. */
export function windowBytes(limits: StreamLimits, streams: number): number {
  const share = limits.maxBufferedBytes / Math.max(1, streams);
  return Math.floor(Math.min(MAX_WINDOW_BYTES, Math.max(FIRST_CREDIT_BYTES, share)));
}

/** Factor by which large messages may exceed the shares of all streams. */
const OVER_SHARE = 32;

/** Maximum unread bytes of all streams, regardless of the other side's behavior. */
export function maxWaitingBytes({ maxBufferedBytes, maxStreams }: StreamLimits): number {
  return Math.max(OVER_SHARE * maxBufferedBytes, maxStreams * FIRST_CREDIT_BYTES);
}

/** Maximum bytes of one envelope. A message over this node's own limit only fails its stream. */
export const MAX_ENVELOPE_BYTES = 65 * 1024 * 1024;
/** Maximum unsent bytes of a link. Above this streams and calls wait. This is enough to fill the next writes. */
export const MAX_UNSENT_BYTES = 256 * 1024;
/** Maximum unread responses to the other side. Stops a peer that opens streams and never reads. */
export const MAX_UNREAD_BYTES = 16 * 1024 * 1024;
/** Size from which an envelope is closed. */
export const ENVELOPE_BYTES = 64 * 1024;

/** Interval of the heartbeats of both sides, in milliseconds. */
export const HEARTBEAT_MS = 250;
/**
 * Heartbeat intervals without any data after which the connection counts as broken: 1.5 to 1.75 s. This counts
 * intervals instead of time, since a node that was suspended itself has only missed one.
 */
export const MISSED_HEARTBEATS = 6;
/** Maximum milliseconds for which the heartbeats of a link pause. Proxies often close a connection after 60 s of silence. */
export const MAX_PAUSE_MS = 30_000;
/** Milliseconds until the server's first heartbeat, which shows a caller with a short timeout that the link works. */
export const FIRST_HEARTBEAT_MS = 50;
/** Milliseconds without a byte from the other node after which an abandoned call retires its connection. */
export const SILENCE_MS = 100;
/** Heartbeat intervals without a stream after which the client closes a link that has only streams. */
export const IDLE_HEARTBEATS = 20;
/** Milliseconds after which a client closes an idle connection. Servers wait twice as long. */
export const IDLE_MS = 60_000;

/** Larger requests and replies are sent in parts. Such requests use the bulk link. */
export const SMALL_CALL_BYTES = 64 * 1024;
/** Maximum calls on one link. With the default options, the limits of a node's parts apply first. */
export const MAX_CALLS = 16_384;

/** Maximum bytes of the requests on one link, and of its unread replies. Each kind of call runs up to 64 MiB. */
export function maxPendingBytes(maxCallBytes: number): number {
  return Math.max(256 * 1024 * 1024, 4 * maxCallBytes);
}

/**
 * The error of a call that a full connection cannot carry: `unavailable`, as gRPC's for a refused stream. `overloaded`
 * would mean that the other node has too much work, and a follower would wait instead of committing its writes by
 * itself.
 */
export function tooManyCallsError(method: DescMethodUnary): HedgerowError {
  const message = `${method.name}: too many calls wait for the peer: try again later`;
  return new HedgerowError("unavailable", message);
}

import type { CallOptions } from "../runtime/runtime.ts";

/** Text is sent as UTF-8. */
export type Bytes = Uint8Array | string;

/** Handles one message and returns the reply, at most 4 MiB. */
export type MessageHandler = (
  data: Uint8Array,
  context: MessageContext,
) => Bytes | undefined | Promise<Bytes | undefined>;

export interface MessageContext {
  /** Aborts when the sender stops waiting, and when the node stops. */
  readonly signal: AbortSignal;
  /** Milliseconds until the sender's timeout. */
  readonly timeoutMs: number;
  /** Id of the message. All attempts of `sendToLeader` and all members of a broadcast see the same id. */
  readonly id: string;
  /**
   * Number of the attempt, starting at 1. If it is greater, a handler on this or another node may have seen the message
   * before.
   */
  readonly attempt: number;
  /** Address of the sending node. */
  readonly from: string;
}

export interface SendToLeaderOptions extends CallOptions {
  /**
   * Maximum retries after attempts that may have delivered the message. A negative number retries until the timeout.
   * Default 10.
   */
  readonly retries?: number | undefined;
}

export interface BroadcastOptions extends CallOptions {
  readonly skipSelf?: boolean | undefined;
  /** Addresses of the receivers. Unknown addresses are ignored. Default: all members. */
  readonly onlySendTo?: readonly string[] | undefined;
}

export type BroadcastReply =
  | { readonly node: string; readonly data: Uint8Array }
  | { readonly node: string; readonly error: Error };

/** Messages of at most 4 MiB each. Do not reuse a buffer before the next message is requested. */
export type StreamInput = AsyncIterable<Bytes> | Iterable<Bytes>;

export interface StreamOptions extends CallOptions {
  /** Data for the handler, at most 16 KiB. The node adds an `id` if there is none. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

export interface StreamBroadcastOptions extends StreamOptions, BroadcastOptions {}

/**
 * Handles one stream. `messages` ends when the caller has sent all messages, and throws when the stream fails. The
 * handler returns its replies as an async iterable, as an async generator does. An error of the handler fails only
 * this stream.
 */
export type StreamHandler<Context = StreamContext> = (
  messages: AsyncIterableIterator<Uint8Array>,
  context: Context,
) => StreamInput | undefined | Promise<StreamInput | undefined>;

export interface StreamContext {
  /** The `id` of the metadata. */
  readonly id: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** Address of the node that opened the stream. */
  readonly from: string;
  /** Aborts when the stream has ended, for any reason. */
  readonly signal: AbortSignal;
}

/** Options of `sendToOwner`, and of an actor's calls. */
export interface SendToOwnerOptions extends CallOptions {
  /**
   * Calls of one key with this id take effect once, and all get the first reply or rejection. The same id with another
   * message is a `conflict`. At most 256 bytes. Needs a key with a state. An id that is
   * given as undefined is refused. A rejection is final for its id: to try again after one, use a new id.
   */
  readonly id?: string;
  /** How long the id is remembered: a text such as "7d", or milliseconds. Default: a day. */
  readonly idTtl?: string | number | undefined;
}

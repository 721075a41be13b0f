import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import type { StreamPools } from "../concurrency/bulk-pool.ts";
import type { HedgerowError } from "../errors.ts";
import type { TraceHeaders } from "../observe/trace-context.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { ReplyReservation } from "./unsent-replies.ts";

/** `host:port` of a node's peer listener. */
export type Address = string;

export interface PeerCallOptions extends CallOptions {
  /** Name of the user's call in errors, as in "send". Default: the method's name. */
  readonly what?: string | undefined;
  /** Milliseconds by which the other node's timeout of a unary call is shorter, so its error arrives in time. Default 0. */
  readonly marginMs?: number | undefined;
}

/**
 * The interface to other nodes. peers/ implements it with Connect, the simulation in memory. Throws the other node's
 * HedgerowError, or `unavailable` (not executed), `outcome_unknown` (the connection broke during the call), `timeout`
 * or `canceled`.
 */
export interface Peers {
  unary<I extends DescMessage, O extends DescMessage>(
    to: Address,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options?: PeerCallOptions,
  ): Promise<MessageShape<O>>;
  /**
   * Opens a stream. Resolves with the replies when the other node accepts the stream, and reads `input` only after
   * that. `timeoutMs` only limits the opening (default 10 s). `signal` can end the stream at any time, as does ending
   * the iteration of the replies. Both directions have back-pressure. If the stream fails, the reader first gets the
   * earlier replies, then the error.
   */
  stream<H extends DescMessage>(
    to: Address,
    kind: StreamKind<H>,
    opening: MessageInitShape<H>,
    input: PeerStreamInput,
    options?: StreamCallOptions,
  ): Promise<Received>;
  /**
   * Forgets an address that no member has any more. Waiting calls fail with `unavailable`, and streams end. Calls in
   * progress continue until their reply or deadline. A later call opens a new connection.
   */
  forget(address: Address): void;
  /** Time of the last successful reply from the address, by the clock's `now`. */
  lastReplyAt?(address: Address): number | undefined;
  /** Milliseconds by which responses may seem late since this node itself is slow: 1 to 3 s, or 0 if it is not. */
  lagGraceMs?(): number;
  /** Whether the node at the address has recently replied for another cluster. */
  isForeign?(address: Address): boolean;
  /** Whether calls also reach nodes of Go's hedge, and permits of these nodes are renewed. Default false. */
  readonly speaksHedge?: boolean;
}

/** Data about the call that a handler serves. */
export interface ServedCall {
  /** Remaining milliseconds of the caller's timeout. */
  readonly timeoutMs: number;
  /** Aborts when the caller leaves. */
  readonly signal?: AbortSignal | undefined;
  /** W3C trace context of the caller, if there is one. */
  readonly trace?: TraceHeaders | undefined;
  /** Headers of the request. Absent for a node's calls to itself. */
  readonly headers?: Headers | undefined;
  /** IP address of the connection's other end. Absent like `headers`. */
  readonly remoteAddress?: string | undefined;
  /** Reserves memory for the reply. Only for clients' calls. */
  readonly reply?: ReplyReservation | undefined;
  /** Maximum milliseconds to wait for that memory. Default: nine tenths of `timeoutMs`. */
  readonly reserveWithinMs?: number | undefined;
  /** Stops counting the request's memory, for a handler that counts or frees it. Only for clients' calls in Connect. */
  readonly releaseRequest?: (() => void) | undefined;
}

export type PeerHandler<I extends DescMessage, O extends DescMessage> = (
  request: MessageShape<I>,
  call: ServedCall,
) => Promise<MessageInitShape<O>>;

/** Serves one method. `serve` creates it and checks the handler's types. */
export interface PeerRoute {
  readonly method: DescMethodUnary;
  readonly handle: (request: unknown, call: ServedCall) => Promise<unknown>;
  /** Responds to a call in Connect whose request the node has dropped for lack of memory. Default: `overloaded`. */
  readonly handleDropped?: ((call: ServedCall) => Promise<unknown>) | undefined;
}

export function serve<I extends DescMessage, O extends DescMessage>(
  method: DescMethodUnary<I, O>,
  handler: PeerHandler<I, O>,
): PeerRoute {
  return { method, handle: handler as PeerRoute["handle"] };
}

/** The purpose of a stream between nodes, and the type of its opening message. All later messages are bytes. */
export interface StreamKind<H extends DescMessage = DescMessage> {
  readonly name: string;
  readonly opening: H;
  /**
   * Whether the stream carries bytes instead of messages. The bytes arrive in order, but in other pieces, so large
   * messages need not be assembled. Each message is limited to 4 MiB, regardless of the nodes' settings. Default false:
   * each message arrives as it was sent.
   */
  readonly isBytes?: boolean;
  /** Whether the streams do not count against `maxStreams`, since their number has another limit. Default false. */
  readonly isExempt?: boolean;
  /** Whether each message is limited to 4 MiB, regardless of the nodes' settings. Default false, except with `isBytes`. */
  readonly hasFixedLimit?: boolean;
}

export interface StreamCallOptions extends CallOptions {
  /** Called once at the end of an opened stream. `error` is the reason for a failure, or null. */
  readonly onEnd?: ((error: HedgerowError | null) => void) | undefined;
  /**
   * Returns the milliseconds for which the link's heartbeats may pause. A silent peer then ends the stream that much
   * later. Called before each pause. Default: no pause.
   */
  readonly allowedPauseMs?: (() => number) | undefined;
  /** Called when the input yields a message after the stream's end, which drops it. */
  readonly onLateMessage?: (() => void) | undefined;
  /** Called when a reader at either end begins or ceases to wait for a message for which its node lacks the memory. */
  readonly onMemoryWait?: ((isWaiting: boolean) => void) | undefined;
  /** Limits the memory of this end. Default: only the link's limits. */
  readonly pools?: StreamPools | undefined;
}

/**
 * Text is sent as UTF-8. Large messages are sent without a copy. The source may change their bytes only after it is
 * asked for the next message, or is closed (`return`).
 */
export type PeerStreamInput = AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>;

export type Replies = AsyncIterableIterator<Uint8Array, undefined, undefined>;

/** Received messages. */
export interface Received extends Replies {
  /**
   * Reads to the end, and calls `take` with each message as soon as it arrives. The message's memory is reused after
   * `take` returns. Throws the stream's error. If `take` throws, the stream is canceled.
   */
  each(take: (message: Uint8Array) => void): Promise<void>;
  /**
   * Reports each message that waits for `next`, also an earlier one: when it arrives, and when it is read. From now on
   * a waiting message is a copy, and so holds only its own bytes.
   */
  observeUnread(observer: (message: Uint8Array, isUnread: boolean) => void): void;
}

/** Data about the stream that a handler serves. */
export interface ServedStream {
  /** Aborts at the end of the stream, for any reason. */
  readonly signal: AbortSignal;
  /** Ends both directions. Does nothing after the end of the stream. */
  fail(error: HedgerowError): void;
  /** W3C trace context of the other side, if there is one. */
  readonly trace?: TraceHeaders | undefined;
}

/**
 * Accepts a stream by returning its replies, or rejects it with a HedgerowError. The input ends when the other side has
 * sent all messages. It throws if the stream fails.
 */
export type PeerStreamHandler<H extends DescMessage> = (
  opening: MessageShape<H>,
  input: Received,
  stream: ServedStream,
) => PeerStreamInput | Promise<PeerStreamInput>;

export interface StreamRules {
  /** Called before each message is read or sent. Throws if streams of this kind must end. */
  readonly check?: () => void;
  /** Converts an error of the replies for the other side. Default: HedgerowErrors stay, others become `internal`. */
  readonly failure?: (error: unknown) => HedgerowError;
  /** Called when the replies yield a message after the stream's end, which drops it. */
  readonly onLateMessage?: (() => void) | undefined;
  /** Limits the memory of this end. Default: only the link's limits. */
  readonly pools?: StreamPools | undefined;
}

/** Serves streams of one kind. `serveStream` creates it and checks the handler's types. */
export interface StreamRoute extends StreamRules {
  readonly kind: StreamKind;
  readonly handle: PeerStreamHandler<DescMessage>;
}

export function serveStream<H extends DescMessage>(
  kind: StreamKind<H>,
  handler: PeerStreamHandler<H>,
  rules: StreamRules = {},
): StreamRoute {
  return {
    ...rules,
    kind,
    handle: (opening, ...rest) => handler(opening as MessageShape<H>, ...rest),
  };
}

import type {
  DescMessage,
  DescMethodStreaming,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { mayRepeat } from "./retry-rules.ts";

/** Pause before the next stream, in milliseconds. A stream may respond at once, and break right after that. */
const REOPEN_PAUSE_MS = 50;

/** A stream that another stream can continue. */
export interface Resumable<I extends DescMessage, O extends DescMessage> {
  readonly method: DescMethodStreaming<I, O>;
  /** Creates the request of each stream, with the position at that time. */
  request(): MessageInitShape<I>;
  /** The failure that a response reveals, if another node may do better. */
  failureIn?(response: MessageShape<O>): HedgerowError | null;
  /** Time by the client's clock at which all streams end. */
  readonly deadline: number;
  /** Whether a node has responded to an earlier call of this watch. Default false. */
  readonly isEstablished?: boolean;
}

/** Yields the responses of a stream. If it breaks off or falls silent, the next node continues it. */
export function resumedStream<I extends DescMessage, O extends DescMessage>(
  calls: Calls,
  clock: Clock,
  stream: Resumable<I, O>,
  options: CallOptions,
): AsyncGenerator<MessageShape<O>, void, undefined> {
  const state = { isEstablished: stream.isEstablished ?? false };
  return reopenedWhenRefused(clock, () => streamAcrossNodes(calls, clock, stream, state, options));
}

/** Sets `state.isEstablished` at the first response. */
async function* streamAcrossNodes<I extends DescMessage, O extends DescMessage>(
  calls: Calls,
  clock: Clock,
  { method, request, failureIn, deadline }: Resumable<I, O>,
  state: { isEstablished: boolean },
  options: CallOptions,
): AsyncGenerator<MessageShape<O>, void, undefined> {
  // Once a node has responded, retries are unlimited, so the watch outlasts any outage.
  for (let retries = state.isEstablished ? Infinity : undefined; ; retries = Infinity) {
    const call = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
    const responses = calls.stream(method, [request()], call, retries);
    let hasResponded = false;
    try {
      for await (const response of responses) {
        hasResponded = true;
        state.isEstablished = true;
        yield response;
        const failure = failureIn?.(response);
        if (failure) await responses.throw(failure); // the stream leaves its node, and throws the failure
      }
      return;
    } catch (error) {
      // A stream that ends without a response has used up its retries.
      if (!hasResponded || !mayRepeat(HedgerowError.from(error), "read")) throw error;
      if (clock.now() >= deadline) throw error;
    }
    await sleep(clock, REOPEN_PAUSE_MS, options.signal).catch(() => {}); // the next stream reports an abort
  }
}

/** Maximum streams in a row that open after `unauthenticated`. A quiet stream may be valid, and yet have no response. */
const MAX_REOPENINGS = 3;
/** Pause before each of these streams, in milliseconds. The program may be reading its new token. */
const REFUSED_PAUSE_MS = 50;

/**
 * Yields the responses of a stream, and of another if it ends with `unauthenticated`: a node ends the streams of a token
 * that was replaced, and each new stream asks for the current token.
 */
export async function* reopenedWhenRefused<T>(
  clock: Clock,
  open: () => AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  for (let refusals = 0; ; refusals++) {
    try {
      for await (const response of open()) {
        refusals = 0;
        yield response;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error, "unauthenticated") || refusals >= MAX_REOPENINGS) throw error;
    }
    await sleep(clock, REFUSED_PAUSE_MS);
  }
}

import type {
  DescMessage,
  DescMethodStreaming,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { asOutage } from "../../rpc/proxy-error.ts";
import { sleep } from "../../runtime/operation.ts";
import { backoffMs, type Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { mayRepeat } from "./retry-rules.ts";
import type { OpenedWatch } from "./watch-opener.ts";
import type { WatchCallOptions } from "./watch-stream.ts";

/**
 * Pauses before the next stream, in milliseconds. They double while streams respond, and break within the longest pause,
 * since each start may cost the node a snapshot.
 */
const REOPEN_PAUSE_MS = { first: 50, longest: 1_000 };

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
  /** Timeout in milliseconds of the first response, before which the stream fails like a read. Default: a number of retries. */
  readonly firstResponseMs?: number | undefined;
  /** Called with the error of an attempt that has no response. */
  onFailedAttempt?(error: HedgerowError): void;
  /** The failure that a stream's regular end stands for, once a node has responded. Default: the watch ends. */
  endError?(): HedgerowError;
}

/**
 * Yields the responses of a stream. If it breaks off or falls silent, the next node continues it. After
 * `unauthenticated` it opens again, as in `reopenedWhenRefused`. Other watches may share a response.
 */
export async function* resumedStream<I extends DescMessage, O extends DescMessage>(
  calls: Calls,
  clock: Clock,
  watch: Resumable<I, O>,
  options: WatchCallOptions,
): AsyncGenerator<MessageShape<O>, void, undefined> {
  const { method, request, failureIn, deadline, firstResponseMs } = watch;
  let { isEstablished = false } = watch;
  const attemptError = (thrown: HedgerowError) => {
    const error = isEstablished ? asOutage(thrown) : thrown;
    watch.onFailedAttempt?.(error);
    return error;
  };
  const { first, longest } = REOPEN_PAUSE_MS;
  let refusals = 0;
  let breaks = 0;
  /** The address of a stream that the client itself has ended. */
  let url: string | undefined;
  for (;;) {
    let opened: OpenedWatch<MessageShape<O>> | null = null;
    let pauseMs = 0;
    let respondedAt = 0;
    try {
      const call = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
      // Once a node has responded, retries are unlimited, so the watch outlasts any outage.
      const retries = isEstablished ? Infinity : undefined;
      const timeoutMs = isEstablished ? undefined : firstResponseMs;
      const rules = { retries, timeoutMs, url, attemptError };
      opened = await calls.watches.open(method, request(), call, rules);
      respondedAt = clock.now();
      const { stream } = opened;
      options.onHeader?.(stream.header);
      options.onStream?.(stream);
      for (let response = opened.first; response !== "reopen"; response = await stream.next()) {
        if (response === "ended" && isEstablished && watch.endError) throw watch.endError();
        if (response === "ended") return;
        isEstablished = true;
        refusals = 0;
        yield response;
        const failure = failureIn?.(response);
        if (!failure) continue;
        stream.avoidFeed?.();
        throw failure;
      }
      url = opened.url;
    } catch (thrown) {
      url = undefined;
      const error = opened
        ? calls.watches.handleFailure(opened, thrown)
        : HedgerowError.from(thrown);
      const isLikeRead = !isEstablished && firstResponseMs !== undefined;
      if (opened !== null && clock.now() - respondedAt >= longest) breaks = 0;
      // A stream that ends without a response has used up its retries.
      if (opened !== null && mayRepeat(error, "read") && clock.now() < deadline)
        pauseMs = Math.max(first, backoffMs(calls.runtime.random, breaks++, first, longest));
      else if (error.code === "unauthenticated" && !isLikeRead && refusals++ < MAX_REOPENINGS)
        pauseMs = REFUSED_PAUSE_MS;
      else throw error;
    } finally {
      opened?.stream.close();
    }
    if (pauseMs > 0) await sleep(clock, pauseMs, options.signal).catch(() => {}); // the next stream reports an abort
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

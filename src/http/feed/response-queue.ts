import type { MessageInitShape } from "@bufbuild/protobuf";
import type { WatchFeedResponseSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { HEARTBEAT_MS } from "./heartbeats.ts";
import { throwIfEnded } from "../stream-terminator.ts";

export type FeedResponse = MessageInitShape<typeof WatchFeedResponseSchema>;

/** A part of a feed that has a response to send. */
export interface ResponseSource {
  /** Returns the response, which is sent next. A source with further responses enters the queue again. */
  takeResponse(): FeedResponse;
}

/** Responses that precede all others. */
export interface NoticeSource {
  /** Returns null if there is none. */
  takeNotice(): FeedResponse | null;
}

type Step = IteratorResult<FeedResponse, undefined>;

const DONE: Step = { done: true, value: undefined };
const HEARTBEAT: Step = { done: false, value: {} };

/**
 * The responses of a feed, with a heartbeat after each idle interval. It queues their sources, each at most once, so a busy
 * item delays the others by one response. The reader awaits each `next` before the following one.
 *
 * Written by hand: a response that is ready must come as a resolved promise, or it would get a write of its own.
 */
export class ResponseQueue implements AsyncIterableIterator<FeedResponse, undefined, undefined> {
  readonly #sources = new Set<ResponseSource>();
  /** Stays at the first source. A new iterator would skip the entry of each taken source again. */
  #order: Iterator<ResponseSource> | null = null;
  #last: ResponseSource | null = null;
  #reader: PromiseWithResolvers<Step> | null = null;
  #isWaking = false;
  /** Throws the error with which the responses end, if there is one. null until `end`. */
  #finish: (() => void) | null = null;
  /** A response only moves this time. The timer finds that out when it fires. */
  #heartbeatAt = 0;
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly notices: NoticeSource | null = null,
  ) {}

  /** The source at the end of the queue; null if that is not known. */
  get last(): ResponseSource | null {
    return this.#last;
  }

  /** Whether the reader has taken all responses, and takes the next at once. */
  get isAwaited(): boolean {
    return this.#reader !== null;
  }

  /** A source that is queued already keeps its position. */
  add(source: ResponseSource): void {
    if (this.#sources.has(source)) return;
    this.#sources.add(source);
    this.#last = source;
    this.wake();
  }

  delete(source: ResponseSource): void {
    if (!this.#sources.delete(source)) return;
    if (this.#last === source) this.#last = null;
    this.#order = null; // an iterator that does not move keeps the set's old tables in memory
  }

  /** Lets the reader take a response, after the microtasks that are due: those of watchers with an equal response. */
  wake(): void {
    if (this.#reader === null || this.#isWaking) return;
    this.#isWaking = true;
    queueMicrotask(this.#serveReader);
  }

  /** Ends the responses after those in the queue: with the error, or as `throwIfEnded` does for the signal. */
  end(cause: AbortSignal | Error): void {
    this.#finish ??= () => {
      if (cause instanceof Error) throw cause;
      throwIfEnded(cause);
    };
    this.#timer?.cancel();
    this.wake();
  }

  next(): Promise<Step> {
    try {
      const step = this.#take();
      if (step !== null) return Promise.resolve(step);
    } catch (error) {
      return Promise.reject(error as Error);
    }
    this.#heartbeatAt = this.clock.now() + HEARTBEAT_MS;
    this.#timer ??= this.clock.schedule(HEARTBEAT_MS, this.#sendHeartbeatIfDue);
    this.#reader = Promise.withResolvers();
    return this.#reader.promise;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns null if the reader must wait. Throws the error with which the responses end. */
  #take(): Step | null {
    const value = this.notices?.takeNotice() ?? this.#takeSource()?.takeResponse();
    if (value !== undefined) return { done: false, value };
    if (this.#finish === null) return null;
    this.#finish();
    return DONE;
  }

  #takeSource(): ResponseSource | null {
    if (this.#sources.size === 0) return null;
    this.#order ??= this.#sources.values();
    const source = this.#order.next().value as ResponseSource;
    this.#sources.delete(source);
    if (this.#last === source) this.#last = null;
    return source;
  }

  readonly #serveReader = (): void => {
    this.#isWaking = false;
    const reader = this.#reader;
    if (reader === null) return;
    this.#reader = null;
    try {
      const step = this.#take();
      if (step === null) this.#reader = reader;
      else reader.resolve(step);
    } catch (error) {
      reader.reject(error);
    }
  };

  readonly #sendHeartbeatIfDue = (): void => {
    const leftMs = this.#heartbeatAt - this.clock.now();
    this.#timer = leftMs >= 1 ? this.clock.schedule(leftMs, this.#sendHeartbeatIfDue) : null;
    if (this.#timer !== null) return;
    this.#reader?.resolve(HEARTBEAT);
    this.#reader = null;
  };
}

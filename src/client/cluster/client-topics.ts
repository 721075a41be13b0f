import { checkLoopStart } from "../../api/checks/topics.ts";
import type { Subscription, TopicMessage } from "../../api/topics.ts";
import { errorFields, HedgerowError, messageOf } from "../../errors.ts";
import type { SubscribeResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { CallOptions, Clock } from "../../runtime/runtime.ts";
import type { Calls } from "../transport/calls.ts";
import { isBareTimeout, withFix } from "../transport/connection.ts";
import { SILENT_STREAM_FIX } from "../transport/idle-timeout.ts";
import { subscribe } from "../transport/subscribe.ts";

export interface ClientTopicsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly calls: Calls;
  /** Default timeout of a confirmation in milliseconds. A longer outage gets a warning. */
  readonly timeoutMs: number;
}

/** The library's subscriptions, as streams of the client API. The caller has checked all arguments. */
export class ClientTopics {
  readonly #calls: Calls;
  /** The refusal and the outage that were logged since a subscription was last confirmed. So many subscriptions share one warning. */
  readonly #logged = new Set<string>();

  constructor(private readonly options: ClientTopicsOptions) {
    this.#calls = options.calls.with({ onRetry: (error) => this.#logRefusal(error) });
  }

  /** `ended` fails the subscription with its reason. */
  async subscribe(
    topic: string,
    options: CallOptions = {},
    ended?: AbortSignal,
  ): Promise<Subscription> {
    ended?.throwIfAborted();
    const { signal, timeoutMs = this.options.timeoutMs } = options;
    const subscription = new ClientSubscription(signal, ended, (closed) => {
      const call = { signal: closed, onHeader: () => this.#logged.clear() };
      const onOutage = (error: HedgerowError, ms: number) => this.#logOutage(error, ms);
      return subscribe(this.#calls, this.options.clock, { topic }, call, timeoutMs, onOutage);
    });
    await subscription.awaitConfirmation();
    return subscription;
  }

  #logOutage(error: HedgerowError, outageMs: number): void {
    if (outageMs < this.options.timeoutMs || this.#logged.has("outage")) return;
    this.#logged.add("outage");
    const message = "subscriptions have no node, and miss messages: trying again";
    this.options.logger.warn(message, errorFields(error));
  }

  #logRefusal(error: HedgerowError): void {
    if (error.code !== "overloaded" || this.#logged.has(error.code)) return;
    this.#logged.add(error.code);
    const message = "a node has refused a subscription: trying again";
    this.options.logger.warn(message, errorFields(error));
  }
}

const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined };
const NO_DATA: readonly Uint8Array[] = [];

/** The messages of a subscription's responses, one by one. A generator would cost three promises for each. */
class ClientSubscription implements Subscription, AsyncIterator<TopicMessage, undefined> {
  readonly #closed = new AbortController();
  readonly #unfollows: ((() => void) | undefined)[];
  readonly #responses: AsyncGenerator<SubscribeResponse, void, undefined>;
  #state: "open" | "closed" = "open";
  /** The rest of the last response: its gap, and its messages from `#taken` on. */
  #hasGap = false;
  #data = NO_DATA;
  #taken = 0;
  /** The read of the next response, which concurrent calls of `next` share. */
  #reading: Promise<void> | null = null;

  /** `open` gets a signal that aborts when the subscription closes. */
  constructor(
    private readonly signal: AbortSignal | undefined,
    ended: AbortSignal | undefined,
    open: (closed: AbortSignal) => AsyncGenerator<SubscribeResponse, void, undefined>,
  ) {
    this.#responses = open(this.#closed.signal);
    this.#unfollows = [
      signal && onAbort(signal, () => this.#end(signal.reason)),
      // The subscription stays open, so its read throws.
      ended && onAbort(ended, () => this.#closed.abort(ended.reason)),
    ];
    if (signal?.aborted) this.#closed.abort(signal.reason);
  }

  /** Throws the errors of a read. */
  async awaitConfirmation(): Promise<void> {
    try {
      this.#keep(await this.#responses.next());
    } catch (error) {
      this.#end();
      if (!isBareTimeout(error)) throw error;
      const message = `${messageOf(error)}: ${SILENT_STREAM_FIX}`;
      throw new HedgerowError("timeout", message, { cause: error });
    }
  }

  [Symbol.asyncIterator](): this {
    checkLoopStart(this.#state === "closed", this.signal);
    return this;
  }

  async next(): Promise<IteratorResult<TopicMessage, undefined>> {
    while (this.#state === "open") {
      if (this.#hasGap) {
        this.#hasGap = false;
        return { done: false, value: { gap: true, data: new Uint8Array() } };
      }
      const shared = this.#data[this.#taken];
      if (shared !== undefined) {
        this.#taken++;
        return { done: false, value: { gap: false, data: new Uint8Array(shared) } };
      }
      this.#reading ??= this.#read();
      await this.#reading;
    }
    return DONE;
  }

  async return(): Promise<IteratorReturnResult<undefined>> {
    this.#end();
    return DONE;
  }

  async close(): Promise<void> {
    this.#end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #read(): Promise<void> {
    this.#data = NO_DATA;
    try {
      this.#keep(await this.#responses.next());
    } catch (error) {
      if (this.#state === "closed") return;
      this.#end();
      throw withFix(error);
    } finally {
      this.#reading = null;
    }
  }

  #keep({ done, value }: IteratorResult<SubscribeResponse, void>): void {
    if (done) this.#end();
    if (done || this.#state === "closed") return;
    this.#hasGap = value.gap;
    this.#data = value.data;
    this.#taken = 0;
  }

  /** The abort ends the stream, even if no loop reads it. */
  #end(reason?: unknown): void {
    this.#state = "closed";
    this.#data = NO_DATA;
    for (const unfollow of this.#unfollows) unfollow?.();
    this.#closed.abort(reason);
  }
}

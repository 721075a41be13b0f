import { checkLoopStart } from "../api/checks/topics.ts";
import type { Subscription, TopicMessage } from "../api/topics.ts";
import { HedgerowError } from "../errors.ts";
import { onAbort } from "../runtime/abort.ts";
import { queuedBytes, type TopicDelivery, type TopicListener } from "./subscribers.ts";
import type { TopicStats } from "./topic-stats.ts";

/** Maximum unread bytes of a library's subscription: one ring, as in the clients. */
export const MAX_UNREAD_TOPIC_BYTES = 4 * 1024 * 1024;

/** See Topics. */
export interface TopicSource {
  readonly stats: TopicStats;
  subscribe(topic: string, listener: TopicListener): () => void;
}

interface SubscriptionEnds {
  /** Ends the loop without an error. */
  readonly signal: AbortSignal | undefined;
  /** Ends the loop with `stopped`, after the unread messages. */
  readonly shutdown: AbortSignal;
}

type Result = IteratorResult<TopicMessage, undefined>;

/** A subscription of the library. If its loop is too slow, a gap replaces all unread messages. */
export class BufferedSubscription implements Subscription {
  readonly #confirmed = Promise.withResolvers<void>();
  readonly #signal: AbortSignal | undefined;
  readonly #detachments: (() => void)[];
  /** Calls of `next` that wait. There are none while `#unread` has an element. */
  readonly #readers: ((result: Result | Promise<Result>) => void)[] = [];
  #unread: TopicMessage[] = [];
  #unreadBytes = 0;
  #state: "open" | "node-stopped" | "closed" = "open";

  constructor(
    private readonly source: TopicSource,
    topic: string,
    { signal, shutdown }: SubscriptionEnds,
  ) {
    this.#signal = signal;
    this.#detachments = [
      source.subscribe(topic, (delivery) => this.#receive(delivery)),
      onAbort(shutdown, () => this.#end("node-stopped")),
    ];
    if (signal !== undefined) this.#detachments.push(onAbort(signal, () => void this.close()));
  }

  get confirmed(): Promise<void> {
    return this.#confirmed.promise;
  }

  async close(): Promise<void> {
    this.#dropUnread();
    this.#end("closed");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncIterator<TopicMessage, undefined> {
    checkLoopStart(this.#state === "closed", this.#signal);
    return {
      next: () => this.#next(),
      return: async () => {
        await this.close();
        return { done: true, value: undefined };
      },
    };
  }

  #next(): Promise<Result> {
    const value = this.#unread.shift();
    if (value !== undefined) {
      this.#unreadBytes -= queuedBytes(value.data);
      return Promise.resolve({ done: false, value });
    }
    if (this.#state === "open") return new Promise((resolve) => void this.#readers.push(resolve));
    if (this.#state === "closed") return Promise.resolve({ done: true, value: undefined });
    this.#state = "closed";
    return Promise.reject(new HedgerowError("stopped", "subscribe: the node is stopping"));
  }

  #receive({ gap, data }: TopicDelivery): void {
    if (gap) this.#addGap();
    else if (data.length === 0) this.#confirmed.resolve();
    for (const bytes of data) {
      if (this.#unreadBytes + queuedBytes(bytes) > MAX_UNREAD_TOPIC_BYTES) {
        this.source.stats.gaps.slow_subscriber++;
        this.#dropUnread();
        this.#addGap();
      }
      this.#add({ gap: false, data: new Uint8Array(bytes) });
    }
  }

  #addGap(): void {
    if (this.#unread.at(-1)?.gap !== true) this.#add({ gap: true, data: new Uint8Array() });
  }

  #add(value: TopicMessage): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader({ done: false, value });
      return;
    }
    this.#unread.push(value);
    this.#unreadBytes += queuedBytes(value.data);
  }

  #dropUnread(): void {
    this.#unread = [];
    this.#unreadBytes = 0;
  }

  #end(state: "node-stopped" | "closed"): void {
    this.#state = state;
    for (const detach of this.#detachments.splice(0)) detach();
    for (const reader of this.#readers.splice(0)) reader(this.#next());
  }
}

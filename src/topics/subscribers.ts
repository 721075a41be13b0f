import type { PublishedMessage } from "./ring-wire.ts";
import type { GapCause, TopicStats } from "./topic-stats.ts";

/** One step of a subscription. All listeners of a topic get the same object, and must not change it. */
export interface TopicDelivery {
  /** Whether earlier messages may be missing. */
  readonly gap: boolean;
  /** The topic's messages in one request. They may be views of a larger buffer. */
  readonly data: readonly Uint8Array[];
}

/** Must not throw. Its first call confirms the subscription, with an empty delivery. */
export type TopicListener = (delivery: TopicDelivery) => void;

const CONFIRMATION: TopicDelivery = { gap: false, data: [] };
const GAP: TopicDelivery = { gap: true, data: [] };
/** Memory of a queued element besides its data. */
const ELEMENT_COST_BYTES = 64;

/** Bytes that a message counts in a queue. Without `data`: those of any other element. */
export function queuedBytes(data?: Uint8Array): number {
  return (data?.length ?? 0) + ELEMENT_COST_BYTES;
}

interface Subscriber {
  readonly topic: string;
  readonly listener: TopicListener;
}

/** The subscribers at this node, by topic. A subscriber gets nothing before `confirm`. */
export class Subscribers {
  readonly #unconfirmed = new Set<Subscriber>();
  readonly #byTopic = new Map<string, Set<Subscriber>>();

  constructor(private readonly stats: TopicStats) {}

  /** Returns a function that removes the subscriber, and says whether it was still there. */
  add(topic: string, listener: TopicListener): () => boolean {
    const subscriber = { topic, listener };
    this.#unconfirmed.add(subscriber);
    this.stats.subscriptions++;
    return () => this.#remove(subscriber);
  }

  confirm(): void {
    for (const subscriber of this.#unconfirmed) {
      this.#unconfirmed.delete(subscriber);
      const all = this.#byTopic.get(subscriber.topic) ?? new Set<Subscriber>();
      this.#byTopic.set(subscriber.topic, all.add(subscriber));
      subscriber.listener(CONFIRMATION);
    }
  }

  deliver(messages: readonly PublishedMessage[]): void {
    let batches: Map<Set<Subscriber>, Uint8Array[]> | null = null;
    for (const { topic, data } of messages) {
      const all = this.#byTopic.get(topic);
      if (all === undefined) continue;
      batches ??= new Map();
      const batch = batches.get(all);
      if (batch === undefined) batches.set(all, [data]);
      else batch.push(data);
    }
    for (const [all, data] of batches ?? []) {
      const delivery = { gap: false, data };
      this.stats.delivered += data.length * all.size;
      for (const { listener } of all) listener(delivery);
    }
  }

  /** Reports a gap to the subscribers of `topics`. Default: of all topics. */
  reportGap(cause: GapCause, topics: Iterable<string> = this.#byTopic.keys()): void {
    for (const topic of topics) {
      for (const { listener } of this.#byTopic.get(topic) ?? []) {
        this.stats.gaps[cause]++;
        listener(GAP);
      }
    }
  }

  #remove(subscriber: Subscriber): boolean {
    const all = this.#byTopic.get(subscriber.topic);
    if (!this.#unconfirmed.delete(subscriber) && all?.delete(subscriber) !== true) return false;
    if (all?.size === 0) this.#byTopic.delete(subscriber.topic);
    this.stats.subscriptions--;
    return true;
  }
}

import type { LogEntry } from "../../../src/api/keys.ts";
import {
  isPurge,
  nameOf,
  type TableHistory,
  type Version,
} from "../../kit/histories/table-history.ts";
import type { NodeHandlers } from "./node-handlers.ts";

export interface KeyWatcher {
  readonly name: string;
  readonly key: string;
  /** Whether it began with the key's oldest version. */
  readonly isFromOldest: boolean;
  readonly seen: LogEntry[];
  isRunning: boolean;
}

export interface SentMessage {
  readonly text: string;
  readonly topic: string;
  readonly publisher: string;
  /** Position of its call among the events of the run. */
  readonly step: number;
  isAcknowledged: boolean;
}

export interface Subscriber {
  readonly name: string;
  readonly topic: string;
  readonly confirmedStep: number;
  /** `text` is null for a gap. */
  readonly elements: { readonly text: string | null; readonly step: number }[];
  isRunning: boolean;
}

/** Promise 8: each version once and in order, except those that a purge has hidden or a `noAppend` put has replaced. */
export function wrongVersions(watcher: KeyWatcher, table: TableHistory): string[] {
  const { name, key, isFromOldest, seen, isRunning } = watcher;
  const all = table.of(key);
  const isHidden = (version: Version) =>
    table.after(version).some((later) => isPurge(later) || later.id === version.id);
  let next = isFromOldest ? 0 : null;
  for (const entry of seen) {
    const index = all.indexOf(table.find(entry) as Version);
    if (index < (next ?? 0)) return [`${name} got ${nameOf(entry)} again, or out of order`];
    const missed = all.slice(next ?? index, index).find((version) => !isHidden(version));
    if (missed !== undefined) return [`${name} missed ${nameOf(missed)}`];
    next = index + 1;
  }
  return isRunning && next !== null && next < all.length ? [`${name} stays behind its key`] : [];
}

/**
 * Between two gaps a subscriber gets each publisher's messages in order, and misses none that its node has delivered in
 * between. After a gap it may be at another node, and get messages again.
 */
export function wrongSequence(
  subscriber: Subscriber,
  sent: readonly SentMessage[],
  nodes: Pick<NodeHandlers, "hasSkipped">,
): string[] {
  const { name, topic, elements } = subscriber;
  const ofTopic = sent.filter((message) => message.topic === topic);
  const indices = new Map(ofTopic.map(({ text }, index) => [text, index]));
  const last = new Map<string, number>();
  for (const { text } of elements) {
    if (text === null) {
      last.clear();
      continue;
    }
    const index = indices.get(text);
    if (index === undefined) return [`${name} got ${text}, which nobody has published there`];
    const { publisher } = ofTopic[index] as SentMessage;
    const previous = last.get(publisher) ?? index - 1;
    last.set(publisher, index);
    if (index <= previous) return [`${name} got ${text} again, or out of order`];
    const missed = ofTopic
      .slice(previous + 1, index)
      .find((message) => message.publisher === publisher && !nodes.hasSkipped(message.text, text));
    if (missed !== undefined) return [`${name} missed ${missed.text} without a gap before ${text}`];
  }
  return [];
}

/** A running subscriber has each message that was published after its confirmation, or a later gap. */
export function unreportedLosses(subscriber: Subscriber, due: readonly SentMessage[]): string[] {
  const { name, topic, confirmedStep, elements, isRunning } = subscriber;
  const texts = new Set(elements.map(({ text }) => text));
  const lastGapStep = elements.findLast(({ text }) => text === null)?.step ?? confirmedStep;
  const missed = due.find(
    (message) => message.topic === topic && message.step > lastGapStep && !texts.has(message.text),
  );
  return isRunning && missed ? [`${name} missed ${missed.text} without a gap after it`] : [];
}

import type { Moment, Published, Subscribed } from "./workload.ts";

/**
 * Maximum time from a message of a listed member to its delivery or its gap, among up to 10 nodes: a link's silence, and
 * one interval of gaps.
 */
export const REPORTED_WITHIN_MS = 8_000;

/** Promised time until the gap for a member that is silent towards all nodes. */
export const SILENT_MEMBER_GAP_MS = 4_000;

/** Maximum milliseconds that a message needs from its ring to another node, without faults. */
const TRANSIT_MS = 10;

/** Promised time until the gap if only two of the nodes do not hear each other. */
export function silentPairGapMs(nodes: number): number {
  return SILENT_MEMBER_GAP_MS + (nodes > 10 ? (nodes / 8) * 1_000 : 0);
}

function nameOf({ core, topic }: Subscribed): string {
  return `a subscriber of ${topic} at ${core.config.address}`;
}

/** Finds messages that arrive twice, out of their publisher's order, or without having been published to the topic. */
export function wrongOrder(subscription: Subscribed, published: readonly Published[]): string[] {
  const known = new Set(
    published.filter(({ topic }) => topic === subscription.topic).map(({ text }) => text),
  );
  const seen = new Set<string>();
  const last = new Map<string, number>();
  const problemOf = (text: string) => {
    const [publisher = "", number] = text.split(" ");
    const previous = last.get(publisher) ?? 0;
    last.set(publisher, Number(number));
    if (!known.has(text)) return "though it was not published there";
    if (seen.has(text)) return "twice";
    seen.add(text);
    return Number(number) < previous ? `out of order, after ${previous}` : null;
  };
  return subscription.elements.flatMap(({ text }) => {
    const problem = text === null ? null : problemOf(text);
    return problem === null ? [] : [`${nameOf(subscription)} got ${text} ${problem}`];
  });
}

/**
 * Finds acknowledged messages with neither a delivery nor a later gap. A message is due within REPORTED_WITHIN_MS if the
 * subscriber's node listed the origin, and was not paused. Otherwise it is due at the end, if both processes still run.
 */
export function silentLosses(subscription: Subscribed, published: readonly Published[]): string[] {
  const { topic, core, machine, elements, confirmed, openAt, pausedAt } = subscription;
  const deliveredAt = new Map(elements.map(({ text, at }) => [text, at]));
  const gaps = elements.filter(({ text }) => text === null);
  const endedAt = published.at(-1)?.at ?? 0;
  const staysToEnd = machine.alive && openAt > endedAt + REPORTED_WITHIN_MS;
  const dueAt = ({ at, listedBy, origin }: Published) => {
    const deadline = at + REPORTED_WITHIN_MS;
    const isPaused = pausedAt.some((time) => time >= at && time <= deadline);
    if (listedBy.has(core) && !isPaused) return deadline <= openAt ? deadline : null;
    return staysToEnd && (origin.alive || listedBy.has(core)) ? openAt : null;
  };
  const isLost = (message: Published) => {
    const { text, step, isAcknowledged } = message;
    if (!isAcknowledged || message.topic !== topic || step < (confirmed?.step ?? Infinity))
      return false;
    const arrivedAt = deliveredAt.get(text) ?? Infinity;
    const gapAt = gaps.find((gap) => gap.step > step)?.at ?? Infinity;
    return Math.min(arrivedAt, gapAt) > (dueAt(message) ?? Infinity);
  };
  return published
    .filter(isLost)
    .map(
      ({ text, at }) => `${nameOf(subscription)} missed ${text} of ${at.toFixed(0)} without a gap`,
    );
}

/** For runs without faults, and a subscription that lasts to their end: finds each later message that it lacks. */
export function anyLosses(subscription: Subscribed, published: readonly Published[]): string[] {
  const { topic, elements, confirmed } = subscription;
  const received = new Set(elements.map(({ text }) => text));
  return published
    .filter((each) => each.topic === topic && each.step > (confirmed?.step ?? 0))
    .filter(({ text }) => !received.has(text))
    .map(({ text, at }) => `${nameOf(subscription)} never got ${text} of ${at.toFixed(0)}`);
}

/** Whether the gap may stand for a message that was on its way at the confirmation. A node cannot tell that from a loss. */
function isGapOfOpening(
  { topic, confirmed }: Subscribed,
  gap: Moment,
  published: readonly Published[],
): boolean {
  return published.some(
    (each) =>
      each.topic === topic && each.step < (confirmed?.step ?? 0) && gap.at - each.at < TRANSIT_MS,
  );
}

/** For runs without faults. */
export function needlessGaps(subscription: Subscribed, published: readonly Published[]): string[] {
  return subscription.elements
    .filter((each) => each.text === null && !isGapOfOpening(subscription, each, published))
    .map(({ at }) => `${nameOf(subscription)} got a gap at ${at.toFixed(0)} without a fault`);
}

// Chooses the attempts of one response. Nothing here waits or writes.
import {
  MAX_ACTIVITY_BYTES,
  MAX_ATTEMPTS_PER_CALL,
} from "../../../portable/actors/activity-limits.ts";
import type { KnownWorker } from "./known-worker.ts";
import type { TrackedActivity } from "./tracked-activity.ts";

/** Estimated bytes of an attempt with a small input while it begins. */
const SMALL_BYTES = 8 * 1024;
/** Maximum estimated bytes of one response. */
export const MAX_RESPONSE_BYTES = MAX_ATTEMPTS_PER_CALL * SMALL_BYTES;

export type AttemptChoice =
  | { readonly activities: readonly TrackedActivity[]; readonly bytes: number }
  /** The worker gets nothing before a poll that arrives after this time, and so shows that it still lives. */
  | { readonly quietUntil: number };

/** `arrivedAt` is when the worker's poll has arrived. Suspects and other activities take turns. */
export function chooseAttempts(worker: KnownWorker, arrivedAt: number): AttemptChoice {
  if (worker.alone !== null) return { quietUntil: worker.alone.until };
  const open = [...worker.offers].filter(([, { capacity }]) => capacity > 0);
  const withDue = open.filter(([queue]) => queue.due.attempts.size > 0);
  const [suspect] = open.find(([queue]) => queue.due.suspects.size > 0)?.[0].due.suspects ?? [];
  if (suspect !== undefined && !(worker.lastBegun.wasSuspect && withDue.length > 0)) {
    const quietUntil = worker.lastBegun.at + suspect.quietMs;
    return arrivedAt < quietUntil
      ? { quietUntil }
      : { activities: [suspect], bytes: bytesOf(suspect) };
  }

  // Names take turns, and each worker of a name gets an equal part of its due activities.
  let sources = withDue.map(([{ due, workers }, { capacity }]) =>
    due.attempts.values().take(Math.min(capacity, Math.ceil(due.attempts.size / workers.size))),
  );
  const activities: TrackedActivity[] = [];
  let bytes = 0;
  while (sources.length > 0) {
    sources = sources.filter((source) => {
      const activity = bytes < MAX_RESPONSE_BYTES ? source.next().value : undefined;
      if (activity === undefined) return false;
      activities.push(activity);
      bytes += bytesOf(activity);
      return true;
    });
  }
  return { activities, bytes };
}

function bytesOf({ hasInputRow }: TrackedActivity): number {
  return hasInputRow ? MAX_ACTIVITY_BYTES : SMALL_BYTES;
}

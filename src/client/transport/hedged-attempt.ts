import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { HedgeLimit } from "./hedge-limit.ts";

/** Maximum hedges of one attempt. Each adds to the load of a node that is only slow. */
const MAX_HEDGES = 3;
/** A hedge whose timer is this many milliseconds late waits as long again, since its response may be unread. */
export const BLOCKED_AFTER_MS = 250;

export interface Hedging<T> {
  readonly limit: HedgeLimit;
  /** Milliseconds from now until the next hedge; null if no time is left for one. */
  delayMs(): number | null;
  /** Sends the attempt's request again, on a new connection. */
  send(): Promise<T>;
  /** Whether a hedge's error is a node's decision. */
  isDecision(error: unknown): boolean;
}

/**
 * Sends hedges beside an attempt that has no response. Ends like the attempt, or earlier with a hedge's success or a node's
 * decision. So a silent connection costs a call part of its time, and a slow node still has all of it.
 */
export function hedgedAttempt<T>(
  clock: Clock,
  attempt: Promise<T>,
  hedging: Hedging<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let timer: Timer | undefined;
    let dueHedges = 0;
    let hasEnded = false;
    const end = <V>(settle: (value: V) => void, value: V, hasHedgeWon: boolean) => {
      timer?.cancel();
      if (dueHedges > 0 && !hasEnded) hedging.limit.record(clock.now(), hasHedgeWon);
      hasEnded = true;
      settle(value);
    };
    const planHedge = (delayMs: number | null) => {
      if (delayMs === null) return;
      const lateAt = clock.now() + delayMs + BLOCKED_AFTER_MS;
      timer = clock.schedule(delayMs, () => {
        if (clock.now() > lateAt) return planHedge(BLOCKED_AFTER_MS);
        if (hedging.limit.admit(clock.now())) {
          hedging.send().then(
            (response) => end(resolve, response, true),
            (error) => hedging.isDecision(error) && end(reject, error, true),
          );
        }
        if (++dueHedges < MAX_HEDGES) planHedge(hedging.delayMs());
      });
    };
    planHedge(hedging.delayMs());
    attempt.then(
      (response) => end(resolve, response, false),
      (error) => end(reject, error, false),
    );
  });
}

import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Maximum hedges of one attempt. Each adds to the load of a node that is only slow. */
const MAX_HEDGES = 3;

export interface Hedging<T> {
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
    const succeed = (response: T) => {
      timer?.cancel();
      resolve(response);
    };
    const fail = (error: unknown) => {
      timer?.cancel();
      reject(error);
    };
    const planHedge = (earlier: number) => {
      const delayMs = earlier < MAX_HEDGES ? hedging.delayMs() : null;
      if (delayMs === null) return;
      timer = clock.schedule(delayMs, () => {
        hedging.send().then(succeed, (error) => hedging.isDecision(error) && fail(error));
        planHedge(earlier + 1);
      });
    };
    planHedge(0);
    attempt.then(succeed, fail);
  });
}

import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { DuplicateLimit } from "./duplicate-limit.ts";

/** Maximum duplicates of one attempt. Each adds to the load of a node that is only slow. */
const MAX_DUPLICATES = 3;
/** A duplicate whose timer is this many milliseconds late waits as long again, since its response may be unread. */
export const BLOCKED_AFTER_MS = 250;

export interface Duplication<T> {
  readonly limit: DuplicateLimit;
  /** Milliseconds from now until the next duplicate; null if no time is left for one. */
  delayMs(): number | null;
  /** Sends the attempt's request again, on a new connection or to the next address. */
  send(): Promise<T>;
  /** Whether a duplicate's error is a node's decision. */
  isDecision(error: unknown): boolean;
  /** Only for an attempt with a single duplicate. If one of the two is refused, the other alone decides the outcome. */
  readonly refusals?: Refusals | undefined;
}

interface Refusals {
  /** Whether the error says that its request had no effect. */
  includes(error: unknown): boolean;
  /** Called when one request is refused while the other is open. */
  onOneLeft(left: "attempt" | "duplicate"): void;
}

/**
 * Sends duplicates beside an attempt that has no response. Ends like the attempt, or earlier with a duplicate's success or a node's
 * decision. So a silent connection costs a call part of its time, and a slow node still has all of it.
 */
export function duplicatedAttempt<T>(
  clock: Clock,
  attempt: Promise<T>,
  duplication: Duplication<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let timer: Timer | undefined;
    let dueDuplicates = 0;
    let hasEnded = false;
    let isDuplicateOpen = false;
    let isAttemptRefused = false;
    const { refusals } = duplication;
    const end = <V>(settle: (value: V) => void, value: V, hasDuplicateWon: boolean) => {
      timer?.cancel();
      if (dueDuplicates > 0 && !hasEnded) duplication.limit.record(clock.now(), hasDuplicateWon);
      hasEnded = true;
      settle(value);
    };
    const onDuplicateFailed = (error: unknown) => {
      isDuplicateOpen = false;
      if (duplication.isDecision(error)) end(reject, error, true);
      else if (isAttemptRefused) end(reject, error, false);
      else if (!hasEnded && refusals?.includes(error)) refusals.onOneLeft("attempt");
    };
    const onAttemptFailed = (error: unknown) => {
      if (hasEnded || !isDuplicateOpen || !refusals?.includes(error))
        return end(reject, error, false);
      isAttemptRefused = true;
      refusals.onOneLeft("duplicate");
    };
    const planDuplicate = (delayMs: number | null) => {
      if (delayMs === null) return;
      const lateAt = clock.now() + delayMs + BLOCKED_AFTER_MS;
      timer = clock.schedule(delayMs, () => {
        if (clock.now() > lateAt) return planDuplicate(BLOCKED_AFTER_MS);
        if (duplication.limit.admit(clock.now())) {
          isDuplicateOpen = true;
          duplication.send().then((response) => end(resolve, response, true), onDuplicateFailed);
        }
        if (++dueDuplicates < MAX_DUPLICATES) planDuplicate(duplication.delayMs());
      });
    };
    planDuplicate(duplication.delayMs());
    attempt.then((response) => end(resolve, response, false), onAttemptFailed);
  });
}

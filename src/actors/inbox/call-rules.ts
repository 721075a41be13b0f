// Computes the values of a queued call's row. Nothing here waits or writes.
import { maskSecrets, storedError } from "../../runtime/secrets.ts";
import type { CallProgress, StoredCall, WaitingCall } from "../../store/inbox-ports.ts";
import { MAX_UNENDED, PLAIN_RETRIES, pauseAfter } from "../alarms/attempts/alarm-retries.ts";
import { FIRST_PAUSE_MS } from "../alarms/stored-alarm.ts";

/** A row has no column for the crashes beside other handlers, so its number of attempts limits them. */
const SURE_CRASH_EVERY = 10;

/** Milliseconds that the handler of a queued call may take. */
export const CALL_TIMEOUT_MS = 30_000;
/** Milliseconds for which a call that its handler has rejected stays in the table for operators to see: a week. */
export const REJECTED_KEPT_MS = 7 * 86_400_000;
/**
 * The back-off of a call that cannot run now, as when its handler is not deployed. The pause is `shareOfAge` of the
 * time since the call was queued, but from `min` to `max` milliseconds. Such a wait uses up no attempt.
 */
export const WAIT_MS = { min: 250, max: 5_000, shareOfAge: 1 / 4 } as const;

type Counts = Pick<CallProgress, "attempts" | "unended">;

/**
 * The response of a key's owner to a request to run a queued call. `isDone` means that the call has taken effect or was
 * rejected, so the key's next call may follow. Otherwise the sender reads the key's calls again after `pauseMs`.
 */
export interface CallResult {
  readonly isDone: boolean;
  readonly pauseMs: number;
  /** Whether the owner may forget the key, since it will learn from other calls when this one can run. */
  readonly isResting?: boolean;
}

export const DONE: CallResult = { isDone: true, pauseMs: 0 };

export function againIn(pauseMs: number): CallResult {
  return { isDone: false, pauseMs };
}

/**
 * Returns the pause that `WAIT_MS` describes. It depends only on the call's age, so no node has to count the earlier
 * pauses, and the back-off continues if another node takes over sending the calls.
 */
export function waitMsOf({ ageMs }: WaitingCall): number {
  return Math.ceil(Math.min(WAIT_MS.max, Math.max(WAIT_MS.min, WAIT_MS.shareOfAge * ageMs)));
}

/** Whether the call must stop. Only crashes stop it: after failures it is retried without a limit. */
export function hasCrashedTooOften({ unended }: Counts): boolean {
  return unended >= MAX_UNENDED;
}

/**
 * Whether one more crash would stop the call. The next attempt then tries to run while no other handler does, to show
 * whether this call causes the crashes.
 */
export function isDeciding({ unended }: Counts): boolean {
  return unended === MAX_UNENDED - 1;
}

/**
 * Returns the values to store before an attempt. They count it as crashed in advance, since a crash may leave no chance
 * to write. After two crashes in a row, a third stops the call only if it ran alone (`isAlone`), since another handler
 * may otherwise be the cause. If it does not run alone, `attempts` is raised instead. In each tenth attempt the third
 * crash counts all the same, or a call that kills a busy process would do so for ever.
 */
export function begunProgress(call: StoredCall, isAlone: boolean): CallProgress {
  const { attempts, unended, error } = call;
  const counts =
    isDeciding(call) && !isAlone && (attempts + 1) % SURE_CRASH_EVERY !== 0
      ? { attempts: attempts + 1, unended }
      : { attempts, unended: unended + 1 };
  return { ...counts, error, dueInMs: FIRST_PAUSE_MS };
}

/**
 * Returns the values to store after a failure or crash, which the given counts already include. The call is stopped, or
 * gets a back-off. `random`, from 0 to 1, sets the back-off's jitter.
 */
export function failedProgress(
  { attempts, unended }: Counts,
  error: string,
  random: number,
): CallProgress {
  const failed = { attempts, unended, error: storedError(error) };
  if (hasCrashedTooOften(failed)) return { ...failed, dueInMs: 0, end: "stopped" };
  return {
    ...failed,
    dueInMs: Math.ceil(pauseAfter(PLAIN_RETRIES, Math.max(1, attempts), random)),
  };
}

/** Returns the values to store for a call that cannot run now because of `cause`. No attempt is used up. */
export function postponedProgress(call: StoredCall, cause: string): CallProgress {
  const { attempts, unended } = call;
  return { attempts, unended, error: storedError(cause), dueInMs: waitMsOf(call) };
}

/** Returns the values to store for a call that cannot run until the service changes. No attempt is used up. */
export function restingProgress(call: StoredCall, cause: string): CallProgress & { error: string } {
  const { attempts, unended } = call;
  return { attempts, unended, error: storedError(cause), dueInMs: 0, rests: true };
}

export function rejectedProgress({ attempts }: Counts, rejection: string): CallProgress {
  return { attempts, unended: 0, error: maskSecrets(rejection), dueInMs: 0, end: "rejected" };
}

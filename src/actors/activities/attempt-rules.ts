// What the start and the end of an attempt do to an activity. Nothing here waits or writes.
import { afterCrash, pauseAfter, type RetryPolicy } from "../alarms/attempts/alarm-retries.ts";
import {
  endedActivity,
  type HeldAttempt,
  type StoredActivity,
  stoppedActivity,
} from "./stored-activity.ts";

/** Crashes in a row after which an activity's attempts begin alone. One crash is too common. */
const SUSPECT_AFTER = 2;
/** Crashes in a row, each while the attempt ran alone, that stop an activity. The first may be another's. */
const MAX_BLAMED = 2;
/** Crashes in a row that stop an activity in any case. */
const MAX_CRASHES = 16;
/** Milliseconds for which a suspect runs alone. Its worker gets no other attempt meanwhile, so the time has a limit. */
const ALONE_MS = { first: 250, longest: 256_000 } as const;
const CRASH_ERROR = "its process has ended or stalled during the attempt";

export type AttemptOutcome =
  | { readonly kind: "result"; readonly result: string }
  | { readonly kind: "failure"; readonly error: string }
  | { readonly kind: "rejection"; readonly code: string; readonly error: string }
  | { readonly kind: "interrupted" | "refused" | "crashed" };

/** `now` is in milliseconds since the epoch, and `random` from 0 to 1. */
interface RuleInputs {
  readonly now: number;
  readonly random: number;
}

/** Milliseconds for which the next attempt's worker gets no other new attempt; 0 for an activity that is no suspect. */
export function aloneMsOf({ unended = 0 }: StoredActivity): number {
  if (unended < SUSPECT_AFTER) return 0;
  return Math.min(ALONE_MS.longest, ALONE_MS.first * 4 ** (unended - SUSPECT_AFTER));
}

export function begunActivity(activity: StoredActivity, attempt: HeldAttempt): StoredActivity {
  const { at, attempts = 0, ...kept } = activity;
  const aloneMs = aloneMsOf(activity);
  return { ...kept, attempts: attempts + 1, running: { ...attempt, ...(aloneMs && { aloneMs }) } };
}

/** The activity once the worker of the attempt with this token has outlived the time in which it ran alone. */
export function afterAloneTime(activity: StoredActivity, token: string): StoredActivity {
  if (activity.running?.token !== token || activity.running.aloneMs === undefined) return activity;
  const { aloneMs, ...running } = activity.running;
  return { ...activity, running };
}

/** The activity after the attempt with this token has ended; the same object if that is recorded already. */
export function afterAttempt(
  activity: StoredActivity,
  token: string,
  outcome: AttemptOutcome,
  inputs: RuleInputs,
): StoredActivity {
  const { running, ...rest } = activity;
  if (running?.token !== token) {
    const wasNoCrash = activity.crashedToken === token && outcome.kind !== "crashed";
    return wasNoCrash ? withoutLastCrash(activity, inputs.now) : activity;
  }
  const before: StoredActivity = outcome.kind === "refused" ? rest : { ...rest, begun: true };
  const after = applyOutcome(before, running, outcome, inputs);
  const isCanceled = after.canceled && after.outcome?.kind !== "result";
  return isCanceled ? endedActivity(after, { kind: "canceled" }, inputs.now) : after;
}

function applyOutcome(
  activity: StoredActivity,
  running: HeldAttempt,
  outcome: AttemptOutcome,
  { now, random }: RuleInputs,
): StoredActivity {
  const { error, unended = 0, blamed = 0, crashedToken, ...kept } = activity;
  const { attempts = 1 } = activity;
  const policy: RetryPolicy = { ...running.policy, attempts: running.policy.attempts ?? Infinity };
  switch (outcome.kind) {
    case "result":
      return endedActivity(kept, outcome, now);
    case "rejection": {
      const { code, error } = outcome;
      return endedActivity({ ...kept, error }, { kind: "rejected", code }, now);
    }
    case "failure": {
      const failed = { ...kept, error: outcome.error };
      if (attempts >= policy.attempts) return endedActivity(failed, { kind: "exhausted" }, now);
      return { ...failed, at: Math.ceil(now + pauseAfter(policy, attempts, random)) };
    }
    case "crashed": {
      const crashed = {
        ...kept,
        unended: unended + 1,
        ...(running.aloneMs !== undefined && { blamed: blamed + 1 }),
        crashedToken: running.token,
      };
      if ((crashed.blamed ?? 0) >= MAX_BLAMED || crashed.unended >= MAX_CRASHES) {
        const problem = `${CRASH_ERROR}, ${crashed.unended} times in a row`;
        return stoppedActivity({ ...crashed, error: `${problem}: find the cause, and retry it` });
      }
      const pauseMs = pauseAfter(afterCrash(policy), crashed.unended, random);
      return { ...crashed, error: CRASH_ERROR, at: Math.ceil(now + pauseMs) };
    }
    default:
      return { ...withCount(activity, "attempts", attempts - 1), at: Math.floor(now) };
  }
}

/** The worker of an attempt that was counted as a crash has reported it after all, so it was only cut off. */
function withoutLastCrash(activity: StoredActivity, now: number): StoredActivity {
  const { crashedToken, blamed, error, ...kept } = activity;
  const { attempts = 0, unended = 0, running } = activity;
  const excused = withCount(withCount(kept, "attempts", attempts - 1), "unended", unended - 1);
  return running === undefined ? { ...excused, at: Math.floor(now) } : excused;
}

/** A count of 0 is absent from the row. */
function withCount(
  activity: StoredActivity,
  field: "attempts" | "unended",
  count: number,
): StoredActivity {
  const { [field]: _, ...rest } = activity;
  return count > 0 ? { ...rest, [field]: count } : rest;
}

// Decides by a key's stored alarms whether an attempt runs. Nothing here waits or writes.
import type { StepRunner } from "../../../api/step-runner.ts";
import { type RestoreHold, restoreHoldError } from "../../../store/restore-hold.ts";
import { isExhausted, MAX_UNENDED, PLAIN_RETRIES, type RetryPolicy } from "./alarm-retries.ts";
import { excusedCounts } from "./attempt-counts.ts";
import { alarmOf, PLAIN_ALARM, pendingAlarmsOf } from "../key-alarms.ts";
import type { Outages } from "./outages.ts";
import type { StateVersions } from "../../steps/state-versions.ts";
import type { StoredAlarm } from "../stored-alarm.ts";
import type { StoredKey } from "../../steps/stored-keys.ts";

/**
 * A request to check a key's alarm. The leader sends it when the alarm is due, and a test may send it at any time. A
 * call to the key makes one too if it finds the alarm overdue, since the alarm must run before that call.
 */
export interface AlarmCue {
  readonly prefix: string;
  /** The alarm to check. By default it is the key's earliest. */
  readonly name?: string;
  /**
   * The timestamp of the alarm's row as the leader has seen it. If this node has cached an older row, it reads the
   * key again.
   */
  readonly knownTimestamp: number;
  /** Whether the alarm fires before its time. */
  readonly force: boolean;
  /** Called when the attempt is stored, and goes to its handler. */
  readonly onCalled?: (() => void) | undefined;
}

/** A reason why no attempt runs. The stored alarm stays as it is. */
export type NoAttempt =
  /** The requested alarm does not exist, or has failed for good. */
  | { readonly kind: "no_alarm" }
  | { readonly kind: "not_due"; readonly dueInMs: number }
  /** No handler has got the alarm. It stays due, and no attempt has counted. */
  | { readonly kind: "no_handler"; readonly error: string };

export interface DueAlarm {
  readonly name: string;
  /** The alarm as it is stored now, without an attempt that an outage has interrupted. */
  readonly before: StoredAlarm;
}

export interface PlannedAttempt extends DueAlarm {
  readonly prefix: string;
  readonly policy: RetryPolicy;
  /** The number of the attempt, counted from 1. */
  readonly number: number;
  readonly timeoutMs: number;
  /**
   * Whether one more crash would fail the alarm. `DecidingAttempts` then tries to run the attempt while no other
   * handler runs, to show whether this alarm causes the crashes.
   */
  readonly isDeciding: boolean;
}

export type AttemptPlan =
  | NoAttempt
  /** The user's program has no handler of the alarm's name. */
  | { readonly kind: "undeclared"; readonly alarm: DueAlarm }
  /** The alarm has had its last attempt, but is not marked as failed yet. */
  | { readonly kind: "exhausted"; readonly alarm: DueAlarm }
  | { readonly kind: "attempt"; readonly attempt: PlannedAttempt };

interface Planner {
  readonly runner: StepRunner;
  readonly versions: StateVersions;
  readonly outages: Outages;
  readonly restoreHold: RestoreHold;
  /** This node's address. */
  readonly self: string;
}

/** Decides whether the requested alarm gets an attempt at `now`, in milliseconds since the epoch, and if not, why. */
export function planAttempt(
  planner: Planner,
  cue: AlarmCue,
  key: string,
  stored: StoredKey,
  now: number,
): AttemptPlan {
  const name = cue.name ?? firstNameOf(planner, cue, key, stored, now);
  const before = alarmOf(stored, name);
  if (before?.at === undefined) return { kind: "no_alarm" };
  if (before.at > now && !cue.force)
    return { kind: "not_due", dueInMs: Math.ceil(before.at - now) };
  if (planner.restoreHold.isHeld)
    return { kind: "no_handler", error: restoreHoldError("the alarm waits").message };
  const excused = excusedCounts(planner.outages, key, before, now);
  return planDueAlarm(planner, cue, key, stored, { name, before: excused });
}

function planDueAlarm(
  { runner, versions, self }: Planner,
  { prefix, force }: AlarmCue,
  key: string,
  stored: StoredKey,
  alarm: DueAlarm,
): AttemptPlan {
  const { name, before } = alarm;
  const { attempts = 0, unended = 0 } = before;
  const declared =
    name === PLAIN_ALARM || runner.awaitsProcess?.(prefix)
      ? undefined
      : runner.namedAlarms?.(prefix);
  if (declared?.has(name) === false) return { kind: "undeclared", alarm };

  const policy = name === PLAIN_ALARM ? PLAIN_RETRIES : declared?.get(name);
  if (policy !== undefined && isExhausted(policy, before)) return { kind: "exhausted", alarm };

  const timeoutMs = declared?.get(name)?.timeoutMs ?? runner.alarmTimeoutMs(prefix, key);
  if (policy === undefined || timeoutMs === null) {
    const problem = `no handler on ${self} takes the alarms of ${JSON.stringify(prefix)}`;
    return { kind: "no_handler", error: `${problem}: run a service that has an alarm handler` };
  }
  const refusal = versions.refusalOf(prefix, key, stored.state.value);
  if (refusal !== null) return { kind: "no_handler", error: refusal.message };

  const isDeciding = unended === MAX_UNENDED - 1 && !force;
  const attempt = { ...alarm, prefix, policy, number: attempts + 1, timeoutMs, isDeciding };
  return { kind: "attempt", attempt };
}

/**
 * Returns the name of the key's earliest alarm. If that is the alarm without a name and it has no handler, returns a
 * due named alarm instead, which would otherwise be blocked behind it.
 */
function firstNameOf(
  { runner }: Planner,
  { prefix, force }: AlarmCue,
  key: string,
  stored: StoredKey,
  now: number,
): string {
  const [first, second] = pendingAlarmsOf(stored);
  const isSkipped =
    first?.name === PLAIN_ALARM &&
    second !== undefined &&
    (force || second.at <= now) &&
    runner.alarmTimeoutMs(prefix, key) === null;
  return (isSkipped ? second : first)?.name ?? PLAIN_ALARM;
}

// Checks what goes into a step and what comes out. A step's outcome says how the key's state and alarms change. Any
// program may be the handler, so nothing here trusts a client.
import type { AlarmChange, AlarmPolicies, StepOutcome, StepRunner } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import { exceeds } from "../../limits.ts";
import { invalidStepError } from "../../owners/step-errors.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { isDeepAlready, isTooDeep, TOO_DEEP } from "../../portable/values/json-depth.ts";
import { MAX_STATE_BYTES } from "../../portable/values/state-json.ts";
import { MAX_ALARM_DELAY_MS } from "../../portable/actors/step-calls.ts";
import { OMITTED_VALUE } from "../../store/small-values.ts";
import { isMarkerName } from "../activities/activity-marker.ts";
import {
  activityChangeOf,
  activityProblemOf,
  type ActivityStep,
} from "../activities/owner/activity-change.ts";
import { causeOf, type NamedAlarms, type StoredAlarm } from "../alarms/stored-alarm.ts";
import type { KeyChange, StoredKey } from "./stored-keys.ts";

/** The state for a step. Throws `handler_failed` if a put that bypassed the handler has made it too large. */
export function stateForStep(key: string, { state: { value } }: StoredKey): string | null {
  if (value === null || (value !== OMITTED_VALUE && !exceeds(value, MAX_STATE_BYTES))) return value;
  const problem = `the stored state of ${JSON.stringify(key)} has over ${MAX_STATE_BYTES} bytes`;
  throw new HedgerowError(
    "handler_failed",
    `${problem}: put a smaller one, which keeps the key's alarms`,
  );
}

/**
 * The rows that a step's outcome changes; null if it changes none. `now` is in milliseconds since the epoch. `declared`
 * has the handler's named alarms. Throws `handler_failed` for an invalid outcome.
 */
export function keyChangeOf(
  key: string,
  stored: StoredKey,
  outcome: Omit<StepOutcome, "reply">,
  now: number,
  declared?: AlarmPolicies,
): KeyChange | null {
  const problem = problemOf(outcome, stored, now) ?? namedProblemOf(outcome, stored, now, declared);
  if (problem !== null) throw invalidStepError(key, problem);
  const newState = outcome.delete ? null : outcome.state;
  const state = newState === stored.state.value ? undefined : newState;
  const alarm = alarmAfter(
    outcome.delete ? CANCELLATION : outcome,
    stored.alarm.value,
    now,
    outcome.traceparent,
  );
  const named = namedAlarmsAfter(outcome, stored.named?.value ?? null, now);
  const isSame = state === undefined && alarm === undefined && named === undefined;
  return isSame ? null : { state, alarm, named };
}

/** Like `keyChangeOf`, with the step's activities, and by the declarations of the handler that has given the outcome. */
export function stepChangeOf(
  runner: StepRunner,
  step: ActivityStep & { readonly stored: StoredKey },
  outcome: StepOutcome,
  now: number,
): KeyChange | null {
  const { prefix, key, stored } = step;
  const declared = outcome.declared ?? {
    namedAlarms: runner.namedAlarms?.(prefix),
    activities: runner.activities?.(prefix),
  };
  const change = keyChangeOf(key, stored, outcome, now, declared.namedAlarms);
  const problem = activityProblemOf(step, outcome, declared.activities);
  if (problem !== null) throw invalidStepError(key, problem);
  const activities = activityChangeOf(step, outcome, now);
  return activities === undefined ? change : { ...change, activities };
}

const CANCELLATION: AlarmChange = { cancelAlarm: true };

/** Returns the alarm after a step's change: undefined if it is unchanged, and null if it is removed. */
function alarmAfter(
  { alarmInMs, alarmAtMs, cancelAlarm }: AlarmChange,
  before: StoredAlarm | null,
  now: number,
  setBy: string | undefined,
): StoredAlarm | null | undefined {
  // A delay of 0 means "now", as after a customer has replaced a card. The count stays, so operators still see the failures.
  const endsPause = alarmAtMs === undefined && alarmInMs !== undefined && alarmInMs <= 0;
  if (endsPause && before?.at !== undefined && before.attempts !== undefined && before.at > now)
    return { ...before, at: Math.ceil(now) };
  const at = alarmAtMs ?? (alarmInMs === undefined ? undefined : now + Math.max(0, alarmInMs));
  if (at !== undefined) return alarmSetTo(at, before, now, causeOf({ setBy }));
  return cancelAlarm && before !== null ? null : undefined;
}

/** Returns the named alarms after a step: undefined if they are unchanged, and null if none is left. */
function namedAlarmsAfter(
  outcome: Omit<StepOutcome, "reply">,
  before: NamedAlarms | null,
  now: number,
): NamedAlarms | null | undefined {
  if (outcome.delete) return before === null ? undefined : null;
  let after: Map<string, StoredAlarm> | undefined;
  for (const change of outcome.namedAlarms ?? []) {
    const alarm = alarmAfter(change, before?.get(change.name) ?? null, now, outcome.traceparent);
    if (alarm === undefined) continue;
    after ??= new Map(before);
    if (alarm === null) after.delete(change.name);
    else after.set(change.name, alarm);
  }
  return after?.size === 0 ? null : after;
}

/**
 * Returns the alarm after a step has set it to `time`, or undefined if it is unchanged. If the alarm awaits a retry,
 * a past `time` keeps its attempts and its back-off: many handlers set the same deadline at each message, which would
 * otherwise retry it at once. For other alarms a past `time` is moved up to now, or to their earlier stored time, so
 * setting it does not make them late.
 */
function alarmSetTo(
  time: number,
  before: StoredAlarm | null,
  now: number,
  cause: Pick<StoredAlarm, "setBy">,
): StoredAlarm | undefined {
  if (before?.at !== undefined && before.attempts !== undefined) {
    if (time > now) return { at: Math.ceil(time), ...cause };
    return time > before.at ? { ...before, at: Math.ceil(time) } : undefined;
  }
  const at = Math.ceil(Math.max(time, Math.min(now, before?.at ?? now)));
  return at === before?.at ? undefined : { at, ...cause };
}

/** The rule that the outcome breaks, with its fix; null if it is valid. */
function problemOf(
  outcome: Omit<StepOutcome, "reply">,
  stored: StoredKey,
  now: number,
): string | null {
  const { state, cancelAlarm, namedAlarms = [] } = outcome;
  const changesAlarm = setsAlarm(outcome) || cancelAlarm || namedAlarms.length > 0;
  if (outcome.delete && (state !== undefined || changesAlarm))
    return "deletes the key and changes it: give the deletion alone";
  const problem = alarmProblemOf(outcome, state ?? stored.state.value, now);
  if (problem !== null || state === undefined) return problem;
  if (exceeds(state, MAX_STATE_BYTES))
    return `gives a state of ${Buffer.byteLength(state)} bytes: give at most ${MAX_STATE_BYTES}`;
  if (isTooDeep(state) && !isDeepAlready(stored.state.value))
    return `gives a state that ${TOO_DEEP}`;
  const isValid = state.isWellFormed() && parseJsonObject(state) !== null;
  return isValid ? null : "gives a state that is no JSON object: give an object";
}

/** Like `problemOf`. A step may cancel a name that its handler no longer declares. */
function namedProblemOf(
  { state, namedAlarms }: Omit<StepOutcome, "reply">,
  stored: StoredKey,
  now: number,
  declared: AlarmPolicies | undefined,
): string | null {
  if (namedAlarms === undefined) return null;
  const seen = new Set<string>();
  for (const change of namedAlarms) {
    const alarm = `the alarm ${JSON.stringify(change.name.slice(0, 80))}`;
    const isKnown = setsAlarm(change) ? declared?.has(change.name) : !isMarkerName(change.name);
    if (stored.named === undefined || !isKnown)
      return `changes ${alarm}, which its handler does not declare: correct the name, or declare it`;
    if (seen.has(change.name)) return `changes ${alarm} twice: give one change`;
    seen.add(change.name);
    if (!setsAlarm(change) && !change.cancelAlarm)
      return `names ${alarm} without a change: set or cancel it`;
    const problem = alarmProblemOf(change, state ?? stored.state.value, now);
    if (problem !== null) return problem;
  }
  return null;
}

/** Like `problemOf`. `state` is the key's state after the step. */
function alarmProblemOf(change: AlarmChange, state: string | null, now: number): string | null {
  const { alarmAtMs, cancelAlarm } = change;
  const alarmInMs = alarmAtMs === undefined ? change.alarmInMs : alarmAtMs - now;
  if (alarmInMs === undefined) return null;
  if (cancelAlarm) return "sets the alarm and cancels it: give one of the two";
  if (!Number.isFinite(alarmInMs) || alarmInMs > MAX_ALARM_DELAY_MS)
    return alarmAtMs === undefined
      ? "sets an alarm with an invalid delay: give a delay, not a time, of at most 50 years"
      : "sets an alarm with an invalid time: give one at most 50 years ahead";
  return state === null ? "sets the alarm of a key without a state: give a state too" : null;
}

function setsAlarm({ alarmInMs, alarmAtMs }: AlarmChange): boolean {
  return alarmInMs !== undefined || alarmAtMs !== undefined;
}

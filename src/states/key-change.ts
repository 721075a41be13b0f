// Checks what goes into a step and what comes out. Any program may be the handler, so nothing here trusts a client.
import type { StepOutcome } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { exceeds } from "../limits.ts";
import { parseJsonObject } from "../portable/faithful-json.ts";
import { MAX_STATE_BYTES } from "../portable/state-json.ts";
import { MAX_ALARM_DELAY_MS } from "../portable/step-calls.ts";
import type { StoredAlarm } from "./stored-alarm.ts";
import type { KeyChange, StoredKey } from "./stored-keys.ts";

/** The state for a step. Throws `handler_failed` if a direct write has made it too large. */
export function stateForStep(key: string, { state: { value } }: StoredKey): string | null {
  if (value === null || !exceeds(value, MAX_STATE_BYTES)) return value;
  const problem = `the stored state of ${JSON.stringify(key)} has over ${MAX_STATE_BYTES} bytes`;
  throw new HedgerowError("handler_failed", `${problem}: put a smaller one, or delete the key`);
}

/**
 * The rows that a step's outcome changes; null if it changes none. `now` is in milliseconds since the epoch. Throws
 * `handler_failed` for an invalid outcome.
 */
export function keyChangeOf(
  key: string,
  stored: StoredKey,
  outcome: Omit<StepOutcome, "reply">,
  now: number,
): KeyChange | null {
  const problem = problemOf(outcome, stored, now);
  if (problem !== null) {
    const message = `the step of ${JSON.stringify(key)} has stored nothing, since it ${problem}`;
    throw new HedgerowError("handler_failed", message);
  }
  const { alarmInMs, alarmAtMs, cancelAlarm, delete: deletes } = outcome;
  const newState = deletes ? null : outcome.state;
  const state = newState === stored.state.value ? undefined : newState;
  const at = alarmAtMs ?? (alarmInMs === undefined ? undefined : now + Math.max(0, alarmInMs));
  const alarm = at === undefined ? undefined : alarmSetTo(at, stored.alarm.value, now);
  if (alarm !== undefined) return { state, alarm };
  if ((cancelAlarm || deletes) && stored.alarm.value !== null) return { state, alarm: null };
  return state === undefined ? null : { state };
}

/**
 * The alarm after a step has set it; undefined: unchanged. A due time keeps the count and the pause of a failing alarm,
 * since many handlers set the alarm to their first deadline at each message. A time long ago does not make an alarm late.
 */
function alarmSetTo(
  time: number,
  before: StoredAlarm | null,
  now: number,
): StoredAlarm | undefined {
  if (before?.at !== undefined && before.attempts !== undefined) {
    if (time > now) return { at: Math.ceil(time) };
    return time > before.at ? { ...before, at: Math.ceil(time) } : undefined;
  }
  const at = Math.ceil(Math.max(time, Math.min(now, before?.at ?? now)));
  return at === before?.at ? undefined : { at };
}

/** The rule that the outcome breaks, with its fix; null if it is valid. */
function problemOf(
  outcome: Omit<StepOutcome, "reply">,
  stored: StoredKey,
  now: number,
): string | null {
  const { state, alarmAtMs, cancelAlarm } = outcome;
  const alarmInMs = alarmAtMs === undefined ? outcome.alarmInMs : alarmAtMs - now;
  if (outcome.delete && (state !== undefined || alarmInMs !== undefined || cancelAlarm))
    return "deletes the key and changes it: give the deletion alone";
  if (alarmInMs !== undefined) {
    if (cancelAlarm) return "sets the alarm and cancels it: give one of the two";
    if (!Number.isFinite(alarmInMs) || alarmInMs > MAX_ALARM_DELAY_MS)
      return alarmAtMs === undefined
        ? "sets an alarm with an invalid delay: give a delay, not a time, of at most 50 years"
        : "sets an alarm with an invalid time: give one at most 50 years ahead";
    if (state === undefined && stored.state.value === null)
      return "sets the alarm of a key without a state: give a state too";
  }
  if (state === undefined) return null;
  if (exceeds(state, MAX_STATE_BYTES))
    return `gives a state of ${Buffer.byteLength(state)} bytes: give at most ${MAX_STATE_BYTES}`;
  const isValid = state.isWellFormed() && parseJsonObject(state) !== null;
  return isValid ? null : "gives a state that is no JSON object: give an object";
}

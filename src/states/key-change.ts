// Checks what goes into a step and what comes out. Any program may be the handler, so nothing here trusts a client.
import type { StepOutcome } from "../api/step-runner.ts";
import { HedgerowError } from "../errors.ts";
import { exceeds } from "../limits.ts";
import { MAX_ALARM_DELAY_MS } from "../portable/run-step.ts";
import { MAX_STATE_BYTES, parseJsonObject } from "../portable/state-json.ts";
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
  const problem = problemOf(outcome, stored);
  if (problem !== null) {
    const message = `the step of ${JSON.stringify(key)} has stored nothing, since it ${problem}`;
    throw new HedgerowError("handler_failed", message);
  }
  const { alarmInMs, cancelAlarm, delete: deletes } = outcome;
  const newState = deletes ? null : outcome.state;
  const state = newState === stored.state.value ? undefined : newState;
  if (alarmInMs !== undefined)
    return { state, alarm: { at: Math.ceil(now + Math.max(0, alarmInMs)) } };
  if ((cancelAlarm || deletes) && stored.alarm.value !== null) return { state, alarm: null };
  return state === undefined ? null : { state };
}

/** The rule that the outcome breaks, with its fix; null if it is valid. */
function problemOf(outcome: Omit<StepOutcome, "reply">, stored: StoredKey): string | null {
  const { state, alarmInMs, cancelAlarm } = outcome;
  if (outcome.delete && (state !== undefined || alarmInMs !== undefined || cancelAlarm))
    return "deletes the key and changes it: give the deletion alone";
  if (alarmInMs !== undefined) {
    if (cancelAlarm) return "sets the alarm and cancels it: give one of the two";
    if (!Number.isFinite(alarmInMs) || alarmInMs > MAX_ALARM_DELAY_MS)
      return "sets an alarm with an invalid delay: give a delay, not a time, of at most 50 years";
    if (state === undefined && stored.state.value === null)
      return "sets the alarm of a key without a state: give a state too";
  }
  if (state === undefined) return null;
  if (exceeds(state, MAX_STATE_BYTES))
    return `gives a state of ${Buffer.byteLength(state)} bytes: give at most ${MAX_STATE_BYTES}`;
  const isValid = state.isWellFormed() && parseJsonObject(state) !== null;
  return isValid ? null : "gives a state that is no JSON object: give an object";
}

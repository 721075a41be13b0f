import type { StepOutcome, StepRequest } from "../../../api/step-runner.ts";
import {
  type AdmittedAttempt,
  AttemptRunner,
  type AttemptRunnerOptions,
  type EndedAttempt,
} from "./attempt-runner.ts";
import type { RetryPolicy } from "./alarm-retries.ts";
import { alarmChangeOf, namedAlarmTimesOf, PLAIN_ALARM, withoutAlarm } from "../key-alarms.ts";
import { stateForStep, stepChangeOf } from "../../steps/key-change.ts";
import type { StoredAlarm } from "../stored-alarm.ts";
import type { KeyChange, StoredKey } from "../../steps/stored-keys.ts";

/** One try to run an alarm's handler. It is already counted in the stored alarm, and may run now. */
export interface StoredAttempt extends AdmittedAttempt {
  readonly name: string;
  readonly policy: RetryPolicy;
  /** The alarm before the attempt. */
  readonly before: StoredAlarm;
  /** The key's rows after the attempt has been counted in them. */
  readonly stored: StoredKey;
}

/** Calls the handlers of alarms. */
export class AlarmCalls {
  readonly #attempts: AttemptRunner;

  constructor(private readonly options: AttemptRunnerOptions) {
    this.#attempts = new AttemptRunner(options, "alarm");
  }

  /**
   * Runs the handler through `AttemptRunner.run`. The returned change of the key removes the alarm, unless the
   * handler has set it again.
   */
  call(attempt: StoredAttempt): Promise<EndedAttempt<KeyChange>> {
    const { runner } = this.options;
    const { turn, prefix, name, before, stored } = attempt;
    const { key } = turn.owned;
    const fired = withoutAlarm(stored, name);
    const requestOf = (now: number): StepRequest => ({
      prefix,
      state: stateForStep(key, stored),
      data: null,
      alarmName: name === PLAIN_ALARM ? undefined : name,
      causedBy: before.setBy,
      alarmAt: fired.alarm.value?.at ?? null,
      namedAlarmTimes: namedAlarmTimesOf(fired),
      // The handler never sees a time before the alarm's, even if the clock was set back or a test fires the alarm
      // early.
      timeMs: Math.floor(Math.max(now, before.at ?? 0)),
    });
    const changeOf = (outcome: StepOutcome, now: number): KeyChange => {
      const removal = alarmChangeOf(stored, name, null);
      const {
        state,
        alarm = removal.alarm,
        named = removal.named,
        activities,
      } = stepChangeOf(runner, { prefix, key, stored: fired }, outcome, now) ?? {};
      return { state, alarm, named, activities };
    };
    return this.#attempts.run(attempt, requestOf, changeOf);
  }
}

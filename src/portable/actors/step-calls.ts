import type { AlarmChange, NamedAlarmChange, StepOutcome } from "../../api/step-runner.ts";
import { usageError } from "../../errors.ts";
import type { Random } from "../../runtime/runtime.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import { StepActivities } from "../activities/step-activities.ts";
import type { CheckedKeyState } from "./checked-key-state.ts";
import { isAlarmName } from "./alarm-policies.ts";

/**
 * Maximum delay of an alarm: 50 years of 365 days. The limit catches a timestamp that is passed as a delay by
 * mistake.
 */
export const MAX_ALARM_DELAY_MS = 50 * 365 * 86_400_000;

/** Collects the calls of one step's methods. */
export class StepCalls {
  #plain: AlarmChange = {};
  #named: Map<string, NamedAlarmChange> | null = null;
  #activities: StepActivities | null = null;
  #deletes = false;
  #phase: "running" | "ended" = "running";

  constructor(
    private readonly declared: Pick<
      CheckedKeyState,
      "alarmTimeoutMs" | "namedAlarms" | "activities"
    >,
    private readonly random: Pick<Random, "id">,
    readonly timeMs: number,
  ) {}

  get change(): Omit<StepOutcome, "reply" | "state"> {
    if (this.#deletes) return { delete: true };
    if (this.#named === null && this.#activities === null) return this.#plain;
    const named = this.#named && { namedAlarms: [...this.#named.values()] };
    return { ...this.#plain, ...named, ...this.#activities?.change };
  }

  /** Whether the step sets an alarm or starts an activity. The node keeps those only for a key with a state. */
  get needsState(): boolean {
    if (this.#activities?.hasStarted) return true;
    const sets = ({ alarmInMs }: AlarmChange) => alarmInMs !== undefined;
    return sets(this.#plain) || (this.#named !== null && [...this.#named.values()].some(sets));
  }

  setAlarm(delayMs: number, name?: string): void {
    this.#checkMaySetAlarm("setAlarm", name);
    if (!Number.isFinite(delayMs) || delayMs > MAX_ALARM_DELAY_MS) {
      const fix = "give a delay, not a time, in milliseconds and of at most 50 years";
      throw usageError(`setAlarm: the delay is invalid: ${fix}`);
    }
    this.#record(name, { alarmInMs: Math.max(0, delayMs) });
  }

  setAlarmAt(time: Date, name?: string): void {
    this.#checkMaySetAlarm("setAlarmAt", name);
    const alarmAtMs = millisecondsOf(time);
    const delayMs = alarmAtMs - this.timeMs;
    if (!(delayMs <= MAX_ALARM_DELAY_MS))
      throw usageError("setAlarmAt: the time is invalid: give a Date at most 50 years ahead");
    this.#record(name, { alarmAtMs, alarmInMs: Math.max(0, delayMs) }); // the test helpers read the delay
  }

  cancelAlarm(name?: string): void {
    this.#checkRunning("cancelAlarm");
    if (name !== undefined) this.checkName("cancelAlarm", name);
    this.#record(name, { cancelAlarm: true });
  }

  start(name: string, input: unknown): string {
    return this.#activitiesFor("start").start(name, input);
  }

  cancel(id: string): void {
    this.#activitiesFor("cancel").cancel(id);
  }

  delete(): void {
    this.#checkRunning("delete");
    this.#deletes = true;
  }

  /**
   * Checks the name of an alarm to cancel or read. A name that is no longer declared is allowed. But the handler must
   * declare at least one named alarm, since the node does not load the key's named alarms otherwise.
   */
  checkName(method: string, name: string): void {
    if (this.declared.namedAlarms === undefined || !isAlarmName(name))
      throw unknownNameError(method, name);
  }

  end(): void {
    this.#phase = "ended";
  }

  #activitiesFor(method: string): StepActivities {
    this.#checkRunning(method);
    this.#activities ??= new StepActivities(this.declared.activities, this.random);
    return this.#activities;
  }

  #record(name: string | undefined, change: AlarmChange): void {
    if (name === undefined) this.#plain = change;
    else this.#named = (this.#named ?? new Map()).set(name, { name, ...change });
  }

  #checkMaySetAlarm(method: string, name: string | undefined): void {
    this.#checkRunning(method);
    if (name !== undefined && this.declared.namedAlarms?.has(name) !== true)
      throw unknownNameError(method, name);
    if (name === undefined && this.declared.alarmTimeoutMs === null) {
      const fix =
        this.declared.namedAlarms === undefined ? "add one" : "add one, or give an alarm's name";
      throw usageError(`${method}: the state has no onAlarm: ${fix}`);
    }
    if (this.#deletes)
      throw usageError(`${method}: the step has deleted the key: drop one of the two calls`);
  }

  #checkRunning(method: string): void {
    if (this.#phase === "ended")
      throw usageError(`${method}: the step has ended: call it before the handler returns`);
  }
}

function unknownNameError(method: string, name: unknown): Error {
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : kindOf(name);
  return usageError(`${method}: no alarm has the name ${shown}: correct it, or add it to alarms`);
}

/** Milliseconds since the epoch; NaN for anything but a valid Date. Also accepts the Dates of another realm, as under Jest. */
export function millisecondsOf(date: unknown): number {
  const isDate = Object.prototype.toString.call(date) === "[object Date]";
  return isDate ? (date as Date).getTime() : Number.NaN;
}

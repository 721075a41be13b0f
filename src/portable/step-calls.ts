import type { StepOutcome } from "../api/step-runner.ts";
import { usageError } from "../errors.ts";

/** Maximum delay of an alarm: 50 years of 365 days. A time since 1970 that is given as a delay exceeds it. */
export const MAX_ALARM_DELAY_MS = 50 * 365 * 86_400_000;

/** Collects the calls of one step's methods. */
export class StepCalls {
  change: Pick<StepOutcome, "alarmInMs" | "alarmAtMs" | "cancelAlarm" | "delete"> = {};
  #phase: "running" | "ended" = "running";

  constructor(
    private readonly handlesAlarm: boolean,
    readonly timeMs: number,
  ) {}

  setAlarm(delayMs: number): void {
    this.#checkMaySetAlarm("setAlarm");
    if (!Number.isFinite(delayMs) || delayMs > MAX_ALARM_DELAY_MS) {
      const fix = "give a delay, not a time, in milliseconds and of at most 50 years";
      throw usageError(`setAlarm: the delay is invalid: ${fix}`);
    }
    this.change = { alarmInMs: Math.max(0, delayMs) };
  }

  setAlarmAt(time: Date): void {
    this.#checkMaySetAlarm("setAlarmAt");
    const alarmAtMs = millisecondsOf(time);
    const delayMs = alarmAtMs - this.timeMs;
    if (!(delayMs <= MAX_ALARM_DELAY_MS))
      throw usageError("setAlarmAt: the time is invalid: give a Date at most 50 years ahead");
    this.change = { alarmAtMs, alarmInMs: Math.max(0, delayMs) }; // an older node reads only the delay
  }

  cancelAlarm(): void {
    this.#checkRunning("cancelAlarm");
    if (!this.change.delete) this.change = { cancelAlarm: true };
  }

  delete(): void {
    this.#checkRunning("delete");
    this.change = { delete: true };
  }

  end(): void {
    this.#phase = "ended";
  }

  #checkMaySetAlarm(method: string): void {
    this.#checkRunning(method);
    if (!this.handlesAlarm) throw usageError(`${method}: the state has no onAlarm: add one`);
    if (this.change.delete)
      throw usageError(`${method}: the step has deleted the key: drop one of the two calls`);
  }

  #checkRunning(method: string): void {
    if (this.#phase === "ended")
      throw usageError(`${method}: the step has ended: call it before the handler returns`);
  }
}

/** Milliseconds since the epoch; NaN for anything but a valid Date. Also accepts the Dates of another realm, as under Jest. */
export function millisecondsOf(date: unknown): number {
  const isDate = Object.prototype.toString.call(date) === "[object Date]";
  return isDate ? (date as Date).getTime() : Number.NaN;
}

import type { AlarmChange, AlarmPolicies } from "../api/step-runner.ts";
import { isExhausted, pauseAfter, PLAIN_RETRIES } from "../actors/alarms/attempts/alarm-retries.ts";
import type { OfflineClock } from "./offline-clock.ts";

/** The name of the alarm without a name. */
export const PLAIN = "";

export interface MemoryAlarm {
  readonly name: string;
  readonly inMs: number;
  /** By the key's clock. */
  at: number;
  /** The value of `step.alarmTime`. */
  shownAt: number;
  /** Number of failed attempts. */
  attempts: number;
  /** End of the pause after the last failed attempt. It has no effect until `applyPauses`. */
  retryAt: number;
}

/** The pending alarms of an offline key, under a node's rules. */
export class MemoryAlarms {
  readonly #alarms = new Map<string, MemoryAlarm>();

  constructor(
    private readonly clock: OfflineClock,
    private readonly policies: AlarmPolicies | undefined,
  ) {}

  get(name = PLAIN): MemoryAlarm | null {
    return this.#alarms.get(name) ?? null;
  }

  inOrder(): MemoryAlarm[] {
    return [...this.#alarms.values()].sort((a, b) => a.at - b.at || (a.name < b.name ? -1 : 1));
  }

  remove(name: string): void {
    this.#alarms.delete(name);
  }

  clear(): void {
    this.#alarms.clear();
  }

  /** As on a node, a past time becomes the present. A failing alarm keeps its count if it is due, and its pause unless the delay is 0. */
  change(name: string, change: AlarmChange, now: number): void {
    const { alarmInMs: inMs, alarmAtMs, cancelAlarm } = change;
    if (cancelAlarm) this.remove(name);
    if (inMs === undefined) return;
    const at = Math.ceil(Math.max(now, alarmAtMs ?? now + inMs));
    const shownAt = alarmAtMs === undefined ? this.clock.shownMs() + inMs : at;
    const before = this.get(name);
    const failing = inMs === 0 && before !== null && before.attempts > 0 ? before : null;
    const paused = alarmAtMs === undefined ? null : failing;
    if (paused !== null && paused.at > at) return; // its pause is applied
    const [attempts, retryAt] = [failing?.attempts ?? 0, paused?.retryAt ?? at];
    this.#alarms.set(name, { name, inMs, at, shownAt, attempts, retryAt });
  }

  /** Removes the alarm if that was its last attempt. The pause has no jitter. */
  countFailure(alarm: MemoryAlarm): void {
    const policy = this.policies?.get(alarm.name) ?? PLAIN_RETRIES;
    alarm.attempts++;
    alarm.retryAt = this.clock.nowMs() + pauseAfter(policy, alarm.attempts, 0);
    if (isExhausted(policy, { attempts: alarm.attempts })) this.remove(alarm.name);
  }

  /** Moves each failing alarm to the end of its pause, as a node does at the failure. */
  applyPauses(): void {
    for (const alarm of this.#alarms.values())
      if (alarm.retryAt > alarm.at) alarm.at = alarm.shownAt = alarm.retryAt;
  }
}

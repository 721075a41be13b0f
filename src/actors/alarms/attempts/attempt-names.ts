// The attempts of a prefix divide its slots by their names, so one slow alarm or queued method stops no other.
import type { StepRunner } from "../../../api/step-runner.ts";
import { stepNameOf } from "../../../portable/actors/step-names.ts";
import { describeAlarm } from "../key-alarms.ts";

/** Above the seven eighths that a backlog of queued calls takes, so a new call of the same method finds a slot. */
const NAME_SHARE = 0.9;

/**
 * Returns how many slots one name may hold, of those that no other name holds: 6 of 8, and 172 of 192. The last one
 * is only for a name without any, so even two slow names leave it to a third.
 */
export function nameShareOf(slots: number): number {
  return Math.max(1, Math.round(NAME_SHARE * (slots - 1)));
}

/**
 * Gives each attempt the name under which it takes a slot, such as `the alarm "charge"`. The name is undefined if the
 * prefix has no other kind of attempt, which may then take all slots.
 */
export class AttemptNames {
  /** The prefixes for which this node has had a queued call or an activity's end. No node knows in advance whether a program queues any. */
  readonly #queuedPrefixes = new Set<string>();

  constructor(private readonly runner: StepRunner) {}

  ofAlarm(prefix: string, key: string, alarmName: string): string | undefined {
    const hasOthers = this.#queuedPrefixes.has(prefix) || this.#countAlarms(prefix, key) > 1;
    return hasOthers ? describeAlarm(alarmName) : undefined;
  }

  ofQueuedCall(prefix: string, key: string, message: string): string | undefined {
    this.#queuedPrefixes.add(prefix);
    const method = stepNameOf({ data: message, isQueued: true });
    if (method !== "") return `the queued method ${JSON.stringify(method)}`;
    return this.#countAlarms(prefix, key) > 0 ? "the queued calls" : undefined;
  }

  /** The ends of activities share the slots of queued calls. */
  ofActivityEnd(prefix: string, activity: string): string {
    this.#queuedPrefixes.add(prefix);
    return `the end of the activity ${JSON.stringify(activity)}`;
  }

  #countAlarms(prefix: string, key: string): number {
    const plain = this.runner.alarmTimeoutMs(prefix, key) === null ? 0 : 1;
    return plain + (this.runner.namedAlarms?.(prefix)?.size ?? 0);
  }
}

import {
  type ActivityHandlers,
  type AlarmPolicies,
  type DeclaredActivities,
  DEFAULT_ALARM_TIMEOUT_MS,
} from "../api/step-runner.ts";
import { usageError } from "../errors.ts";
import type { ActivityHandler, StateHandler } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkFilled, MAX_KEY_BYTES } from "../limits.ts";
import { MAX_ACTIVITY_NAMES } from "../portable/actors/activity-limits.ts";
import { alarmPoliciesOf, checkAlarmName } from "../portable/actors/alarm-policies.ts";
import {
  MAX_ALARM_TIMEOUT_MS,
  MAX_CONCURRENT_ALARMS,
} from "../portable/actors/checked-key-state.ts";

/** A process's handlers of states, as it has named them in `Attach`. */
export class ProcessStateHandlers {
  static readonly NONE = new ProcessStateHandlers([]);
  /** Sorted. */
  readonly prefixes: readonly string[];
  /** By prefix; null: the handler takes no alarms. */
  readonly #alarmTimeoutsMs = new Map<string, number | null>();
  readonly #versions = new Map<string, number>();
  readonly #alarmLimits = new Map<string, number>();
  readonly #threadLimits = new Map<string, number>();
  readonly #methods = new Map<string, ReadonlySet<string>>();
  readonly #namedAlarms = new Map<string, AlarmPolicies | undefined>();
  readonly #activities = new Map<string, DeclaredActivities>();

  /** Throws `invalid_argument`. */
  constructor(handlers: readonly StateHandler[]) {
    for (const {
      prefix,
      handlesAlarm,
      alarmTimeoutMs,
      version,
      maxConcurrentAlarms = 0,
      maxThreads = 0,
      namedAlarms,
      methods,
      activities,
    } of handlers) {
      checkFilled("attach: a state prefix", prefix, MAX_KEY_BYTES);
      const name = JSON.stringify(prefix);
      if (this.has(prefix))
        throw usageError(`attach: ${name} has two handlers of states: give one`);
      const timeoutMs = Math.min(alarmTimeoutMs || DEFAULT_ALARM_TIMEOUT_MS, MAX_ALARM_TIMEOUT_MS);
      this.#alarmTimeoutsMs.set(prefix, handlesAlarm ? timeoutMs : null);
      this.#versions.set(prefix, version || 1);
      this.#namedAlarms.set(
        prefix,
        alarmPoliciesOf(`attach: ${name}.named_alarms`, namedAlarms?.handlers ?? []),
      );
      if (activities.length > 0)
        this.#activities.set(
          prefix,
          declaredActivitiesOf(`attach: ${name}.activities`, activities),
        );
      if (methods !== undefined) this.#methods.set(prefix, new Set(methods.names));
      if (maxThreads > 0) this.#threadLimits.set(prefix, maxThreads);
      if (maxConcurrentAlarms > 0)
        this.#alarmLimits.set(prefix, Math.min(maxConcurrentAlarms, MAX_CONCURRENT_ALARMS));
    }
    this.prefixes = [...this.#alarmTimeoutsMs.keys()].sort();
  }

  has(prefix: string): boolean {
    return this.#alarmTimeoutsMs.has(prefix);
  }

  /** The prefixes that are not among these. */
  missingFrom(statePrefixes: readonly string[]): string[] {
    return this.prefixes.filter((prefix) => !statePrefixes.includes(prefix));
  }

  /** null if the prefix has no handler. */
  versionOf(prefix: string): number | null {
    return this.#versions.get(prefix) ?? null;
  }

  /** undefined: the default. */
  maxConcurrentAlarms(prefix: string): number | undefined {
    return this.#alarmLimits.get(prefix);
  }

  /** undefined: no limit. */
  maxThreads(prefix: string): number | undefined {
    return this.#threadLimits.get(prefix);
  }

  /** undefined if the handler names none. */
  methods(prefix: string): ReadonlySet<string> | undefined {
    return this.#methods.get(prefix);
  }

  namedAlarms(prefix: string): AlarmPolicies | undefined {
    return this.#namedAlarms.get(prefix);
  }

  activities(prefix: string): DeclaredActivities | undefined {
    return this.#activities.get(prefix);
  }

  /** Whether the prefix's steps need the row of named alarms, which also has the marker of activities. */
  needsNamedAlarms(prefix: string): boolean {
    return this.namedAlarms(prefix) !== undefined || this.#activities.has(prefix);
  }

  /** Whether the handler has the activity's `done` for a result, or else its `failed`. */
  endsActivity(prefix: string, name: string, hasResult: boolean): boolean {
    const handlers = this.activities(prefix)?.get(name);
    return (hasResult ? handlers?.hasDone : handlers?.hasFailed) === true;
  }

  /** null if no handler takes the prefix's alarms. */
  alarmTimeoutMs(prefix: string): number | null {
    return this.#alarmTimeoutsMs.get(prefix) ?? null;
  }
}

function declaredActivitiesOf(
  what: string,
  declared: readonly ActivityHandler[],
): DeclaredActivities {
  if (declared.length > MAX_ACTIVITY_NAMES)
    throw usageError(`${what} has ${declared.length} names: give at most ${MAX_ACTIVITY_NAMES}`);
  const activities = new Map<string, ActivityHandlers>();
  for (const { name, hasDone, hasFailed } of declared) {
    checkAlarmName(what, name);
    if (activities.has(name)) throw usageError(`${what} has the name "${name}" twice: drop one`);
    activities.set(name, { hasDone, hasFailed });
  }
  return activities;
}

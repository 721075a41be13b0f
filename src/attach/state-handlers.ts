import { type AlarmPolicies, DEFAULT_ALARM_TIMEOUT_MS } from "../api/step-runner.ts";
import { usageError } from "../errors.ts";
import type { StateHandler } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkFilled, MAX_KEY_BYTES } from "../limits.ts";
import { alarmPoliciesOf } from "../portable/actors/alarm-policies.ts";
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

  /** null if no handler takes the prefix's alarms. */
  alarmTimeoutMs(prefix: string): number | null {
    return this.#alarmTimeoutsMs.get(prefix) ?? null;
  }
}

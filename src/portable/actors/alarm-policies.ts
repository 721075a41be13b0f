// Checks the named alarms of one handler: in a program's declaration, in `Attach`, and in the flags.
import {
  type AlarmPolicies,
  type AlarmPolicy,
  DEFAULT_ALARM_TIMEOUT_MS,
} from "../../api/step-runner.ts";
import { usageError } from "../../errors.ts";

export const MAX_NAMED_ALARMS = 16;
/** Maximum of each option of a policy: the longest delay of a timer. */
const MAX_OPTION = 2 ** 31 - 1;
const DEFAULT_PAUSE_MS = { first: 1_000, longest: 600_000 } as const;

export const POLICY_OPTIONS = ["attempts", "firstPauseMs", "longestPauseMs", "timeoutMs"] as const;

/** A name, and the options that differ from the defaults. */
export type DeclaredAlarm = { readonly name: string } & {
  readonly [Option in keyof AlarmPolicy]?: number | undefined;
};

export function isAlarmName(name: unknown): name is string {
  return typeof name === "string" && /^[A-Za-z][\w-]{0,63}$/.test(name);
}

/** Throws `invalid_argument` for a name that no alarm can have. */
export function checkAlarmName(what: string, name: string): void {
  const shown = JSON.stringify(name.slice(0, 80));
  const fix = "give up to 64 letters, digits, _ and -, and begin with a letter";
  if (!isAlarmName(name)) throw usageError(`${what} has the invalid name ${shown}: ${fix}`);
}

/** Returns undefined without alarms. Throws `invalid_argument`. */
export function alarmPoliciesOf(
  what: string,
  declared: readonly DeclaredAlarm[],
): AlarmPolicies | undefined {
  if (declared.length > MAX_NAMED_ALARMS)
    throw usageError(`${what} has ${declared.length} names: give at most ${MAX_NAMED_ALARMS}`);
  const policies = new Map<string, AlarmPolicy>();
  for (const alarm of declared) {
    const name = JSON.stringify(alarm.name.slice(0, 80));
    checkAlarmName(what, alarm.name);
    if (policies.has(alarm.name)) throw usageError(`${what} has the name ${name} twice: drop one`);
    policies.set(alarm.name, policyOf(`${what}.${alarm.name}`, alarm));
  }
  return policies.size === 0 ? undefined : policies;
}

/** Throws `invalid_argument`. */
export function policyOf(what: string, alarm: DeclaredAlarm): AlarmPolicy {
  for (const option of POLICY_OPTIONS) {
    const value = alarm[option];
    if (value === undefined || (option === "attempts" && value === Infinity)) continue;
    if (!Number.isInteger(value) || value < 1 || value > MAX_OPTION)
      throw usageError(`${what}.${option} is invalid: give a whole number from 1 to ${MAX_OPTION}`);
  }
  const {
    attempts = Infinity,
    firstPauseMs = Math.min(DEFAULT_PAUSE_MS.first, alarm.longestPauseMs ?? Infinity),
    longestPauseMs = Math.max(DEFAULT_PAUSE_MS.longest, firstPauseMs),
    timeoutMs = DEFAULT_ALARM_TIMEOUT_MS,
  } = alarm;
  if (firstPauseMs > longestPauseMs)
    throw usageError(`${what}: the first pause exceeds the longest: correct one of them`);
  return { attempts, firstPauseMs, longestPauseMs, timeoutMs };
}

/** The fields of `NamedAlarmHandler`. */
export function policyToWire(name: string, { attempts, ...times }: AlarmPolicy) {
  return { name, ...(attempts !== Infinity && { attempts }), ...times };
}

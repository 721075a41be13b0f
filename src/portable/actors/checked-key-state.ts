// Checks the declaration of one prefix's handlers.
import type { HandlerReply } from "../../api/handlers.ts";
import type { AlarmHandler, KeyState, KeyStep } from "../../api/key-states.ts";
import { type AlarmPolicies, DEFAULT_ALARM_TIMEOUT_MS } from "../../api/step-runner.ts";
import { usageError } from "../../errors.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import { alarmPoliciesOf, type DeclaredAlarm, POLICY_OPTIONS } from "./alarm-policies.ts";
import { checkOptionNames } from "./option-names.ts";
import type { CheckedActivities } from "../activities/checked-activities.ts";
import type { FieldWarnings } from "../values/field-warnings.ts";
import type { LostFields } from "../values/replaced-objects.ts";
import { type InitialFields, StateJson } from "../values/state-json.ts";
import { MAX_STATE_VERSION } from "./state-version.ts";

/** Maximum of `alarmTimeoutMs`: the longest delay of a timer. */
export const MAX_ALARM_TIMEOUT_MS = 2 ** 31 - 1;
/** Default and maximum of `maxConcurrentAlarms`. */
export const MAX_CONCURRENT_ALARMS = 192;

/** The options that `keyState` and `actor` share. */
export const STATE_OPTIONS: readonly string[] = [
  "onAlarm",
  "alarms",
  "alarmTimeoutMs",
  "maxConcurrentAlarms",
  "version",
  "migrate",
  "droppedFields",
  "pure",
];

/** The program's `onMessage`, or the dispatcher of an actor's methods. */
export type StateMessageHandler = (
  state: object,
  data: Uint8Array,
  step: KeyStep,
  warnings: FieldWarnings,
) => HandlerReply | Promise<HandlerReply>;

export interface CheckedKeyState {
  readonly handlers: KeyState<object>;
  readonly handleMessage: StateMessageHandler;
  readonly json: StateJson;
  /** Null without `onAlarm`. */
  readonly alarmTimeoutMs: number | null;
  /** Undefined without named alarms. */
  readonly namedAlarms: AlarmPolicies | undefined;
  readonly namedHandlers: ReadonlyMap<string, AlarmHandler<object>>;
  /** The names of an actor's methods; undefined for a plain handler of states. */
  readonly methodNames?: readonly string[];
  /** An actor's activities; undefined if it has none. */
  readonly activities?: CheckedActivities | undefined;
  /** For an actor: the names of the lost fields that this call's arguments could have had. */
  readonly findOmitted?: (call: Uint8Array, loss: LostFields) => Promise<string[]>;
}

/** Checks one value of `keyStates`. Throws `invalid_argument`. */
export function checkedKeyState(
  what: string,
  given: unknown,
  initialFields: InitialFields = "required",
): CheckedKeyState {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give keyState({ initial, onMessage })`);
  checkOptionNames(what, given, ["initial", "onMessage", ...STATE_OPTIONS]);
  const handlers = given as KeyState<object>;
  const { onMessage, onAlarm, alarmTimeoutMs } = handlers;
  checkVersion(what, handlers);
  checkDroppedFields(`${what}.droppedFields`, handlers.droppedFields);
  if (handlers.pure !== undefined && typeof handlers.pure !== "boolean")
    throw usageError(`${what}.pure is ${kindOf(handlers.pure)}: give true or false`);
  const json = new StateJson(`${what}.initial`, handlers, initialFields);
  if (typeof onMessage !== "function")
    throw usageError(`${what}.onMessage is ${kindOf(onMessage)}: give a function`);
  const named = checkedAlarms(`${what}.alarms`, handlers);
  checkAlarmLimit(`${what}.maxConcurrentAlarms`, handlers.maxConcurrentAlarms);
  const handleMessage: StateMessageHandler = (state, data, step) =>
    handlers.onMessage(state, data, step);
  if (onAlarm === undefined) {
    if (alarmTimeoutMs === undefined)
      return { handlers, handleMessage, json, ...named, alarmTimeoutMs: null };
    throw usageError(`${what}.alarmTimeoutMs has no effect without onAlarm: add one, or drop it`);
  }
  if (typeof onAlarm !== "function")
    throw usageError(`${what}.onAlarm is ${kindOf(onAlarm)}: give a function`);
  const timeoutMs = alarmTimeoutMs === undefined ? DEFAULT_ALARM_TIMEOUT_MS : alarmTimeoutMs;
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0 && timeoutMs <= MAX_ALARM_TIMEOUT_MS)) {
    const fix = `give milliseconds above 0, at most ${MAX_ALARM_TIMEOUT_MS}`;
    throw usageError(`${what}.alarmTimeoutMs is invalid: ${fix}`);
  }
  return { handlers, handleMessage, json, ...named, alarmTimeoutMs: Math.ceil(timeoutMs) };
}

function checkedAlarms(
  what: string,
  { alarms = {} }: KeyState<object>,
): Pick<CheckedKeyState, "namedAlarms" | "namedHandlers"> {
  if (!isObject(alarms))
    throw usageError(`${what} is ${kindOf(alarms)}: give an object with a handler for each name`);
  const namedHandlers = new Map<string, AlarmHandler<object>>();
  const declared: DeclaredAlarm[] = [];
  for (const [name, given] of Object.entries(alarms)) {
    const alarm = typeof given === "function" ? { run: given } : given;
    if (!isObject(alarm) || typeof alarm.run !== "function")
      throw usageError(`${what}.${name} has no handler: give a function, or { run }`);
    checkOptionNames(`${what}.${name}`, alarm, ["run", ...POLICY_OPTIONS]);
    namedHandlers.set(name, (state, step) => alarm.run(state, step));
    declared.push({ ...alarm, name });
  }
  return { namedAlarms: alarmPoliciesOf(what, declared), namedHandlers };
}

function checkAlarmLimit(what: string, limit: number | undefined): void {
  if (limit === undefined) return;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_CONCURRENT_ALARMS)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${MAX_CONCURRENT_ALARMS}`);
}

function checkDroppedFields(what: string, names: unknown = []): void {
  if (!Array.isArray(names) || names.some((name) => typeof name !== "string"))
    throw usageError(`${what} is no array of names: give one such as ["cents"]`);
}

function checkVersion(what: string, { version = 1, migrate }: KeyState<object>): void {
  if (!Number.isInteger(version) || version < 1 || version > MAX_STATE_VERSION)
    throw usageError(
      `${what}.version is invalid: give a whole number from 1 to ${MAX_STATE_VERSION}`,
    );
  if (version === 1 && migrate !== undefined)
    throw usageError(
      `${what}.migrate has no effect without a version above 1: add one, or drop it`,
    );
  if (version > 1 && typeof migrate !== "function") {
    const fix = `give a function that turns an older state into one of version ${version}`;
    throw usageError(`${what}.migrate is ${kindOf(migrate)}: ${fix}`);
  }
}

// Runs the program's handlers of states: in the library, in an attached process, and in `offlineKey`.
import type { KeyState, KeyStates, KeyStep } from "../api/key-states.ts";
import {
  DEFAULT_ALARM_TIMEOUT_MS,
  type StepOutcome,
  type StepRequest,
  type StepRunner,
} from "../api/step-runner.ts";
import { HedgerowError, isRejected, usageError } from "../errors.ts";
import { checkFilled, MAX_KEY_BYTES } from "../limits.ts";
import { isObject, kindOf } from "../runtime/value-kinds.ts";
import { addNode } from "./handler-node.ts";
import { replyBytesOf } from "./reply-bytes.ts";
import { StateJson } from "./state-json.ts";

/** Maximum delay of an alarm: 50 years of 365 days. A time since 1970 that is given as a delay exceeds it. */
export const MAX_ALARM_DELAY_MS = 50 * 365 * 86_400_000;
/** Maximum of `alarmTimeoutMs`: the longest delay of a timer. */
export const MAX_ALARM_TIMEOUT_MS = 2 ** 31 - 1;
/** Default and maximum of `maxConcurrentAlarms`. */
export const MAX_CONCURRENT_ALARMS = 192;

const FIELDS: readonly string[] = [
  "initial",
  "onMessage",
  "onAlarm",
  "alarmTimeoutMs",
  "maxConcurrentAlarms",
];

/** The part of a handler's context that a step passes on. `signal` is read only if the handler reads it. */
export type StepContext = Pick<KeyStep, "key" | "attempt" | "signal">;

export interface CheckedKeyState<Node> {
  readonly handlers: KeyState<object, Node>;
  readonly json: StateJson;
  /** Null without `onAlarm`. */
  readonly alarmTimeoutMs: number | null;
}

/** The option `keyStates` as a `StepRunner`. It keeps nothing between steps. */
export class KeyStateRunner<Node> implements StepRunner {
  readonly #byPrefix: ReadonlyMap<string, CheckedKeyState<Node>>;

  /** Checks `keyStates` as `checkKeyStates` does. `node` returns the value of `step.node`. */
  constructor(
    what: string,
    keyStates: KeyStates<Node>,
    private readonly node: () => Node,
  ) {
    this.#byPrefix = checkedKeyStates(what, keyStates);
  }

  get prefixes(): string[] {
    return [...this.#byPrefix.keys()];
  }

  alarmTimeoutMs(prefix: string): number | null {
    return this.#byPrefix.get(prefix)?.alarmTimeoutMs ?? null;
  }

  maxConcurrentAlarms(prefix: string): number | undefined {
    return this.#byPrefix.get(prefix)?.handlers.maxConcurrentAlarms;
  }

  /**
   * Runs one step. Throws the handler's error, `no_handler`, and `handler_failed` for a state or reply that is invalid.
   * The caller limits the reply's size, and discards the outcome if the signal has aborted.
   */
  async run(request: StepRequest, context: StepContext): Promise<StepOutcome> {
    const { prefix, data, state: stored } = request;
    const keyState = this.#byPrefix.get(prefix);
    if (keyState === undefined || (data === null && keyState.alarmTimeoutMs === null))
      throw noStepHandlerError(prefix, keyState === undefined ? "handlers" : "onAlarm");
    const { handlers, json } = keyState;
    const state = json.decode(context.key, stored);
    const before = JSON.stringify(state);
    const calls = new StepCalls(keyState.alarmTimeoutMs !== null);
    const step = addNode(stepOf(request, context, calls), this.node());
    let returned: unknown;
    try {
      if (data === null) await handlers.onAlarm?.(state, step);
      else returned = await handlers.onMessage(state, data, step);
    } catch (cause) {
      if (data !== null || !isRejected(cause)) throw cause;
      throw new HedgerowError("handler_failed", cause.message, { cause }); // an alarm has no sender to refuse
    } finally {
      calls.end();
    }
    const reply = replyBytesOf(returned);
    const { change } = calls;
    if (change.delete) return { reply, delete: true };
    // The node drops an alarm without a state.
    const needsState = stored === null && change.alarmInMs !== undefined;
    const changed = json.encodeChanged(context.key, state, needsState ? null : before);
    return { reply, ...change, ...(changed !== undefined && { state: changed }) };
  }
}

/** Checks the option `keyStates`. `what` names it in errors. Throws `invalid_argument`, and `too_large` for a long prefix. */
export function checkKeyStates(what: string, keyStates: unknown): void {
  checkedKeyStates(what, keyStates);
}

function checkedKeyStates<Node>(what: string, given: unknown): Map<string, CheckedKeyState<Node>> {
  if (!isObject(given) || Symbol.iterator in given) {
    const kind = isObject(given) ? "a collection" : kindOf(given);
    throw usageError(`${what} is ${kind}: give an object such as { "games/": keyState(…) }`);
  }
  const checked = new Map<string, CheckedKeyState<Node>>();
  for (const [prefix, handlers] of Object.entries(given)) {
    checkFilled(`${what}: a prefix`, prefix, MAX_KEY_BYTES);
    for (const other of checked.keys()) {
      if (!other.startsWith(prefix) && !prefix.startsWith(other)) continue;
      const problem = `the prefixes ${JSON.stringify(other)} and ${JSON.stringify(prefix)} overlap`;
      throw usageError(`${what}: ${problem}: let neither begin with the other`);
    }
    checked.set(prefix, checkedKeyState(`${what}[${JSON.stringify(prefix)}]`, handlers));
  }
  return checked;
}

/** Checks one value of `keyStates`. Throws `invalid_argument`. */
export function checkedKeyState<Node>(what: string, given: unknown): CheckedKeyState<Node> {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give keyState({ initial, onMessage })`);
  const unknown = Object.keys(given).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) {
    const names = FIELDS.join(", ");
    throw usageError(`${what}: no option ${JSON.stringify(unknown)}: there are ${names}`);
  }
  const handlers = given as KeyState<object, Node>;
  const { initial, onMessage, onAlarm, alarmTimeoutMs } = handlers;
  const json = new StateJson(`${what}.initial`, initial);
  if (typeof onMessage !== "function")
    throw usageError(`${what}.onMessage is ${kindOf(onMessage)}: give a function`);
  checkAlarmLimit(`${what}.maxConcurrentAlarms`, handlers);
  if (onAlarm === undefined) {
    if (alarmTimeoutMs === undefined) return { handlers, json, alarmTimeoutMs: null };
    throw usageError(`${what}.alarmTimeoutMs has no effect without onAlarm: add one, or drop it`);
  }
  if (typeof onAlarm !== "function")
    throw usageError(`${what}.onAlarm is ${kindOf(onAlarm)}: give a function`);
  const timeoutMs = alarmTimeoutMs === undefined ? DEFAULT_ALARM_TIMEOUT_MS : alarmTimeoutMs;
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0 && timeoutMs <= MAX_ALARM_TIMEOUT_MS)) {
    const fix = `give milliseconds above 0, at most ${MAX_ALARM_TIMEOUT_MS}`;
    throw usageError(`${what}.alarmTimeoutMs is invalid: ${fix}`);
  }
  return { handlers, json, alarmTimeoutMs: Math.ceil(timeoutMs) };
}

function checkAlarmLimit<Node>(what: string, handlers: KeyState<object, Node>): void {
  const { maxConcurrentAlarms: limit, onAlarm } = handlers;
  if (limit === undefined) return;
  if (onAlarm === undefined)
    throw usageError(`${what} has no effect without onAlarm: add one, or drop it`);
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_CONCURRENT_ALARMS)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${MAX_CONCURRENT_ALARMS}`);
}

export function noStepHandlerError(prefix: string, missing: "handlers" | "onAlarm"): HedgerowError {
  const problem = `this process has no ${missing} for the state prefix ${JSON.stringify(prefix)}`;
  return new HedgerowError("no_handler", `${problem}: correct its keyStates`);
}

/** Its methods are bound, so a handler may destructure it. */
function stepOf(
  { data, alarmAt }: StepRequest,
  context: StepContext,
  calls: StepCalls,
): Omit<KeyStep, "node"> {
  return {
    key: context.key,
    attempt: context.attempt,
    get signal() {
      return context.signal;
    },
    alarmTime: data === null || alarmAt === null ? null : new Date(alarmAt),
    setAlarm: (delayMs) => calls.setAlarm(delayMs),
    cancelAlarm: () => calls.cancelAlarm(),
    delete: () => calls.delete(),
  };
}

/** Collects the calls of one step's methods. */
class StepCalls {
  change: Pick<StepOutcome, "alarmInMs" | "cancelAlarm" | "delete"> = {};
  #phase: "running" | "ended" = "running";

  constructor(private readonly handlesAlarm: boolean) {}

  setAlarm(delayMs: number): void {
    this.#checkRunning("setAlarm");
    if (!this.handlesAlarm) throw usageError("setAlarm: the state has no onAlarm: add one");
    if (this.change.delete)
      throw usageError("setAlarm: the step has deleted the key: drop one of the two calls");
    if (!Number.isFinite(delayMs) || delayMs > MAX_ALARM_DELAY_MS) {
      const fix = "give a delay, not a time, in milliseconds and of at most 50 years";
      throw usageError(`setAlarm: the delay is invalid: ${fix}`);
    }
    this.change = { alarmInMs: Math.max(0, delayMs) };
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

  #checkRunning(method: string): void {
    if (this.#phase === "ended")
      throw usageError(`${method}: the step has ended: call it before the handler returns`);
  }
}

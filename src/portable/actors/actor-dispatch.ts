// The owner's side of a call: the message `{"method":"bid","args":["ann",12]}`, and its reply in JSON.
import type { ActorMethods } from "../../api/actors.ts";
import type { KeyStep } from "../../api/key-states.ts";
import { HedgerowError, Rejected } from "../../errors.ts";
import {
  ArgumentChecker,
  type CallSite,
  INVALID_CALL,
  ResultChecker,
  UNKNOWN_METHOD,
} from "../values/actor-arguments.ts";
import type { StateMessageHandler } from "./checked-key-state.ts";
import {
  checkIntegers,
  faithfulJson,
  type JsonFields,
  parseJsonObject,
} from "../values/faithful-json.ts";
import type { FieldWarnings } from "../values/field-warnings.ts";
import { CALL_LEVELS, isTooDeep, TOO_DEEP } from "../values/json-depth.ts";
import type { LostFields } from "../values/replaced-objects.ts";
import { decodeStrictUtf8 } from "../../runtime/utf8.ts";

const NO_ARGUMENTS: readonly unknown[] = [];

type MethodRunner = (
  state: object,
  step: KeyStep,
  args: readonly unknown[],
  warnings: FieldWarnings,
) => string | Promise<string>;

/** The handler that calls these methods. It makes no promise unless a method or a schema does. */
export function dispatcherOf(methods: ActorMethods<object>): StateMessageHandler {
  const byName = new Map(
    Object.entries(methods).map(([name, method]) => [name, runnerOf(name, method)]),
  );
  return (state, data, step, warnings) => {
    const { method, args } = decodeCall(data);
    const run = byName.get(method);
    if (run !== undefined) return run(state, step, args, warnings);
    const problem = `no method ${JSON.stringify(method.slice(0, 100))}`;
    throw new Rejected(UNKNOWN_METHOD, `${problem}: there are ${[...byName.keys()].join(", ")}`);
  };
}

/** The names of the lost fields that a call could have had in its arguments. One of `methods` has handled that call. */
export function findOmitted(
  methods: ActorMethods<object>,
  call: Uint8Array,
  loss: LostFields,
): Promise<string[]> {
  const { method, args } = decodeCall(call);
  return new ArgumentChecker(method, methods[method]?.parameters ?? []).findOmitted(args, loss);
}

function runnerOf(name: string, method: ActorMethods<object>[string]): MethodRunner {
  const checker = new ArgumentChecker(name, method.parameters);
  const fail = (problem: string) =>
    new HedgerowError("handler_failed", `the result of ${name} ${problem}`);
  const resultChecker = method.result && new ResultChecker(`the result of ${name}`, method.result);
  const encode = (result: unknown, site: CallSite) => {
    const json = faithfulJson(result ?? null, fail);
    return resultChecker?.check(JSON.parse(json), fail, site).then(() => json) ?? json;
  };
  const run = (state: object, step: KeyStep, args: readonly unknown[], site: CallSite) => {
    const result = method(state, step, ...args);
    return isThenable(result)
      ? Promise.resolve(result).then((settled) => encode(settled, site))
      : encode(result, site);
  };
  return (state, step, given, warnings) => {
    const site = { key: step.key, warnings };
    const args = checker.check(given, site);
    return Array.isArray(args)
      ? run(state, step, args, site)
      : args.then((all) => run(state, step, all, site));
  };
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === "function";
}

function decodeCall(data: Uint8Array): { method: string; args: readonly unknown[] } {
  const text = textOrNull(data);
  if (text !== null && isTooDeep(text, CALL_LEVELS))
    throw new Rejected(INVALID_CALL, `an argument ${TOO_DEEP}`);
  const call = text === null ? null : parseJsonObject(text);
  const method = call?.method;
  const args = call === null ? null : argumentsOf(call);
  if (text === null || typeof method !== "string" || !Array.isArray(args)) {
    const fix = 'send JSON such as {"method":"add","args":[1]}';
    throw new Rejected(INVALID_CALL, `the message is no call: ${fix}`);
  }
  if (args.some(mayBeRounded)) checkIntegers(text, call, invalidCallError, "args");
  return { method, args };
}

/**
 * Returns the call's arguments, or null if `args` is misspelled as in "Args". Taking that for a call without
 * arguments would silently leave each optional parameter undefined.
 */
function argumentsOf(call: JsonFields): unknown {
  if (call.args !== undefined) return call.args;
  return Object.keys(call).some((name) => name.toLowerCase() === "args") ? null : NO_ARGUMENTS;
}

/**
 * Whether an argument may be or contain an integer that `JSON.parse` has rounded. If none may, `checkIntegers` is
 * skipped.
 */
function mayBeRounded(value: unknown): boolean {
  return typeof value === "number" ? !Number.isSafeInteger(value) : typeof value === "object";
}

function invalidCallError(problem: string): Rejected {
  return new Rejected(INVALID_CALL, `the call ${problem}`);
}

function textOrNull(data: Uint8Array): string | null {
  try {
    return decodeStrictUtf8(data);
  } catch {
    return null;
  }
}

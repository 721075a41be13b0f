import type { ReservedMethodName } from "../../api/actor-handles.ts";
import type { Actor } from "../../api/actors.ts";
import { usageError } from "../../errors.ts";
import { checkFilled, MAX_KEY_BYTES } from "../../limits.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import { checkedActivities } from "../activities/checked-activities.ts";
import { checkTypes, ResultChecker } from "../values/actor-arguments.ts";
import { dispatcherOf, findOmitted } from "./actor-dispatch.ts";
import { type CheckedKeyState, checkedKeyState, STATE_OPTIONS } from "./checked-key-state.ts";
import { checkOptionNames } from "./option-names.ts";

const RESERVED_NAMES: readonly string[] = [
  "key",
  "state",
  "watch",
  "with",
  "then",
  "toJSON",
  "onAlarm",
  "constructor",
  "toString",
  "valueOf",
  "__proto__",
] satisfies ReservedMethodName[];

export interface CheckedActor extends CheckedKeyState {
  readonly prefix: string;
  /** The methods by name, each with the check of its result if it declares a type. */
  readonly results: ReadonlyMap<string, ResultChecker | undefined>;
}

/**
 * Caches the checked form of each declaration. A program may load several copies of this module, as with the package
 * for tests, and each then checks the declaration once.
 */
const checkedActors = new WeakMap<object, CheckedActor>();

/** Checks a result of `actor`, and turns it into handlers of a state. Throws `invalid_argument`, and `too_large` for a long prefix. */
export function checkedActor(what: string, given: unknown): CheckedActor {
  if (!isObject(given))
    throw usageError(
      `${what}: the actor is ${kindOf(given)}: give actor({ prefix, initial, methods })`,
    );
  const known = checkedActors.get(given);
  if (known !== undefined) return known;
  checkOptionNames(what, given, ["prefix", "initial", "methods", "activities", ...STATE_OPTIONS]);
  const { prefix, methods, activities, ...options } = given as Actor<object>;
  if (typeof prefix !== "string")
    throw usageError(`${what}.prefix is ${kindOf(prefix)}: give a string, such as "auctions/"`);
  checkFilled(`${what}.prefix`, prefix, MAX_KEY_BYTES);
  checkMethods(`${what}.methods`, methods);
  const handleMessage = dispatcherOf(methods);
  const keyState = checkedKeyState(what, { ...options, onMessage: handleMessage }, "all");
  const results = new Map(
    Object.entries(methods).map(([name, { result }]) => [
      name,
      result && new ResultChecker(`the result of ${name}`, result),
    ]),
  );
  const checked: CheckedActor = {
    ...keyState,
    handleMessage,
    prefix,
    results,
    activities: checkedActivities(`${what}.activities`, activities),
    methodNames: [...results.keys()],
    findOmitted: (call, loss) => findOmitted(methods, call, loss),
  };
  checkedActors.set(given, checked);
  return checked;
}

function checkMethods(what: string, methods: unknown): void {
  const example = "method([String], (state, step, text) => …)";
  if (!isObject(methods) || Object.keys(methods).length === 0)
    throw usageError(`${what} has no method: give an object such as { say: ${example} }`);
  for (const [name, method] of Object.entries(methods)) {
    if (RESERVED_NAMES.includes(name))
      throw usageError(`${what}: the name ${name} is reserved: rename the method`);
    if (typeof method !== "function" || !("parameters" in method))
      throw usageError(`${what}.${name} declares no parameters: give ${example}`);
    checkTypes(`${what}.${name}`, method.parameters, Reflect.get(method, "result"));
  }
}

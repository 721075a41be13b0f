// Checks the option `activities` of an actor.
import type { Activity, ActivityDeclaration } from "../../api/activities.ts";
import type { KeyStep } from "../../api/key-states.ts";
import type { ActivityHandlers, AlarmPolicy, EndedActivity } from "../../api/step-runner.ts";
import { HedgerowError, messageOf, Rejected, usageError } from "../../errors.ts";
import { checkBytesOfText } from "../../limits.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import {
  DEFAULT_ACTIVITY_TIMEOUT_MS,
  DEFAULT_MAX_CONCURRENT_ACTIVITIES,
  MAX_ACTIVITY_BYTES,
  MAX_ACTIVITY_NAMES,
  MAX_ACTIVITY_TIMEOUT_MS,
  MAX_CONCURRENT_ACTIVITIES,
  RESULT_TOO_LARGE,
} from "../actors/activity-limits.ts";
import { checkAlarmName, POLICY_OPTIONS, policyOf } from "../actors/alarm-policies.ts";
import { checkOptionNames } from "../actors/option-names.ts";
import { type CallSite, checkType, ResultChecker } from "../values/actor-arguments.ts";
import { checkIntegers, faithfulJson } from "../values/faithful-json.ts";

const OPTIONS = ["input", "result", "run", "done", "failed", ...POLICY_OPTIONS, "maxConcurrent"];

type Part = "input" | "result";

/** One declared activity. It converts the input and the result between JSON and the program's handlers. */
export class CheckedActivity implements ActivityHandlers {
  readonly hasDone: boolean;
  readonly hasFailed: boolean;
  readonly policy: AlarmPolicy;
  readonly maxConcurrent: number;
  readonly #declared: ActivityDeclaration<object>;
  readonly #types: Readonly<Record<Part, ResultChecker | undefined>>;

  /** Throws `invalid_argument`. */
  constructor(
    what: string,
    readonly name: string,
    given: unknown,
  ) {
    if (!isObject(given) || typeof Reflect.get(given, "run") !== "function")
      throw usageError(`${what} has no handler: give { run }`);
    checkOptionNames(what, given, OPTIONS);
    const declared = given as ActivityDeclaration<object>;
    const {
      timeoutMs = DEFAULT_ACTIVITY_TIMEOUT_MS,
      maxConcurrent = DEFAULT_MAX_CONCURRENT_ACTIVITIES,
    } = declared;
    for (const step of ["done", "failed"] as const)
      if (declared[step] !== undefined && typeof declared[step] !== "function")
        throw usageError(`${what}.${step} is ${kindOf(declared[step])}: give a function`);
    checkCount(`${what}.timeoutMs`, timeoutMs, MAX_ACTIVITY_TIMEOUT_MS);
    checkCount(`${what}.maxConcurrent`, maxConcurrent, MAX_CONCURRENT_ACTIVITIES);
    const checkerOf = (part: Part) => {
      const type = declared[part];
      if (type === undefined) return undefined;
      checkType(`${what}.${part}`, type);
      return new ResultChecker(this.#nameOf(part), type);
    };
    this.hasDone = declared.done !== undefined;
    this.hasFailed = declared.failed !== undefined;
    this.policy = policyOf(what, { ...declared, name, timeoutMs });
    this.maxConcurrent = maxConcurrent;
    this.#declared = declared;
    this.#types = { input: checkerOf("input"), result: checkerOf("result") };
  }

  /** The JSON of the input of `step.start`. Throws `invalid_argument` and `too_large`. */
  encodeInput(input: unknown): string {
    const what = `start: ${this.#nameOf("input")}`;
    const fail = (problem: string) => usageError(`${what} ${problem}`);
    const json = faithfulJson(input ?? null, fail);
    checkBytesOfText(what, json, MAX_ACTIVITY_BYTES);
    const problem = this.#types.input?.findProblem(JSON.parse(json)) ?? null;
    if (problem !== null) throw fail(problem);
    return json;
  }

  /** The JSON of a result. Throws `handler_failed`, and `Rejected` if it is too large. */
  async encodeResult(result: unknown, site: CallSite): Promise<string> {
    const fail = this.#failOf("result");
    const json = faithfulJson(result ?? null, fail);
    try {
      checkBytesOfText(this.#nameOf("result"), json, MAX_ACTIVITY_BYTES);
    } catch (error) {
      throw new Rejected(RESULT_TOO_LARGE, messageOf(error));
    }
    await this.#types.result?.check(JSON.parse(json), fail, site);
    return json;
  }

  /** The input or the result as its handler gets it. Throws `handler_failed`. */
  async decode(part: Part, json: string, site: CallSite): Promise<unknown> {
    const fail = this.#failOf(part);
    const parsed: unknown = JSON.parse(json);
    checkIntegers(json, parsed, fail);
    const type = this.#types[part];
    return type === undefined ? parsed : await type.check(parsed, fail, site);
  }

  run(activity: Activity, input: unknown): unknown {
    return this.#declared.run(activity, input);
  }

  /** Calls `done` or `failed`. */
  async end(state: object, step: KeyStep, ended: EndedActivity, site: CallSite): Promise<void> {
    const { id, name, result, failure } = ended;
    const activity = { id, name, input: await this.decode("input", ended.input, site) };
    if (failure !== undefined) await this.#declared.failed?.(state, step, { ...failure }, activity);
    else
      await this.#declared.done?.(state, step, await this.decode("result", result, site), activity);
  }

  #nameOf(part: Part): string {
    return `the ${part} of the activity ${this.name}`;
  }

  #failOf(part: Part): (problem: string) => Error {
    return (problem) => new HedgerowError("handler_failed", `${this.#nameOf(part)} ${problem}`);
  }
}

/** An actor's activities, by name. It is never empty. */
export type CheckedActivities = ReadonlyMap<string, CheckedActivity>;

/** Returns undefined without activities. Throws `invalid_argument`. */
export function checkedActivities(
  what: string,
  given: unknown = {},
): CheckedActivities | undefined {
  if (!isObject(given))
    throw usageError(`${what} is ${kindOf(given)}: give an object with { run } for each name`);
  const entries = Object.entries(given);
  if (entries.length > MAX_ACTIVITY_NAMES)
    throw usageError(`${what} has ${entries.length} names: give at most ${MAX_ACTIVITY_NAMES}`);
  const checked = new Map<string, CheckedActivity>();
  for (const [name, declared] of entries) {
    checkAlarmName(what, name);
    checked.set(name, new CheckedActivity(`${what}.${name}`, name, declared));
  }
  return checked.size === 0 ? undefined : checked;
}

function checkCount(what: string, value: number, max: number): void {
  if (!Number.isInteger(value) || value < 1 || value > max)
    throw usageError(`${what} is invalid: give a whole number from 1 to ${max}`);
}

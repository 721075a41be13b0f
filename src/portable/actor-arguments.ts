// Checks the arguments of a call against the parameters of its method.
import type {
  ActorParameter,
  ParameterSchema,
  SchemaIssue,
  SchemaResult,
} from "../api/actor-parameters.ts";
import { Rejected, usageError } from "../errors.ts";
import { kindOf } from "../runtime/value-kinds.ts";

/** The reserved codes of rejections, which a caller's handle turns into errors. */
export const INVALID_CALL = "hedgerow.invalid_call";
export const UNKNOWN_METHOD = "hedgerow.unknown_method";

type Validate = ParameterSchema["~standard"]["validate"];

/**
 * The type of a method's parameter that is a whole number, at most 2^53 - 1 in size.
 *
 * @example
 * const add = method([Integer], (counter: { count: number }, _step, amount) => (counter.count += amount));
 */
export const Integer: ParameterSchema<number> = {
  "~standard": { validate: validatorOf<number>("an integer", Number.isSafeInteger) },
};

const BUILT_IN = new Map<unknown, Validate>([
  [String, validatorOf("a string", (value) => typeof value === "string")],
  [Number, validatorOf("a number", Number.isFinite)],
  [Boolean, validatorOf("a boolean", (value) => typeof value === "boolean")],
]);

function validatorOf<Value>(expected: string, fits: (value: unknown) => boolean) {
  return (value: unknown): SchemaResult<Value> =>
    fits(value)
      ? { value: value as Value }
      : { issues: [{ message: `expected ${expected}, got ${kindOf(value)}` }] };
}

/** Throws `invalid_argument`. */
export function checkParameters(what: string, given: unknown): void {
  const fix = "String, Number, Integer, Boolean or a Standard Schema, such as z.array(z.string())";
  if (!Array.isArray(given))
    throw usageError(`${what}: the parameters are ${kindOf(given)}: give an array of ${fix}`);
  const index = given.findIndex(
    (each) => !BUILT_IN.has(each) && typeof each?.["~standard"]?.validate !== "function",
  );
  if (index >= 0) throw usageError(`${what}: parameter ${index + 1} has no type: give ${fix}`);
}

/** The checks of one method's arguments. */
export class ArgumentChecker {
  readonly #validators: readonly Validate[];

  constructor(
    private readonly method: string,
    parameters: readonly ActorParameter[],
  ) {
    this.#validators = parameters.map((parameter) => {
      const builtIn = BUILT_IN.get(parameter);
      return builtIn ?? ((value) => (parameter as ParameterSchema)["~standard"].validate(value));
    });
  }

  /** The arguments as their schemas return them; a promise only if a schema is async. Throws `Rejected`. */
  check(args: readonly unknown[], checked: unknown[] = []): unknown[] | Promise<unknown[]> {
    const validators = this.#validators;
    if (args.length > validators.length) throw this.#countError(args);
    while (checked.length < validators.length) {
      const result = (validators[checked.length] as Validate)(args[checked.length]);
      if ("then" in result)
        return result.then((settled) => this.check(args, this.#add(settled, args, checked)));
      this.#add(result, args, checked);
    }
    return checked;
  }

  #add(result: SchemaResult<unknown>, args: readonly unknown[], checked: unknown[]): unknown[] {
    if (!result.issues) {
      checked.push(result.value);
      return checked;
    }
    if (checked.length >= args.length) throw this.#countError(args);
    const problem = describeIssue(result.issues[0]);
    throw new Rejected(INVALID_CALL, `${this.method}: argument ${checked.length + 1}${problem}`);
  }

  #countError({ length }: readonly unknown[]): Rejected {
    const count = this.#validators.length;
    const expected = count === 1 ? "1 argument" : `${count} arguments`;
    return new Rejected(INVALID_CALL, `${this.method}: expected ${expected}, got ${length}`);
  }
}

function describeIssue(issue: SchemaIssue | undefined): string {
  const path = issue?.path?.map((part) => String(typeof part === "object" ? part.key : part)) ?? [];
  const field = path.length === 0 ? "" : `, field ${JSON.stringify(path.join("."))}`;
  return `${field}: ${issue?.message ?? "its schema refuses it"}`;
}

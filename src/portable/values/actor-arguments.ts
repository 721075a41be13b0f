// Checks the arguments and the result of a call against the types that its method declares.
import type {
  ActorParameter,
  ParameterSchema,
  SchemaIssue,
  SchemaResult,
} from "../../api/actor-parameters.ts";
import { Rejected, usageError } from "../../errors.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import { type DroppedField, DroppedFieldFinder, type Validate } from "./dropped-fields.ts";
import { type JsonFields, type Path, quotePath, valueAt } from "./faithful-json.ts";
import { type FieldWarnings, NIL_FIX } from "./field-warnings.ts";
import { omittedFieldsOf } from "./omitted-fields.ts";
import type { LostFields } from "./replaced-objects.ts";

/** The reserved codes of rejections, which a caller's handle turns into errors. */
export const INVALID_CALL = "hedgerow.invalid_call";
export const UNKNOWN_METHOD = "hedgerow.unknown_method";

const TYPES = "String, Number, Integer, Boolean or a Standard Schema, such as z.array(z.string())";

const UNKNOWN_FIX =
  "omit it, add it to the schema, or let the schema take unknown fields, as z.looseObject does";

/**
 * These patterns find the expected type in the message of a schema's issue. A Standard Schema reports it nowhere
 * else.
 */
const EXPECTS_CONTAINER = /\b(array|tuple|record|object)\b/i;
const EXPECTS_COLLECTION = /\b(array|record)\b/i;

/** The key of a call, and the warnings of its prefix. */
export interface CallSite {
  readonly key: string;
  readonly warnings: FieldWarnings;
}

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
export function checkTypes(what: string, parameters: unknown, result: unknown): void {
  if (!Array.isArray(parameters))
    throw usageError(
      `${what}: the parameters are ${kindOf(parameters)}: give an array of ${TYPES}`,
    );
  const index = parameters.findIndex((each) => !isType(each));
  if (index >= 0) throw usageError(`${what}: parameter ${index + 1} has no type: give ${TYPES}`);
  if (result !== undefined && !isType(result))
    throw usageError(`${what}: the result has no type: give ${TYPES}`);
}

/** Throws `invalid_argument`. */
export function checkType(what: string, type: unknown): void {
  if (!isType(type)) throw usageError(`${what} is no type: give ${TYPES}`);
}

function isType(given: unknown): boolean {
  const schema = given as Partial<ParameterSchema> | null | undefined;
  return BUILT_IN.has(given) || typeof schema?.["~standard"]?.validate === "function";
}

/** The check of one parameter, or of the result. */
interface DeclaredType {
  readonly validate: Validate;
  readonly dropped: DroppedFieldFinder;
}

function declaredType(type: ActorParameter): DeclaredType {
  const validate: Validate =
    BUILT_IN.get(type) ?? ((value) => (type as ParameterSchema)["~standard"].validate(value));
  return { validate, dropped: new DroppedFieldFinder(validate) };
}

/** The checks of one method's arguments. */
export class ArgumentChecker {
  readonly #types: readonly DeclaredType[];

  constructor(
    private readonly method: string,
    parameters: readonly ActorParameter[],
  ) {
    this.#types = parameters.map(declaredType);
  }

  /**
   * The arguments as their schemas return them; a promise only if a schema is async or drops a field. Throws `Rejected`.
   */
  check(
    args: readonly unknown[],
    site: CallSite,
    checked: unknown[] = [],
  ): unknown[] | Promise<unknown[]> {
    if (args.length > this.#types.length) throw this.#countError(args);
    while (checked.length < this.#types.length) {
      const result = (this.#types[checked.length] as DeclaredType).validate(args[checked.length]);
      const pending =
        "then" in result
          ? result.then((settled) => this.#add(settled, args, site, checked))
          : this.#add(result, args, site, checked);
      if (pending !== undefined) return pending.then(() => this.check(args, site, checked));
    }
    return checked;
  }

  /** Describes the first wrong argument, or returns null. It cannot wait, so it leaves async schemas to the owner's `check`. */
  findProblem(args: readonly unknown[]): string | null {
    if (args.length > this.#types.length) return this.#countError(args).text;
    for (const [index, { validate }] of this.#types.entries()) {
      const result = validate(args[index]);
      if ("then" in result)
        result.then(undefined, () => {}); // an unhandled rejection would end the caller's process
      else if (result.issues) return this.#issueError(args, index, result.issues[0]).text;
    }
    return null;
  }

  /** The names of the lost fields that the caller could have sent, and has omitted. */
  async findOmitted(args: readonly unknown[], loss: LostFields): Promise<string[]> {
    const found = this.#types.map(({ validate }, index) =>
      omittedFieldsOf(validate, args[index], loss),
    );
    return (await Promise.all(found)).flat();
  }

  #add(
    result: SchemaResult<unknown>,
    args: readonly unknown[],
    site: CallSite,
    checked: unknown[],
  ): Promise<void> | undefined {
    const index = checked.length;
    if (result.issues) throw this.#issueError(args, index, result.issues[0]);
    checked.push(result.value);
    return this.#types[index]?.dropped.find(args[index], result.value)?.then((fields) => {
      const mistake = fields
        .map((field) => describeMistake(field, args[index]))
        .find((problem) => problem !== null);
      if (mistake !== undefined) throw this.#argumentError(index, mistake);
      for (const { path } of fields)
        site.warnings.warnOfDroppedField(site.key, `argument ${index + 1} of ${this.method}`, path);
    });
  }

  #issueError(args: readonly unknown[], index: number, issue: SchemaIssue | undefined): Rejected {
    if (index >= args.length) return this.#countError(args);
    return this.#argumentError(index, describeIssue(issue, args[index]));
  }

  #argumentError(index: number, problem: string): Rejected {
    return new Rejected(INVALID_CALL, `${this.method}: argument ${index + 1}${problem}`);
  }

  #countError({ length }: readonly unknown[]): Rejected {
    const count = this.#types.length;
    const expected = count === 1 ? "1 argument" : `${count} arguments`;
    return new Rejected(INVALID_CALL, `${this.method}: expected ${expected}, got ${length}`);
  }
}

/** The check of one method's result, or of an activity's input or result. */
export class ResultChecker {
  readonly #type: DeclaredType;

  /** `what` names the value in warnings, as in "the result of bid". */
  constructor(
    private readonly what: string,
    type: ActorParameter,
  ) {
    this.#type = declaredType(type);
  }

  /** Describes why parsed JSON does not fit, or returns null. It cannot wait, so it leaves an async schema to `check`. */
  findProblem(given: unknown): string | null {
    const result = this.#type.validate(given);
    if (!("then" in result)) return result.issues ? describeMisfit(result.issues[0], given) : null;
    result.then(undefined, () => {}); // an unhandled rejection would end the process
    return null;
  }

  /** Takes parsed JSON, and returns it as its schema does. It warns of the fields that the schema drops. */
  async check(given: unknown, fail: (problem: string) => Error, site: CallSite): Promise<unknown> {
    return await this.#valueOf(given, await this.#type.validate(given), fail, site);
  }

  /**
   * Like `check`, but in the calling process. A null in place of an array or record, as Go sends for nil, is read as
   * empty with a warning. The step is stored already, so an error would only keep its result from the caller.
   */
  async receive(
    given: unknown,
    fail: (problem: string) => Error,
    site: CallSite,
  ): Promise<unknown> {
    const result = await this.#type.validate(given);
    const root = [given];
    const [first] = result.issues?.flatMap((issue) => fillNull(root, issue)) ?? [];
    if (first === undefined) return await this.#valueOf(given, result, fail, site);
    const value = await this.check(root[0], fail, site);
    site.warnings.warnOfNull(site.key, this.what, first);
    return value;
  }

  async #valueOf(
    given: unknown,
    result: SchemaResult<unknown>,
    fail: (problem: string) => Error,
    site: CallSite,
  ): Promise<unknown> {
    if (result.issues) throw fail(describeMisfit(result.issues[0], given));
    for (const { path } of (await this.#type.dropped.find(given, result.value)) ?? [])
      site.warnings.warnOfDroppedField(site.key, this.what, path);
    return result.value;
  }
}

/**
 * Describes why a dropped field refuses the argument. Returns null for an unknown field that is null: it has no value
 * to lose, and a newer caller sends it for each optional field that it does not use yet.
 */
function describeMistake({ path, intended }: DroppedField, argument: unknown): string | null {
  const name = path.at(-1);
  if (typeof name === "number")
    return `${fieldText(path.slice(0, -1))}: the array is too long: give at most ${name} elements`;
  const problem = `${fieldText(path)}: the schema has no such field`;
  if (intended !== undefined) return `${problem}: name it ${quotePath([intended])}`;
  return valueAt(argument, path) === null ? null : `${problem}: ${UNKNOWN_FIX}`;
}

/** Replaces a null in `root[0]` with the empty array or record that the issue expects. Returns its path, or none. */
function fillNull(root: unknown[], issue: SchemaIssue): Path[] {
  const expected = EXPECTS_COLLECTION.exec(issue.message)?.[0].toLowerCase();
  const path = pathOfIssue(issue);
  const parent = valueAt(root, [0, ...path].slice(0, -1)) as JsonFields | undefined;
  const name = path.at(-1) ?? 0;
  if (expected === undefined || parent?.[name] !== null) return [];
  parent[name] = expected === "array" ? [] : {};
  return [path];
}

function pathOfIssue(issue: SchemaIssue | undefined): Path {
  return issue?.path?.map((part) => String(typeof part === "object" ? part.key : part)) ?? [];
}

function describeMisfit(issue: SchemaIssue | undefined, given: unknown): string {
  return `does not fit its type${describeIssue(issue, given)}`;
}

function describeIssue(issue: SchemaIssue | undefined, given: unknown): string {
  const path = pathOfIssue(issue);
  const problem = issue?.message ?? "its schema refuses it";
  const mayBeNil = valueAt(given, path) === null && EXPECTS_CONTAINER.test(problem);
  return `${fieldText(path)}: ${problem}${mayBeNil ? `: ${NIL_FIX}` : ""}`;
}

function fieldText(path: Path): string {
  return path.length === 0 ? "" : `, field ${quotePath(path)}`;
}

import type { KeyState } from "../../api/key-states.ts";
import { HedgerowError, messageOf, usageError } from "../../errors.ts";
import { exceeds } from "../../limits.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import {
  checkIntegers,
  describe,
  type JsonFields,
  faithfulJson,
  parseJsonObject,
  pathText,
  quotePath,
  withinStack,
} from "./faithful-json.ts";
import type { FieldWarnings } from "./field-warnings.ts";
import { isDeepAlready, MAX_LEVELS } from "./json-depth.ts";
import { NestedKinds } from "./nested-kinds.ts";
import { type Rename, RenamedFields } from "./renamed-fields.ts";
import { type LostFields, ReplacedObjects, type Shape, shapeOf } from "./replaced-objects.ts";
import {
  newerStateError,
  type StateReader,
  VERSION_FIELD,
  versionOfFields,
} from "../actors/state-version.ts";

/** Maximum bytes of a state's JSON, which travels with each message. */
export const MAX_STATE_BYTES = 64 * 1024;

/**
 * Maximum losses of one step for which the schemas of its arguments run again. If all are omissions, the step has
 * replaced the entries of many maps with its caller's, and the further losses are taken for omissions too.
 */
const MAX_PROBED_LOSSES = 20;

const REPAIR_FIX = "put a valid state, which keeps the key's alarms";
const OPTIONAL_FIX =
  "give each optional field the initial value undefined, and each map the initial value {}";
const RENAME_FIX = `after a rename raise version and migrate, after a removal list the old name in droppedFields, or ${OPTIONAL_FIX}`;
const LOSS_FIX =
  "change the object in place or spread it, or to lose the field, give it as undefined or list its name in droppedFields";
const OWN_VERSION = `has the reserved field "${VERSION_FIELD}": remove it, and use the option version`;

/**
 * Matches values that look generated: a UUID, or a time with milliseconds. In `initial`, such a value differs in each
 * process.
 */
const GENERATED_VALUE =
  /[\da-f]{8}(-[\da-f]{4}){3}-(?!0{12})[\da-f]{12}|\b[12]\d{9}(?!000)\d{3}\b|T(?!00:00:00)[\d:]{8}\.\d{3}/;

/**
 * Which top-level fields `initial` must list: an actor's has all of them, and that of a `keyState` only the required
 * ones.
 */
export type InitialFields = "all" | "required";

type StateType = Pick<KeyState<object>, "initial" | "version" | "migrate" | "droppedFields">;

/**
 * Decodes and encodes the states of one prefix. Types do not exist at run time, so the initial state stands in for the
 * type: each of its top-level fields keeps its kind of JSON value, or is null. A nested field that is missing, or has another kind, gets a warning.
 */
export class StateJson {
  /**
   * The initial state as JSON. The program's own object is not kept, since a handler may put parts of it into a state
   * and change them.
   */
  readonly #initial: string;
  /** The kinds of the initial state's fields, by name. */
  readonly #kinds: ReadonlyMap<string, string>;
  readonly #nestedKinds: NestedKinds;
  /** The names of the initial state's fields, including those that are undefined. */
  readonly #names: ReadonlySet<string>;
  /** The names of the fields whose initial values look generated. */
  readonly #generated: readonly string[];
  readonly #shape: Shape | undefined;
  readonly #dropped: ReadonlySet<string>;
  readonly #renamed: RenamedFields;
  readonly #migrate: KeyState<object>["migrate"];
  readonly version: number;

  /** Throws `invalid_argument`, with `what` as the name of `initial`. The caller has checked the other options. */
  constructor(
    what: string,
    { initial, version = 1, migrate, droppedFields }: StateType,
    private readonly initialFields: InitialFields,
  ) {
    this.#initial = checkedStateJson(what, initial, version);
    const fields = Object.entries(JSON.parse(this.#initial) as JsonFields);
    this.#kinds = new Map(fields.map(([name, value]) => [name, kindOf(value)]));
    this.#nestedKinds = new NestedKinds(Object.fromEntries(fields));
    this.#names = new Set(Object.keys(initial));
    this.#generated = fields
      .filter(([, value]) => GENERATED_VALUE.test(JSON.stringify(value)))
      .map(([name]) => name);
    this.#shape = shapeOf(initial);
    this.#dropped = new Set(droppedFields);
    this.#renamed = new RenamedFields(initial, this.#dropped);
    this.#migrate = migrate;
    this.version = version;
  }

  /**
   * A new copy of the stored state in the current version, or of the initial state for null. Throws `handler_failed`, and
   * `no_handler` for a newer state.
   */
  decode(
    key: string,
    stored: string | null,
    warnings?: FieldWarnings,
    reader?: StateReader,
  ): object {
    if (stored === null) return JSON.parse(this.#initial);
    const fail = (problem: string) => stateError("the stored state", key, problem);
    let state = parseJsonObject(stored);
    if (state === null) throw fail(`is no JSON object: ${REPAIR_FIX}`);
    const isDeep = isDeepAlready(stored);
    if (isDeep)
      withinStack(
        () => JSON.stringify(state),
        (problem) => fail(`${problem}, and ${REPAIR_FIX}`),
      );
    const version = versionOfFields(state);
    if (version > this.version) throw newerStateError(key, version, this.version, reader);
    checkIntegers(stored, state, fail);
    if (VERSION_FIELD in state) delete state[VERSION_FIELD];
    if (version < this.version) state = this.#migrated(key, state, version, isDeep);
    const changed = this.#changedKind(state);
    if (changed !== null) throw fail(`${changed}: ${REPAIR_FIX}`);
    // A caller's initial state may list only the fields that it reads, so only a step can tell a rename.
    const isStep = reader !== "this process's actor";
    const renamed = isStep ? this.#renamed.findIn(state) : undefined;
    if (renamed !== undefined) throw fail(`${describeRename(renamed)}: ${RENAME_FIX}`);
    for (const each of this.#nestedKinds.changedIn(state))
      warnings?.warnOfChangedKind(key, "a stored state", each);
    const isComplete = this.#missingField(state) === undefined;
    // Warn of unknown fields if `initial` should list all fields, as in an actor's owner. A caller or a `keyState`
    // may list only some. They warn only if a known field is missing too, which suggests a rename.
    const declaresAll = this.initialFields === "all" && isStep;
    if (warnings && (declaresAll || !isComplete)) {
      for (const name in state) {
        if (!this.#names.has(name) && !this.#dropped.has(name))
          warnings.warnOfUnknownField(key, pathText([name]));
      }
    }
    return isComplete ? state : { ...JSON.parse(this.#initial), ...state };
  }

  /** Call it before a step gets the state that `decode` has returned. */
  noteObjects(state: object): ReplacedObjects {
    return new ReplacedObjects(state, this.#shape);
  }

  /** The fields that the step would lose by replacing one of these objects. */
  findLosses(objects: ReplacedObjects): LostFields[] {
    return objects.findLosses(this.#dropped);
  }

  /** Rejects with `handler_failed` for a lost field that the step's code may not know, since its caller has not omitted it. */
  async checkLosses(
    key: string,
    losses: readonly LostFields[],
    findOmitted: (loss: LostFields) => Promise<string[]> | undefined,
  ): Promise<void> {
    const omitted = new Set<string>();
    let probes = 0;
    for (const loss of losses) {
      const findLost = () => Object.keys(loss.fields).find((name) => !omitted.has(name));
      if (findLost() === undefined) continue;
      if (++probes > MAX_PROBED_LOSSES) return;
      for (const name of (await findOmitted(loss)) ?? []) omitted.add(name);
      const lost = findLost();
      if (lost === undefined) continue;
      const problem = `would lose the field ${quotePath([...loss.path, lost])}, since the step has replaced its object`;
      throw stateError("the new state", key, `${problem}: ${LOSS_FIX}`);
    }
  }

  /**
   * Whether decoding `stored` again could give a state other than `decoded`: because `migrate` gives varying results,
   * or because a missing field gets a generated initial value.
   */
  mayDecodeDifferently(key: string, stored: string, decoded: string): boolean {
    if (this.version === 1 && this.#generated.length === 0) return false;
    const isCurrent = stored.startsWith(`{"${VERSION_FIELD}":${this.version},`);
    if (this.version > 1 && !isCurrent && JSON.stringify(this.decode(key, stored)) !== decoded)
      return true;
    if (this.#generated.length === 0) return false;
    const fields = JSON.parse(stored) as JsonFields;
    return this.#generated.some((name) => !Object.hasOwn(fields, name));
  }

  #migrated(key: string, stored: JsonFields, from: number, isDeep: boolean): JsonFields {
    const what = `the migration from version ${from}`;
    let result: unknown;
    try {
      result = this.#migrate?.(stored, from);
    } catch (cause) {
      const fix = `correct migrate, or put the state with its ${VERSION_FIELD}`;
      throw stateError(what, key, `has failed: ${messageOf(cause)}: ${fix}`, cause);
    }
    const fail = (problem: string) => stateError(`the result of ${what}`, key, problem);
    if (!isObject(result)) throw fail(`is ${kindOf(result)}: return the new state`);
    // Copy the result, since `migrate` may return objects that the program still uses, and the step would change
    // them.
    const state = JSON.parse(
      faithfulJson(result, fail, isDeep ? Infinity : MAX_LEVELS),
    ) as JsonFields;
    if (VERSION_FIELD in state) throw fail(OWN_VERSION);
    const changed = this.#changedKind(state);
    if (changed !== null) throw fail(`${changed}: correct migrate`);
    return state;
  }

  /** The text to store for a state that `decode` has returned; undefined if its JSON equals `before`. Throws `handler_failed`. */
  encodeChanged(
    key: string,
    state: object,
    stored: string | null,
    before: string | null,
    warnings?: FieldWarnings,
  ): string | undefined {
    const fail = (problem: string) => stateError("the new state", key, problem);
    const json = faithfulJson(state, fail, isDeepAlready(stored) ? Infinity : MAX_LEVELS);
    if (json === before) return undefined;
    if (VERSION_FIELD in state) throw fail(OWN_VERSION);
    const missing = this.#missingField(state as JsonFields);
    if (missing !== undefined) {
      const problem = `lacks the field ${quotePath([missing])}, which would get its initial value`;
      throw fail(`${problem}: set the field to null, or omit it from the initial state`);
    }
    const changed = this.#changedKind(state as JsonFields);
    if (changed !== null) throw fail(`${changed}: keep the field's kind, or start it as null`);
    const renamed = this.#renamed.findIn(state); // the next step could not load such a state
    if (renamed !== undefined) throw fail(`${describeRename(renamed)}: ${OPTIONAL_FIX}`);
    const text = withVersion(json, this.version);
    checkSize(state, text, fail);
    if (warnings) this.#warnOfNewState(key, state as JsonFields, warnings);
    return text;
  }

  #warnOfNewState(key: string, state: JsonFields, warnings: FieldWarnings): void {
    for (const each of this.#nestedKinds.changedIn(state))
      warnings.warnOfChangedKind(key, "a step's new state", each);
    if (this.initialFields !== "all") return;
    for (const name in state) {
      if (!this.#names.has(name) && !this.#dropped.has(name) && state[name] !== undefined)
        warnings.warnOfAddedField(key, pathText([name]));
    }
  }

  #missingField(state: JsonFields): string | undefined {
    for (const name of this.#kinds.keys()) {
      if (!Object.hasOwn(state, name) || state[name] === undefined) return name;
    }
    return undefined;
  }

  /** Describes the first field whose kind differs from the initial state's; null if there is none. */
  #changedKind(state: JsonFields): string | null {
    for (const [name, initialKind] of this.#kinds) {
      if (initialKind === "null" || !Object.hasOwn(state, name) || state[name] === null) continue;
      const kind = kindOf(state[name]);
      if (kind !== initialKind)
        return `${describe({ path: [name], kind })}, where the initial state has ${initialKind}`;
    }
    return null;
  }
}

/** The JSON of a state that the program gives as an option. Throws `invalid_argument`, with `what` as the option's name. */
export function checkedStateJson(what: string, state: unknown, version = 1): string {
  const fail = (problem: string) => usageError(`${what} ${problem}`);
  if (!isObject(state)) throw fail(`is ${kindOf(state)}: give an object, such as { count: 0 }`);
  if (VERSION_FIELD in state) throw fail(OWN_VERSION);
  const json = faithfulJson(state, fail);
  checkSize(state, withVersion(json, version), fail);
  return json;
}

function describeRename({ missing, unknown }: Rename): string {
  return `lacks the field ${quotePath(missing)}, and has the unknown field ${quotePath(unknown)}`;
}

function stateError(what: string, key: string, problem: string, cause?: unknown): HedgerowError {
  return new HedgerowError("handler_failed", `${what} of ${JSON.stringify(key)} ${problem}`, {
    cause,
  });
}

/** Adds the version field to a state's JSON. Version 1 is stored without it. */
export function withVersion(json: string, version: number): string {
  if (version === 1) return json;
  return `{"${VERSION_FIELD}":${version}${json === "{}" ? "" : ","}${json.slice(1)}`;
}

function checkSize(state: object, json: string, fail: (problem: string) => Error): void {
  if (!exceeds(json, MAX_STATE_BYTES)) return;
  const largest = Object.entries(state)
    .map((field) => ({ name: field[0], length: JSON.stringify(field).length }))
    .reduce((a, b) => (b.length > a.length ? b : a));
  const problem = `is ${Buffer.byteLength(json)} bytes, the limit is ${MAX_STATE_BYTES}`;
  throw fail(`${problem}: shorten its largest field, ${quotePath([largest.name])}`);
}

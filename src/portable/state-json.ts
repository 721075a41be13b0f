import { HedgerowError, usageError } from "../errors.ts";
import { exceeds } from "../limits.ts";
import { isObject, kindOf } from "../runtime/value-kinds.ts";

/** Maximum bytes of a state's JSON, which travels with each message. */
export const MAX_STATE_BYTES = 64 * 1024;
/** Maximum characters of a field's path in an error. The keys of a map may be long. */
const MAX_PATH_CHARACTERS = 100;

/** Each integer with fewer digits is a safe integer. */
const MANY_DIGITS = /\d{16}/;
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const PLAIN_FIX = "use only plain objects, arrays, strings, finite numbers, booleans and null";

type Fields = Record<string, unknown>;

/** A value that JSON would not return as it is. `path` leads from the state to the value. */
interface Misfit {
  readonly path: string[];
  readonly kind: string;
}

/**
 * Decodes and encodes the states of one prefix. Types do not exist at run time, so the initial state stands in for the
 * type: each of its top-level fields keeps its kind of JSON value, or is null.
 */
export class StateJson {
  /** A snapshot, since a handler may put parts of the program's initial object into a state, and change them. */
  readonly #initial: string;
  /** The kinds of the initial state's fields, by name. */
  readonly #kinds: ReadonlyMap<string, string>;

  /** Throws `invalid_argument`, with `what` as the name of `initial`. */
  constructor(what: string, initial: unknown) {
    this.#initial = checkedStateJson(what, initial);
    const fields = Object.entries(JSON.parse(this.#initial) as Fields);
    this.#kinds = new Map(fields.map(([name, value]) => [name, kindOf(value)]));
  }

  /** A new copy of the stored state, or of the initial state for null. Throws `handler_failed`. */
  decode(key: string, stored: string | null): object {
    if (stored === null) return JSON.parse(this.#initial);
    const fail = (problem: string, fix = "put a valid state, or delete the key") =>
      stateError("the stored state", key, `${problem}: ${fix}`);
    const state = parseJsonObject(stored);
    if (state === null) throw fail("is no JSON object");
    const rounded = MANY_DIGITS.test(stored)
      ? unlessTooDeep(() => roundedInteger(stored, state), fail)
      : null;
    if (rounded !== null) throw fail(describe(rounded), "store that number as a string");
    const changed = this.#changedKind(state);
    if (changed !== null) throw fail(changed);
    return this.#missingField(state) === undefined
      ? state
      : { ...JSON.parse(this.#initial), ...state };
  }

  /** The JSON of a state that `decode` has returned; undefined if it equals `before`. Throws `handler_failed`. */
  encodeChanged(key: string, state: object, before: string | null): string | undefined {
    const fail = (problem: string) => stateError("the new state", key, problem);
    const json = faithfulJson(state, fail);
    if (json === before) return undefined;
    const missing = this.#missingField(state as Fields);
    if (missing !== undefined) {
      const problem = `lacks the field ${quotePath([missing])}, which would get its initial value`;
      throw fail(`${problem}: set the field to null, or omit it from the initial state`);
    }
    const changed = this.#changedKind(state as Fields);
    if (changed !== null) throw fail(`${changed}: keep the field's kind, or start it as null`);
    checkSize(state, json, fail);
    return json;
  }

  #missingField(state: Fields): string | undefined {
    for (const name of this.#kinds.keys()) {
      if (!Object.hasOwn(state, name) || state[name] === undefined) return name;
    }
    return undefined;
  }

  /** Describes the first field whose kind differs from the initial state's; null if there is none. */
  #changedKind(state: Fields): string | null {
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
export function checkedStateJson(what: string, state: unknown): string {
  const fail = (problem: string) => usageError(`${what} ${problem}`);
  if (!isObject(state)) throw fail(`is ${kindOf(state)}: give an object, such as { count: 0 }`);
  const json = faithfulJson(state, fail);
  checkSize(state, json, fail);
  return json;
}

function stateError(what: string, key: string, problem: string): HedgerowError {
  return new HedgerowError("handler_failed", `${what} of ${JSON.stringify(key)} ${problem}`);
}

/** The fields of a JSON object; null for any other text. */
export function parseJsonObject(text: string): Fields | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? (value as Fields) : null;
  } catch {
    return null;
  }
}

/** Runs a recursive walk through a state, and replaces an overflow of the stack by the error of `fail`. */
export function unlessTooDeep<T>(walk: () => T, fail: (problem: string) => Error): T {
  try {
    return walk();
  } catch (error) {
    throw error instanceof RangeError ? fail("is nested too deeply") : error;
  }
}

function faithfulJson(state: object, fail: (problem: string) => Error): string {
  const encode = () => {
    const misfit = misfitOf(state, []);
    if (misfit !== null) throw fail(`${describe(misfit)}: ${PLAIN_FIX}`);
    return JSON.stringify(state);
  };
  return unlessTooDeep(encode, (problem) => fail(`${problem}: use fewer levels`));
}

function checkSize(state: object, json: string, fail: (problem: string) => Error): void {
  if (!exceeds(json, MAX_STATE_BYTES)) return;
  const largest = Object.entries(state)
    .map((field) => ({ name: field[0], length: JSON.stringify(field).length }))
    .reduce((a, b) => (b.length > a.length ? b : a));
  const problem = `is ${Buffer.byteLength(json)} bytes, the limit is ${MAX_STATE_BYTES}`;
  throw fail(`${problem}: shorten its largest field, ${quotePath([largest.name])}`);
}

/** The first value that JSON would drop or change. A field that is undefined counts as absent. */
function misfitOf(value: unknown, parents: object[]): Misfit | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number")
    return Number.isFinite(value) ? null : { path: [], kind: String(value) };
  if (typeof value !== "object") return { path: [], kind: kindOf(value) };
  if (parents.includes(value)) return { path: [], kind: "a cycle" };
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value))
    return { path: [], kind: `an instance of ${value.constructor?.name || "a class"}` };
  parents.push(value);
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    const field = (value as Fields)[name];
    const misfit = field === undefined && !isArray ? null : misfitOf(field, parents);
    if (misfit !== null) return { ...misfit, path: [String(name), ...misfit.path] };
  }
  parents.pop();
  return null;
}

/** Also accepts the plain objects of another realm, as in tests under Jest. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * An integer of the text that `JSON.parse` has rounded, so the next commit would change it. Node 20 does not give a
 * reviver the source text, so a second parse has these integers as strings.
 */
function roundedInteger(text: string, state: Fields): Misfit | null {
  const isRounded = (token: string) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
  const quoted = text.replace(STRING_OR_NUMBER, (token) => (isRounded(token) ? '""' : token));
  const path = quoted === text ? null : firstDifference(state, JSON.parse(quoted));
  return path && { path, kind: "an integer that JavaScript would round" };
}

/** The path of the first value that differs between two values of the same shape. */
function firstDifference(first: unknown, second: unknown): string[] | null {
  if (typeof first !== "object" || first === null) return first === second ? null : [];
  for (const [name, value] of Object.entries(first)) {
    const path = firstDifference(value, (second as Fields)[name]);
    if (path !== null) return [name, ...path];
  }
  return null;
}

function describe({ path, kind }: Misfit): string {
  return path.length === 0 ? `is ${kind}` : `has ${kind} in the field ${quotePath(path)}`;
}

function quotePath(path: readonly string[]): string {
  return JSON.stringify(path.join(".").slice(0, MAX_PATH_CHARACTERS));
}

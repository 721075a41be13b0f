// Encodes and decodes JSON without changing a value in silence: for states, arguments and results.
import { isObject, kindOf } from "../../runtime/value-kinds.ts";
import { MAX_LEVELS, TOO_DEEP } from "./json-depth.ts";

/** Maximum characters of a field's path in an error. The keys of a map may be long. */
const MAX_PATH_CHARACTERS = 100;

/** An integer of up to 15 digits is never rounded, so a text without 16 digits in a row needs no check. */
const MANY_DIGITS = /\d{16}/;
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const PLAIN_FIX = "use only plain objects, arrays, strings, finite numbers, booleans and null";

export type JsonFields = Record<string, unknown>;
/** The names and indexes that lead from the top of a value to one of its parts. */
export type Path = readonly (string | number)[];
type Fail = (problem: string) => Error;

/** A value that JSON would not return as it is. */
interface Misfit {
  readonly path: Path;
  readonly kind: string;
}

/** Whether the value is an object or an array. */
export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** The fields of a JSON object; null for any other text. */
export function parseJsonObject(text: string): JsonFields | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? (value as JsonFields) : null;
  } catch {
    return null;
  }
}

/** The JSON of a value. Throws the error of `fail` if JSON would drop or change a part, or if the value is too deep. */
export function faithfulJson(value: unknown, fail: Fail, maxLevels = MAX_LEVELS): string {
  if (isPlainScalar(value)) return JSON.stringify(value);
  return withinStack(() => {
    const misfit = misfitOf(value, { parents: [], path: [], maxLevels, fail });
    if (misfit !== null) throw fail(`${describe(misfit)}: ${PLAIN_FIX}`);
    return JSON.stringify(value);
  }, fail);
}

/** Runs a recursive walk through a value, and replaces an overflow of the stack by the error of `fail`. */
export function withinStack<T>(walk: () => T, fail: Fail): T {
  try {
    return walk();
  } catch (error) {
    throw error instanceof RangeError ? fail(TOO_DEEP) : error;
  }
}

/**
 * Throws the error of `fail` if `parsed`, the result of `JSON.parse(text)`, has a rounded integer. With `field`, only
 * that top-level field is checked.
 */
export function checkIntegers(text: string, parsed: unknown, fail: Fail, field?: string): void {
  if (!MANY_DIGITS.test(text)) return;
  const rounded = withinStack(() => roundedInteger(text, parsed, field), fail);
  if (rounded !== null) throw fail(`${describe(rounded)}: store that number as a string`);
}

function isPlainScalar(value: unknown): boolean {
  const type = typeof value;
  return value === null || type === "string" || type === "boolean" || Number.isFinite(value);
}

/** Where the check is: the enclosing objects, which reveal cycles, and the names and indexes for error messages. */
interface Walk {
  readonly parents: object[];
  readonly path: (string | number)[];
  readonly maxLevels: number;
  readonly fail: Fail;
}

/** The first value that JSON would drop or change. A field that is undefined counts as absent. */
function misfitOf(value: unknown, walk: Walk): Misfit | null {
  const { parents, path, maxLevels, fail } = walk;
  if (typeof value !== "object" || value === null)
    return { path, kind: typeof value === "number" ? String(value) : kindOf(value) };
  if (parents.includes(value)) return { path, kind: "a cycle" };
  if (parents.length === maxLevels) throw fail(TOO_DEEP);
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value))
    return { path, kind: `an instance of ${value.constructor?.name || "a class"}` };
  parents.push(value);
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    const field = (value as JsonFields)[name];
    if (isPlainScalar(field) || (field === undefined && !isArray)) continue;
    path.push(name);
    const misfit = misfitOf(field, walk);
    if (misfit !== null) return misfit;
    path.pop();
  }
  parents.pop();
  if (!isArray || Object.values(value).length === value.length) return null;
  return { path, kind: "an array with a named property" };
}

/** Also accepts the plain objects of another realm, as in tests under Jest. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Finds an integer that `JSON.parse` has rounded, which the next commit would store changed. Not every browser gives a
 * reviver the source text. So the text is parsed again with `""` in place of such integers, and the first difference
 * gives the path.
 */
function roundedInteger(text: string, parsed: unknown, field?: string): Misfit | null {
  const isRounded = (token: string) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
  const quoted = text.replace(STRING_OR_NUMBER, (token) => (isRounded(token) ? '""' : token));
  if (quoted === text) return null;
  const partOf = (whole: unknown) =>
    field === undefined ? whole : { [field]: (whole as JsonFields)[field] };
  const path = firstDifference(partOf(parsed), partOf(JSON.parse(quoted)));
  return path && { path, kind: "an integer that JavaScript would round" };
}

/** The path of the first value that differs between two values of the same shape. */
function firstDifference(first: unknown, second: unknown): string[] | null {
  if (typeof first !== "object" || first === null) return first === second ? null : [];
  for (const [name, value] of Object.entries(first)) {
    const path = firstDifference(value, (second as JsonFields)[name]);
    if (path !== null) return [name, ...path];
  }
  return null;
}

export function describe({ path, kind }: Misfit): string {
  return path.length === 0 ? `is ${kind}` : `has ${kind} in the field ${quotePath(path)}`;
}

export function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((parent, name) => (parent as JsonFields | null)?.[name], root);
}

export function quotePath(path: Path): string {
  return JSON.stringify(pathText(path));
}

export function pathText(path: Path): string {
  return path.join(".").slice(0, MAX_PATH_CHARACTERS);
}

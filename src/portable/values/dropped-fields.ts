// Finds the fields of an argument or result that its schema drops. A Standard Schema does not list its fields, and a
// field that its output lacks may have been renamed on purpose. So the schema runs again on copies of the input,
// which show whether it reads that field and whether the field's value affects the output.
import type { SchemaResult } from "../../api/actor-parameters.ts";
import { isContainer, type JsonFields, type Path } from "./faithful-json.ts";

/** Maximum paths in `#converted`. A path may contain the key of a map, so the set could otherwise grow without end. */
const MAX_CONVERTED = 100;
/**
 * The value that `#ignores` puts into a field. No JSON has it, so a schema that uses the field fails or gives another
 * output.
 */
const PROBE = Symbol("probe");

export type Validate = (value: unknown) => SchemaResult<unknown> | Promise<SchemaResult<unknown>>;

export interface DroppedField {
  /** The path of the field. It ends with a number if an element of an array was dropped. */
  readonly path: Path;
  /** The name that the sender probably meant: a missing field of the schema that differs only by case, `_` and `-`. */
  readonly intended: string | undefined;
}

/** A field of the input that the output lacks. */
interface Suspect {
  readonly path: Path;
  readonly parent: object;
  /** The output's value in the place of `parent`. */
  readonly output: unknown;
}

export class DroppedFieldFinder {
  /** Fields that the schema renames or converts, which need no further runs. */
  readonly #converted = new Set<string>();

  constructor(private readonly validate: Validate) {}

  /** Takes parsed JSON, and the schema's output for it. Returns null at once if the output has all its fields. */
  find(input: unknown, output: unknown): Promise<DroppedField[]> | null {
    if (input === output || !isContainer(input)) return null;
    const all = suspectsOf(input, output, [], []);
    const suspects = all.filter(({ path }) => !this.#converted.has(placeOf(path)));
    return suspects.length === 0 ? null : this.#judge(input, output, suspects);
  }

  async #judge(input: object, output: unknown, all: Suspect[]): Promise<DroppedField[]> {
    const passed = objectsOf(output);
    const asked = new Map<object, Set<string>>();
    const hasSpied = (await tryValidate(this.validate, spyOn(input, asked))) !== null;
    const isAsked = (parent: object, name: unknown) =>
      !hasSpied || asked.get(parent)?.has(String(name)) === true;
    // If the output has no object in the parent's place, suspect the field only if the schema has looked into the
    // parent. Otherwise the parent may have been passed on as a whole, as by `z.any()`.
    const isSeen = ({ parent, output }: Suspect) =>
      isContainer(output) || [...(asked.get(parent) ?? [])].some((name) => name !== "then");
    const suspects = all.filter((suspect) => !passed.has(suspect.parent) && isSeen(suspect));
    // A field that the schema reads may still be dropped: a union's other members read fields too, and so does a
    // preprocessor that copies its input. So check whether the values of these fields affect the output.
    const doubtful = suspects.filter(({ parent, path }) => isAsked(parent, path.at(-1)));
    const isIgnored = doubtful.length > 0 && (await this.#ignores(input, output, doubtful));
    const converted = new Set(isIgnored ? [] : doubtful);
    for (const { path } of converted)
      if (this.#converted.size < MAX_CONVERTED) this.#converted.add(placeOf(path));
    const missing = new Map<object, Map<string, string>>();
    const dropped = outermost(suspects.filter((suspect) => !converted.has(suspect)));
    return dropped.map(({ path, parent, output }) => {
      const names = missing.get(parent) ?? missingNames(parent, output, asked.get(parent));
      missing.set(parent, names);
      return { path, intended: names.get(foldedName(String(path.at(-1)))) };
    });
  }

  /**
   * Whether the schema gives the same output when these fields have other values. Returns false for elements of an
   * array, which a schema may shorten on purpose.
   */
  async #ignores(input: object, output: unknown, suspects: Suspect[]): Promise<boolean> {
    const fields = outermost(suspects);
    if (fields.some(({ parent }) => Array.isArray(parent))) return false;
    const copy: unknown = JSON.parse(JSON.stringify(input));
    for (const { path } of fields) {
      const parent = path.slice(0, -1).reduce((value, name) => (value as JsonFields)[name], copy);
      Object.defineProperty(parent, path.at(-1) as string, { value: PROBE });
    }
    const result = await tryValidate(this.validate, copy);
    return result !== null && isSame(result.value, output);
  }
}

/** Runs a schema on a copy of its input. Returns null if the schema reports issues or throws. */
export async function tryValidate(
  validate: Validate,
  copy: unknown,
): Promise<{ readonly value: unknown } | null> {
  try {
    const result = await validate(copy);
    return result.issues ? null : result;
  } catch {
    return null;
  }
}

function suspectsOf(
  parent: object,
  output: unknown,
  path: (string | number)[],
  found: Suspect[],
): Suspect[] {
  for (const name of Array.isArray(parent) ? parent.keys() : Object.keys(parent)) {
    const given = (parent as JsonFields)[name];
    const isKept = isContainer(output) && Object.hasOwn(output, name);
    const kept = isKept ? (output as JsonFields)[name] : undefined;
    if (given === kept) continue;
    path.push(name);
    if (!isKept && (typeof name === "string" || Array.isArray(output)))
      found.push({ path: [...path], parent, output });
    if (isContainer(given)) suspectsOf(given, kept, path, found);
    path.pop();
  }
  return found;
}

/**
 * Drops each suspect that lies inside another suspect. It relies on the list's order, in which a field precedes its
 * parts.
 */
function outermost(suspects: readonly Suspect[]): Suspect[] {
  let outer: Path | undefined;
  return suspects.filter(({ path }) => {
    if (outer?.every((name, index) => name === path[index])) return false;
    outer = path;
    return true;
  });
}

function objectsOf(value: unknown): Set<unknown> {
  const objects = new Set([value]);
  for (const each of objects) {
    if (!isContainer(each)) continue;
    const isCollection = each instanceof Map || each instanceof Set;
    for (const field of isCollection ? each.values() : Object.values(each))
      if (isContainer(field)) objects.add(field);
  }
  return objects;
}

/**
 * Returns a copy of `value` made of proxies, which record in `asked` the names that the schema reads from each
 * object.
 */
function spyOn(value: unknown, asked: Map<object, Set<string>>): unknown {
  if (!isContainer(value)) return value;
  const names = new Set<string>();
  asked.set(value, names);
  const copy = Array.isArray(value)
    ? value.map((element) => spyOn(element, asked))
    : Object.fromEntries(Object.entries(value).map(([name, field]) => [name, spyOn(field, asked)]));
  const note = (name: string | symbol) => typeof name === "string" && names.add(name);
  return new Proxy<object>(copy, {
    get(target, name) {
      note(name);
      return Reflect.get(target, name);
    },
    has(target, name) {
      note(name);
      return Reflect.has(target, name);
    },
  });
}

/** The schema's fields that `parent` lacks, by their folded names. */
function missingNames(
  parent: object,
  output: unknown,
  asked: ReadonlySet<string> = new Set(),
): Map<string, string> {
  const names = [...asked, ...(isContainer(output) ? Object.keys(output) : [])];
  return new Map(names.filter((name) => !(name in parent)).map((name) => [foldedName(name), name]));
}

/**
 * Returns the name in lower case without `_` and `-`, so `user_id` matches `userId`. A name that begins with `_`
 * stays as it is, since MongoDB's `_id` is no misspelling of `id`.
 */
function foldedName(name: string): string {
  return name.startsWith("_") ? name : name.replace(/[_-]/g, "").toLowerCase();
}

/** Returns the path as text with `*` for each index, such as `bids.*.amount`. */
export function placeOf(path: Path): string {
  return path.map((name) => (typeof name === "number" ? "*" : name)).join(".");
}

/** Compares two values deeply. Instances of classes other than `Date`, such as maps, always count as different. */
function isSame(first: unknown, second: unknown): boolean {
  if (!isContainer(first) || !isContainer(second)) return first === second;
  if (first instanceof Date && second instanceof Date) return first.getTime() === second.getTime();
  const names = Object.keys(first);
  return (
    (Array.isArray(first) || Object.getPrototypeOf(first) === Object.prototype) &&
    names.length === Object.keys(second).length &&
    names.every((name) => isSame((first as JsonFields)[name], (second as JsonFields)[name]))
  );
}

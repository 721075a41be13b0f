// Finds the sign of a field that was renamed or moved without a new version: a state lacks a field of the initial state, and
// has one that the initial state lacks. A step would get the initial value in place of the stored one.
import { isObject } from "../../runtime/value-kinds.ts";
import { isContainer, type JsonFields, type Path } from "./faithful-json.ts";
import { haveOtherTags } from "./object-marks.ts";

export interface Rename {
  readonly missing: Path;
  readonly unknown: Path;
}

/** What the initial state declares for an object, or for each element of an array. */
interface Declared {
  readonly example: JsonFields;
  /** The fields that every such object of the initial state has, other than as undefined. */
  readonly required: readonly string[];
  readonly fields: ReadonlyMap<string, Declared | undefined>;
}

interface Found {
  readonly missing: Path[];
  readonly unknown: Path[];
}

export class RenamedFields {
  readonly #declared: Declared | undefined;

  constructor(
    initial: object,
    private readonly dropped: ReadonlySet<string>,
  ) {
    this.#declared = declaredBy([initial]);
  }

  /** Returns a missing field and an unknown one that are in the same object, or have the same name. */
  findIn(state: object): Rename | undefined {
    const found: Found = { missing: [], unknown: [] };
    const renamed = this.#declared && this.#search(state, this.#declared, [], found);
    if (renamed !== undefined || found.missing.length === 0) return renamed;
    const byName = new Map(found.missing.map((path) => [path.at(-1), path]));
    const unknown = found.unknown.find((path) => byName.has(path.at(-1)));
    return unknown && { missing: byName.get(unknown.at(-1)) as Path, unknown };
  }

  #search(value: unknown, declared: Declared, path: Path, found: Found): Rename | undefined {
    if (Array.isArray(value)) {
      for (const [index, element] of value.entries()) {
        const renamed = this.#search(element, declared, [...path, index], found);
        if (renamed !== undefined) return renamed;
      }
    }
    if (!isObject(value)) return undefined;
    const object = value as JsonFields;
    if (path.length > 0 && haveOtherTags(object, declared.example)) return undefined;
    const missing = declared.required.filter(
      (name) => !Object.hasOwn(object, name) || object[name] === undefined,
    );
    for (const name of missing) found.missing.push([...path, name]);
    // Below the top level, an object without any field of the initial one may be a map whose first entries are gone.
    const isRecord = path.length === 0 || missing.length < declared.required.length;
    for (const name in object) {
      const inner = declared.fields.get(name);
      if (inner !== undefined) {
        const renamed = this.#search(object[name], inner, [...path, name], found);
        if (renamed !== undefined) return renamed;
      }
      if (declared.fields.has(name) || this.dropped.has(name) || object[name] === undefined)
        continue;
      if (isRecord && missing[0] !== undefined)
        return { missing: [...path, missing[0]], unknown: [...path, name] };
      found.unknown.push([...path, name]);
    }
    return undefined;
  }
}

/** Takes the initial state's values in one place. Returns undefined if they declare no field, as null and `[]` do. */
function declaredBy(values: readonly unknown[]): Declared | undefined {
  const objects = values.flat(Infinity).filter(isContainer) as JsonFields[];
  const names = [...new Set(objects.flatMap((object) => Object.keys(object)))];
  if (names.length === 0) return undefined;
  return {
    example: { ...objects[0] },
    required: names.filter((name) => objects.every((object) => object[name] !== undefined)),
    fields: new Map(names.map((name) => [name, declaredBy(objects.map((each) => each[name]))])),
  };
}

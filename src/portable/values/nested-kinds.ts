// Compares the values below a state's top level with those of the initial state, which stands in for the type. A null or an
// empty array or object in the initial state says nothing about the values in its place.
import { kindOf } from "../../runtime/value-kinds.ts";
import { isContainer, type JsonFields, type Path } from "./faithful-json.ts";

export interface ChangedKind {
  /** The path with "*" for each index, so all elements of a list share one warning. */
  readonly place: string;
  readonly path: Path;
  /** The kind of the value that was found; null if the field is missing. */
  readonly kind: string | null;
  readonly initialKind: string;
}

/** A value of the initial state. */
interface Example {
  readonly place: string;
  readonly kind: string;
  /** The fields of an object, or the elements of an array with several kinds, such as `["", 0]`. */
  readonly parts: readonly (readonly [string | number, Example])[];
  /** For an array whose elements all have one kind: its first element, with which every stored element is compared. */
  readonly element?: Example;
}

export class NestedKinds {
  /** The top-level fields whose initial value is an object or array with contents. Most states have none. */
  readonly #fields: Example["parts"];
  /** The places of the fields that only some elements of an initial array have. */
  readonly #optional = new Set<string>();

  constructor(initial: JsonFields) {
    this.#fields = exampleOf(initial, "").parts.filter(
      ([, { parts, element }]) => parts.length > 0 || element !== undefined,
    );
    for (const { place, kind } of this.changedIn(initial))
      if (kind === null) this.#optional.add(place);
  }

  /** The nested fields that are missing, or whose kind differs from the initial state's. Null fits each kind. */
  changedIn(state: object): ChangedKind[] {
    const found: ChangedKind[] = [];
    for (const [name, example] of this.#fields) compare(state, name, example, [], found);
    return found.filter(({ place, kind }) => kind !== null || !this.#optional.has(place));
  }
}

function exampleOf(value: unknown, place: string): Example {
  const kind = kindOf(value);
  if (!isContainer(value)) return { place, kind, parts: [] };
  const isArray = Array.isArray(value);
  if (isArray && new Set(value.map(kindOf)).size === 1 && value[0] !== null)
    return { place, kind, parts: [], element: exampleOf(value[0], `${place}.*`) };
  const parts = (isArray ? [...value.entries()] : Object.entries(value))
    .filter(([, part]) => part !== null || !isArray)
    .map(([name, part]) => [name, exampleOf(part, `${place}.${name}`)] as const);
  return { place, kind, parts };
}

function compare(
  parent: object,
  name: string | number,
  { place, kind: initialKind, parts, element }: Example,
  path: (string | number)[],
  found: ChangedKind[],
): void {
  const value = Object.hasOwn(parent, name) ? (parent as JsonFields)[name] : undefined;
  if (value === undefined && typeof name === "string" && path.length > 0)
    found.push({ place, path: [...path, name], kind: null, initialKind });
  if (value === null || value === undefined || initialKind === "null") return;
  path.push(name);
  const kind = kindOf(value);
  if (kind !== initialKind) found.push({ place, path: [...path], kind, initialKind });
  else if (element === undefined)
    for (const [part, example] of parts) compare(value as object, part, example, path, found);
  else
    for (const index of (value as unknown[]).keys())
      compare(value as object, index, element, path, found);
  path.pop();
}

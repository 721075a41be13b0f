// Finds the fields that a step loses by replacing the object around them, as in `order.address = { street, city }`. Newer
// code may have stored such a field. Types do not exist at run time, so only the initial state says which fields are known.
import { isContainer, type JsonFields, type Path } from "./faithful-json.ts";
import { listCopiesOf } from "./list-copies.ts";
import { haveOtherIds, haveOtherTags, marksOf } from "./object-marks.ts";

/**
 * The field names of an object of the initial state, each with its own shape. An empty object counts as a map with
 * any keys.
 */
export type Shape = ReadonlyMap<string, Shape | undefined>;

/** An object or array of a state, and its place before the step. */
interface Place {
  readonly value: object;
  readonly name: string | number;
  readonly parent: Place | null;
  readonly shape: Shape | undefined;
  /** The objects and arrays in its fields or elements. */
  readonly parts: Place[];
}

/** The fields of a replaced object that its replacement lacks. */
export interface LostFields {
  /** The place of the replaced object. */
  readonly path: Path;
  readonly fields: JsonFields;
  readonly replacement: JsonFields;
}

export function shapeOf(initial: unknown): Shape | undefined {
  if (!isContainer(initial) || Array.isArray(initial)) return undefined;
  return new Map(Object.entries(initial).map(([name, field]) => [name, shapeOf(field)]));
}

/** Notes the objects of a state before its step. */
export class ReplacedObjects {
  readonly #before: Place[];

  constructor(
    private readonly state: object,
    shape: Shape | undefined,
  ) {
    this.#before = placesOf(state, shape);
  }

  /**
   * Returns the fields that the step's replacements lack, except those with a name in `dropped`. An object that the
   * step has only moved or removed does not count. Call it after the step, once the state is known to be valid JSON.
   */
  findLosses(dropped: ReadonlySet<string>): LostFields[] {
    const replaced = this.#before.filter((place) => currentValueAt(place) !== place.value);
    if (replaced.length === 0) return [];
    const old = new Set(this.#before.map(({ value }) => value));
    const kept = new Set(placesOf(this.state, undefined).map(({ value }) => value));
    const comparison = new Comparison(old, kept, dropped);
    const lists = new Set<Place>();
    for (const place of replaced) {
      const parent = place.parent as Place;
      if (!kept.has(parent.value)) continue; // the parent's own replacement counts
      if (Array.isArray(parent.value)) lists.add(parent);
      else comparison.compare(place, currentValueAt(place));
    }
    for (const list of lists) comparison.compareElements(list.parts, list.value as unknown[]);
    return comparison.losses;
  }
}

/** Compares the objects that a step has taken out of its state with those that it has put in. */
class Comparison {
  readonly losses: LostFields[] = [];

  constructor(
    private readonly old: ReadonlySet<object>,
    private readonly kept: ReadonlySet<object>,
    private readonly dropped: ReadonlySet<string>,
  ) {}

  compare(place: Place, successor: unknown): void {
    const { value } = place;
    if (!isContainer(successor) || this.old.has(successor) || this.kept.has(value)) return;
    if (Array.isArray(value) !== Array.isArray(successor)) return;
    if (Array.isArray(successor)) this.compareElements(place.parts, successor);
    else this.#compareFields(place, successor as JsonFields);
  }

  #compareFields(place: Place, after: JsonFields): void {
    const [before, shape] = [place.value as JsonFields, place.shape];
    if (haveOtherTags(before, after) || haveOtherIds(marksOf(before), marksOf(after))) return;
    const isShared = (name: string | number) => Object.hasOwn(after, name);
    const names = Object.keys(before);
    // A missing field is a loss only in a record, and not in a map. If the initial state does not show which this
    // is, it counts as a record if the old and the new object share a field.
    const isRecord = shape ? shape.size > 0 : names.some(isShared);
    const isLost = (name: string) =>
      !isShared(name) && !shape?.has(name) && !this.dropped.has(name);
    const lost = isRecord ? Object.entries(before).filter(([name]) => isLost(name)) : [];
    if (lost.length > 0)
      this.losses.push({
        path: pathOf(place),
        fields: Object.fromEntries(lost),
        replacement: after,
      });
    for (const part of place.parts) if (isShared(part.name)) this.compare(part, after[part.name]);
  }

  /** Compares each new element of a list with the removed element of which it is most likely a changed copy. */
  compareElements(before: readonly Place[], after: readonly unknown[]): void {
    const elements = after.filter(isContainer);
    if (!this.#mayLose(before, elements)) return;
    const values = before.map(({ value }) => value);
    for (const [origin, copy] of listCopiesOf(values, elements, this.old, this.kept))
      this.compare(before[origin] as Place, copy);
  }

  /** Whether any pairing of removed and added elements could show a loss. Most lists have the same fields throughout. */
  #mayLose(before: readonly Place[], after: readonly object[]): boolean {
    const removed = before.filter(({ value }) => !this.kept.has(value));
    const added = after.filter((value) => !this.old.has(value));
    if (added.length === 0) return false;
    if (removed.some(({ parts }) => parts.some(({ value }) => !this.kept.has(value)))) return true;
    const names = [...new Set(removed.flatMap(({ value }) => Object.keys(value)))];
    return added.some((value) => names.some((name) => !Object.hasOwn(value, name)));
  }
}

function placesOf(state: object, shape: Shape | undefined): Place[] {
  const places: Place[] = [{ value: state, name: "", parent: null, shape, parts: [] }];
  for (const place of places) {
    for (const name of namesOf(place.value)) {
      const field = (place.value as JsonFields)[name];
      if (!isContainer(field)) continue;
      const part = childOf(place, name, field);
      place.parts.push(part);
      places.push(part);
    }
  }
  return places;
}

function namesOf(value: object): Iterable<string | number> {
  return Array.isArray(value) ? value.keys() : Object.keys(value);
}

function currentValueAt({ parent, name, value }: Place): unknown {
  return parent === null ? value : (parent.value as JsonFields)[name];
}

function childOf(parent: Place, name: string | number, value: object): Place {
  return { value, name, parent, shape: parent.shape?.get(`${name}`), parts: [] };
}

function pathOf({ parent, name }: Place): Path {
  return parent === null ? [] : [...pathOf(parent), name];
}

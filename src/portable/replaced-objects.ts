// Finds the fields that a step loses by replacing the object around them, as in `order.address = { street, city }`. Newer
// code may have stored such a field. Types do not exist at run time, so only the initial state says which fields are known.
import { isContainer, type JsonFields, type Path } from "./faithful-json.ts";
import { haveOtherIds, haveOtherTags, type Marks, marksOf } from "./object-marks.ts";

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
   * Returns the first field that a replaced object had and its replacement lacks, unless `dropped` has its name. An
   * object that the step has only moved or removed does not count. Call it after the step, once the state is known to
   * be valid JSON.
   */
  findLostField(dropped: ReadonlySet<string>): Path | undefined {
    const replaced = this.#before.filter((place) => currentValueAt(place) !== place.value);
    if (replaced.length === 0) return undefined;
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
    return comparison.lost;
  }
}

/** Compares the objects that a step has taken out of its state with those that it has put in. */
class Comparison {
  lost: Path | undefined;

  constructor(
    private readonly old: ReadonlySet<object>,
    private readonly kept: ReadonlySet<object>,
    private readonly dropped: ReadonlySet<string>,
  ) {}

  compare(place: Place, successor: unknown): void {
    const { value, shape } = place;
    if (!isContainer(successor) || this.old.has(successor) || this.kept.has(value)) return;
    if (Array.isArray(value) !== Array.isArray(successor)) return;
    if (Array.isArray(successor)) return this.compareElements(place.parts, successor);
    const [before, after] = [value as JsonFields, successor as JsonFields];
    if (haveOtherTags(before, after) || haveOtherIds(marksOf(before), marksOf(after))) return;
    const isShared = (name: string | number) => Object.hasOwn(after, name);
    const names = Object.keys(before);
    // A missing field is a loss only in a record, and not in a map. If the initial state does not show which this
    // is, it counts as a record if the old and the new object share a field.
    const isRecord = shape ? shape.size > 0 : names.some(isShared);
    const isLost = (name: string) =>
      !isShared(name) && !shape?.has(name) && !this.dropped.has(name);
    const name = isRecord ? names.find(isLost) : undefined;
    if (name !== undefined) this.lost ??= [...pathOf(place), name];
    for (const part of place.parts) if (isShared(part.name)) this.compare(part, after[part.name]);
  }

  /** Compares each new element of a list with the removed element of which it is most likely a changed copy. */
  compareElements(before: readonly Place[], after: readonly unknown[]): void {
    const removed = elementsOf(
      before.map(({ value }) => value),
      this.kept,
    );
    const added = elementsOf(after.filter(isContainer), this.old);
    if (removed.length === 0 || added.length === 0) return;
    const stayed = before.filter(({ value }) => this.kept.has(value));
    const common = commonMarks(stayed.map(({ value }) => value as JsonFields));
    const byIdentity = new Map<string, Element[]>();
    for (const element of removed) {
      const alike = byIdentity.get(element.identity) ?? [];
      byIdentity.set(element.identity, alike);
      alike.push(element);
    }
    const unmatched = new Set(removed);
    const changed: Element[] = [];
    const settle = (origin: Element | undefined, copy: Element) => {
      if (origin === undefined) return;
      unmatched.delete(origin);
      this.compare(before[origin.index] as Place, copy.value);
    };
    for (const copy of added) {
      const alike = byIdentity.get(copy.identity)?.filter((each) => unmatched.has(each)) ?? [];
      if (alike.length === 0) changed.push(copy);
      else settle(closestTo(copy, alike), copy);
    }
    for (const copy of changed) {
      const candidates = [...unmatched].filter((each) => mayBeCopy(each, copy, common));
      settle(closestTo(copy, candidates), copy);
    }
  }
}

/** An object or array in a list, which the step has removed from the state or added to it. */
interface Element extends Marks {
  readonly value: JsonFields;
  /** Its position among the list's objects and arrays. */
  readonly index: number;
  /** The number of elements before it that the state has both before and after the step. */
  readonly gap: number;
  /** Its id, or else all its marks. */
  readonly identity: string;
}

function elementsOf(list: readonly object[], lasting: ReadonlySet<object>): Element[] {
  const elements: Element[] = [];
  for (const [index, value] of (list as JsonFields[]).entries()) {
    if (lasting.has(value)) continue;
    const marks = marksOf(value);
    const identity = marks.id ?? marks.values.join();
    elements.push({ ...marks, value, index, gap: index - elements.length, identity });
  }
  return elements;
}

/** The marks that all these objects have, such as one currency. They do not tell one element from another. */
function commonMarks(objects: readonly JsonFields[]): readonly string[] {
  const [first = [], ...others] = objects.map((object) => marksOf(object).values);
  return first.filter((mark) => others.every((marks) => marks.includes(mark)));
}

function mayBeCopy(old: Element, copy: Element, common: readonly string[]): boolean {
  if (haveOtherIds(old, copy)) return false;
  const isShared = (mark: string) => !common.includes(mark) && copy.values.includes(mark);
  return old.gap === copy.gap || old.values.some(isShared);
}

/** The first candidate with the most equal fields, and among those with the fewest that the copy lacks. */
function closestTo({ value: copy }: Element, candidates: readonly Element[]): Element | undefined {
  let [closest, mostEqual, fewestLacking] = [candidates[0], -1, 0];
  for (const candidate of candidates) {
    const names = Object.keys(candidate.value);
    const equal = names.filter((name) => candidate.value[name] === copy[name]).length;
    const lacking = names.filter((name) => !Object.hasOwn(copy, name)).length;
    if (equal === names.length) return candidate;
    if (equal > mostEqual || (equal === mostEqual && lacking < fewestLacking))
      [closest, mostEqual, fewestLacking] = [candidate, equal, lacking];
  }
  return closest;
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

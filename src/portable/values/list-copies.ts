// Finds the removed elements of a list of which a step has added changed copies. DESIGN.md has the rules.
import { isContainer, type JsonFields } from "./faithful-json.ts";
import { haveOtherIds, type Marks, marksOf } from "./object-marks.ts";

/** Maximum elements of one group that are compared with a copy. Comparing all pairs would take seconds for a long list. */
const MAX_CANDIDATES = 8;

/** An object or array in a list, which the step has removed from the state or added to it. */
interface Element extends Marks {
  readonly value: JsonFields;
  /** Its position among the list's objects and arrays. */
  readonly index: number;
  /** The names of the groups in which a copy finds its original by its id, or else by all its marks. */
  readonly identities: readonly string[];
  /** The names of the groups in which a copy finds its original by its place, or by one mark. */
  readonly hints: readonly string[];
}

/**
 * Yields each added element with the index of the removed element of which it is most likely a changed copy. `old` has the
 * objects of the state before the step, and `kept` those after it.
 */
export function* listCopiesOf(
  before: readonly object[],
  after: readonly object[],
  old: ReadonlySet<object>,
  kept: ReadonlySet<object>,
): Generator<[origin: number, copy: object]> {
  const common = commonMarks(before.filter((value) => kept.has(value)) as JsonFields[]);
  const removed = new RemovedElements(elementsOf(before, kept, common));
  const changed: Element[] = [];
  for (const copy of elementsOf(after, old, common)) {
    const origin = removed.takeClosest(copy, copy.identities);
    if (origin === undefined) changed.push(copy);
    else yield [origin.index, copy.value];
  }
  for (const copy of changed) {
    const origin = removed.takeClosest(copy, copy.hints);
    if (origin !== undefined) yield [origin.index, copy.value];
  }
}

/** The removed elements that have no copy yet, by the names of their groups. */
class RemovedElements {
  readonly #groups = new Map<string, Set<Element>>();

  constructor(elements: readonly Element[]) {
    for (const element of elements) {
      for (const name of [...element.identities, ...element.hints])
        this.#groups.set(name, (this.#groups.get(name) ?? new Set()).add(element));
    }
  }

  takeClosest(copy: Element, groups: readonly string[]): Element | undefined {
    const candidates = new Set<Element>();
    for (const name of groups) {
      let count = 0;
      for (const element of this.#groups.get(name) ?? []) {
        if (!haveOtherIds(element, copy)) candidates.add(element);
        if (++count === MAX_CANDIDATES) break;
      }
    }
    const closest = closestTo(copy, candidates);
    if (closest === undefined) return undefined;
    for (const name of [...closest.identities, ...closest.hints])
      this.#groups.get(name)?.delete(closest);
    return closest;
  }
}

function elementsOf(
  list: readonly object[],
  lasting: ReadonlySet<object>,
  common: ReadonlySet<string>,
): Element[] {
  const elements: Element[] = [];
  for (const [index, value] of (list as JsonFields[]).entries()) {
    if (lasting.has(value)) continue;
    const marks = marksOf(value);
    const identity = `identity ${marks.id ?? marks.values.join()}`;
    const place = `after ${index - elements.length} lasting elements`;
    // The narrower groups show a copy its original where the wider ones have more elements than are compared.
    const names = Object.keys(value).join();
    const scalars = Object.values(value).filter((field) => !isContainer(field));
    const identities = [`${identity} ${names} ${scalars.join()}`, `${identity} ${names}`, identity];
    const hints = [`${place} ${names}`, place, ...marks.values.filter((mark) => !common.has(mark))];
    elements.push({ ...marks, value, index, identities, hints });
  }
  return elements;
}

/** The marks that all these objects have, such as one currency. They do not tell one element from another. */
function commonMarks(objects: readonly JsonFields[]): Set<string> {
  let common = new Set(marksOf(objects[0] ?? {}).values);
  for (const object of objects) {
    if (common.size === 0) break;
    common = new Set(marksOf(object).values.filter((mark) => common.has(mark)));
  }
  return common;
}

/** The first candidate with the most equal fields, and among those with the fewest that the copy lacks. */
function closestTo({ value: copy }: Element, candidates: Iterable<Element>): Element | undefined {
  let closest: Element | undefined;
  let [mostEqual, fewestLacking] = [-1, 0];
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

// Tells by their values whether two objects of a state are the same thing, such as one line of an order before and after a
// step. DESIGN.md has the rules, which the clients for Python and Go share.
import type { JsonFields } from "./faithful-json.ts";

const ID = /^_?id$/i;
const REFERENCE = /(_id|Id|ID)$/;
const TAGS = ["kind", "type"];

/** Whether the objects are different members of a tagged union, as `{ kind: "card" }` and `{ kind: "cash" }` are. */
export function haveOtherTags(first: JsonFields, second: JsonFields): boolean {
  const isTag = (value: unknown) => typeof value === "string";
  return TAGS.some((tag) => isTag(first[tag]) && isTag(second[tag]) && first[tag] !== second[tag]);
}

export function haveOtherIds(first: Marks, second: Marks): boolean {
  return first.id !== undefined && second.id !== undefined && first.id !== second.id;
}

/** The values that say which thing an object is, each with its field's name. */
export interface Marks {
  /** Undefined if the object has no id. */
  readonly id: string | undefined;
  /** The texts and the references to other things. Without any, the numbers. Empty values do not count. */
  readonly values: readonly string[];
}

export function marksOf(object: JsonFields): Marks {
  const filled = Object.entries(object).filter(([, value]) => value && typeof value !== "object");
  const telling = filled.filter(
    ([name, value]) => typeof value === "string" || REFERENCE.test(name),
  );
  const id = filled.find(([name]) => ID.test(name));
  const values = (telling.length > 0 ? telling : filled).map((field) => JSON.stringify(field));
  return { id: id && JSON.stringify(id), values: values.sort() };
}

// Tells an optional field that a caller has omitted from a field that the code does not know. Both are missing after a step
// such as `state.address = address`. A Standard Schema does not list its fields, so it runs again on an argument that has them.
import { isObject } from "../../runtime/value-kinds.ts";
import { tryValidate, type Validate } from "./dropped-fields.ts";
import { isContainer, type JsonFields, type Path, valueAt } from "./faithful-json.ts";
import type { LostFields } from "./replaced-objects.ts";

/** Maximum objects of one argument into which the lost fields are put. Each costs a run of the schema. */
const MAX_SOURCES = 8;
/** No schema declares this name, so a schema that keeps it keeps any field. */
const UNDECLARED = "hedgerow.undeclared";

/** The names of the lost fields that the caller could have sent in this argument. */
export async function omittedFieldsOf(
  validate: Validate,
  argument: unknown,
  { fields, replacement }: LostFields,
): Promise<string[]> {
  const names = Object.keys(replacement);
  let sources = 0;
  for (const [object, path] of objectsIn(argument, [])) {
    const shared = names.filter((name) => Object.hasOwn(object, name)).length;
    const isWhole = shared === names.length && shared === Object.keys(object).length;
    if (!isWhole && shared === 0) continue;
    const keptOf = async (added: JsonFields) => {
      const result = await tryValidate(validate, withFields(argument, path, added));
      const output = valueAt(result?.value, path);
      return Object.keys(added).filter((name) => isObject(output) && Object.hasOwn(output, name));
    };
    const absent = Object.entries(fields).filter(([name]) => !Object.hasOwn(object, name));
    const kept = await keptOf(Object.fromEntries(absent));
    // A schema that keeps any field does not know these. It counts only if the step has stored the caller's whole object.
    const isDeclared = async () => (await keptOf({ [UNDECLARED]: absent[0]?.[1] })).length === 0;
    if (kept.length > 0 && (isWhole || (await isDeclared()))) return kept;
    if (++sources === MAX_SOURCES) break;
  }
  return [];
}

function* objectsIn(value: unknown, path: Path): Generator<[object, Path]> {
  if (isObject(value)) yield [value, path];
  for (const [name, part] of isContainer(value) ? Object.entries(value) : [])
    if (isContainer(part)) yield* objectsIn(part, [...path, name]);
}

/** A copy of `value` in which the object at `path` also has these fields. */
function withFields(value: unknown, [name, ...rest]: Path, fields: JsonFields): unknown {
  if (name === undefined) return { ...(value as JsonFields), ...fields };
  const part = { [name]: withFields((value as JsonFields)[name], rest, fields) };
  return Array.isArray(value) ? Object.assign([...value], part) : { ...(value as object), ...part };
}

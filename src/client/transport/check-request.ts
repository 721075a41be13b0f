import { type DescField, type DescMessage, type DescMethod, ScalarType } from "@bufbuild/protobuf";
import { usageError } from "../../errors.ts";
import { PutRequestSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { isObject, kindOf } from "../../runtime/value-kinds.ts";

/**
 * Compares a request with the schema, since callers may not use types, and protobuf-es drops or converts silently. Throws
 * `invalid_argument` for a field that the message lacks, or a value of the wrong type.
 */
export function checkRequest(method: DescMethod, request: unknown): void {
  const faults: string[] = [];
  findInMessage(method.input, request ?? {}, "", faults);
  if (faults.length > 0) throw usageError(`${method.localName}: ${faults[0]}`);
}

/** `path` names the message within the request, such as `puts[].ttl`; empty for the request itself. */
function findInMessage(schema: DescMessage, given: unknown, path: string, faults: string[]): void {
  const subject = path || "the request";
  if (!isObject(given)) {
    faults.push(wrongType(subject, given, `an object with ${fieldNames(schema)}`));
    return;
  }
  for (const name of Object.keys(given)) {
    const value: unknown = Reflect.get(given, name);
    if (value === undefined || value === null || name.startsWith("$")) continue;
    const member = schema.members.find(({ localName }) => localName === name);
    const inner = path === "" ? name : `${path}.${name}`;
    if (member === undefined) faults.push(unknownField(schema, subject, name));
    else if (member.kind === "oneof") findInOneof(member.fields, value, inner, faults);
    else findInField(member, value, inner, faults);
  }
}

function findInOneof(fields: readonly DescField[], given: unknown, path: string, faults: string[]) {
  const { case: chosen, value } = given as { case?: unknown; value?: unknown };
  const field = fields.find(({ localName }) => localName === chosen);
  if (field !== undefined) return findInField(field, value, `${path}.value`, faults);
  if (isObject(given) && chosen === undefined && value === undefined) return;
  const cases = fields.map(({ localName }) => `"${localName}"`).join(" or ");
  faults.push(`${path} has no known case: give { case, value } with the case ${cases}`);
}

function findInField(field: DescField, given: unknown, path: string, faults: string[]): void {
  if (field.fieldKind === "list") {
    if (Array.isArray(given))
      for (const item of given) findInValue(field, item, `${path}[]`, faults);
    else faults.push(wrongType(path, given, "an array"));
  } else if (field.fieldKind === "map") {
    if (!isObject(given)) faults.push(wrongType(path, given, "an object"));
    else for (const item of Object.values(given)) findInValue(field, item, `${path}[]`, faults);
  } else {
    findInValue(field, given, path, faults);
  }
}

function findInValue(field: DescField, given: unknown, path: string, faults: string[]): void {
  if (field.message === undefined) {
    const [fix, is] = SCALARS[field.scalar ?? ScalarType.INT32] ?? WHOLE_NUMBER;
    if (!is(given)) faults.push(wrongType(path, given, fix));
  } else {
    findInMessage(field.message, given, path, faults);
  }
}

/** The fix in an error, and the test for a valid value. */
type Scalar = readonly [fix: string, is: (given: unknown) => boolean];

const WHOLE_NUMBER: Scalar = ["a whole number", Number.isSafeInteger];
const LONG_NUMBER: Scalar = [
  "a bigint",
  (given) => typeof given === "bigint" || Number.isSafeInteger(given),
];

const SCALARS: Partial<Record<ScalarType, Scalar>> = {
  [ScalarType.STRING]: ["a string", (given) => typeof given === "string" && given.isWellFormed()],
  [ScalarType.BYTES]: [
    "a Uint8Array, such as new TextEncoder().encode(text)",
    (given) => ArrayBuffer.isView(given) && Reflect.get(given, "BYTES_PER_ELEMENT") === 1,
  ],
  [ScalarType.BOOL]: ["true or false", (given) => typeof given === "boolean"],
  [ScalarType.INT64]: LONG_NUMBER,
  [ScalarType.UINT64]: LONG_NUMBER,
};

function wrongType(path: string, given: unknown, fix: string): string {
  const isBrokenText = typeof given === "string" && fix === "a string";
  return isBrokenText
    ? `${path} has a lone surrogate: give well-formed text`
    : `${path} is ${kindOf(given)}: give ${fix}`;
}

function unknownField(schema: DescMessage, subject: string, name: string): string {
  const isLifetime = schema === PutRequestSchema && (name === "ttl" || name === "ephemeral");
  const fix = isLifetime ? "use transact" : `there are ${fieldNames(schema)}`;
  return `${subject} has no field ${JSON.stringify(name)}: ${fix}`;
}

function fieldNames({ members }: DescMessage): string {
  return members.map(({ localName }) => localName).join(", ") || "no fields";
}

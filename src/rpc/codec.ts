import {
  create,
  type DescMessage,
  fromBinary,
  fromJson,
  isMessage,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { DurationSchema } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../errors.ts";
import { decodeStrictUtf8 } from "../runtime/utf8.ts";

/** Returns a message of `schema`, given as a message or as its fields. */
export function messageFrom<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): MessageShape<T> {
  return isMessage(given, schema) ? given : create(schema, given);
}

/** Throws if a value does not fit its field. */
export function encode<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): Uint8Array<ArrayBuffer> {
  return toBinary(schema, messageFrom(schema, given));
}

/** Includes fields that are false, zero or empty, since scripts read them by name. */
export function encodeJson<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(toJsonString(schema, messageFrom(schema, given), EVERY_FIELD));
}

/** Throws `invalid_argument` if the bytes are not such a message. */
export function decode<T extends DescMessage>(schema: T, bytes: Uint8Array): MessageShape<T> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw malformedError(schema, "protobuf", error);
  }
}

/** Throws `invalid_argument` if the bytes are not such a message in JSON, or have an unknown field. */
export function decodeJson<T extends DescMessage>(schema: T, bytes: Uint8Array): MessageShape<T> {
  let json: JsonValue = null;
  try {
    json = JSON.parse(decodeStrictUtf8(bytes)) as JsonValue;
    return fromJson(schema, json);
  } catch (error) {
    const unknown = unknownField(schema, json);
    if (unknown !== undefined) throw new HedgerowError("invalid_argument", unknown);
    const part = invalidPart(schema, json);
    const field = fieldAt(error) ?? part?.name;
    if (field === undefined) throw malformedError(schema, "JSON", error);
    const fix = part?.message === DurationSchema ? ': give text such as "1.5s"' : "";
    const message = `${schema.name}: field ${field} has an invalid value${fix}`;
    throw new HedgerowError("invalid_argument", message, { cause: error });
  }
}

/** Name of the field whose value protobuf-es rejected. */
function fieldAt(error: unknown): string | undefined {
  const cause = error instanceof Error ? error.cause : undefined;
  if (!(cause instanceof Error && "field" in cause && typeof cause.field === "function")) return;
  const field: unknown = cause.field();
  return typeof field === "object" && field !== null && "name" in field
    ? String(field.name)
    : undefined;
}

/** The first field whose value is not a message of the field's type. For these protobuf-es names no field. */
function invalidPart({ fields }: DescMessage, json: JsonValue) {
  if (json === null || typeof json !== "object" || Array.isArray(json)) return undefined;
  return fields.find(({ fieldKind, message, name, jsonName }) => {
    const value = json[name] ?? json[jsonName];
    return fieldKind === "message" && value !== undefined && !isValid(message, value);
  });
}

function isValid(schema: DescMessage, json: JsonValue): boolean {
  try {
    fromJson(schema, json);
    return true;
  } catch {
    return false;
  }
}

const MAX_SHOWN_NAME = 100;

/** Describes the first field of the JSON that the message does not have. */
function unknownField(schema: DescMessage, json: JsonValue): string | undefined {
  if (json === null || typeof json !== "object" || Array.isArray(json)) return undefined;
  for (const [key, value] of Object.entries(json)) {
    const field = schema.fields.find(({ name, jsonName }) => key === name || key === jsonName);
    if (field === undefined) {
      return `${schema.name} has no field ${JSON.stringify(key.slice(0, MAX_SHOWN_NAME))}`;
    }
    const inside = field.fieldKind === "message" ? unknownField(field.message, value) : undefined;
    if (inside !== undefined) return inside;
  }
  return undefined;
}

const EVERY_FIELD = { alwaysEmitImplicit: true };

/** Leaves out the parser's message, since it may contain users' values. */
function malformedError(schema: DescMessage, format: string, cause: unknown): HedgerowError {
  return new HedgerowError("invalid_argument", `malformed ${schema.name}: not valid ${format}`, {
    cause,
  });
}

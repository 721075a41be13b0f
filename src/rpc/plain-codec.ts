import {
  create,
  type DescField,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
} from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { decode, encode } from "./codec.ts";
import { FieldReader } from "./message-wire.ts";
import { MAX_PLAIN_BYTES, PlainWriter } from "./plain-writer.ts";

/** Maximum bytes of a field of the type `bytes`. Protobuf's own codec is faster for more, since it reads them without a copy. */
const MAX_BYTES_FIELD = 1024;
/** `FieldReader` reads no greater number. That is enough for an `int64` with a time in seconds. */
const MAX_UINT32 = 2 ** 32 - 1;
const MAX_INT32 = 2 ** 31 - 1;

export type MessageFields = Record<string, unknown>;

/** A message that uses a field of the type "other" is not plain. "doubles" is a list that is packed into one field. */
type PlainType =
  | "string"
  | "bytes"
  | "bool"
  | "int32"
  | "uint32"
  | "int64"
  | "double"
  | "doubles"
  | "message"
  | "other";

interface PlainField {
  /** Name of the message's property. */
  readonly name: string;
  /** The field's number and wire type, as they precede each value. */
  readonly tag: number;
  readonly type: PlainType;
  readonly isList: boolean;
  /** Whether a default value, such as 0, is written too. */
  readonly hasPresence: boolean;
  /** null unless the type is "message". */
  readonly codec: PlainCodec | null;
  /** Creates a default value that messages must not share, such as an empty list. null for other fields. */
  readonly newDefault: (() => unknown) | null;
}

const codecs = new Map<DescMessage, PlainCodec>();
const writer = new PlainWriter();

/** Works like `encode`, and is faster for a plain message. */
export function encodeFast<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): Uint8Array<ArrayBuffer> {
  return PlainCodec.of(schema).encode(given as MessageFields) ?? encode(schema, given);
}

/** Works like `decode`, and is faster for a plain message. */
export function decodeFast<T extends DescMessage>(schema: T, bytes: Uint8Array): MessageShape<T> {
  return (PlainCodec.of(schema).decode(bytes) as MessageShape<T> | null) ?? decode(schema, bytes);
}

/**
 * Encodes and decodes the plain messages of one type: those up to 64 KiB that use only the types of `PlainType`, with
 * whole numbers from 0 to 2^32 - 1. For them, the writers, views and copies of protobuf's own codec cost as much as the
 * rest of a call. Callers leave all other messages to that codec, which also reports the errors.
 *
 * test/unit/peers/call.test.ts, test/fuzz/plain-codec.test.ts and test/fuzz/batches.test.ts compare both codecs.
 */
export class PlainCodec {
  /** In the order of their numbers, in which protobuf's own codec writes them. */
  readonly #fields: readonly PlainField[];
  readonly #byTag: (PlainField | undefined)[] = [];
  readonly #withOwnDefault: readonly PlainField[];
  readonly #empty: MessageFields;

  private constructor(schema: DescMessage) {
    this.#fields = schema.fields.toSorted((a, b) => a.number - b.number).map(plainFieldOf);
    for (const field of this.#fields) this.#byTag[field.tag] = field;
    this.#withOwnDefault = this.#fields.filter(({ newDefault }) => newDefault !== null);
    this.#empty = create(schema);
  }

  /** The schema must not contain itself. */
  static of(schema: DescMessage): PlainCodec {
    let codec = codecs.get(schema);
    if (codec === undefined) {
      codec = new PlainCodec(schema);
      codecs.set(schema, codec);
    }
    return codec;
  }

  /** Takes a message or its fields. Returns null if it is not plain, or a value does not fit its field. */
  encode(message: MessageFields): Uint8Array<ArrayBuffer> | null {
    writer.clear();
    return this.#write(message) ? writer.copy() : null;
  }

  /** Returns null if the message is not plain, or is malformed. The result shares no memory with `bytes`. */
  decode(bytes: Uint8Array): MessageFields | null {
    if (bytes.length > MAX_PLAIN_BYTES) return null;
    return this.#read(new FieldReader(bytes), bytes.length);
  }

  #write(message: MessageFields): boolean {
    // Fields of a newer release, which a node may have to pass on.
    if (message.$unknown !== undefined) return false;
    for (const field of this.#fields) {
      const value = message[field.name];
      if (value !== undefined && !this.#writeField(field, value)) return false;
    }
    return true;
  }

  #writeField(field: PlainField, value: unknown): boolean {
    if (!field.isList) {
      const isOmitted = !field.hasPresence && isDefault(field.type, value);
      return isOmitted || this.#writeValue(field, value);
    }
    if (!Array.isArray(value)) return false;
    if (field.type === "doubles") return value.length === 0 || writer.addDoubles(field.tag, value);
    for (const item of value) if (!this.#writeValue(field, item)) return false;
    return true;
  }

  #writeValue({ type, tag, codec }: PlainField, value: unknown): boolean {
    switch (type) {
      case "string":
        return typeof value === "string" && writer.addText(tag, value);
      case "bytes": {
        const isShort = value instanceof Uint8Array && value.length <= MAX_BYTES_FIELD;
        return isShort && writer.addBytes(tag, value);
      }
      case "bool":
        return typeof value === "boolean" && writer.addNumber(tag, Number(value));
      case "int32":
        return isWholeUpTo(MAX_INT32, value) && writer.addNumber(tag, value);
      case "uint32":
        return isWholeUpTo(MAX_UINT32, value) && writer.addNumber(tag, value);
      case "int64": {
        const number = typeof value === "bigint" ? Number(value) : value;
        return isWholeUpTo(MAX_UINT32, number) && writer.addNumber(tag, number);
      }
      case "double":
        return typeof value === "number" && writer.addDouble(tag, value);
      case "message":
        return typeof value === "object" && (codec as PlainCodec).#writeNested(tag, value);
      default:
        return false;
    }
  }

  #writeNested(tag: number, message: object | null): boolean {
    if (message === null) return false;
    const from = writer.beginContent(tag);
    return from !== null && this.#write(message as MessageFields) && writer.endContent(from);
  }

  /** Reads a message that ends at the position `end`. */
  #read(reader: FieldReader, end: number): MessageFields | null {
    const message = { ...this.#empty };
    for (const { name, newDefault } of this.#withOwnDefault) message[name] = newDefault?.();
    while (reader.at < end) {
      const field = this.#byTag[reader.number()];
      if (field === undefined || !this.#readField(reader, field, message)) return null;
    }
    return reader.hasReached(end) ? message : null;
  }

  #readField(reader: FieldReader, field: PlainField, message: MessageFields): boolean {
    const { type, name, isList } = field;
    if (type === "doubles") return readDoubles(reader, message[name] as number[]);
    // Protobuf merges two values of such a field.
    if (type === "message" && !isList && message[name] !== undefined) return false;
    const value = this.#readValue(reader, field);
    if (value === null) return false;
    if (isList) (message[name] as unknown[]).push(value);
    else message[name] = value;
    return true;
  }

  /** Returns null if the value is not plain. After malformed bytes the reader reaches no end. */
  #readValue(reader: FieldReader, { type, codec }: PlainField): unknown {
    switch (type) {
      case "string":
        return reader.text();
      case "bytes":
        return reader.copyOfField(MAX_BYTES_FIELD);
      case "bool":
        return reader.number() !== 0;
      case "int32": {
        const number = reader.number();
        return number <= MAX_INT32 ? number : null;
      }
      case "uint32":
        return reader.number();
      case "int64":
        return BigInt(reader.number());
      case "double":
        return reader.double();
      case "message":
        return (codec as PlainCodec).#read(reader, reader.endOfField());
      default:
        return null;
    }
  }
}

function isWholeUpTo(max: number, value: unknown): value is number {
  return typeof value === "number" && value >>> 0 === value && value <= max;
}

function isDefault(type: PlainType, value: unknown): boolean {
  switch (type) {
    case "string":
      return value === "";
    case "bytes":
      return value instanceof Uint8Array && value.length === 0;
    case "bool":
      return value === false;
    case "int64":
      return value === 0n || value === 0;
    case "double":
      return Object.is(value, 0); // -0 is written
    case "int32":
    case "uint32":
      return value === 0;
    default:
      return false;
  }
}

function readDoubles(reader: FieldReader, into: number[]): boolean {
  const end = reader.endOfField();
  while (reader.at < end) into.push(reader.double());
  return reader.hasReached(end);
}

const SCALAR_TYPES: Partial<Record<ScalarType, PlainType>> = {
  [ScalarType.STRING]: "string",
  [ScalarType.BYTES]: "bytes",
  [ScalarType.BOOL]: "bool",
  [ScalarType.INT32]: "int32",
  [ScalarType.UINT32]: "uint32",
  [ScalarType.INT64]: "int64",
  [ScalarType.UINT64]: "int64", // both have the same bytes up to 2^32 - 1
  [ScalarType.DOUBLE]: "double",
};

/** All other types are preceded by their length. */
const WIRE_TYPES: Partial<Record<PlainType, WireType>> = {
  bool: WireType.Varint,
  int32: WireType.Varint,
  uint32: WireType.Varint,
  int64: WireType.Varint,
  double: WireType.Bit64,
};

function plainFieldOf(field: DescField): PlainField {
  const type = plainTypeOf(field);
  return {
    name: field.oneof?.localName ?? field.localName,
    tag: (field.number << 3) | (WIRE_TYPES[type] ?? WireType.LengthDelimited),
    type,
    isList: field.fieldKind === "list",
    hasPresence: field.presence !== FeatureSet_FieldPresence.IMPLICIT,
    codec: type === "message" ? PlainCodec.of(field.message as DescMessage) : null,
    newDefault: newDefaultOf(field),
  };
}

function plainTypeOf({ oneof, fieldKind, message, scalar }: DescField): PlainType {
  if (oneof !== undefined || fieldKind === "map") return "other";
  if (message !== undefined) return "message";
  if (fieldKind === "enum") return "int32";
  const type = SCALAR_TYPES[scalar as ScalarType] ?? "other"; // a list of enums has no `scalar`
  if (fieldKind !== "list" || type === "string") return type;
  return type === "double" ? "doubles" : "other";
}

function newDefaultOf({ oneof, fieldKind, scalar, presence }: DescField): PlainField["newDefault"] {
  if (oneof !== undefined) return () => ({ case: undefined });
  if (fieldKind === "list") return () => [];
  if (fieldKind === "map") return () => ({});
  const isBytes = scalar === ScalarType.BYTES && presence === FeatureSet_FieldPresence.IMPLICIT;
  return isBytes ? () => new Uint8Array() : null;
}

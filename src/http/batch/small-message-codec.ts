import { create, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { decode, encode } from "../../rpc/codec.ts";
import { numberSize, FieldReader } from "../../rpc/message-wire.ts";

// test/fuzz/batches.test.ts compares this codec with protobuf's own.

type Fields = Record<string, unknown>;
type Kind = "text" | "bool" | "number" | "bigint" | "message" | "other";

interface Field {
  readonly name: string;
  readonly tag: number;
  readonly kind: Kind;
  readonly isList: boolean;
  /** Whether an empty value is written too. */
  readonly hasPresence: boolean;
  readonly codec: SmallMessageCodec | null;
}

const KINDS: Partial<Record<ScalarType, Kind>> = {
  [ScalarType.STRING]: "text",
  [ScalarType.BOOL]: "bool",
  [ScalarType.INT32]: "number",
  [ScalarType.UINT32]: "number",
  [ScalarType.INT64]: "bigint",
};
/** Numbers from 0 to this limit are valid for all types. A time in seconds has the limit of `FieldReader`. */
const MAX_NUMBER = 2 ** 31 - 1;
const MAX_BIGINT = 2 ** 32 - 1;
/** Shorter texts are copied by a loop, which is faster than a call of native code. */
const SHORT_TEXT = 32;
/** Bytes that a field needs besides its content. */
const FIELD_BYTES = 16;
const FAILED = -1;

const scratch = new Uint8Array(16 * 1024);
const scratchBuffer = Buffer.from(scratch.buffer);

/**
 * Encodes and decodes the messages of batched calls, without the writers, views and copies that protobuf's own codec
 * creates for each. Leaves all that is large, unusual or invalid to that codec. The schema must not be recursive.
 */
export class SmallMessageCodec {
  readonly #fields: readonly Field[];
  readonly #byTag: (Field | undefined)[] = [];
  readonly #lists: readonly Field[];
  readonly #empty: Fields;

  constructor(private readonly schema: DescMessage) {
    this.#fields = schema.fields.toSorted((a, b) => a.number - b.number).map(fieldOf);
    for (const field of this.#fields) this.#byTag[field.tag] = field;
    this.#lists = this.#fields.filter(({ isList }) => isList);
    this.#empty = create(schema);
  }

  /** Throws `invalid_argument` if the bytes are not such a message. */
  decode(bytes: Uint8Array): unknown {
    return this.#read(new FieldReader(bytes), bytes.length) ?? decode(this.schema, bytes);
  }

  /** Takes a message or its fields. Throws if a value does not fit its field. */
  encode(message: unknown): Uint8Array {
    const end = this.#write(message as Fields, 0);
    return end === FAILED ? encode(this.schema, message as never) : scratch.slice(0, end);
  }

  #read(reader: FieldReader, end: number): Fields | null {
    const message = { ...this.#empty };
    for (const { name } of this.#lists) message[name] = [];
    while (reader.at < end) {
      const field = this.#byTag[reader.number()];
      const value = field === undefined ? null : SmallMessageCodec.#readValue(reader, field);
      if (field === undefined || value === null) return null;
      const { name, isList, kind } = field;
      if (isList) (message[name] as unknown[]).push(value);
      else if (kind === "message" && message[name] !== undefined)
        return null; // must be merged
      else message[name] = value;
    }
    return reader.hasReached(end) ? message : null;
  }

  static #readValue(reader: FieldReader, { kind, codec }: Field): unknown {
    if (kind === "other") return null;
    if (kind === "text") return reader.text();
    if (codec !== null) return codec.#read(reader, reader.endOfField());
    const number = reader.number();
    if (kind === "bigint") return BigInt(number);
    if (kind === "bool") return number !== 0;
    return number <= MAX_NUMBER ? number : null;
  }

  /** Writes into `scratch`. Returns the position after the message, or FAILED. */
  #write(message: Fields, start: number): number {
    let at = start;
    for (const field of this.#fields) {
      const value = message[field.name];
      if (value === undefined) continue;
      if (field.kind === "other") return FAILED;
      if (field.isList) {
        for (const item of value as unknown[]) at = SmallMessageCodec.#writeField(field, item, at);
      } else if (value || field.hasPresence) {
        at = SmallMessageCodec.#writeField(field, value, at);
      }
    }
    return at;
  }

  static #writeField({ tag, kind, codec }: Field, value: unknown, start: number): number {
    if (start === FAILED || start + FIELD_BYTES > scratch.length || value === null) return FAILED;
    const at = writeNumber(tag, start);
    if (kind === "text") return typeof value === "string" ? writeText(value, at) : FAILED;
    if (codec !== null) return prefixLength(at, codec.#write(value as Fields, at + 1));
    const number = Number(value);
    const isValid = number >= 0 && number <= (kind === "bigint" ? MAX_BIGINT : MAX_NUMBER);
    return isValid && Number.isInteger(number) ? writeNumber(number, at) : FAILED;
  }
}

function fieldOf(field: DescField): Field {
  const { localName, number, fieldKind, oneof, scalar, message, presence } = field;
  const isList = fieldKind === "list";
  const given = message === undefined ? KINDS[scalar as ScalarType] : "message";
  const hasLength = given === "text" || given === "message";
  const isPlain = oneof === undefined && fieldKind !== "map" && (hasLength || !isList);
  const kind = (isPlain ? given : undefined) ?? "other";
  return {
    name: oneof?.localName ?? localName,
    tag: (number << 3) | (hasLength ? 2 : 0),
    kind,
    isList,
    hasPresence: presence !== FeatureSet_FieldPresence.IMPLICIT,
    codec: kind === "message" ? new SmallMessageCodec(message as DescMessage) : null,
  };
}

function writeNumber(value: number, start: number): number {
  let at = start;
  let left = value;
  for (; left >= 0x80; left >>>= 7) scratch[at++] = (left & 0x7f) | 0x80;
  scratch[at] = left;
  return at + 1;
}

function writeText(text: string, at: number): number {
  const { length } = text;
  // A character needs at most three bytes.
  if (at + 3 * length + FIELD_BYTES > scratch.length) return FAILED;
  let copied = 0;
  for (; length <= SHORT_TEXT && copied < length && text.charCodeAt(copied) < 0x80; copied++) {
    scratch[at + 1 + copied] = text.charCodeAt(copied);
  }
  const bytes = copied === length ? length : scratchBuffer.write(text, at + 1);
  return prefixLength(at, at + 1 + bytes);
}

/** Writes the length of the content from `at + 1` to `end` in front of it. Returns the content's new end. */
function prefixLength(at: number, end: number): number {
  if (end === FAILED || end + FIELD_BYTES > scratch.length) return FAILED;
  const length = end - at - 1;
  if (length >= 0x80) scratch.copyWithin(at + numberSize(length), at + 1, end);
  return writeNumber(length, at) + length;
}

import {
  create,
  type DescField,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
} from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { decode, encode } from "../rpc/codec.ts";
import { type CallMessage, LENT_BYTES, NO_BYTES, WireReader } from "./link/frames.ts";

// Encodes and decodes the requests and replies of calls. For a short message, the objects of protobuf's own codec cost
// as much as the rest of the call. So this file handles plain messages itself: those that only use bytes, ASCII text
// and uint32. test/unit/peers/call-codec.test.ts compares the results.

/** Maximum bytes beside a large `data` in its buffer, for the other fields of its message. */
const OTHER_FIELDS_BYTES = 1024;
/** Longer messages go to protobuf's own codec, which is faster for long text. */
const MAX_PLAIN_BYTES = 1024;
/** A tag of one byte, and a number. */
const FIELD_HEAD_BYTES = 6;
const MAX_ONE_BYTE_FIELD = 15;

type Fields = Record<string, unknown>;

/** Encodes a request or reply. A large field `data` is not copied, and must not change until the call has ended. */
export function encodeCallMessage<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): CallMessage {
  const { data } = given as Fields;
  const isLarge = data instanceof Uint8Array && data.length >= LENT_BYTES;
  const field = isLarge ? schema.field.data : undefined;
  if (!isLarge || field === undefined) {
    const body = PlainCodec.of(schema).encode(given as Fields) ?? encode(schema, given);
    return { prefix: NO_BYTES, body, length: body.length };
  }
  const prefix = new BinaryWriter()
    .raw(encode(schema, { ...given, data: NO_BYTES }))
    .tag(field.number, WireType.LengthDelimited)
    .uint32(data.length)
    .finish();
  return { prefix, body: data, length: prefix.length + data.length };
}

/**
 * Throws like `decode`. The field `data` reaches users, who may keep or transfer its buffer. So it is a copy, unless it
 * has its memory almost alone.
 */
export function decodeCallMessage<T extends DescMessage>(
  schema: T,
  bytes: Uint8Array,
): MessageShape<T> {
  const plain = PlainCodec.of(schema).decode(bytes);
  if (plain !== null) return plain as MessageShape<T>;
  const message = decode(schema, bytes);
  const { data } = message as Fields;
  if (data instanceof Uint8Array) (message as Fields).data = ownBytes(data);
  return message;
}

function ownBytes(view: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = view;
  const isAlone = length >= LENT_BYTES && buffer.byteLength - length < OTHER_FIELDS_BYTES;
  return isAlone ? new Uint8Array(buffer, byteOffset, length) : new Uint8Array(view);
}

interface PlainField {
  readonly name: string;
  readonly tag: number;
  /** null: a field of another type, which makes a message that uses it not plain. */
  readonly type: ScalarType.BYTES | ScalarType.STRING | ScalarType.UINT32 | null;
}

const codecs = new Map<DescMessage, PlainCodec>();
const scratch = new Uint8Array(MAX_PLAIN_BYTES);

/** The codec for the plain messages of one type. Its methods return null for other messages. */
class PlainCodec {
  /** In the order of their numbers. */
  readonly #fields: readonly PlainField[];
  readonly #byTag: (PlainField | undefined)[] = [];

  constructor(private readonly schema: DescMessage) {
    this.#fields = schema.fields.toSorted((a, b) => a.number - b.number).map(plainField);
    for (const field of this.#fields) if (field.type !== null) this.#byTag[field.tag] = field;
  }

  static of(schema: DescMessage): PlainCodec {
    return codecs.getOrInsertComputed(schema, newCodec);
  }

  encode(given: Fields): Uint8Array | null {
    let at = 0;
    for (const { name, tag, type } of this.#fields) {
      const value = given[name];
      if (value === undefined || (type === null && Array.isArray(value) && value.length === 0))
        continue;
      const number = headOf(type, value);
      if (number === null) return null;
      if (number === 0) continue; // the default
      const length = type === ScalarType.UINT32 ? 0 : number;
      if (at + FIELD_HEAD_BYTES + length > scratch.length) return null;
      scratch[at++] = tag;
      let left = number;
      for (; left > 0x7f; left >>>= 7) scratch[at++] = (left & 0x7f) | 0x80;
      scratch[at++] = left;
      if (type === ScalarType.BYTES) scratch.set(value as Uint8Array, at);
      else if (type === ScalarType.STRING && !writeAscii(value as string, at)) return null;
      at += length;
    }
    return scratch.slice(0, at);
  }

  decode(bytes: Uint8Array): Fields | null {
    if (bytes.length > MAX_PLAIN_BYTES) return null;
    const message: Fields = create(this.schema);
    const reader = new WireReader(bytes);
    while (reader.pos < bytes.length) {
      const field = this.#byTag[bytes[reader.pos++] as number];
      if (field === undefined) return null;
      const number = reader.numberOrNull();
      if (number === null) return null;
      if (field.type === ScalarType.UINT32) {
        message[field.name] = number;
        continue;
      }
      const from = reader.pos;
      reader.pos += number;
      if (reader.pos > bytes.length) return null;
      const isBytes = field.type === ScalarType.BYTES;
      const value = isBytes
        ? readCopy(bytes, from, reader.pos)
        : readAscii(bytes, from, reader.pos);
      if (value === null) return null;
      message[field.name] = value;
    }
    return message;
  }
}

function newCodec(schema: DescMessage): PlainCodec {
  return new PlainCodec(schema);
}

function plainField(field: DescField): PlainField {
  const { fieldKind, scalar, presence, number, oneof, localName } = field;
  const isSimple =
    fieldKind === "scalar" &&
    presence === FeatureSet_FieldPresence.IMPLICIT &&
    number <= MAX_ONE_BYTE_FIELD;
  const isKnown =
    scalar === ScalarType.BYTES || scalar === ScalarType.STRING || scalar === ScalarType.UINT32;
  const wireType = scalar === ScalarType.UINT32 ? WireType.Varint : WireType.LengthDelimited;
  const tag = (number << 3) | wireType;
  return { name: oneof?.localName ?? localName, tag, type: isSimple && isKnown ? scalar : null };
}

/** The number after a field's tag: the value, or its length. null if the value does not have the type. */
function headOf(type: PlainField["type"], value: unknown): number | null {
  if (type === ScalarType.BYTES) return value instanceof Uint8Array ? value.length : null;
  if (type === ScalarType.STRING) return typeof value === "string" ? value.length : null;
  return type !== null && typeof value === "number" && value >>> 0 === value ? value : null;
}

/** Returns false for other text. */
function writeAscii(text: string, at: number): boolean {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return false;
    scratch[at + i] = code;
  }
  return true;
}

function readAscii(bytes: Uint8Array, from: number, to: number): string | null {
  for (let i = from; i < to; i++) if ((bytes[i] as number) > 0x7f) return null;
  return Buffer.prototype.latin1Slice.call(bytes, from, to) as string;
}

function readCopy(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const copy = new Uint8Array(to - from);
  for (let i = from; i < to; i++) copy[i - from] = bytes[i] as number;
  return copy;
}

import { create, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { WireReader } from "./link/frames.ts";

/** Messages with a longer text or more bytes in a field go to protobuf's own codec, which is faster for them. */
const MAX_FIELD_BYTES = 1024;
const MAX_PLAIN_BYTES = 64 * 1024;
/** The highest number of a field whose tag has one byte. */
const MAX_ONE_BYTE_FIELD = 15;
const DOUBLE_BYTES = 8;

export type MessageFields = Record<string, unknown>;

interface PlainField {
  readonly name: string;
  readonly tag: number;
  /** null: a field of another type, which makes a message that uses it not plain. */
  readonly type: "bytes" | "string" | "uint32" | "double" | "doubles" | "messages" | null;
  /** Type of the items of "messages". */
  readonly items: DescMessage | undefined;
}

const codecs = new Map<DescMessage, PlainCodec>();

/**
 * The codec for the plain messages of one type: those that only use short bytes, short ASCII text, uint32, double, and
 * lists of doubles or plain messages. For them, the objects of protobuf's own codec cost as much as the rest of a call.
 * test/unit/peers/call.test.ts compares the results of both.
 */
export class PlainCodec {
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

  /** Returns null if the message is not plain. */
  encode(given: MessageFields): Uint8Array | null {
    output.at = 0;
    return this.#write(given) ? output.bytes.slice(0, output.at) : null;
  }

  /** Returns null if the message is not plain, or is malformed. */
  decode(bytes: Uint8Array): MessageFields | null {
    if (bytes.length > MAX_PLAIN_BYTES) return null;
    return this.#read(new WireReader(bytes), bytes, bytes.length);
  }

  #write(given: MessageFields): boolean {
    for (const field of this.#fields) {
      const value = given[field.name];
      if (value !== undefined && !this.#writeField(field, value)) return false;
    }
    return true;
  }

  #writeField({ type, tag, items }: PlainField, value: unknown): boolean {
    switch (type) {
      case "bytes":
        return value instanceof Uint8Array && output.addBytes(tag, value);
      case "string":
        return typeof value === "string" && output.addAscii(tag, value);
      case "uint32":
        return typeof value === "number" && value >>> 0 === value && output.addUint32(tag, value);
      case "double":
        return typeof value === "number" && output.addDouble(tag, value);
      case "doubles":
        return Array.isArray(value) && output.addDoubles(tag, value);
      case "messages":
        return Array.isArray(value) && PlainCodec.of(items as DescMessage).#writeAll(tag, value);
      default:
        return Array.isArray(value) && value.length === 0;
    }
  }

  #writeAll(tag: number, messages: readonly MessageFields[]): boolean {
    for (const message of messages) {
      const from = output.beginMessage(tag);
      if (from === null || !this.#write(message) || !output.endMessage(from)) return false;
    }
    return true;
  }

  #read(reader: WireReader, bytes: Uint8Array, end: number): MessageFields | null {
    const message: MessageFields = create(this.schema);
    while (reader.pos < end) {
      const field = this.#byTag[bytes[reader.pos++] as number];
      if (field === undefined || !this.#readField(field, reader, bytes, message)) return null;
    }
    return reader.pos === end ? message : null;
  }

  #readField(
    field: PlainField,
    reader: WireReader,
    bytes: Uint8Array,
    message: MessageFields,
  ): boolean {
    const { type, name, items } = field;
    const number = type === "double" ? DOUBLE_BYTES : reader.numberOrNull();
    if (number === null) return false;
    if (type === "uint32") {
      message[name] = number;
      return true;
    }
    const from = reader.pos;
    const to = from + number;
    if (to > bytes.length) return false;
    if (type === "messages") {
      const item = PlainCodec.of(items as DescMessage).#read(reader, bytes, to);
      return item !== null && (message[name] as MessageFields[]).push(item) > 0;
    }
    reader.pos = to;
    if (type === "doubles") return readDoubles(bytes, from, to, message[name] as number[]);
    if (number > MAX_FIELD_BYTES) return false;
    if (type === "double") message[name] = readDouble(bytes, from);
    else message[name] = type === "bytes" ? readCopy(bytes, from, to) : readAscii(bytes, from, to);
    return message[name] !== null;
  }
}

function newCodec(schema: DescMessage): PlainCodec {
  return new PlainCodec(schema);
}

const SCALAR_TYPES: Partial<Record<ScalarType, PlainField["type"]>> = {
  [ScalarType.BYTES]: "bytes",
  [ScalarType.STRING]: "string",
  [ScalarType.UINT32]: "uint32",
  [ScalarType.DOUBLE]: "double",
};

function plainField(field: DescField): PlainField {
  const { number, oneof, localName, message } = field;
  const type = number <= MAX_ONE_BYTE_FIELD ? plainTypeOf(field) : null;
  const ofNumber = type === "uint32" ? WireType.Varint : WireType.Bit64;
  const wireType = type === "uint32" || type === "double" ? ofNumber : WireType.LengthDelimited;
  return {
    name: oneof?.localName ?? localName,
    tag: (number << 3) | wireType,
    type,
    items: message,
  };
}

function plainTypeOf(field: DescField): PlainField["type"] {
  if (field.fieldKind === "list") {
    if (field.listKind === "message") return "messages";
    return field.scalar === ScalarType.DOUBLE ? "doubles" : null;
  }
  const isSimple =
    field.fieldKind === "scalar" && field.presence === FeatureSet_FieldPresence.IMPLICIT;
  return isSimple ? (SCALAR_TYPES[field.scalar] ?? null) : null;
}

/** The buffer of a plain message. Each method leaves out a default value, and returns false if the value is not plain. */
class PlainOutput {
  readonly bytes = new Uint8Array(MAX_PLAIN_BYTES);
  readonly #view = new DataView(this.bytes.buffer);
  at = 0;

  addUint32(tag: number, value: number): boolean {
    return value === 0 || this.#addHead(tag, value, 0);
  }

  addBytes(tag: number, value: Uint8Array): boolean {
    const { length } = value;
    if (length === 0) return true;
    if (length > MAX_FIELD_BYTES || !this.#addHead(tag, length, length)) return false;
    this.bytes.set(value, this.at);
    this.at += length;
    return true;
  }

  addAscii(tag: number, text: string): boolean {
    const { length } = text;
    if (length === 0) return true;
    if (length > MAX_FIELD_BYTES || !this.#addHead(tag, length, length)) return false;
    const { bytes, at } = this;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return false;
      bytes[at + i] = code;
    }
    this.at += length;
    return true;
  }

  addDouble(tag: number, value: number): boolean {
    if (Object.is(value, 0)) return true;
    if (!this.#fits(DOUBLE_BYTES)) return false;
    this.bytes[this.at++] = tag;
    this.#writeDouble(value);
    return true;
  }

  addDoubles(tag: number, values: readonly unknown[]): boolean {
    const length = values.length * DOUBLE_BYTES;
    if (length === 0) return true;
    if (!this.#addHead(tag, length, length)) return false;
    for (const value of values) {
      if (typeof value !== "number") return false;
      this.#writeDouble(value);
    }
    return true;
  }

  /** Returns the position of the message's first field. One byte is reserved for the length. */
  beginMessage(tag: number): number | null {
    return this.#addHead(tag, 0, 0) ? this.at : null;
  }

  /** Writes the length of the message whose first field is at `from`. */
  endMessage(from: number): boolean {
    const length = this.at - from;
    const moreBytes = length < 2 ** 7 ? 0 : length < 2 ** 14 ? 1 : 2;
    if (!this.#fits(moreBytes)) return false;
    if (moreBytes > 0) this.bytes.copyWithin(from + moreBytes, from, this.at);
    this.at = from - 1;
    this.#writeNumber(length);
    this.at += length;
    return true;
  }

  #addHead(tag: number, number: number, bodyBytes: number): boolean {
    if (!this.#fits(bodyBytes)) return false;
    this.bytes[this.at++] = tag;
    this.#writeNumber(number);
    return true;
  }

  /** Whether these bytes fit after a tag and a number, which have at most six. */
  #fits(bodyBytes: number): boolean {
    return this.at + 6 + bodyBytes <= MAX_PLAIN_BYTES;
  }

  #writeNumber(number: number): void {
    let left = number;
    for (; left > 0x7f; left >>>= 7) this.bytes[this.at++] = (left & 0x7f) | 0x80;
    this.bytes[this.at++] = left;
  }

  #writeDouble(value: number): void {
    this.#view.setFloat64(this.at, value, true);
    this.at += DOUBLE_BYTES;
  }
}

const output = new PlainOutput();

function readDouble(bytes: Uint8Array, from: number): number {
  return Buffer.prototype.readDoubleLE.call(bytes, from) as number;
}

function readDoubles(bytes: Uint8Array, from: number, to: number, into: number[]): boolean {
  if ((to - from) % DOUBLE_BYTES !== 0) return false;
  for (let at = from; at < to; at += DOUBLE_BYTES) into.push(readDouble(bytes, at));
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

import type { DescMessage } from "@bufbuild/protobuf";

// Protobuf's own codec creates a dozen objects for each message. These interfaces are for messages that streams carry
// by the million.

export const DOUBLE_BYTES = 8;

/** These methods work on any `Uint8Array`, which saves a `Buffer` for each message. */
const { readDoubleLE, utf8Slice } = Buffer.prototype;

/** Encodes one type of message by hand. */
export interface MessageWriter<T = never> {
  /** Number of bytes that `write` writes. */
  sizeOf(message: T): number;
  /** Writes the message at position `at`. The caller has made room for it. */
  write(message: T, into: Uint8Array, at: number): void;
}

/** Decodes the usual form of a message. Returns null for other forms, which protobuf's own codec decodes. */
export type MessageReader<T = unknown> = (bytes: Uint8Array) => T | null;

/** Codecs by the type of message. Other types use protobuf's own codec. */
export interface MessageWires {
  readonly writers: ReadonlyMap<DescMessage, MessageWriter>;
  readonly readers: ReadonlyMap<DescMessage, MessageReader>;
}

/** Encoded size of a field: a tag of one byte, the length, and the content. */
export function fieldSize(length: number): number {
  return 1 + numberSize(length) + length;
}

/** Encoded size of a whole number. */
export function numberSize(value: number): number {
  let size = 1;
  for (let left = value; left >= 0x80; left /= 0x80) size++;
  return size;
}

/** Writes numbers and fields. The caller has made room for them. */
export class WireWriter {
  constructor(
    private readonly into: Uint8Array,
    private at = 0,
  ) {}

  /** Position of the next byte. */
  get position(): number {
    return this.at;
  }

  number(value: number): void {
    let left = value;
    // Shifts would cut off numbers from 2^32 on.
    for (; left >= 0x80; left = Math.floor(left / 0x80))
      this.into[this.at++] = (left & 0x7f) | 0x80;
    this.into[this.at++] = left;
  }

  field(tag: number, content: Uint8Array): void {
    this.number(tag);
    this.number(content.length);
    this.into.set(content, this.at);
    this.at += content.length;
  }
}

/** Reads numbers and fields. After anything malformed or unusual it returns empty values, and reaches no position. */
export class FieldReader {
  at = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Whether everything up to `end` was read, and was valid. */
  hasReached(end: number): boolean {
    return this.at === end && end <= this.#bytes.length;
  }

  /** Reads a number below 2^32. */
  number(): number {
    const first = this.#bytes[this.at] ?? 0x80;
    if (first < 0x80) {
      this.at++;
      return first; // most tags and lengths
    }
    let value = 0;
    for (let factor = 1; factor < 2 ** 32 && this.at < this.#bytes.length; factor *= 0x80) {
      const byte = this.#bytes[this.at++] as number;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80 && value < 2 ** 32) return value;
    }
    return this.#fail(0);
  }

  /** Reads the length of a field, and returns the position after its content. */
  endOfField(): number {
    const length = this.number();
    return this.at + length;
  }

  /** Returns a view of a field's content. */
  field(): Uint8Array {
    const end = this.endOfField();
    const content = this.#bytes.subarray(this.at, end);
    this.at = end;
    return content;
  }

  /** Returns a copy of a field's content; null if it has over `maxBytes`. A loop is faster than a view for short ones. */
  copyOfField(maxBytes: number): Uint8Array | null {
    const length = this.number();
    const from = this.at;
    if (length > maxBytes) return null;
    if (from + length > this.#bytes.length) return this.#fail(null);
    const bytes = this.#bytes;
    const copy = new Uint8Array(length);
    for (let i = 0; i < length; i++) copy[i] = bytes[from + i] as number;
    this.at += length;
    return copy;
  }

  double(): number {
    if (this.at + DOUBLE_BYTES > this.#bytes.length) return this.#fail(0);
    this.at += DOUBLE_BYTES;
    return readDoubleLE.call(this.#bytes, this.at - DOUBLE_BYTES) as number;
  }

  text(): string {
    const end = this.endOfField();
    if (end > this.#bytes.length) return this.#fail("");
    const text = utf8Slice.call(this.#bytes, this.at, end) as string;
    this.at = end;
    // This character stands for invalid bytes, which protobuf's own codec rejects.
    return text.includes("\ufffd") ? this.#fail("") : text;
  }

  #fail<T>(empty: T): T {
    this.at = Infinity;
    return empty;
  }
}

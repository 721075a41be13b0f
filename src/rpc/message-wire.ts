import type { DescMessage } from "@bufbuild/protobuf";

// Protobuf's own codec creates a dozen objects for each message. These interfaces are for messages that streams carry
// by the million.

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
  readonly #bytes: Buffer;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Whether everything up to `end` was read, and was valid. */
  hasReached(end: number): boolean {
    return this.at === end && end <= this.#bytes.length;
  }

  /** Reads a number below 2^32. */
  number(): number {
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

  text(): string {
    const end = this.endOfField();
    if (end > this.#bytes.length) return this.#fail("");
    const text = this.#bytes.toString("utf8", this.at, end);
    this.at = end;
    // This character stands for invalid bytes, which protobuf's own codec rejects.
    return text.includes("\ufffd") ? this.#fail("") : text;
  }

  #fail<T>(empty: T): T {
    this.at = Infinity;
    return empty;
  }
}

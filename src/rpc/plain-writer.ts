import { DOUBLE_BYTES, numberSize } from "./message-wire.ts";

/** Maximum bytes of a plain message. A call with more spends its time on copies, not on the objects of a codec. */
export const MAX_PLAIN_BYTES = 64 * 1024;
/** Maximum bytes of a tag and a number after it: five each. */
const HEAD_BYTES = 10;
/** UTF-8 needs at most this many bytes for each unit of a JavaScript string. */
const MAX_BYTES_PER_CHARACTER = 3;
/** Texts up to this length are copied by a loop, which is faster than a call of native code. */
const SHORT_TEXT = 32;

/** The buffer into which `PlainCodec` writes one message at a time. Each method returns false if its field does not fit. */
export class PlainWriter {
  readonly #bytes = new Uint8Array(MAX_PLAIN_BYTES);
  /** The same memory, for the methods that write texts and doubles. */
  readonly #buffer = Buffer.from(this.#bytes.buffer);
  #at = 0;

  clear(): void {
    this.#at = 0;
  }

  /** The bytes written since `clear`. */
  copy(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(0, this.#at);
  }

  /** `value`: a whole number below 2^32. */
  addNumber(tag: number, value: number): boolean {
    return this.#addHead(tag, value, 0);
  }

  addBytes(tag: number, value: Uint8Array): boolean {
    if (!this.#addHead(tag, value.length, value.length)) return false;
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
    return true;
  }

  addText(tag: number, text: string): boolean {
    if (!this.#fits(MAX_BYTES_PER_CHARACTER * text.length)) return false;
    if (text.length <= SHORT_TEXT && this.#addAscii(tag, text)) return true;
    const from = this.beginContent(tag) as number; // it fits
    this.#at += this.#buffer.write(text, from);
    return this.endContent(from);
  }

  addDouble(tag: number, value: number): boolean {
    if (!this.#fits(DOUBLE_BYTES)) return false;
    this.#writeNumber(tag);
    this.#at = this.#buffer.writeDoubleLE(value, this.#at);
    return true;
  }

  /** Also returns false if a value is not a number. */
  addDoubles(tag: number, values: readonly unknown[]): boolean {
    const length = values.length * DOUBLE_BYTES;
    if (!this.#addHead(tag, length, length)) return false;
    for (const value of values) {
      if (typeof value !== "number") return false;
      this.#at = this.#buffer.writeDoubleLE(value, this.#at);
    }
    return true;
  }

  /** Begins a field of unknown length, and reserves one byte for that length. Returns the position of the content, or null. */
  beginContent(tag: number): number | null {
    return this.#addHead(tag, 0, 0) ? this.#at : null;
  }

  /** Writes the length of the content that begins at `from`. Moves the content if the length needs more than its byte. */
  endContent(from: number): boolean {
    const length = this.#at - from;
    const moreBytes = numberSize(length) - 1;
    if (!this.#fits(moreBytes)) return false;
    if (moreBytes > 0) this.#bytes.copyWithin(from + moreBytes, from, this.#at);
    this.#at = from - 1;
    this.#writeNumber(length);
    this.#at += length;
    return true;
  }

  /** Adds a short text that fits. Adds nothing, and returns false, if it has other characters than ASCII. */
  #addAscii(tag: number, text: string): boolean {
    const bytes = this.#bytes;
    const start = this.#at;
    this.#writeNumber(tag);
    let at = this.#at;
    bytes[at++] = text.length;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) {
        this.#at = start;
        return false;
      }
      bytes[at++] = code;
    }
    this.#at = at;
    return true;
  }

  /** Writes a tag and a number, if `contentBytes` fit behind them. */
  #addHead(tag: number, number: number, contentBytes: number): boolean {
    if (!this.#fits(contentBytes)) return false;
    this.#writeNumber(tag);
    this.#writeNumber(number);
    return true;
  }

  #fits(contentBytes: number): boolean {
    return this.#at + HEAD_BYTES + contentBytes <= MAX_PLAIN_BYTES;
  }

  /** Writes seven bits in each byte, the lowest first. The highest bit says that another byte follows. */
  #writeNumber(number: number): void {
    let left = number;
    for (; left > 0x7f; left >>>= 7) this.#bytes[this.#at++] = (left & 0x7f) | 0x80;
    this.#bytes[this.#at++] = left;
  }
}

import { type HedgerowError, usageError } from "../../errors.ts";
import { decodeStrictUtf8WithBom } from "../../runtime/utf8.ts";

/** Maximum bytes of one line or value. Spanner's largest value fits even if JSON needs six bytes for each of its own. */
const MAX_PIECE_BYTES = 64 * 2 ** 20;

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const SPACE = new Set(Buffer.from(" \t\r\n"));
const OPENING = new Set(Buffer.from("{["));
const CLOSING = new Set(Buffer.from("}]"));

/** Returns the index in `chunk` at which a piece ends; -1 if the piece continues in the next chunk. */
type EndFinder = (chunk: Uint8Array, from: number) => number;

/**
 * Reads JSON in UTF-8 piece by piece, so a document of any size takes only the memory of one piece. Methods throw
 * `invalid_argument` with the number of the damaged line. No error shows the input, which may hold secrets.
 */
export class JsonReader {
  #line = 1;
  /** Line feeds within the last value, which count from the next `peek`. */
  #linesOfValue = 0;
  #chunk: Uint8Array = new Uint8Array();
  #at = 0;

  constructor(private readonly chunks: AsyncIterator<Uint8Array>) {}

  /** Number of the present line, from 1. */
  get line(): number {
    return this.#line;
  }

  /** Skips white space, and returns the next character without consuming it; empty at the input's end. */
  async peek(): Promise<string> {
    this.#line += this.#linesOfValue;
    this.#linesOfValue = 0;
    do {
      for (; this.#at < this.#chunk.length; this.#at++) {
        const byte = this.#chunk[this.#at] as number;
        if (!SPACE.has(byte)) return String.fromCharCode(byte);
        if (byte === LINE_FEED) this.#line++;
      }
    } while (await this.#readChunk());
    return "";
  }

  /** Returns the next `length` bytes as Latin-1, without consuming them. */
  async preview(length: number): Promise<string> {
    let rest = this.#chunk.subarray(this.#at);
    while (rest.length < length && (await this.#readChunk()))
      rest = Buffer.concat([rest, this.#chunk]);
    this.#chunk = rest;
    this.#at = 0;
    return String.fromCharCode(...rest.subarray(0, length));
  }

  /** Reads the rest of the line as one value. The line's number stays until the next `peek`. */
  async readLine(): Promise<unknown> {
    return this.#parse(await this.#readPiece((chunk, from) => chunk.indexOf(LINE_FEED, from)));
  }

  /** Reads the next value, which may span lines. The number of its first line stays until the next `peek`. */
  async readValue(): Promise<unknown> {
    await this.peek();
    const piece = await this.#readPiece(valueEndFinder());
    const value = this.#parse(piece);
    for (let i = piece.indexOf(LINE_FEED); i !== -1; i = piece.indexOf(LINE_FEED, i + 1))
      this.#linesOfValue++;
    return value;
  }

  /** Yields the items of the next value, an array. */
  async *readItems(): AsyncGenerator<unknown> {
    for await (const _ of this.visitItems()) yield await this.readValue();
  }

  /** Yields before each item of the next value, an array. The caller must then read the item. */
  async *visitItems(): AsyncGenerator<void> {
    await this.#expect("[");
    if (await this.#skip("]")) return;
    do yield;
    while (await this.#skip(","));
    await this.#expect("]");
  }

  /** Yields the names in the next value, an object. After each name the caller must read its value. */
  async *readNames(): AsyncGenerator<unknown> {
    await this.#expect("{");
    if (await this.#skip("}")) return;
    do {
      const name = await this.readValue();
      await this.#expect(":");
      yield name;
    } while (await this.#skip(","));
    await this.#expect("}");
  }

  /** The error for the present line. `problem` continues the sentence "line 7 ...". */
  lineError(problem: string, fix = "repair the line, or export again"): HedgerowError {
    return usageError(`line ${this.#line} ${problem}: ${fix}`);
  }

  async #skip(character: string): Promise<boolean> {
    const isNext = (await this.peek()) === character;
    if (isNext) this.#at++;
    return isNext;
  }

  async #expect(character: string): Promise<void> {
    if (!(await this.#skip(character))) throw this.#syntaxError();
  }

  async #readPiece(findEnd: EndFinder): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    let bytes = 0;
    for (;;) {
      const end = findEnd(this.#chunk, this.#at);
      const part = this.#chunk.subarray(this.#at, end === -1 ? undefined : end);
      this.#at += part.length;
      bytes += part.length;
      if (bytes > MAX_PIECE_BYTES)
        throw this.lineError(`has an entry of over ${MAX_PIECE_BYTES / 2 ** 20} MiB`, "remove it");
      parts.push(part);
      if (end !== -1 || !(await this.#readChunk()))
        return parts.length === 1 ? part : Buffer.concat(parts);
    }
  }

  /** Replaces the chunk by the next one. Returns false at the input's end. */
  async #readChunk(): Promise<boolean> {
    const { done, value } = await this.chunks.next();
    this.#chunk = done ? new Uint8Array() : value;
    this.#at = 0;
    return !done;
  }

  #parse(piece: Uint8Array): unknown {
    try {
      return JSON.parse(decodeStrictUtf8WithBom(piece));
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof RangeError) throw this.#syntaxError();
      throw this.lineError("is not UTF-8", "save the file as UTF-8, or export again");
    }
  }

  #syntaxError(): HedgerowError {
    if (this.#chunk.length > 0) return this.lineError("is not valid JSON");
    return this.lineError("is incomplete or damaged", "copy the whole file, or export again");
  }
}

/** Finds the end of one value by its quotes and brackets. `JSON.parse` checks the rest. */
function valueEndFinder(): EndFinder {
  let depth = 0;
  let isInString = false;
  let isEscaped = false;
  return (chunk, from) => {
    for (let i = from; i < chunk.length; i++) {
      const byte = chunk[i] as number;
      if (isInString) {
        isInString = isEscaped || byte !== QUOTE;
        isEscaped = !isEscaped && byte === BACKSLASH;
        if (!isInString && depth === 0) return i + 1;
      } else if (byte === QUOTE) isInString = true;
      else if (OPENING.has(byte)) depth++;
      else if (depth === 0 && (byte === COMMA || CLOSING.has(byte))) return i;
      else if (CLOSING.has(byte) && --depth === 0) return i + 1;
    }
    return -1;
  };
}

/** The fields of a parsed object; none for any other value. */
export function jsonFields(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}

// Computes the canonical form of JSON: one text for all spellings of a value, whatever their spaces, escapes or order
// of fields. It never rounds a number, so different values keep different texts.

import { decodeStrictUtf8WithBom } from "../../runtime/utf8.ts";

/** Larger and deeper messages have no canonical form, which bounds the CPU time for one message. */
const MAX_BYTES = 64 * 1024;
const MAX_DEPTH = 64;

const SEPARATORS = " \t\r\n,:";
const NUMBER = /^(-?)(\d{1,40})(?:\.(\d{1,40}))?(?:e([+-]?\d{1,4}))?$/i;

/** An object's fields. Both the names, with their quotes, and the values are canonical JSON texts. */
export type CanonicalFields = Map<string, string>;

/**
 * The canonical text of a message, or the fields if it is an object. Returns null for one that is no JSON in UTF-8, has
 * a name twice in an object, or is too large or deep.
 */
export function parseCanonical(data: Uint8Array): string | CanonicalFields | null {
  if (data.length > MAX_BYTES) return null;
  try {
    const text = decodeStrictUtf8WithBom(data);
    JSON.parse(text);
    return new CanonicalReader(text).value(0);
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError || error instanceof RangeError)
      return null;
    throw error;
  }
}

export function formatCanonical(value: string | CanonicalFields): string {
  if (typeof value === "string") return value;
  const fields = Array.from(value, ([name, text]) => `${name}:${text}`);
  return `{${fields.sort().join()}}`;
}

/** Reads a text that is known to be JSON. */
class CanonicalReader {
  #at = 0;

  constructor(private readonly text: string) {}

  /** Throws `RangeError` if the value is too deep, and `SyntaxError` for a name that an object has twice. */
  value(depth: number): string | CanonicalFields {
    if (depth > MAX_DEPTH) throw new RangeError("the JSON is too deep");
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first !== "[" && first !== "{") return this.#word();
    this.#at++;
    const items: string[] = [];
    while (!"]}".includes(this.#peek())) items.push(formatCanonical(this.value(depth + 1)));
    this.#at++;
    return first === "[" ? `[${items.join()}]` : fieldsOf(items);
  }

  /** Skips to the next token, and returns its first character. */
  #peek(): string {
    while (SEPARATORS.includes(this.text[this.#at] ?? "]")) this.#at++;
    return this.text.charAt(this.#at);
  }

  #string(): string {
    const start = this.#at++;
    while (this.text[this.#at] !== '"') this.#at += this.text[this.#at] === "\\" ? 2 : 1;
    const token = this.text.slice(start, ++this.#at);
    return token.includes("\\") ? JSON.stringify(JSON.parse(token)) : token;
  }

  /** A number, true, false or null. */
  #word(): string {
    const start = this.#at;
    while (!`${SEPARATORS}]}`.includes(this.text[this.#at] ?? "]")) this.#at++;
    return canonicalWord(this.text.slice(start, this.#at));
  }
}

/** `items` alternates names and values. */
function fieldsOf(items: readonly string[]): CanonicalFields {
  const fields: CanonicalFields = new Map();
  for (let i = 0; i < items.length; i += 2) fields.set(items[i] as string, items[i + 1] as string);
  if (fields.size * 2 < items.length) throw new SyntaxError("an object has a name twice");
  return fields;
}

/** Writes a number as its significant digits and an exponent. A very long one stays as it is. */
function canonicalWord(word: string): string {
  const [, sign, whole, fraction = "", exponent = "0"] = NUMBER.exec(word) ?? [];
  if (whole === undefined) return word;
  const digits = (whole + fraction).replace(/^0+/, "");
  const significant = digits.replace(/0+$/, "");
  if (significant === "") return `${sign}0`;
  const zeros = digits.length - significant.length;
  return `${sign}${significant}e${Number(exponent) - fraction.length + zeros}`;
}

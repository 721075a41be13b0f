// Decodes the files that people save. As in the WHATWG Encoding Standard, a file is UTF-8 unless it has a byte order mark.
import { usageError } from "../errors.ts";

/** Continues a sentence about a file. */
export const ZERO_BYTES_PROBLEM =
  "has zero bytes, like UTF-16 without a byte order mark: save it as UTF-8";

/** The encoding that a file's byte order mark names, or else UTF-8. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

/** A file's text without its mark. Invalid bytes become U+FFFD. Throws `invalid_argument` for zero bytes at its start. */
export function decodeText(bytes: Uint8Array): string {
  const text = new TextDecoder(encodingOf(bytes) as "utf-8").decode(bytes);
  if (text.slice(0, 2).includes("\0")) throw usageError(`the file ${ZERO_BYTES_PROBLEM}`);
  return text;
}

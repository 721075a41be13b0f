// Decodes the files that people save. As in the WHATWG Encoding Standard, a file is UTF-8 unless it has a byte order mark.
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { usageError } from "../errors.ts";

/** Continues a sentence about a file. */
export const ZERO_BYTES_PROBLEM =
  "has zero bytes, like UTF-16 without a byte order mark: save it as UTF-8";

/** A file's text without its mark. Invalid bytes become U+FFFD. Throws `invalid_argument` for zero bytes at its start. */
export function decodeText(bytes: Uint8Array): string {
  const text = legacyHookDecode(bytes);
  if (text.slice(0, 2).includes("\0")) throw usageError(`the file ${ZERO_BYTES_PROBLEM}`);
  return text;
}

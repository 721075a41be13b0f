import { usageError } from "../../errors.ts";
import { checkBytes } from "../../limits.ts";
import { checkNotTransferred } from "../../runtime/copy-bytes.ts";
import { isBytes, kindOf } from "../../runtime/value-kinds.ts";

/** Maximum characters of a text that needs no buffer of its own. A character takes at most three bytes. */
const SHORT_TEXT = 16 * 1024;

const utf8 = new TextEncoder();
let scratch: Uint8Array | null = null;

/**
 * The bytes of a record or message, with text as UTF-8. The result is valid only until the next call, so copy it at once.
 * `what` names the item in errors. Throws `too_large` and `invalid_argument`.
 */
export function itemBytesOf(what: string, item: unknown, maxBytes: number): Uint8Array {
  const bytes = typeof item === "string" ? encode(item) : item;
  if (!(bytes instanceof Uint8Array || isBytes(bytes)))
    throw usageError(`${what} is ${kindOf(item)}: give a string or a Uint8Array`);
  checkNotTransferred(what, bytes);
  checkBytes(what, bytes, maxBytes);
  return bytes;
}

function encode(text: string): Uint8Array {
  if (text.length > SHORT_TEXT) return utf8.encode(text);
  scratch ??= new Uint8Array(3 * SHORT_TEXT);
  return scratch.subarray(0, utf8.encodeInto(text, scratch).written);
}

import { checkArguments } from "../../api/checks/arguments.ts";
import type { Bytes } from "../../api/messages.ts";
import { HedgerowError } from "../../errors.ts";
import { decodeUtf8WithBom } from "../../runtime/utf8.ts";

/**
 * Returns the text of a message or reply. Bytes that are not UTF-8 become U+FFFD. Throws `invalid_argument` if `data` is
 * neither bytes nor a string.
 *
 * @example
 * console.log(textOf(await cluster.send("hello")));
 */
export function textOf(data: Bytes): string {
  checkArguments("textOf", { data });
  return decode(data);
}

/**
 * Returns the value of a message or reply in JSON. `T` is not checked at run time. Throws `invalid_argument` if `data` is
 * not JSON, as an empty reply is not.
 *
 * @example
 * const { total } = jsonOf<{ total: number }>(await cluster.send(JSON.stringify({ add: 1 })));
 */
export function jsonOf<T = unknown>(data: Bytes): T {
  checkArguments("jsonOf", { data });
  try {
    return JSON.parse(decode(data)) as T;
  } catch (cause) {
    // The parser's message quotes the data, which may be secret or have several lines.
    const message = "jsonOf: the data are not JSON: send JSON, or read them with textOf";
    throw new HedgerowError("invalid_argument", message, { cause });
  }
}

/** Keeps a byte order mark, so the result is the text that was sent. */
function decode(data: Bytes): string {
  return typeof data === "string" ? data : decodeUtf8WithBom(data);
}

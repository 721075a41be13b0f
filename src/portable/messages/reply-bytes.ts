import { HedgerowError } from "../../errors.ts";
import { isBytes, kindOf } from "../../runtime/value-kinds.ts";

const utf8 = new TextEncoder();

/** The reply that a handler has returned. Copies bytes, since the handler may reuse its buffer. Throws `handler_failed`. */
export function replyBytesOf(reply: unknown): Uint8Array {
  if (isBytes(reply)) return new Uint8Array(reply);
  if (reply === undefined || typeof reply === "string") return utf8.encode(reply ?? "");
  const fix = "return a string, a Uint8Array or nothing";
  throw new HedgerowError("handler_failed", `the handler returned ${kindOf(reply)}: ${fix}`);
}

import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { freeLargeMessage } from "../runtime/free-buffer.ts";
import { decodeFast, encodeFast } from "./plain-codec.ts";
import { MAX_PLAIN_BYTES } from "./plain-writer.ts";

// A large message that is only passed on is not encoded again, which would copy it three times.

const encodings = new WeakMap<object, Uint8Array<ArrayBuffer>>();

/** Works like `decodeFast`, and keeps large bytes for `encodeKept`. */
export function decodeAndKeep<T extends DescMessage>(
  schema: T,
  bytes: Uint8Array,
): MessageShape<T> {
  const message = decodeFast(schema, bytes);
  if (bytes.length > MAX_PLAIN_BYTES) encodings.set(message, bytes as Uint8Array<ArrayBuffer>);
  return message;
}

/** Works like `encodeFast`. A message of `decodeAndKeep` must be unchanged, since the result may be its original bytes. */
export function encodeKept<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): Uint8Array<ArrayBuffer> {
  return encodings.get(given) ?? encodeFast(schema, given);
}

/**
 * Frees the bytes that `decodeAndKeep` has kept, if they are alone in their buffer. The message must not be used again. The next
 * request then gets that memory, while new memory would cost a page fault for each 4 KiB.
 */
export function freeKept(message: object): void {
  const bytes = encodings.get(message);
  if (bytes !== undefined) freeLargeMessage(bytes);
}

/** Maximum bytes beside a large field in its buffer, for the other fields of its message. */
const OTHER_FIELDS_BYTES = 1024;

/**
 * Frees the memory of a large array at once. No view of it may be in use. The garbage collector would let garbage
 * grow to the size of the heap, hundreds of megabytes with a store in memory.
 */
export function freeBuffer({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer) buffer.transfer(0);
}

/**
 * Like `freeBuffer` for received data, but only if nothing else shares its memory. Shared memory is reused for the
 * next data while it is in the cache.
 */
export function freeBufferPart(part: Uint8Array): void {
  if (part.length === part.buffer.byteLength) freeBuffer(part);
}

/** Whether a large message, or a large field of a decoded one, shares its buffer at most with a few small fields. */
export function isAloneInBuffer({ buffer, length }: Uint8Array): boolean {
  return buffer.byteLength - length < OTHER_FIELDS_BYTES;
}

/** Like `freeBuffer` for a large message that is alone in its buffer. A forwarded one is a field of the message that carried it. */
export function freeLargeMessage(message: Uint8Array): void {
  if (isAloneInBuffer(message)) freeBuffer(message);
}

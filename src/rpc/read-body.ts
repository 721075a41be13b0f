import { HedgerowError } from "../errors.ts";

/** Bytes up to which a request is too small for `BodyMeter.onBodyReceived`, which would cost it a promise. */
export const SMALL_BODY_BYTES = 16 * 1024;

/** Counts the memory of one request. */
export interface BodyMeter {
  /** Counts the request with the length that is known so far. Throws `overloaded`, and then counts nothing. */
  countBody(length: number): void;
  /** Called when a large body has arrived. */
  onBodyReceived?(): void;
  /** Called at the end of the call. Idempotent. */
  release(): void;
}

/** Reads a whole body. Throws `too_large` as soon as the size is known, and the meter's refusal after the body. */
export function readBody(
  message: Request | Response,
  what: "request" | "reply",
  maxBytes: number,
  meter?: BodyMeter,
): Promise<Uint8Array> {
  const declared = message.headers.get("content-length");
  if (!(Number(declared) <= maxBytes)) return refuse(message, what, maxBytes);
  const refusal = refusalOf(meter, Number(declared));
  if (declared === null || refusal !== null)
    return readChunks(message, what, maxBytes, meter, refusal);
  if (meter === undefined || Number(declared) <= SMALL_BODY_BYTES) return message.bytes();
  return message.bytes().finally(() => meter.onBodyReceived?.());
}

/**
 * Reads a body, and counts its bytes. After a refusal it drops the chunks, but reads on: a client that is still sending would see
 * a reset, and could not know that nothing was done.
 */
async function readChunks(
  message: Request | Response,
  what: string,
  maxBytes: number,
  meter: BodyMeter | undefined,
  earlierRefusal: HedgerowError | null,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let refusal = earlierRefusal;
  let bytes = 0;
  // Leaving the loop early cancels the body.
  for await (const chunk of message.body ?? []) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw tooLargeError(what, maxBytes);
    refusal ??= refusalOf(meter, bytes);
    if (refusal === null) chunks.push(chunk);
    else chunks.length = 0;
  }
  if (refusal !== null) throw refusal;
  meter?.onBodyReceived?.();
  return Buffer.concat(chunks);
}

function refusalOf(meter: BodyMeter | undefined, length: number): HedgerowError | null {
  try {
    meter?.countBody(length);
    return null;
  } catch (error) {
    return HedgerowError.from(error);
  }
}

async function refuse(message: Request | Response, what: string, maxBytes: number): Promise<never> {
  await message.body?.cancel();
  throw tooLargeError(what, maxBytes);
}

export function tooLargeError(what: string, maxBytes: number): HedgerowError {
  return new HedgerowError("too_large", `the ${what} is over ${maxBytes} bytes: shorten it`);
}

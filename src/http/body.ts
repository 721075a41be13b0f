import { HedgerowError } from "../errors.ts";
import { type BodyMeter, readBody } from "../rpc/read-body.ts";
import { DEFAULT_TIMEOUT_MS } from "../rpc/limits.ts";
import { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { decodeStrictUtf8WithBom } from "../runtime/utf8.ts";

/**
 * Reads the body. Throws `too_large`, `overloaded`, `timeout` if the body does not arrive within the default timeout of a call, and
 * `stopped` if the listener stops first.
 */
export async function readBytes(
  request: Request,
  clock: Clock,
  maxBytes: number,
  shutdown?: AbortSignal,
  meter?: BodyMeter,
): Promise<Uint8Array> {
  using operation = new Operation(
    clock,
    "reading the body",
    { signal: request.signal },
    DEFAULT_TIMEOUT_MS,
    shutdown,
  );
  return await operation.race(readBody(request, "request", maxBytes, meter)).catch((cause) => {
    if (cause instanceof HedgerowError) throw cause;
    throw new HedgerowError("canceled", "the caller left", { cause }); // the server has not failed
  });
}

/** Like `readBytes`. Also throws `invalid_argument` if the body is not UTF-8. */
export async function readText(...args: Parameters<typeof readBytes>): Promise<string> {
  const bytes = await readBytes(...args);
  try {
    return decodeStrictUtf8WithBom(bytes);
  } catch (cause) {
    throw new HedgerowError("invalid_argument", "the body is not UTF-8: encode it", { cause });
  }
}

/** Maximum bytes of a body that an HTTP/2 client may send before the server reads. */
const MAX_DRAINED_BYTES = 65_535;
const DRAIN_TIMEOUT_MS = 1_000;

/**
 * Reads the rest of a short body before the request is rejected. Waits up to a second, but not after the shutdown.
 * Never throws. Over HTTP/2 Bun resets a stream whose response is sent before the whole request has arrived. Clients
 * such as curl then show an error instead of the response.
 */
export async function drainBody(
  request: Request,
  clock: Clock,
  shutdown?: AbortSignal,
): Promise<void> {
  if (request.bodyUsed) return;
  const declared = request.headers.get("content-length");
  if (declared === null || !(Number(declared) <= MAX_DRAINED_BYTES)) return;
  using operation = new Operation(
    clock,
    "reading the body",
    { signal: request.signal },
    DRAIN_TIMEOUT_MS,
    shutdown,
  );
  await operation.race(request.bytes()).catch(() => {
    // The response is the same if the body is late or incomplete.
  });
}

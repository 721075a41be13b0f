// The rules of calls with an id that nodes and clients share.
import { requireTtl } from "../../api/checks/keys.ts";
import type { SendToOwnerOptions } from "../../api/messages.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { checkFilled } from "../../limits.ts";

const MAX_CALL_ID_BYTES = 256;
const DEFAULT_TTL_MS = 86_400_000;
/**
 * A retry must end within this share of the id's ttl. The rest is a margin for the request's travel time and for
 * clock errors.
 */
const RETRY_SHARE = 0.9;

export interface CallId {
  readonly id: string;
  /** Milliseconds for which the call's result is kept. */
  readonly ttlMs: number;
}

/** Returns undefined for a call without an id. Throws `invalid_argument` and `too_large`. */
export function callIdOf({ id, idTtl }: SendToOwnerOptions = {}): CallId | undefined {
  if (id === undefined) {
    if (idTtl === undefined) return undefined;
    throw usageError("sendToOwner: idTtl has no effect without an id: add one, or drop it");
  }
  checkFilled("sendToOwner: the call's id", id, MAX_CALL_ID_BYTES);
  return { id, ttlMs: requireTtl("sendToOwner: the id", idTtl ?? DEFAULT_TTL_MS) };
}

/**
 * Whether this error is stored as the result of a call with an id. Rejections with a `hedgerow.` code, such as for an
 * unknown method, are not stored, since the same call may succeed after a rollout.
 */
export function isRecordedRejection({ rejection }: HedgerowError): boolean {
  return rejection !== undefined && !rejection.code.startsWith("hedgerow.");
}

/** Milliseconds from a call's first attempt until its retry must have ended. A later one could run the call again. */
export function retryWindowMs(ttlMs = DEFAULT_TTL_MS): number {
  return RETRY_SHARE * ttlMs;
}

/** The error of a call with an unknown outcome whose time for a retry is over. `last` is that of its last attempt. */
export function expiringIdError(last: HedgerowError): HedgerowError {
  const problem = `an attempt may have taken effect (${last.message}), and its id may expire before a retry`;
  const message = `sendToOwner: ${problem}: check the effect, and raise idTtl`;
  return new HedgerowError("outcome_unknown", message, { cause: last });
}

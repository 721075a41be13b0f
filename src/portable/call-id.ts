// The rules of calls with an id that nodes and clients share.
import { requireTtl } from "../api/checks/keys.ts";
import type { SendToOwnerOptions } from "../api/messages.ts";
import { type HedgerowError, usageError } from "../errors.ts";
import { checkFilled } from "../limits.ts";

const MAX_CALL_ID_BYTES = 256;
const DEFAULT_TTL_MS = 86_400_000;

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

/** Whether a call with an id keeps this error as its result. A reserved code means an invalid call, which a rollout may cure. */
export function isRecordedRejection({ rejection }: HedgerowError): boolean {
  return rejection !== undefined && !rejection.code.startsWith("hedgerow.");
}

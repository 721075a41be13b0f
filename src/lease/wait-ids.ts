import { usageError } from "../errors.ts";

/** Milliseconds for which the leader reserves a waiter's position between two calls of its client. */
export const RESERVATION_MS = 1_000;
const MAX_WAIT_ID_LENGTH = 64;

/** Ids that connect the calls of a client's wait for a lock or permit. */
export interface WaitIds {
  /** Id of this call, for which the call before may have reserved a position. */
  readonly waitId?: string | undefined;
  /** Id of the call that follows if this one times out. Default: none follows, so no position is reserved. */
  readonly nextWaitId?: string | undefined;
}

/** Throws `invalid_argument`. */
export function checkWaitId({ length }: string, field = "wait_id"): void {
  if (length === 0 || length > MAX_WAIT_ID_LENGTH)
    throw usageError(`${field} must have 1 to ${MAX_WAIT_ID_LENGTH} characters: give a UUID`);
}

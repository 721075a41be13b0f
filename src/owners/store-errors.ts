import { HedgerowError } from "../errors.ts";

const FIX = "check the database, or see `hedgerow doctor`";

/** The error of a call that has done nothing, because of the database. `retryDelayMs` can prevent a last, short attempt. */
export function storeUnavailableError(problem: string, retryDelayMs = 0): HedgerowError {
  return new HedgerowError("unavailable", `${problem}: ${FIX}`, { retryDelayMs });
}

/** The error of a message whose step may still be stored. */
export function lateCommitError(problem: string): HedgerowError {
  return new HedgerowError("timeout", `${problem}, and may still be stored: ${FIX}`);
}

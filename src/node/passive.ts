import { type HedgerowError, usageError } from "../errors.ts";

/** `what` names the option or method that would have no effect. */
export function passiveError(what: string): HedgerowError {
  const problem = "a passive node never leads, owns no keys, and gets no broadcasts";
  return usageError(`${what}: ${problem}: remove it, or remove passive`);
}

import { usageError } from "../../errors.ts";

/** A handle is this prefix, and an id that names the store's node. */
export const HANDLE_PREFIX = "hedgerow-spill:";

export function isHandle(text: string): boolean {
  return text.startsWith(HANDLE_PREFIX);
}

/** Throws `invalid_argument` with the fix if a handle was given as a store's name. */
export function refuseHandle(name: string, fix: string): void {
  if (isHandle(name)) throw usageError(`the name of the spill store is a handle: ${fix}`);
}

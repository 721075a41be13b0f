// The version of a stored state's schema, and the error of code that is too old to read it. Nodes and handlers share
// both.
import { HedgerowError } from "../../errors.ts";
import { parseJsonObject } from "../values/faithful-json.ts";

/** The top-level field of a stored state that has its version, if that is above 1. */
export const VERSION_FIELD = "__hedgerow_version";
export const MAX_STATE_VERSION = 999_999_999;
/** Matches the beginning of a state with a version, as the clients write it. */
const FIRST_VERSION = /^\{"__hedgerow_version":([1-9]\d{0,8})[,}]/;

/** A state without a valid version has version 1. */
export function versionOfFields(state: Readonly<Record<string, unknown>> | null): number {
  const version = state?.[VERSION_FIELD];
  return typeof version === "number" && Number.isInteger(version) && version > 1 ? version : 1;
}

/** The same for a stored text. A state that a client has written needs no parsing, unless its values name the field. */
export function versionOfState(state: string | null | undefined): number {
  if (state?.includes(VERSION_FIELD) !== true) return 1;
  const first = FIRST_VERSION.exec(state);
  if (first !== null && !state.includes(VERSION_FIELD, first[0].length)) return Number(first[1]);
  return versionOfFields(parseJsonObject(state));
}

/**
 * How an error names the code that cannot read a state: the first text is for a step, and the second for a read or
 * watch.
 */
export type StateReader = "its owner's handler" | "this process's actor";

export function newerStateError(
  key: string,
  stored: number,
  known: number,
  reader: StateReader = "its owner's handler",
): HedgerowError {
  const problem = `the state of ${JSON.stringify(key)} has version ${stored}, but ${reader} has version ${known}`;
  const wayBack = `the old code as version ${stored + 1} with a migrate that undoes the change`;
  const fix = `roll out the service of version ${stored}, or to go back, ${wayBack}`;
  return new HedgerowError("no_handler", `${problem}: ${fix}`);
}

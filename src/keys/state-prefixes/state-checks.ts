// The checks of a state that a user writes directly. A state that fails them would break all steps of its actor.
import { HedgerowError, usageError } from "../../errors.ts";
import { exceeds } from "../../limits.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { isTooDeep, TOO_DEEP } from "../../portable/values/json-depth.ts";
import { MAX_STATE_BYTES } from "../../portable/values/state-json.ts";
import { VERSION_FIELD, versionOfFields } from "../../portable/actors/state-version.ts";
import { isTombstone } from "../marks.ts";
import type { Change } from "../write.ts";
import type { StatePrefixes } from "./state-prefixes.ts";

/** Option of an import's transaction, which stores states as an export has them. */
export const RESTORES = Symbol("restores");

export interface Restoration {
  readonly [RESTORES]?: boolean | undefined;
}

/**
 * Checks the changes under state prefixes. Throws `too_large` or `invalid_argument`. Returns the keys whose new states name no
 * version, for `checkVersionKept`; null if there are none.
 */
export function checkStates(
  changes: readonly Change[],
  prefixes: Pick<StatePrefixes, "prefixOf">,
): string[] | null {
  let unversioned: string[] | null = null;
  for (const { key, value, mark } of changes) {
    if (prefixes.prefixOf(key) === null || isTombstone(mark)) continue;
    const state = `the new state of the actor ${JSON.stringify(key)}`;
    if (exceeds(value, MAX_STATE_BYTES)) {
      const problem = `has ${Buffer.byteLength(value)} bytes, the limit is ${MAX_STATE_BYTES}`;
      throw new HedgerowError("too_large", `${state} ${problem}: make it smaller`);
    }
    if (isTooDeep(value)) throw usageError(`${state} ${TOO_DEEP}`);
    const fields = parseJsonObject(value);
    if (fields === null)
      throw usageError(`${state} is no JSON object: give an object, or a key outside the prefix`);
    if (!Object.hasOwn(fields, VERSION_FIELD)) unversioned = [...(unversioned ?? []), key];
  }
  return unversioned;
}

/** Throws if the stored state has a version above 1. Its successor would count as version 1, and be migrated a second time. */
export function checkVersionKept(key: string, stored: string): void {
  const version = stored.includes(VERSION_FIELD) ? versionOfFields(parseJsonObject(stored)) : 1;
  if (version === 1) return;
  const problem = `the state of ${JSON.stringify(key)} has version ${version}, and the new one names none`;
  const fix = `add "${VERSION_FIELD}":${version}, or "${VERSION_FIELD}":1 if it has the form of version 1`;
  throw usageError(`${problem}: ${fix}`);
}

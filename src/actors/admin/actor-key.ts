import { HedgerowError } from "../../errors.ts";
import { describeStatePrefixes } from "../../keys/state-prefixes/prefix-checks.ts";
import type { StatePrefixes } from "../../keys/state-prefixes/state-prefixes.ts";
import { checkKey, checkText } from "../../limits.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { MAX_STATE_KEY_BYTES } from "../alarms/stored-alarm.ts";

/**
 * Returns the state prefix that the key is under, or null. State prefixes, such as `games/`, make their keys actors.
 * Throws `invalid_argument` and `too_large` for an invalid key.
 */
export async function findStatePrefix(
  prefixes: Pick<StatePrefixes, "prefixOf" | "refresh">,
  key: string,
  call: CallOptions,
): Promise<string | null> {
  checkKey(key);
  checkText("a key with a state", key, MAX_STATE_KEY_BYTES);
  // Read the prefixes again, since the key's prefix may have been added after this node last read them.
  if (prefixes.prefixOf(key) === null) await prefixes.refresh(call);
  return prefixes.prefixOf(key);
}

/** The error for a key under no state prefix. `otherFix` is appended to the advice in its message. */
export function noActorError(
  prefixes: Pick<StatePrefixes, "all">,
  key: string,
  otherFix = "",
): HedgerowError {
  const listed = describeStatePrefixes(prefixes.all());
  const problem = `${JSON.stringify(key)} is under no state prefix${listed}`;
  const message = `${problem}: give the actor's whole key, with its prefix${otherFix}`;
  return new HedgerowError("invalid_argument", message, { facts: { foreignParts: [listed] } });
}

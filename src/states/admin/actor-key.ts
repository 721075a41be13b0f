import { HedgerowError } from "../../errors.ts";
import { describeStatePrefixes } from "../../keys/state-prefixes/prefix-checks.ts";
import type { StatePrefixes } from "../../keys/state-prefixes/state-prefixes.ts";
import { checkKey, checkText } from "../../limits.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { MAX_STATE_KEY_BYTES } from "../stored-alarm.ts";

/** The state prefix of an actor's key. Throws `invalid_argument` if it has none, and `too_large`. */
export async function requireStatePrefix(
  prefixes: Pick<StatePrefixes, "all" | "prefixOf" | "refresh">,
  key: string,
  call: CallOptions,
): Promise<string> {
  checkKey(key);
  checkText("a key with a state", key, MAX_STATE_KEY_BYTES);
  // The prefix may be newer than this node's list.
  if (prefixes.prefixOf(key) === null) await prefixes.refresh(call);
  const prefix = prefixes.prefixOf(key);
  if (prefix !== null) return prefix;

  const listed = describeStatePrefixes(prefixes.all());
  const problem = `${JSON.stringify(key)} is under no state prefix${listed}`;
  const message = `${problem}: give the actor's whole key, with its prefix`;
  throw new HedgerowError("invalid_argument", message, { facts: { foreignParts: [listed] } });
}

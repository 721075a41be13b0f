import { HedgerowError } from "../../errors.ts";
import { describeStatePrefixes, prefixesOverlap } from "../../keys/state-prefixes/prefix-checks.ts";

/** Throws `not_found` if no key with this beginning can have an alarm. An empty result would read as an all-clear. */
export function checkAlarmPrefix(prefix: string, statePrefixes: readonly string[]): void {
  if (prefix === "" || statePrefixes.some((each) => prefixesOverlap(each, prefix))) return;
  const problem = `${JSON.stringify(prefix)} overlaps no state prefix (${describeStatePrefixes(statePrefixes)})`;
  throw new HedgerowError("not_found", `${problem}: correct it`);
}

import { printedCommand } from "../../runtime/printed-command.ts";
import { describeStatePrefixes } from "./prefix-checks.ts";

/** The fix for handlers of states on a node whose keys have no owners. */
export const NO_SHARDS_FIX =
  "start all nodes with a store and --shards, such as 251, or with --workers";

/** The fix for a handler whose prefix the cluster lacks. A new actor is the usual cause, so adding comes first. */
export function missingPrefixFix(prefix: string): string {
  return `add it with \`${printedCommand("states add", [prefix])}\` or the nodes' --state-prefix, or correct the handler's prefix`;
}

/** Problem and fix of handlers whose prefixes are not among `existing`. `missing` is not empty. */
export function missingPrefixesText(missing: readonly string[], existing: readonly string[]) {
  const [first = ""] = missing;
  const others = missing.slice(1).map((prefix) => JSON.stringify(prefix));
  const nor = others.length === 0 ? "" : `, nor is ${others.join(" or ")}`;
  const problem = `${JSON.stringify(first)} is no state prefix${nor}${describeStatePrefixes(existing)}`;
  return `${problem}: ${missingPrefixFix(first)}`;
}

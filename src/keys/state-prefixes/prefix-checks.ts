import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { exceeds } from "../../limits.ts";

/** With `__activities/` before it, a prefix stays within the 300 characters by which every store keeps keys in order. */
export const MAX_STATE_PREFIX_BYTES = 200;

/** A flag splits its list at commas, and drops white space and quotes around its value. No store keeps a NUL. */
const UNTYPABLE = /[,"'\s\p{Cc}]/u;

/** Whether a key can have both prefixes. */
export function prefixesOverlap(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}

/**
 * Names a cluster's state prefixes after the problem in an error, where they show a misspelling. An error that can reach a
 * token with a scope must list this text in its `foreignParts`.
 */
export function describeStatePrefixes(prefixes: readonly string[]): string {
  return ` (the cluster has ${prefixes.map((prefix) => JSON.stringify(prefix)).join(", ") || "none"})`;
}

/** The problem of a cluster's state prefixes, with its fix; null if there is none. Repeated prefixes count once. */
export function statePrefixesProblem(prefixes: readonly string[]): string | null {
  const unique = [...new Set(prefixes)];
  for (const [i, prefix] of unique.entries()) {
    const problem = prefixProblem(prefix);
    if (problem !== null) return problem;
    const other = unique.slice(0, i).find((earlier) => prefixesOverlap(earlier, prefix));
    if (other === undefined) continue;
    const fix =
      "choose a prefix that shares no key with another, or drop a mistaken one with `hedgerow states remove`";
    return `the state prefix ${JSON.stringify(prefix)} overlaps ${JSON.stringify(other)}: ${fix}`;
  }
  return null;
}

function prefixProblem(prefix: string): string | null {
  if (prefix === "") return "a state prefix is empty: give one, such as games/";
  if (exceeds(prefix, MAX_STATE_PREFIX_BYTES))
    return `a state prefix has more than ${MAX_STATE_PREFIX_BYTES} bytes: shorten it`;
  // Such a text may be a piece of a misplaced connection string, whose password no mask would recognize.
  if (UNTYPABLE.test(prefix) || !prefix.isWellFormed())
    return "a state prefix has a comma, a quote, white space or an unprintable character: leave it out";
  const named = `the state prefix ${JSON.stringify(prefix)}`;
  if (prefix.endsWith("*"))
    return `${named} ends in *, but is no pattern: give only the beginning of the keys, such as games/`;
  const own = ["__", SCHEDULE_PREFIX].find((each) => prefixesOverlap(each, prefix));
  if (own === undefined) return null;
  return `${named} overlaps Hedgerow's own keys, which begin with ${own}: choose another`;
}

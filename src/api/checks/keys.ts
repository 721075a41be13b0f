import { usageError } from "../../errors.ts";
import { checkText, exceeds, MAX_ID_BYTES } from "../../limits.ts";
import { ambiguousUnitProblem, parseDuration } from "../../runtime/duration.ts";
import { NO_APPEND_ID } from "../keys.ts";

/** Limits of a time to live, in milliseconds: one second and ten years. */
const TTL_MS = { min: 1_000, max: 3_650 * 86_400_000 } as const;

/** Whole milliseconds of a time to live, given as a text or in milliseconds; null if it is not valid. */
export function parseTtl(ttl: string | number): number | null {
  const ms = typeof ttl === "string" ? parseDuration(ttl) : ttl;
  return ms !== null && ms >= TTL_MS.min && ms <= TTL_MS.max ? Math.ceil(ms) : null;
}

/** Like `parseTtl`, but throws `invalid_argument`, also for an ambiguous unit. `what` names the call in the error. */
export function requireTtl(what: string, ttl: string | number): number {
  const ms = parseTtl(ttl);
  const ambiguity = typeof ttl === "string" ? ambiguousUnitProblem(ttl) : null;
  if (ms !== null && ambiguity === null) return ms;
  const fix =
    ambiguity ??
    'give 1s to 3650d, as a text such as "30s" or a number of milliseconds, minimum 1000';
  const given = typeof ttl === "string" ? JSON.stringify(ttl.slice(0, 40)) : `${ttl} ms`;
  throw usageError(`${what}: ttl ${given} is not valid: ${fix}`);
}

/** The problem of a prefix that ends within a name; null if it ends with a separator, or is empty. */
export function partialPrefixProblem(prefix: string): string | null {
  if (prefix === "" || prefix.endsWith("/") || prefix.endsWith(":")) return null;
  const [given, other] = [prefix, `${prefix}0`].map((text) => JSON.stringify(text.slice(-200)));
  return `the prefix ${given} does not end with / or :, so it also matches ${other}`;
}

/** Whether a write may give this id to an appended entry. */
export function isEntryId(id: string): boolean {
  return id !== "" && id !== NO_APPEND_ID && !id.startsWith("limit=") && !exceeds(id, MAX_ID_BYTES);
}

/** Checks the id of an appended entry. */
export function checkEntryId(id: string): void {
  checkText("id", id, MAX_ID_BYTES);
  if (!isEntryId(id)) {
    throw usageError(`id is not valid: give 1 to ${MAX_ID_BYTES} bytes, not - and not limit=...`);
  }
}

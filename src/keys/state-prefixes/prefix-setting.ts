import { HedgerowError } from "../../errors.ts";
import { exceeds, MAX_NAME_BYTES } from "../../limits.ts";

// A cluster's state prefixes are one setting: a sorted array in JSON.

export function prefixSettingName(lockName: string): string {
  return `state-prefixes/${lockName}`;
}

/** Throws `too_large` if the prefixes do not fit into a setting. */
export function formatPrefixSetting(prefixes: readonly string[]): string {
  const text = JSON.stringify([...new Set(prefixes)].sort());
  if (!exceeds(text, MAX_NAME_BYTES)) return text;
  const problem = `the list of state prefixes would have more than ${MAX_NAME_BYTES} bytes`;
  throw new HedgerowError("too_large", `${problem}: use fewer or shorter prefixes`);
}

/** `text` is null if no prefix was ever added. Throws `store_failed` for a row that was edited by hand. */
export function parsePrefixSetting(text: string | null): readonly string[] {
  const prefixes = tryParsePrefixSetting(text ?? "[]");
  if (prefixes !== null) return prefixes;
  const problem = "the stored state prefixes are no JSON array of texts";
  const fix = "correct the lock table's row that has state-prefixes/ in its name";
  throw new HedgerowError("store_failed", `${problem}: ${fix}`);
}

/** null for a row that was edited by hand. */
export function tryParsePrefixSetting(text: string): readonly string[] | null {
  try {
    const parsed: unknown = JSON.parse(text);
    const isPrefix = (each: unknown): boolean => typeof each === "string" && each !== "";
    return Array.isArray(parsed) && parsed.every(isPrefix) ? parsed : null;
  } catch {
    return null;
  }
}

import { readable } from "../../node/options/setting-kinds.ts";
import type { DeclaredAlarm } from "../../portable/actors/alarm-policies.ts";
import { parseDuration } from "../../runtime/duration.ts";

/** A prefix may contain `=` and `:`. */
const ITEM = /^(.+?)=([A-Za-z][\w-]*)((?::[a-z-]+=[^:=]+)*)$/s;
const OPTIONS = new Map([
  ["attempts", "attempts"],
  ["first-pause", "firstPauseMs"],
  ["longest-pause", "longestPauseMs"],
  ["timeout", "timeoutMs"],
]);

/** The named alarms of each state prefix. `alarmPoliciesOf` checks their limits. */
export const namedAlarms = readable(
  "PREFIX=NAME,...",
  "give a state prefix and a name, as in subs/=charge, and after it any of :attempts=5, :first-pause=1s, :longest-pause=1h and :timeout=30s",
  (text): ReadonlyMap<string, readonly DeclaredAlarm[]> | undefined => {
    const byPrefix = new Map<string, DeclaredAlarm[]>();
    for (const item of text === "" ? [] : text.split(",")) {
      const [, prefix, name, options = ""] = ITEM.exec(item.trim()) ?? [];
      const policy = policyOf(options);
      if (prefix === undefined || name === undefined || policy === null) return undefined;
      byPrefix.set(prefix, [...(byPrefix.get(prefix) ?? []), { name, ...policy }]);
    }
    return byPrefix;
  },
);

/** null if an option is unknown, repeated or unreadable. */
function policyOf(options: string): Record<string, number> | null {
  const policy: Record<string, number> = {};
  for (const option of options.split(":").slice(1)) {
    const [name = "", text = ""] = option.split("=");
    const field = OPTIONS.get(name);
    const value = name === "attempts" ? Number(text) : parseDuration(text);
    if (field === undefined || field in policy || value === null) return null;
    policy[field] = value;
  }
  return policy;
}

import { HedgerowError } from "../errors.ts";
import type { LogStore } from "./ports.ts";

function refuse(): Promise<never> {
  return Promise.reject(new HedgerowError("not_supported", "this store has no transactions"));
}

/** Operations of a store that only appends. */
export const UNPORTED_LOG = {
  abilities: async () => ({ hasTableOrder: false, versionsPerKey: "one" as const }),
  commit: refuse,
  lookUp: refuse,
  end: refuse,
  changes: refuse,
  newest: refuse,
} satisfies Partial<LogStore>;

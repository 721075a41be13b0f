import type { SpillLimits, SpillStore } from "../../api/spill.ts";
import { HedgerowError } from "../../errors.ts";
import { otherLimit } from "../../spill/limits.ts";

/** The spill stores of a node. */
interface Stores<Store> {
  /** Creates the store if it does not exist. */
  store(name: string, limits: SpillLimits): Store;
  /** Throws `not_found`. */
  find(name: string): Store;
  /** Throws `unavailable` once the node has begun to stop. */
  checkStaying(): void;
}

/** A limit of a store that differs from the caller's, in bytes or seconds. */
interface OtherLimit {
  readonly limit: keyof SpillLimits;
  readonly has: number;
  readonly given: number;
}

/** Returns the store of this name for a client, and whether it was created. */
export function openSpill<Store extends SpillStore>(
  stores: Stores<Store>,
  name: string,
  limits: SpillLimits,
  describe = differenceByField,
): { readonly store: Store; readonly created: boolean } {
  try {
    const store = stores.find(name);
    checkSame(store, limits, describe);
    return { store, created: false };
  } catch (error) {
    if (!HedgerowError.is(error, "not_found")) throw error;
    stores.checkStaying();
    return { store: stores.store(name, limits), created: true };
  }
}

/** The text for SpillWrite has this API's field names. */
function differenceByField({ limit, has, given }: OtherLimit): string {
  const field = `limits.${fieldOf(limit)}`;
  const unit = limit === "expiryMs" ? "s" : "";
  return `${field} ${has}${unit}, not ${given}${unit}: SpillClose it first, or omit ${field}`;
}

function fieldOf(limit: keyof SpillLimits): string {
  return limit === "expiryMs" ? "expiry" : limit;
}

/** The text for SpillOpen names no field or call, since each client has its own names. */
export function differenceInWords({ limit, has, given }: OtherLimit): string {
  const difference =
    limit === "expiryMs"
      ? `an expiry of ${has}s, not ${given}s`
      : `a ${limit === "memoryBytes" ? "memory" : "disk"} limit of ${has} bytes, not ${given}`;
  return `${difference}: close it first, or omit that limit`;
}

/** Throws `other_limit` if the store has other limits. */
function checkSame(
  store: SpillStore,
  wanted: SpillLimits,
  describe: (other: OtherLimit) => string,
): void {
  const { limits } = store.stats();
  const limit = otherLimit(limits, wanted);
  if (limit === null) return;
  const scale = limit === "expiryMs" ? 1e3 : 1;
  const other = { limit, has: limits[limit] / scale, given: (wanted[limit] ?? 0) / scale };
  const message = `spill store ${store.name} exists with ${describe(other)}`;
  const facts = { limit: fieldOf(limit), value: String(other.has) };
  throw new HedgerowError("other_limit", message, { reason: "limit_differs", facts });
}

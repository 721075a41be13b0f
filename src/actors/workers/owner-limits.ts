import type { Owners } from "../../owners/owners.ts";
import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import { MAX_ATTEMPTS } from "./worker-slots.ts";

/** Maximum attempts of one prefix at an owner, which keeps each in memory. Twelve workers take so many by default. */
export const MAX_PREFIX_ATTEMPTS = 12 * MAX_CONCURRENT_ALARMS;
/**
 * The handlers that the slots of all prefixes divide. The homes protect the workers, so this number only bounds the
 * owner's memory. If it followed the workers, a service's crash would take the others' slots while its attempts end.
 */
export const MAX_OWNER_STEPS = 5_120;
/** Attempts that an owner may run beyond its part, since the due keys are not spread as evenly as the shards. */
const EXTRA_ATTEMPTS = 16;

/**
 * Divides the capacity of a prefix's workers among the owners, by their shards. If each took all of it, most attempts
 * of a backlog would wait for a worker, and each of those calls all homes every second.
 */
export class OwnerLimits {
  #share = 0;

  constructor(owners: Pick<Owners, "observe" | "shardHolder">, shards: number) {
    owners.observe(() => {
      this.#share = owners.shardHolder.claims().length / shards;
    });
  }

  /** This node's part of a limit of all workers together; undefined if there is no worker. */
  partOf(limit: number): number | undefined {
    if (limit === 0) return undefined;
    if (limit === Infinity) return MAX_PREFIX_ATTEMPTS;
    return Math.min(this.#partOf(limit), MAX_PREFIX_ATTEMPTS);
  }

  /** This node's part of the attempts that so many workers run for all their prefixes; undefined if there is no worker. */
  partOfService(workers: number): number | undefined {
    return workers === 0 ? undefined : this.#partOf(workers * MAX_ATTEMPTS);
  }

  #partOf(limit: number): number {
    return Math.min(limit, Math.ceil(this.#share * limit) + EXTRA_ATTEMPTS);
  }
}

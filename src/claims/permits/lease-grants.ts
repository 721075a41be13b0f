// Grants of permits that no node renews: `lease-HOLD`, or `lease-HOLD/SUFFIX` if that grant was withdrawn.
import type { PermitRef } from "./leader/permit-queue.ts";

export const LEASE_PREFIX = "lease-";
export const SUFFIX_LENGTH = 12;

const SUFFIX = new RegExp(`/.{${SUFFIX_LENGTH}}$`);

/** Whether the grant is for this hold; without a hold, whether it is one that no node renews. */
export function isOfHold(grant: string, hold: string): boolean {
  if (hold === "") return grant.startsWith(LEASE_PREFIX);
  return grant === LEASE_PREFIX + hold || grant.startsWith(`${LEASE_PREFIX}${hold}/`);
}

/** The part that all grants of one hold have in common. */
function withoutSuffix(grant: string): string {
  return grant.replace(SUFFIX, "");
}

/** Identifies a client's hold of a permit across its grants. */
export function holdKey(semaphore: string, { owner, grant }: PermitRef): string {
  return JSON.stringify([semaphore, owner, withoutSuffix(grant)]);
}

/** A permit's id for operators. It is a hash, since a reader of the grant itself could release the permit. */
export function permitIdOf({ grant }: PermitRef): string {
  return Bun.CryptoHasher.hash("sha256", withoutSuffix(grant), "hex").slice(0, 16);
}

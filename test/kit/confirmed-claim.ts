import {
  ClientClaim,
  type ClientClaimOptions,
  type Grant,
} from "../../src/client/lease/client-claim.ts";
import { Renewer } from "../../src/client/lease/renewer.ts";
import { NodeAddresses } from "../../src/client/transport/node-addresses.ts";
import type { Clock } from "../../src/runtime/runtime.ts";

export const NO_JITTER = { next: () => 0.5, id: () => "id" };

/** Holds a claim that only `grant.renew` renews. Resolves to null if no renewal confirms it. */
export function confirmedClaim(
  clock: Clock,
  grant: Omit<Grant, "id" | "release">,
  options: Partial<ClientClaimOptions> = {},
): Promise<ClientClaim | null> {
  const renewer = new Renewer(clock, NO_JITTER, new NodeAddresses(["http://node.test"]));
  const whole = { id: "7", release: async () => {}, ...grant };
  return ClientClaim.confirm(renewer, { what: "the lock", ...options }, whole).catch(() => null);
}

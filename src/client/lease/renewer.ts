import type { Clock, Random } from "../../runtime/runtime.ts";
import type { NodeAddresses } from "../transport/node-addresses.ts";
import { ClaimKind } from "./claim-kind.ts";
import type { ClaimLease } from "./claim-lease.ts";
import { RenewalGroup } from "./renewal-group.ts";

/** Renews all locks, permits and attempts of a client. It puts each lease into a group, which one request renews. */
export class Renewer {
  duplicateWeight = 0;
  readonly #kinds = new Map<string | undefined, ClaimKind<RenewalGroup>>();

  constructor(
    readonly clock: Clock,
    readonly random: Random,
    readonly addresses: NodeAddresses,
  ) {}

  /** Renews the lease until it ends. Its own calls run in the caller's async context, which a token function may read. */
  async keep(lease: ClaimLease): Promise<void> {
    const name = lease.grant.shared?.kind;
    const kind = this.#kinds.get(name) ?? new ClaimKind<RenewalGroup>();
    if (kind.count++ === 0) this.#kinds.set(name, kind);
    while (!lease.hasEnded) {
      const group = this.#groupOf(lease, kind);
      await group.add(lease);
      if (group.members.size === 0) kind.sharedGroups.delete(group);
    }
    if (--kind.count === 0) this.#kinds.delete(name);
  }

  /** Returns a shared group that has space, or else a new group. */
  #groupOf(lease: ClaimLease, kind: ClaimKind<RenewalGroup>): RenewalGroup {
    const shared = kind.shares(lease, this.clock.now()) ? lease.grant.shared?.renewals : undefined;
    if (shared === undefined) return new RenewalGroup(this, kind);
    for (const group of kind.sharedGroups) if (group.members.size < shared.maxClaims) return group;
    const group = new RenewalGroup(this, kind, shared);
    kind.sharedGroups.add(group);
    return group;
  }
}

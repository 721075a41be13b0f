import type { Owners } from "../owners/owners.ts";
import type { ShardClaim } from "../owners/shard-claim.ts";
import { GrantLedger, type GrantLedgerOptions } from "./grant-ledger.ts";
import type { GrantedRole, Grantee } from "./granted-role.ts";

export interface GrantedShardsOptions extends Omit<GrantLedgerOptions, "onEnded"> {
  /** `host:port` of this node's peer listener. */
  readonly self: string;
  readonly owners: Pick<Owners, "shardHolder" | "observe" | "setEndpoint" | "hasOtherParticipant">;
}

/**
 * The node's shards, as granted to its active process. The node takes a shard again, with a new token, when its grant
 * has ended. Without a process the node leaves the placement.
 */
export class GrantedShards<Process extends Grantee> implements GrantedRole<Process> {
  readonly ledger: GrantLedger<Process>;
  #active: Process | null = null;

  constructor(private readonly options: GrantedShardsOptions) {
    const { owners, onChange } = options;
    this.ledger = new GrantLedger({
      ...options,
      onEnded: (claims) => owners.shardHolder.replaceTokens(claims),
    });
    owners.shardHolder.markAsGranter();
    owners.observe(() => {
      this.#active?.requestRenewal();
      onChange();
    });
  }

  get active(): Process | null {
    return this.#active;
  }

  get heldForMs(): number {
    return this.options.owners.shardHolder.sessionHeldForMs;
  }

  get isOfferedElsewhere(): boolean {
    return this.options.owners.hasOtherParticipant;
  }

  claim(shard: number): ShardClaim | null {
    return this.options.owners.shardHolder.claim(shard);
  }

  claims(): ShardClaim[] {
    return this.options.owners.shardHolder.claims();
  }

  activate(process: Process | null): void {
    const { owners, self } = this.options;
    const hadProcess = this.#active !== null;
    this.#active = process;
    if (hadProcess !== (process !== null)) void owners.setEndpoint(process === null ? null : self);
    if (process === null) owners.shardHolder.replaceTokens(this.claims());
  }
}

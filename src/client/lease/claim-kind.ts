import type { ClaimLease } from "./claim-lease.ts";

/** Above this number of claims of one kind, they share requests. Users' fakes and token functions know the calls of fewer. */
const MAX_UNSHARED_CLAIMS = 16;

/** The claims that could share requests, such as all permits. */
export class ClaimKind<Group = unknown> {
  count = 0;
  /** The kind shares no request before this time, since a node or proxy has refused one. */
  refusedUntil = -Infinity;
  readonly sharedGroups = new Set<Group>();

  /** Whether the lease's next renewal is a shared request. */
  shares({ grant, needsOwnCall }: ClaimLease, now: number): boolean {
    const hasMany = this.count > MAX_UNSHARED_CLAIMS;
    return hasMany && grant.shared !== undefined && !needsOwnCall && now >= this.refusedUntil;
  }
}

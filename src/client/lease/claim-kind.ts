import type { ClaimLease } from "./claim-lease.ts";

/** A request that was sent soon after its group's previous one, which was still open. */
export interface Duplicate {
  readonly sentAt: number;
  /** The request's share of the client's limit. It is 0 if the request is no duplicate. */
  readonly weight: number;
}

/** The claims that could share requests, such as all permits. */
export class ClaimKind<Group = unknown> {
  count = 0;
  /** The kind shares no request before this time, since a node or proxy has refused one. */
  refusedUntil = -Infinity;
  readonly sharedGroups = new Set<Group>();
  /** The duplicates that count towards the client's limit, oldest first. */
  readonly duplicates = new Set<Duplicate>();

  /** Whether the lease's next renewal is a shared request. */
  shares({ grant, needsOwnCall }: ClaimLease, now: number): boolean {
    return grant.shared !== undefined && !needsOwnCall && now >= this.refusedUntil;
  }
}

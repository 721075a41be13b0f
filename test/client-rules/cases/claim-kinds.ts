// The requests and responses of locks and of permits, for the cases that hold for both.
import type { Fields, Method, Pattern, Step, Success } from "../case.ts";

export interface ClaimKind {
  readonly kind: "lock" | "permit";
  readonly tryKind: "tryLock" | "tryPermit";
  readonly acquire: Method;
  readonly release: Method;
  /** Fields of an acquisition. They set the variables of `granted` and `held`. */
  readonly wanted: Fields;
  /** Field of an acquisition by which a retry gets the grant of a lost response. */
  readonly retryId: string;
  /** A grant or renewal with a lease of 8 s. */
  readonly granted: Success;
  /** Fields that name the grant in a renewal or release. */
  readonly held: Fields;
  /** Fields of a renewal. */
  readonly renewal: Fields;
  readonly returns: Pattern;
}

export const CLAIM_KINDS: readonly ClaimKind[] = [
  {
    kind: "lock",
    tryKind: "tryLock",
    acquire: "AcquireLock",
    release: "ReleaseLock",
    wanted: { name: "orders", token: null },
    retryId: "acquisitionId",
    granted: { message: { token: "7", lease: "8s" } },
    held: { name: "orders", token: "7" },
    renewal: { name: "orders", token: "7", waitId: null },
    returns: "7",
  },
  {
    kind: "permit",
    tryKind: "tryPermit",
    acquire: "AcquireSemaphore",
    release: "ReleaseSemaphore",
    wanted: { name: "orders", limit: 3, owner: "$owner", hold: "$hold" },
    retryId: "hold",
    granted: { message: { owner: "$owner", lease: "8s" } },
    held: { name: "orders", owner: "$owner", hold: "$hold" },
    renewal: { name: "orders", owner: "$owner", hold: "$hold", waitId: null },
    returns: "$owner",
  },
];

/** The grant or renewal of a claim of `holdingAll`. */
export function renewedClaim({ kind }: ClaimKind): Success {
  return { message: { [kind === "lock" ? "token" : "owner"]: "7", lease: "8s" } };
}

/** The client gets this many claims at one moment, for 8 s. By default their names are "claim-0", "claim-1" and so on. */
export function holdingAll(claimKind: ClaimKind, count: number, stem = "claim"): Step[] {
  const { tryKind, acquire } = claimKind;
  return Array.from({ length: count }, (_, i): Step[] => [
    { call: tryKind, name: `${stem}-${i}`, ...(tryKind === "tryPermit" && { owner: "7" }) },
    { request: acquire, respond: renewedClaim(claimKind) },
    { returns: "7" },
  ]).flat();
}

/** Matches any `RenewClaims`. */
export const GROUP: Fields = { calls: [{ method: "RenewClaims" }] };

/** A node that renews each group of locks or permits. */
export function renewsGroups(lease: string): Step {
  return { whenever: "BatchClaims", with: GROUP, respond: { results: [{ message: { lease } }] } };
}

/** A node that responds to no `RenewClaims`. */
export const IGNORES_GROUPS: Step = { whenever: "BatchClaims", with: GROUP, respond: "nothing" };

/** A node that declines `RenewClaims`. */
export const LACKS_GROUPS: Step = {
  whenever: "BatchClaims",
  with: GROUP,
  respond: { results: ["send alone"] },
};

import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { type Duration, durationMs, timestampDate } from "@bufbuild/protobuf/wkt";
import {
  type Claimant,
  ClaimantSchema,
  ClaimsResponseSchema,
  type ClaimStatus,
  RevokeLockResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClaimInfo, ClaimsInfo, HolderInfo, Revocation } from "../../api/claim-admin.ts";
import type { Revoked } from "./cluster-claims.ts";

// The client API's messages about claims, as programs and `--json` get them.

export function claimsInfo(claims: MessageInitShape<typeof ClaimsResponseSchema>): ClaimsInfo {
  const { locks, semaphores, leftOut } = create(ClaimsResponseSchema, claims);
  return { locks: locks.map(claimInfo), semaphores: semaphores.map(claimInfo), leftOut };
}

export function revocationOf({ holder, freeIn }: Revoked): Revocation {
  const revoked = create(RevokeLockResponseSchema, { holder, freeIn });
  const former = holderInfo(revoked.holder ?? create(ClaimantSchema));
  return { holder: former, freeInMs: msOf(revoked.freeIn) };
}

function claimInfo(claim: ClaimStatus): ClaimInfo {
  const { name, limit, token, held, waiting } = claim;
  const holders = claim.holders.map(holderInfo);
  const waiters = claim.waiters.map(({ node, owner, waited }) => ({
    node,
    owner: owner || null,
    waitedMs: msOf(waited),
  }));
  return { name, limit, token: token || null, held, holders, waiting, waiters };
}

function holderInfo({ node, owner, label, since, revoked }: Claimant): HolderInfo {
  const time = since === undefined ? null : timestampDate(since);
  return { node, owner: owner || null, label: label || null, since: time, revoked };
}

function msOf(duration: Duration | undefined): number {
  return duration === undefined ? 0 : durationMs(duration);
}

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { RENEW_CLAIMS } from "../../rpc/client-services.ts";
import { joinBytes } from "../../runtime/join-bytes.ts";
import type { LeaseOutcome, SharedRenewals } from "../lease/claim-lease.ts";
import type { Calls } from "../transport/calls.ts";
import { needsOwnCalls } from "../transport/retry-rules.ts";

/** Maximum claims in one RenewClaims. */
const MAX_GROUP_CLAIMS = 1_000;

/** Names one lock or permit in RenewClaims. */
export interface ClaimRenewal {
  readonly request: MessageInitShape<typeof RENEW_CLAIMS.input>;
  /** The encoded request. Most claims are released before they need it. */
  bytes?: Uint8Array;
}

/** Renews locks or permits by RenewClaims. */
export function claimRenewals(calls: Calls): SharedRenewals<ClaimRenewal> {
  const { name: method, input } = RENEW_CLAIMS;
  return {
    maxClaims: MAX_GROUP_CLAIMS,
    async send(claims, { onlyAt, timeoutMs }) {
      // Protobuf merges messages that follow each other, so each claim is encoded only once.
      const request = joinBytes(
        claims.map((claim) => (claim.bytes ??= toBinary(input, create(input, claim.request)))),
      );
      try {
        const response = await calls.callInBatch(onlyAt, { method, request, timeoutMs });
        return response === null ? "alone" : outcomesOf(response, claims.length);
      } catch (error) {
        if (needsOwnCalls(HedgerowError.from(error))) return "alone";
        throw error;
      }
    },
  };
}

/** A response that neither renews nor names a claim is not from a node, and counts as a refusal. */
function outcomesOf(response: Uint8Array, count: number): LeaseOutcome[] | "alone" {
  const { lease, sendAlone, failed, error } = fromBinary(RENEW_CLAIMS.output, response);
  const outcomes = Array<LeaseOutcome>(count).fill(Math.max(0, lease ? durationMs(lease) : 0));
  const failure = failed.length > 0 ? new HedgerowError("unavailable", error) : "alone";
  for (const position of sendAlone) if (position < count) outcomes[position] = "alone";
  for (const position of failed) if (position < count) outcomes[position] = failure;
  return outcomes.includes(0) ? "alone" : outcomes;
}

import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { type RenewRunRequestSchema, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RenewalMeter } from "../../portable/claims/renewal-meter.ts";
import type { SharedRenewals } from "../lease/claim-lease.ts";
import type { Calls } from "../transport/calls.ts";
import { needsOwnCalls } from "../transport/retry-rules.ts";
import { MAX_SHARED } from "./limits.ts";

/** Renews attempts by RenewRuns. */
export function runRenewals(
  calls: Calls,
  meter: RenewalMeter,
): SharedRenewals<MessageInitShape<typeof RenewRunRequestSchema>> {
  return {
    maxClaims: MAX_SHARED,
    async send(runs, call) {
      try {
        const response = calls.unary(RunService.method.renewRuns, { runs }, call);
        return (await meter.measure(response)).renewals.map(({ lease, lost, error }) =>
          lease ? durationMs(lease) : new HedgerowError(lost ? "claim_lost" : "unavailable", error),
        );
      } catch (error) {
        if (needsOwnCalls(HedgerowError.from(error))) return "alone";
        throw error;
      }
    },
  };
}

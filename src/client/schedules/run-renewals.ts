import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { type RenewRunRequestSchema, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { RenewalMeter } from "../../portable/claims/renewal-meter.ts";
import type { SharedRenewals } from "../lease/claim-lease.ts";
import { MAX_SHARED } from "./limits.ts";
import type { RunServiceCalls } from "./run-service-calls.ts";

/** Renews attempts by RenewRuns. */
export function runRenewals(
  runService: RunServiceCalls,
  meter: RenewalMeter,
): SharedRenewals<MessageInitShape<typeof RenewRunRequestSchema>> {
  return {
    maxClaims: MAX_SHARED,
    async send(runs, call) {
      if (runService.isRefused) return "alone";
      const response = await meter.measure(
        runService.call(RunService.method.renewRuns, { runs }, call),
      );
      if (response === null) return "alone";
      return response.renewals.map(({ lease, lost, error }) =>
        lease ? durationMs(lease) : new HedgerowError(lost ? "claim_lost" : "unavailable", error),
      );
    },
  };
}

import type { DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { DEFAULT_LOCK_LEASE_MS } from "../../api/checks/locks.ts";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService, type RenewClaimsRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { RENEW_CLAIMS } from "../../rpc/client-services.ts";
import { publicError } from "../../rpc/errors.ts";
import { MAX_CLAIMS } from "../../claims/permits/leader/semaphore-server.ts";
import { requestRefusal } from "../access/scoped-methods.ts";
import type { CarriedMethod } from "../batch/call-batch.ts";

const { acquireLock, acquireSemaphore } = HedgerowService.method;

/** Share of the call's timeout after which the node responds without the claims that are stuck. */
const MAX_WAIT_SHARE = 0.8;

/** A claim's lease in milliseconds, or its error. null: the claim needs a call of its own. */
type Renewal = number | HedgerowError | null;
type Response = MessageInitShape<typeof RENEW_CLAIMS.output>;

/** Handles RenewClaims. A renewal goes on if its caller leaves, since canceling a thousand would cost more. */
export function renewClaimsHandler(
  parts: Pick<ClientParts, "locks" | "semaphores">,
): CarriedMethod["handle"] {
  return async (request, { timeoutMs }, scope) => {
    const { locks, permits } = request as RenewClaimsRequest;
    const count = locks.length + permits.length;
    if (count === 0 || count > MAX_CLAIMS || (locks.length > 0 && permits.length > 0)) {
      const problem = `RenewClaims has ${locks.length} locks and ${permits.length} permits`;
      const fix = `give 1 to ${MAX_CLAIMS} of one kind`;
      throw new HedgerowError("invalid_argument", `${problem}: ${fix}`);
    }
    const waitMs = MAX_WAIT_SHARE * timeoutMs;
    const mayCall = (method: DescMethod, claim: unknown): boolean =>
      scope === null || requestRefusal(scope, method, claim) === null;
    if (permits.length > 0) {
      const isAllowed = permits.map((permit) => mayCall(acquireSemaphore, permit));
      return await renewAllowed(permits, isAllowed, (allowed) =>
        parts.semaphores.leases.renewAll(allowed, waitMs),
      );
    }
    for (const lock of locks) lock.leaseMs ||= DEFAULT_LOCK_LEASE_MS;
    // A lock counts only at its last position, since each repetition would take a statement of its own.
    const positions = new Map(locks.map(({ name }, i) => [name, i]));
    const isAllowed = locks.map(
      (lock, i) => positions.get(lock.name) === i && mayCall(acquireLock, lock),
    );
    return await renewAllowed(locks, isAllowed, (allowed) =>
      parts.locks.leases.renewAll(allowed, waitMs),
    );
  };
}

/** Renews the allowed claims, and leaves each other one to its own call. */
async function renewAllowed<Claim>(
  claims: readonly Claim[],
  isAllowed: readonly boolean[],
  renew: (allowed: readonly Claim[]) => Promise<Renewal[]>,
): Promise<Response> {
  const renewals = (await renew(claims.filter((_, i) => isAllowed[i]))).values();
  return responseOf(claims.map((_, i) => (isAllowed[i] ? (renewals.next().value ?? null) : null)));
}

/** Throws if all claims have failed, so the client tries another node. */
function responseOf(renewals: readonly Renewal[]): Response {
  const sendAlone: number[] = [];
  const failed: number[] = [];
  let leaseMs = Infinity;
  let error = "";
  for (const [position, renewal] of renewals.entries()) {
    if (typeof renewal === "number") leaseMs = Math.min(leaseMs, renewal);
    else if (renewal === null || isAboutClaim(renewal)) sendAlone.push(position);
    else {
      failed.push(position);
      error ||= publicError(renewal).message;
    }
  }
  if (failed.length === renewals.length) throw new HedgerowError("unavailable", error);
  return {
    sendAlone,
    failed,
    error,
    ...(leaseMs < Infinity && { lease: durationFromMs(leaseMs) }),
  };
}

/** Any other error may be that of an outage, in which a call for each claim would only add to the load. */
function isAboutClaim(error: HedgerowError): boolean {
  return HedgerowError.is(error, "claim_lost", "invalid_argument", "too_large");
}

import { HedgerowError } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import { type ClaimCalls, type ClaimClients, RESPONSE_MS } from "./claim-calls.ts";
import { ClientClaim, type ClientClaimOptions } from "../lease/client-claim.ts";
import { GrantWait, type GrantWaitOptions } from "./grant-wait.ts";

export interface AcquireClaimOptions
  extends GrantWaitOptions, Pick<ClientClaimOptions, "what" | "onBlocked"> {
  /** Called with the reason if a grant was lost before it was confirmed, and the wait continues. */
  readonly onGrantLost?: (error: HedgerowError) => void;
}

/** Milliseconds until the next request after a grant that no node has confirmed. It only prevents a busy loop. */
const RETRY_MS = 100;

/**
 * Acquires a lock or permit, and resolves when a node has confirmed it. Throws the last call's error, which is
 * `not_acquired` or `taken` if others hold the claim for the whole wait.
 */
export async function acquireClaim(
  clients: ClaimClients,
  calls: ClaimCalls,
  options: AcquireClaimOptions,
): Promise<ClientClaim> {
  const { clock } = clients.runtime;
  const { what, signal, onUnreleased } = options;
  const since = clock.now();
  for (;;) {
    const grant = await new GrantWait(clients, calls, options, since).granted();
    if (signal.aborted) {
      await grant.release({ timeoutMs: RESPONSE_MS }).catch(onUnreleased);
      throw canceledError(what);
    }
    try {
      const claim = await ClientClaim.confirm(clients.renewer, options, grant, signal);
      if (!signal.aborted) return claim;
      await claim.release();
      throw canceledError(what);
    } catch (error) {
      if (signal.aborted) throw canceledError(what);
      const isOver = clock.now() >= since + options.waitMs;
      if (isOver || !HedgerowError.is(error, "claim_lost")) throw error;
      options.onGrantLost?.(error);
    }
    await sleep(clock, RETRY_MS, signal);
  }
}

function canceledError(what: string): HedgerowError {
  return new HedgerowError("canceled", `${what}: canceled by the caller`);
}

import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import type { Claim, ClusterSemaphore, Semaphore } from "../../api/locks.ts";

/**
 * Awaits a lock or permit, and holds it while `work` runs. Throws `claim_lost` if the claim was lost before the work
 * returned.
 */
export async function withClaim<Held extends Pick<Claim, "signal" | "release">, T>(
  acquisition: Promise<Held>,
  work: (held: Held) => T | Promise<T>,
): Promise<T> {
  const held = await acquisition;
  try {
    const { signal } = held; // from now on a stop waits for the work
    signal.throwIfAborted();
    const result = await work(held);
    signal.throwIfAborted();
    return result;
  } finally {
    await held.release();
  }
}

/** Returns a semaphore's `withPermit`. `newOwner` returns another name at each call. */
export function withPermitOf(
  acquire: Semaphore["acquire"],
  newOwner: () => string,
): ClusterSemaphore["withPermit"] {
  return async (work, options) => {
    checkArguments("withPermit", { work }, options, OPTIONS_OF.acquirePermit);
    return await withClaim(acquire({ ...options, owner: options?.owner ?? newOwner() }), work);
  };
}

import type { Logger } from "../../observe/logger.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { HeldClaim } from "../claims/held-claim.ts";
import type { ProgramWaits } from "./program-waits.ts";

/** Milliseconds that a stop waits for work under locks and permits. Docker kills a container after 10 s. */
const WORK_STOP_MS = 5_000;

interface EndWorkOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly waits: ProgramWaits;
}

/**
 * Runs before a stopping node or client releases its claims. Aborts their signals with the reason `why`, and waits
 * until the work has released them. A claim whose work takes longer than WORK_STOP_MS is left to expire.
 */
export async function endWork(
  { clock, logger, waits }: EndWorkOptions,
  claims: readonly HeldClaim[],
  why: string,
): Promise<void> {
  const { promise: late, resolve } = Promise.withResolvers<void>();
  const limit = clock.schedule(WORK_STOP_MS, resolve);
  const onWorkEnded = waits.endIfStuck();
  await Promise.race([Promise.all(claims.map((claim) => claim.interrupt(why))), late]);
  limit.cancel();
  onWorkEnded();
  const outlasting = claims.filter((claim) => claim.hasWork);
  for (const claim of outlasting) claim.leaveToExpire(why);
  if (outlasting.length === 0) return;
  const problem = `work has not ended ${WORK_STOP_MS / 1e3} s after its signal, so its claim is left to expire`;
  const fix = "end the work and release the claim when the signal aborts";
  logger.warn(`${problem}: ${fix}`, { claim: outlasting[0]?.what, claims: outlasting.length });
}

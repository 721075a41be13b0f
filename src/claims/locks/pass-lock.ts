import { HedgerowError, messageOf } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { callNode } from "../../leader/call-leader.ts";
import { namedRowName } from "../../lease/row-name.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { checkStart, timeLeft } from "../../store/calls.ts";
import type { LocksOptions } from "./locks-options.ts";
import type { LockWaiter } from "./lock-queue-server.ts";

/** Milliseconds after which the lock is released, although the waiter may still take it over. */
export const RELEASE_AFTER_MS = 50;
/** Milliseconds for the waiter's response. */
const RESPONSE_TIMEOUT_MS = 2_000;

/**
 * Ends a hold by the next waiter's takeover, which saves the transaction of a release. Releases the lock if the waiter
 * does not take it. The holder must have stopped relying on the lock.
 */
export async function passLock(
  options: LocksOptions,
  name: string,
  token: number,
  { contender, member }: LockWaiter,
  call: CallOptions,
): Promise<"passed" | "released" | "lost"> {
  const { store, runtime, logger } = options;
  const what = `release lock ${JSON.stringify(name)}`;
  checkStart(what, call);
  const rest = timeLeft(runtime.clock, call);
  const request = { name, contender, token: BigInt(token) };
  const limits = { timeoutMs: RESPONSE_TIMEOUT_MS };
  const taking = callNode(options, member, ClaimService.method.passLock, request, limits).then(
    ({ taken }) => taken,
    (thrown: unknown) => {
      logger.debug("cannot pass the lock to the next waiter", {
        name,
        member,
        error: messageOf(thrown),
      });
      return false;
    },
  );
  const isTakenWithin = async (ms: number) => {
    using wait = new Operation(runtime.clock, what, {}, Math.min(ms, rest().timeoutMs));
    return await wait.race(taking).catch(() => false); // the wait has timed out
  };
  if (await isTakenWithin(RELEASE_AFTER_MS)) return "passed";
  try {
    if ((await store.release(namedRowName(name), token, rest())) === "released") return "released";
  } catch (cause) {
    // Other errors would promise that the caller still holds the lock.
    const problem = `${what}: the next waiter may have taken it (${messageOf(cause)})`;
    throw new HedgerowError("outcome_unknown", `${problem}: repeat the call`, { cause });
  }
  return (await isTakenWithin(RESPONSE_TIMEOUT_MS)) ? "passed" : "lost";
}

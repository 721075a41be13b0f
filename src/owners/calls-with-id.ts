// The sender's side of a call with an id. Its owner's side is actors/steps/call-records.ts.
import { HedgerowError } from "../errors.ts";
import { expiringIdError, isRecordedRejection } from "../portable/actors/call-id.ts";
import { foreignPartsOf } from "../rpc/foreign-parts.ts";
import type { Operation } from "../runtime/operation.ts";

/**
 * Retries an unknown outcome, but only once: the call may have killed its owner, and would kill each next one. The
 * retry ends at the time `retryUntil`, after which the id may have expired.
 */
export async function deliverWithRetry(
  operation: Operation,
  retryUntil: number,
  deliver: (attempt: number, operation: Operation) => Promise<Uint8Array>,
): Promise<Uint8Array> {
  try {
    return await deliver(1, operation);
  } catch (first) {
    if (!HedgerowError.is(first, "outcome_unknown") || operation.ended !== null) throw first;
    using shortened = operation.endingAt(retryUntil);
    if (shortened?.ended) throw expiringIdError(first);
    return await deliver(2, shortened ?? operation).catch((thrown: unknown) => {
      // Only a recorded result says what has become of the first attempt.
      const second = HedgerowError.from(thrown);
      if (isRecordedRejection(second)) throw second;
      if (shortened !== null && HedgerowError.is(second, "timeout", "unavailable"))
        throw expiringIdError(second);
      const problem = `an attempt may have taken effect, and its retry has failed (${second.message})`;
      const message = `sendToOwner: ${problem}: call again with the same id`;
      const facts = { foreignParts: foreignPartsOf(second) };
      throw new HedgerowError("outcome_unknown", message, { cause: first, facts });
    });
  }
}

import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import { RESPONSE_MS, type ClaimCalls, type ClaimClients, durationOf } from "./claim-calls.ts";
import type { Grant } from "../lease/client-claim.ts";

// Nodes of the oldest release, 0.1.0 (3ca1cb9), grant claims only by the streams HoldLock and HoldSemaphore, which
// KeepHold renews. The client uses these calls only after such a node has refused an acquisition.

/**
 * Errors of that release for an unknown call, or for a request without an owner. If the request is invalid for another
 * reason, the stream reports it.
 */
export const OLDER_RELEASE_REFUSALS = ["not_supported", "not_found", "invalid_argument"] as const;

/** Acquires the claim by a stream to one node. The claim is lost with that node or connection. */
export async function grantByStream(
  { runtime: { clock, random }, acquiring, lastNode }: ClaimClients,
  calls: ClaimCalls,
  waitMs: number,
  canceled: AbortSignal,
): Promise<Grant> {
  const stream = new AbortController();
  const unfollow = onAbort(canceled, () => stream.abort()); // only during the wait
  try {
    const hold = random.id();
    const request = { hold, wait: durationOf(waitMs) };
    const { signal } = stream;
    const messages = calls.open(acquiring, request, { signal })[Symbol.asyncIterator]();
    using waiting = new Operation(clock, "the node's response", {}, waitMs + RESPONSE_MS);
    const { done, value: granted } = await waiting.race(messages.next());
    if (done) throw new HedgerowError("outcome_unknown", "the node ended the call: try again");
    const node = lastNode();
    return {
      ...granted,
      renew: async ({ timeoutMs, signal }) =>
        (await node.keepHold({ hold }, { timeoutMs, signal })).lease,
      release: async () => stream.abort(),
      lost: streamEndError(messages),
    };
  } catch (error) {
    stream.abort();
    throw error;
  } finally {
    unfollow();
  }
}

/** Resolves with the reason when the stream has ended. Never rejects. */
async function streamEndError(messages: AsyncIterator<unknown>): Promise<HedgerowError> {
  try {
    while (!(await messages.next()).done);
    return new HedgerowError("claim_lost", "the node has ended it");
  } catch (thrown) {
    return HedgerowError.from(thrown);
  }
}

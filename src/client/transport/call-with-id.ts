import { HedgerowError } from "../../errors.ts";
import { expiringIdError, isRecordedRejection } from "../../portable/actors/call-id.ts";
import type { Operation } from "../../runtime/operation.ts";
import { failureOf, isSentByNode } from "./connection.ts";
import { errorAfterUnknownOutcome, type SlowAttemptRule } from "./retry-rules.ts";

type Send<T> = (url: string, timeoutMs: number, isDuplicate?: boolean) => Promise<T>;

interface CallWithId<T> {
  readonly operation: Operation;
  /** Time by the client's clock at which the retry must have ended, since the id may expire after it. */
  readonly retryUntil: number;
  /** Makes attempts until one may have had an effect. */
  readonly run: (operation: Operation, send: Send<T>, ifSlow?: SlowAttemptRule) => Promise<T>;
  readonly senderWithin: (operation: Operation) => Send<T>;
  /** Called before the retry. */
  readonly onNodeFailed: (url: string, error: HedgerowError) => void;
}

/**
 * Duplicates a call with an id once if the node is silent, and retries it once if the node itself has failed. A node that
 * reports an unknown outcome has retried already, and a call that kills its process must not reach every pod.
 */
export async function sendCallWithId<T>(call: CallWithId<T>): Promise<T> {
  const { operation, retryUntil, run, senderWithin } = call;
  const send = senderWithin(operation);
  let failedUrl = null as string | null;
  const sendAndRecord: Send<T> = (url, timeoutMs, isDuplicate) =>
    send(url, timeoutMs, isDuplicate).catch((thrown: unknown) => {
      failedUrl = isNodeFailure(thrown) ? url : null;
      throw thrown;
    });
  try {
    // A duplicate lasts until the deadline, and so must not outlast the id.
    const ifSlow = operation.deadline <= retryUntil ? "duplicate once" : "wait";
    return await run(operation, sendAndRecord, ifSlow);
  } catch (first) {
    if (failedUrl === null || operation.ended !== null) throw first;
    return await retryCall(call, failedUrl, HedgerowError.from(first));
  }
}

async function retryCall<T>(
  { operation, retryUntil, run, senderWithin, onNodeFailed }: CallWithId<T>,
  failedUrl: string,
  first: HedgerowError,
): Promise<T> {
  using shortened = operation.endingAt(retryUntil);
  if (shortened?.ended) throw expiringIdError(first);
  onNodeFailed(failedUrl, first);
  const retry = shortened ?? operation;
  return await run(retry, senderWithin(retry)).catch((thrown: unknown) => {
    const last = HedgerowError.from(thrown);
    if (shortened !== null && HedgerowError.is(last, "timeout", "unavailable"))
      throw expiringIdError(last);
    throw isRecordedRejection(last) ? last : errorAfterUnknownOutcome(last, undefined);
  });
}

function isNodeFailure(thrown: unknown): boolean {
  const { code } = failureOf(thrown);
  return code === "stopped" || (code === "outcome_unknown" && !isSentByNode(thrown));
}

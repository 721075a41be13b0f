import { ConnectError } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { isRecordedRejection } from "../../portable/call-id.ts";
import type { Operation } from "../../runtime/operation.ts";
import { failureOf } from "./connection.ts";
import { errorAfterUnknownOutcome } from "./retry-rules.ts";

type Send<T> = (url: string, timeoutMs: number) => Promise<T>;

interface CallWithId<T> {
  readonly operation: Operation;
  /** Makes attempts until one may have had an effect. */
  readonly run: (send: Send<T>) => Promise<T>;
  readonly send: Send<T>;
  /** Called before the retry. */
  readonly onNodeFailed: (url: string, error: HedgerowError) => void;
}

/**
 * Retries a call with an id once if the node itself has failed. A node that reports an unknown outcome has retried
 * already, and a call that kills its process must not reach every pod.
 */
export async function sendCallWithId<T>({
  operation,
  run,
  send,
  onNodeFailed,
}: CallWithId<T>): Promise<T> {
  let failedUrl = null as string | null;
  try {
    return await run((url, timeoutMs) =>
      send(url, timeoutMs).catch((thrown: unknown) => {
        failedUrl = isNodeFailure(thrown) ? url : null;
        throw thrown;
      }),
    );
  } catch (first) {
    if (failedUrl === null || operation.ended !== null) throw first;
    onNodeFailed(failedUrl, HedgerowError.from(first));
  }
  return await run(send).catch((thrown: unknown) => {
    const last = HedgerowError.from(thrown);
    throw isRecordedRejection(last) ? last : errorAfterUnknownOutcome(last, undefined);
  });
}

function isNodeFailure(thrown: unknown): boolean {
  const { code } = failureOf(thrown);
  // The error of a connection or a proxy has a cause. One that a node has sent has only its detail.
  const isReported =
    thrown instanceof ConnectError && thrown.details.length > 0 && thrown.cause === undefined;
  return code === "stopped" || (code === "outcome_unknown" && !isReported);
}

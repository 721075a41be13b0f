import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import {
  HedgerowService,
  SubscribeRequestSchema,
  type SubscribeResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { resumedStream } from "./resumed-stream.ts";
import { mayRepeat } from "./retry-rules.ts";

/**
 * Yields the responses of a topic. The first confirms the subscription. If a stream breaks off, the next node continues
 * it, with a gap unless it has resumed at the token of a stopping node. Yields heartbeats and tokens only if the caller
 * asks for them. `confirmationMs` is the timeout of the first response. `onOutage` gets each later attempt that reaches
 * no node, with the milliseconds since the stream broke off.
 */
export async function* subscribe(
  calls: Calls,
  clock: Clock,
  given: MessageInitShape<typeof SubscribeRequestSchema>,
  { timeoutMs = Infinity, ...options }: CallOptions,
  confirmationMs?: number,
  onOutage?: (error: HedgerowError, outageMs: number) => void,
): AsyncGenerator<SubscribeResponse, void, undefined> {
  const { topic, heartbeats, resumable } = create(SubscribeRequestSchema, given);
  /** The token of the last response. After any further response it would repeat messages. */
  let { resumeToken } = given;
  let state = "unconfirmed" as "unconfirmed" | "confirmed" | "interrupted";
  let interruptedAt = 0;
  const request = () => {
    if (state === "confirmed") {
      state = "interrupted";
      interruptedAt = clock.now();
    }
    return { topic, heartbeats: true, resumable: true, ...(resumeToken && { resumeToken }) };
  };
  const onFailedAttempt = (error: HedgerowError) => {
    if (state === "interrupted" && isOutage(error)) onOutage?.(error, clock.now() - interruptedAt);
  };
  const stream = {
    method: HedgerowService.method.subscribe,
    request,
    deadline: clock.now() + timeoutMs,
    firstResponseMs: confirmationMs,
    onFailedAttempt,
    // A gateway that drains may end the stream without an error.
    endError: () =>
      new HedgerowError("unavailable", "subscribe: the stream has ended: subscribe again"),
  };
  for await (const response of resumedStream(calls, clock, stream, options)) {
    const previous = state;
    state = "confirmed";
    resumeToken = response.resumeToken;
    const isWanted = resumeToken === undefined ? heartbeats : resumable;
    if (previous === "interrupted" && response.resumed !== true) yield { ...response, gap: true };
    else if (previous === "unconfirmed" || isWanted || response.gap || response.data.length > 0)
      yield response;
  }
}

/** `overloaded` is a refusal of a node that runs. */
function isOutage(error: HedgerowError): boolean {
  return error.code !== "overloaded" && mayRepeat(error, "read");
}

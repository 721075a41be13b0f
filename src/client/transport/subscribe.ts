import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import {
  HedgerowService,
  SubscribeRequestSchema,
  type SubscribeResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { resumedStream } from "./resumed-stream.ts";

/**
 * Yields the responses of a topic. The first confirms the subscription. If a stream breaks off, the next node continues
 * it, and its first response has a gap. Yields heartbeats only if the caller asks for them.
 */
export async function* subscribe(
  calls: Calls,
  clock: Clock,
  given: MessageInitShape<typeof SubscribeRequestSchema>,
  { timeoutMs = Infinity, ...options }: CallOptions,
): AsyncGenerator<SubscribeResponse, void, undefined> {
  const { topic, heartbeats } = create(SubscribeRequestSchema, given);
  let state = "unconfirmed" as "unconfirmed" | "confirmed" | "interrupted";
  const request = () => {
    if (state === "confirmed") state = "interrupted";
    return { topic, heartbeats: true };
  };
  const stream = {
    method: HedgerowService.method.subscribe,
    request,
    deadline: clock.now() + timeoutMs,
  };
  for await (const response of resumedStream(calls, clock, stream, options)) {
    const previous = state;
    state = "confirmed";
    if (previous === "interrupted") yield { ...response, gap: true };
    else if (previous === "unconfirmed" || heartbeats || response.gap || response.data.length > 0)
      yield response;
  }
}

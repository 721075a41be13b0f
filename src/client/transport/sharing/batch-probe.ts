import { create } from "@bufbuild/protobuf";
import { Operation } from "../../../runtime/operation.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import { plainStream } from "../connection.ts";
import type { BatchMethod } from "./call-kinds.ts";
import { type SharedAttemptOptions, withAuthorization } from "./shared-attempt.ts";

/** Timeout of the empty batch, in milliseconds. No call waits for it. */
const PROBE_TIMEOUT_MS = 5_000;

/** Sends an empty batch, and returns whether a node has served it. Never rejects. */
export async function probeBatches(
  clock: Clock,
  shutdown: AbortSignal | undefined,
  method: BatchMethod,
  { connection, authorization }: Pick<SharedAttemptOptions, "connection" | "authorization">,
): Promise<boolean> {
  using probe = new Operation(clock, method.name, {}, PROBE_TIMEOUT_MS, shutdown);
  try {
    const authorized = withAuthorization(connection, authorization);
    const { message } = await plainStream(authorized, method, create(method.input), probe.signal);
    for await (const _ of message); // throws if the stream ends with an error
    return true;
  } catch {
    probe.abandon(); // ends a response that is not read to its end
    return false;
  }
}

import { checkStreamReplies } from "../../api/checks/arguments.ts";
import type { StreamContext, StreamHandler } from "../../api/messages.ts";
import { HedgerowError } from "../../errors.ts";
import { checkOnRead } from "../../runtime/abort.ts";
import { StreamSide } from "../streams/stream-side.ts";
import type { TransferCalls } from "../transport/transfer-calls.ts";
import type { OpenDelivery } from "./delivery-runner.ts";

/**
 * Runs the handler of a delivered stream. Resolves when the handler has ended, and the node has all its replies. Otherwise it
 * throws the error of the handler or of the stream. If the stream has failed, it first ends the delivery's operation.
 */
export async function serveStream(
  calls: TransferCalls,
  { delivery: { stream, from }, grant, operation, maxReplyBytes }: OpenDelivery,
  handler: StreamHandler,
): Promise<void> {
  const { id = "", metadata = {}, batchBytes = 0 } = stream ?? {};
  const side = new StreamSide(calls, "handler", "the handler's stream");
  const signal = checkOnRead(side.signal, () => grant?.signal.aborted);
  const context: StreamContext = { id: metadata.id ?? "", metadata, from, signal };
  const messages = side.read((part) => part.messages);
  const outgoing = side.start(id, maxReplyBytes, batchBytes);
  operation.onEnd((reason) => side.abort(reason));
  /** The replies before an error are sent too. */
  const flush = async () => {
    if (!(await outgoing.flush())) operation.cancel(signal.aborted ? signal.reason : closedError());
    side.finish();
  };
  try {
    const replies = await handler(messages, context);
    if (replies !== undefined && replies !== null) {
      checkStreamReplies(replies);
      await outgoing.sendAll(replies);
    }
  } finally {
    await flush();
  }
  operation.check();
}

function closedError(): HedgerowError {
  return new HedgerowError("canceled", "the sender takes no more replies");
}

import type { HedgerowClient } from "../../client/api.ts";
import { HedgerowError } from "../../errors.ts";
import type { ListQueuedCallsResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf } from "../../rpc/timestamp.ts";
import type { ExportedCall } from "./export-records.ts";

/** Yields the queued calls under a prefix that have not ended, each key's in their order. */
export async function* readQueuedCalls(
  client: HedgerowClient,
  prefix: string,
): AsyncGenerator<ExportedCall> {
  let after = "";
  do {
    const page = await readPage(client, prefix, after);
    for (const { id, key, message, phase, queued, attempts, error } of page.calls) {
      if (phase === "rejected") continue;
      const queuedAt = new Date(microsOf(queued) / 1e3).toISOString();
      const stopped = phase === "stopped" ? { attempts, error } : undefined;
      yield { call: id, key, message, queuedAt, stopped };
    }
    after = page.next;
  } while (after !== "");
}

async function readPage(
  client: HedgerowClient,
  prefix: string,
  after: string,
): Promise<Pick<ListQueuedCallsResponse, "calls" | "next">> {
  try {
    return await client.listQueuedCalls({ prefix, after });
  } catch (cause) {
    if (!HedgerowError.is(cause) || cause.code === "canceled") throw cause;
    // A proxy that lacks the route looks like a node without an inbox, but such a node names no inbox.
    if (cause.code === "not_supported" && !(await client.status({ askInbox: true })).inboxId)
      return { calls: [], next: "" };
    const problem = "cannot read the queued calls, so nothing was exported";
    throw new HedgerowError(cause.code, `${problem}: ${cause.message}`, { cause });
  }
}

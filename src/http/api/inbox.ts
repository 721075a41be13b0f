import { InboxService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { LogFields } from "../../observe/logger.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { checkChangedPrefix } from "./check-changed-prefix.ts";

const {
  countQueuedCalls,
  listQueuedCalls,
  retryQueuedCalls,
  discardQueuedCalls,
  importQueuedCalls,
} = InboxService.method;

/** Handlers for an operator's calls on the inbox. `callerOf` gives a client's address and scope, for the log. */
export function inboxRoutes(
  parts: Pick<ClientParts, "inboxAdmin" | "logger" | "statePrefixes">,
  callerOf: (call: ServedCall) => LogFields,
): PeerRoute[] {
  const fieldsOf = ({ key, id }: Record<"key" | "id", string>, call: ServedCall): LogFields => ({
    key: key.slice(0, MAX_NAME_BYTES),
    id: id.slice(0, MAX_NAME_BYTES),
    ...callerOf(call),
  });
  return [
    serve(countQueuedCalls, async ({ askProblems }, call) => {
      const setup = askProblems
        ? { problems: await parts.inboxAdmin.findProblems(call) }
        : undefined;
      const counts = await parts.inboxAdmin.count(call).catch((error: unknown) => {
        // A fault of the setup, such as another role's table, says more than the error that it causes.
        if (setup?.problems.some(({ isWarning }) => !isWarning)) return null;
        throw error;
      });
      return { hasInbox: counts !== null, ...counts, setup };
    }),
    serve(listQueuedCalls, (request, call) => parts.inboxAdmin.list(request, call)),
    serve(retryQueuedCalls, async (request, call) => {
      checkChangedPrefix("retryQueuedCalls", request, parts);
      const prefix = request.prefix.slice(0, MAX_NAME_BYTES);
      parts.logger.warn("a client asks to retry queued calls", {
        ...fieldsOf(request, call),
        prefix,
      });
      return await parts.inboxAdmin.retry(request, call);
    }),
    serve(discardQueuedCalls, async (request, call) => {
      const { prefix, chosen } = request;
      parts.logger.warn("a client asks to discard queued calls", {
        ...fieldsOf(request, call),
        ...(prefix && { prefix: prefix.slice(0, MAX_NAME_BYTES), calls: chosen?.ids.length ?? 0 }),
      });
      return { discarded: await parts.inboxAdmin.discard(request, call) };
    }),
    serve(importQueuedCalls, async (request, call) => ({
      newIds: await parts.inboxAdmin.importCalls(request, call),
    })),
  ];
}

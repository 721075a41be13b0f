import { HedgerowError } from "../../errors.ts";
import { ActorService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";

const { acquireActivities, finishActivities } = ActorService.method;

/** Handlers for the processes that run activities. */
export function activityWorkerRoutes({ activities }: Pick<ClientParts, "activities">): PeerRoute[] {
  const served = () => {
    if (activities !== null) return activities;
    throw new HedgerowError(
      "not_supported",
      "this node stores no keys, so it has no activities: give it a store with a log table",
    );
  };
  return [
    serve(acquireActivities, (request, { timeoutMs, signal }) =>
      served().acquire(request, { timeoutMs, signal }),
    ),
    serve(finishActivities, async (request, call) => {
      await served().finish(request, call);
      return {};
    }),
  ];
}

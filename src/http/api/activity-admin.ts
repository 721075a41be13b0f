import type { DescMethod } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { lateCausesOf } from "../../actors/activities/admin/late-causes.ts";
import { ActivityAction, ActorService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_NAME_BYTES } from "../../limits.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import type { LogFields } from "../../observe/logger.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import type { RevocableCalls } from "../access/revocable-calls.ts";
import { viewerOfScope } from "./actors.ts";
import { checkChangedPrefix } from "./check-changed-prefix.ts";

const { changeActivity, countActivities, listActivities, retryActivities } = ActorService.method;

/** Handlers that count, list and change activities. `callerOf` gives a client's address and scope, for the log. */
export function activityAdminRoutes(
  parts: Pick<
    ClientParts,
    "activities" | "activityAdmin" | "logger" | "restoreHold" | "statePrefixes"
  >,
  callerOf: (call: ServedCall) => LogFields,
  revocable: RevocableCalls | null = null,
): PeerRoute[] {
  const scopeOf = (method: DescMethod, request: unknown, { headers }: ServedCall) =>
    revocable?.checkAccess({ method, request, headers }) ?? null;
  const logged = (text: string) => text.slice(0, MAX_NAME_BYTES);
  return [
    serve(countActivities, async (request, call) => {
      const scope = scopeOf(countActivities, request, call);
      const { names = [], partial = false } = (await parts.activities?.count(call)) ?? {};
      const visible = names.filter(({ prefix }) => scope?.coversPrefix("read", prefix) ?? true);
      return {
        names: visible.map((counts) => {
          const { prefix, name, waiting, running, retrying, ending, failed } = counts;
          const { late, lateEnding, workers, oldestDueMs } = counts;
          return {
            ...{
              prefix,
              name,
              waiting,
              running,
              retrying,
              ending,
              failed,
              late,
              lateEnding,
              workers,
            },
            longestWait: oldestDueMs > 0 ? durationFromMs(Math.round(oldestDueMs)) : undefined,
            ...lateCausesOf(counts, parts.restoreHold.isHeld),
          };
        }),
        partial,
      };
    }),
    serve(listActivities, async (request, call) => {
      if (parts.statePrefixes === null) return {};
      const viewer = viewerOfScope(scopeOf(listActivities, request, call));
      return parts.activityAdmin.list(request, viewer, call);
    }),
    serve(changeActivity, (request, call) => {
      const action = ActivityAction[request.action]?.toLowerCase();
      const fields = { key: logged(request.key), id: logged(request.id), action };
      parts.logger.warn("a client asks to change an activity", { ...fields, ...callerOf(call) });
      const viewer = viewerOfScope(scopeOf(changeActivity, request, call));
      return parts.activityAdmin.change(request, viewer, call);
    }),
    serve(retryActivities, async (request, call) => {
      checkChangedPrefix("retryActivities", request, parts);
      const fields = {
        prefix: logged(request.prefix),
        name: logged(request.name),
        ...callerOf(call),
      };
      if (request.after === "") parts.logger.warn("a client asks to retry activities", fields);
      return parts.statePrefixes === null ? {} : parts.activityAdmin.retry(request, call);
    }),
  ];
}

import { by, type Family, metrics } from "../observe/families.ts";
import { getsBroadcasts, type Roles } from "./attachment.ts";
import type { HandlerKind } from "./handler-failures.ts";

/** Sources of the metrics of a node with `--attach`. */
export interface MeasuredAttachments {
  /** The roles of each attached process. */
  readonly roles: readonly Roles[];
  readonly expiredAttachments: number;
  readonly expiredGrants: Readonly<Record<"leader" | "shard", number>>;
  readonly handlerFailures: Readonly<Record<HandlerKind, number>>;
}

export function attachMetrics(measured: MeasuredAttachments): Family[] {
  const { roles, expiredAttachments, expiredGrants, handlerFailures } = measured;
  const countWith = (role: keyof Roles) => roles.filter((offered) => offered[role]).length;
  const byRole = by("role", {
    leadership: countWith("leads"),
    keys: countWith("owns"),
    broadcasts: roles.filter(getsBroadcasts).length,
  });
  return metrics`
    gauge hedgerow_attached_processes ${roles.length} Processes that are attached to this node.
    gauge hedgerow_attached_role_processes ${byRole}
      Attached processes with a role, active or on standby: leadership, keys or broadcasts.
    counter hedgerow_attachments_expired_total ${expiredAttachments}
      Attachments whose process stopped renewing without detaching.
    counter hedgerow_grants_expired_total ${by("kind", expiredGrants)}
      How often an attached process's leadership (leader) or shard expired before the process released it.
    counter hedgerow_handler_failures_total ${by("kind", handlerFailures)}
      Handlers that failed in an attached process while the sender waited: send, key, broadcast, stream or stream_broadcast.`;
}

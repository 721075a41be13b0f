import type { HedgerowError } from "../../errors.ts";
import type { ProcessRoles } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { needsSidecarError } from "../../portable/actors/needs-sidecar.ts";

/**
 * The error for a renewal that offers more than steps; null if it does not. Beside handlers of states, a `whileOwner`
 * task adds no role, so the node cannot see it.
 */
export function sidecarWorkError(
  roles: ProcessRoles | undefined,
  hasStateHandlers: boolean,
): HedgerowError | null {
  if (roles === undefined) return null;
  const offers = [
    ["onSend", roles.handlesSend],
    ["onStream", roles.handlesStream],
    ["whileLeader", roles.leads],
    ["onKey", roles.handlesKey],
    ["onBroadcast", roles.handlesBroadcast],
    ["onStreamBroadcast", roles.handlesStreamBroadcast],
    ["whileOwner or observeOwned", roles.owns && !hasStateHandlers],
  ] as const;
  const [work] = offers.find(([, isOffered]) => isOffered) ?? [];
  return work === undefined ? null : needsSidecarError(`attach: ${work}`);
}

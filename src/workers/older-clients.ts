// A client before 0.11.0 does not know that it is a worker, so the node refuses what cannot work.
import { HedgerowError } from "../errors.ts";
import type { AttachRequest, ProcessRoles } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { needsSidecarError } from "../portable/needs-sidecar.ts";

/** The beginning of the `User-Agent` of the Go client, in all releases. */
const GO_AGENT = "connect-go/";

/** Throws `not_supported` for an older Go client with actors. It computes each key's shard, and would refuse every step. */
export function refuseOlderGoClient(request: AttachRequest, headers: Headers | undefined): void {
  if (request.knowsWorkers === true || !request.stateHandlers?.handlers.length) return;
  if (!headers?.get("user-agent")?.startsWith(GO_AGENT)) return;
  const problem = "attach: the nodes have --workers, and this Go client is too old to be a worker";
  throw new HedgerowError("not_supported", `${problem}: update it to 0.11.0 or later`);
}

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

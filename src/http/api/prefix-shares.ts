import type { DescMethod } from "@bufbuild/protobuf";
import { type PrefixAdmission, PrefixGate } from "../../concurrency/prefix-gate.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { passedCallers } from "../../owners/callers.ts";
import { CLIENT_METHODS } from "../../rpc/client-services.ts";
import type { PeerRoute } from "../../rpc/port.ts";
import { droppedReplyError, type ReplyReservation, SMALL_BYTES } from "../../rpc/unsent-replies.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { bytesOfCall } from "../memory/call-meters.ts";

const { sendToOwner, sendToOwnerOnce, changeAlarm, eraseActor } = CLIENT_METHODS;
/** The methods whose calls wait for a key's handler. */
const WAIT_FOR_HANDLERS: ReadonlySet<DescMethod> = new Set([
  sendToOwner,
  sendToOwnerOnce,
  changeAlarm,
  eraseActor,
]);

interface KeyRequest {
  readonly key: string;
  readonly data?: Uint8Array;
  readonly callers?: string;
}

/**
 * Returns a function that limits a route's calls to actors to their service's and prefix's share of the node's calls and memory. Only
 * nodes with workers need that, since other nodes serve one service.
 */
export function prefixShares(
  clock: Clock,
  maxCalls: number,
  parts: Pick<ClientParts, "clientMemory" | "statePrefixes" | "workers">,
): (route: PeerRoute) => PeerRoute {
  const gate = new PrefixGate(
    clock,
    () => maxCalls,
    () => parts.clientMemory.actorCallBytes,
  );
  return (route) => {
    if (parts.workers === null || !WAIT_FOR_HANDLERS.has(route.method)) return route;
    const handle: PeerRoute["handle"] = async (request, call) => {
      const { key, data, callers } = request as KeyRequest;
      const prefix = parts.statePrefixes?.prefixOf(key) ?? null;
      if (prefix === null) return await route.handle(request, call);
      const service = parts.workers?.serviceOf(prefix) ?? "";
      const depth = passedCallers(callers, call.headers) === "" ? 0 : 1;
      const bytes = bytesOfCall(key.length + (data?.length ?? 0));
      using admission = gate.enter({ service, prefix, depth, bytes, timeoutMs: call.timeoutMs });
      const response = await route.handle(request, call);
      const replyBytes = (response as Pick<KeyRequest, "data">).data?.length ?? 0;
      if (replyBytes >= SMALL_BYTES && call.reply) countUnread(admission, call.reply, replyBytes);
      return response;
    };
    return { ...route, handle };
  };
}

/**
 * Counts a reply in its service's share until the client has read it. Throws `outcome_unknown` far beyond that share, or the
 * service would fill the limit of unread replies, at which the node refuses the calls of all services.
 */
function countUnread(admission: PrefixAdmission, reply: ReplyReservation, bytes: number): void {
  if (admission.share.isOverdrawn) throw droppedReplyError(bytes);
  admission.resize(bytesOfCall(0) + bytes);
  admission.retain();
  reply.keep(admission);
}

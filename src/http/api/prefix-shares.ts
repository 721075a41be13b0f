import type { DescMethod } from "@bufbuild/protobuf";
import { PrefixGate } from "../../concurrency/prefix-gate.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { passedCallers } from "../../owners/callers.ts";
import { CLIENT_METHODS } from "../../rpc/client-services.ts";
import type { PeerRoute } from "../../rpc/port.ts";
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
      using _ = gate.enter({ service, prefix, depth, bytes, timeoutMs: call.timeoutMs });
      return await route.handle(request, call);
    };
    return { ...route, handle };
  };
}

import type { DescMethod } from "@bufbuild/protobuf";
import { MAX_KEY_CALLS } from "../../concurrency/key-limiter.ts";
import { type PrefixAdmission, PrefixGate } from "../../concurrency/prefix-gate.ts";
import { HedgerowError } from "../../errors.ts";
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

/** Share of the node's calls that those of one key may take. Its prefix may take two thirds. */
const KEY_SHARE = 1 / 3;
/** Milliseconds after which a call beyond that share may be sent again. */
const BUSY_KEY_MS = 1_000;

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
  const byKey = new Map<string, number>();
  const enterKey = (key: string): Disposable => {
    const count = byKey.get(key) ?? 0;
    if (count >= Math.max(MAX_KEY_CALLS, KEY_SHARE * maxCalls)) throw busyKeyError(key, count);
    byKey.set(key, count + 1);
    return {
      [Symbol.dispose]() {
        const left = (byKey.get(key) ?? 1) - 1;
        if (left > 0) byKey.set(key, left);
        else byKey.delete(key);
      },
    };
  };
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
      using _ = depth === 0 ? enterKey(key) : null;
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

function busyKeyError(key: string, count: number): HedgerowError {
  const problem = `not started, ${count} calls of ${JSON.stringify(key)} are in progress here already`;
  const fix = "send fewer at once, or spread them over more keys";
  return new HedgerowError("overloaded", `sendToOwner: ${problem}: ${fix}`, {
    retryDelayMs: BUSY_KEY_MS,
  });
}

import type { HandlerContext } from "@connectrpc/connect";
import type { HedgerowNode } from "../../api/node.ts";
import type { AttachServer } from "../../attach/attach-server.ts";
import type { OutboxResponse } from "../../attach/outbox.ts";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService, type WatchAttachmentRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/core.ts";
import { memberToWire } from "../../rpc/member-wire.ts";
import { type PeerRoute, serve, type ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { HomeForwarder } from "../../workers/home-forwarder.ts";
import { throwIfEnded } from "../stream-terminator.ts";
import { withHeartbeats } from "../feed/heartbeats.ts";

const { method } = HedgerowService;

/** Interval of heartbeats in an attachment's stream, in milliseconds. A process drops a stream after a silent lease, 2 s or more. */
const ATTACHMENT_HEARTBEAT_MS = 1_000;

/** Handlers for the unary calls of attached processes. */
export function attachmentRoutes(node: HedgerowNode, parts: ClientParts): PeerRoute[] {
  return [
    serve(method.attach, async (request, call) => {
      const server = serverOf(parts);
      await server.learnPrefixes(request, call);
      return server.attach(request);
    }),
    serve(method.renewAttachment, async (renewal, call) => {
      const forwarded = forward(parts, renewal, { renewal }, call);
      if (forwarded !== null) return (await forwarded).renewal ?? {};
      const server = serverOf(parts);
      const response = server.renew(renewal);
      await server.spreadingHandlers;
      return response;
    }),
    serve(method.finishDeliveries, async (results, call) => {
      await (forward(parts, results, { results }, call) ?? serverOf(parts).finish(results));
      return {};
    }),
    serve(method.detach, async (detach, call) => {
      await (forward(parts, detach, { detach }, call) ?? serverOf(parts).detach(detach));
      return {};
    }),
    serve(method.lookUpSharder, async ({ key, count, forReading }) => {
      const members = node.sharder.lookup(key, count || 1, forReading ? "read" : "readWrite");
      return { members: members.map(memberToWire) };
    }),
  ];
}

/** Yields the messages for an attached process. */
export function watchAttachment(
  parts: ClientParts,
  clock: Clock,
  request: WatchAttachmentRequest,
  { signal }: HandlerContext,
): AsyncIterable<OutboxResponse> {
  async function* responses() {
    yield* serverOf(parts).watch(request, signal);
    throwIfEnded(signal);
  }
  return withHeartbeats(clock, responses(), () => ({}), ATTACHMENT_HEARTBEAT_MS);
}

/** Passes a worker's call to its home. Returns null if this node must handle the call. */
function forward(
  { workers }: ClientParts,
  { attachment }: { readonly attachment: string },
  request: Parameters<HomeForwarder["forward"]>[1],
  call: ServedCall,
): ReturnType<HomeForwarder["forward"]> | null {
  const home = workers?.forwarder.homeOf(attachment) ?? null;
  return workers === null || home === null ? null : workers.forwarder.forward(home, request, call);
}

/** Throws `not_supported` without `--attach`. */
function serverOf({ attachServer }: ClientParts): AttachServer {
  if (attachServer !== null) return attachServer;
  const message =
    "this node accepts no attached processes: start it with `hedgerow serve --attach`, or for actors with `--state-prefix PREFIX`";
  throw new HedgerowError("not_supported", message);
}

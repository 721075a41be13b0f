import type { DescMethod } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import type { HedgerowNode } from "../../api/node.ts";
import type { AttachServer } from "../../attach/attach-server.ts";
import type { OutboxResponse } from "../../attach/outbox.ts";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService, type WatchAttachmentRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { toConnectError } from "../../rpc/errors.ts";
import { memberToWire } from "../../rpc/member-wire.ts";
import { type PeerRoute, serve, type ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { HomeForwarder } from "../../actors/workers/home-forwarder.ts";
import { mayServe, type WorkerScope } from "../../actors/workers/worker-scopes.ts";
import type { RevocableCalls } from "../access/revocable-calls.ts";
import type { Scope } from "../access/scope.ts";
import type { CallContext } from "../connect/call-context.ts";
import { throwIfEnded } from "../stream-terminator.ts";
import { withHeartbeats } from "../feed/heartbeats.ts";

const { method } = HedgerowService;

/** Interval of heartbeats in an attachment's stream, in milliseconds. A process drops a stream after a silent lease, 2 s or more. */
const ATTACHMENT_HEARTBEAT_MS = 1_000;

/** Handlers for the unary calls of attached processes. */
export function attachmentRoutes(
  node: HedgerowNode,
  parts: ClientParts,
  revocable: RevocableCalls | null = null,
): PeerRoute[] {
  const scopeOf = (called: DescMethod, request: unknown, { headers }: ServedCall) =>
    workerScopeOf(
      parts,
      called,
      revocable?.checkAccess({ method: called, request, headers }) ?? null,
    );
  return [
    serve(method.attach, async (request, call) => {
      const server = serverOf(parts);
      const scope = scopeOf(method.attach, request, call);
      await server.learnPrefixes(request, call);
      return parts.workers?.attach(request, scope) ?? server.attach(request);
    }),
    serve(method.renewAttachment, async (renewal, call) => {
      const scope = scopeOf(method.renewAttachment, renewal, call);
      const forwarded = forward(parts, renewal, { renewal, scope }, call);
      if (forwarded !== null) return (await forwarded).renewal ?? {};
      const server = serverOf(parts);
      const response = server.renew(renewal);
      await server.spreadingHandlers;
      return response;
    }),
    serve(method.finishDeliveries, async (results, call) => {
      const scope = scopeOf(method.finishDeliveries, results, call);
      await (forward(parts, results, { results, scope }, call) ?? serverOf(parts).finish(results));
      return {};
    }),
    serve(method.detach, async (detach, call) => {
      const scope = scopeOf(method.detach, detach, call);
      await (forward(parts, detach, { detach, scope }, call) ?? serverOf(parts).detach(detach));
      return {};
    }),
    serve(method.lookUpSharder, async ({ key, count, forReading }) => {
      const members = node.sharder.lookup(key, count || 1, forReading ? "read" : "readWrite");
      return { members: members.map(memberToWire) };
    }),
  ];
}

/** Yields the messages for an attached process. The stream ends when its token loses a right to write. */
export function watchAttachment(
  parts: ClientParts,
  clock: Clock,
  request: WatchAttachmentRequest,
  context: HandlerContext,
  revocable: RevocableCalls | null = null,
): AsyncIterable<OutboxResponse> {
  const { signal } = context;
  const checked: Scope | null =
    revocable?.beginStream(request, context, (now) => {
      // Only the home knows which rights the worker needs, and checks them at its next stream.
      if (isNarrower(now, checked)) (context as CallContext).abort(toConnectError(narrowedError()));
    }) ?? null;
  const scope = workerScopeOf(parts, method.watchAttachment, checked);
  async function* responses() {
    yield* parts.workers?.watch(request, signal, scope) ?? serverOf(parts).watch(request, signal);
    throwIfEnded(signal);
  }
  return withHeartbeats(clock, responses(), () => ({}), ATTACHMENT_HEARTBEAT_MS);
}

/** Passes a worker's call to its home. Returns null if this node must handle the call, whose scope it has then checked. */
function forward(
  { workers }: ClientParts,
  { attachment }: { readonly attachment: string },
  request: Parameters<HomeForwarder["forward"]>[1] & { readonly scope: WorkerScope | undefined },
  call: ServedCall,
): ReturnType<HomeForwarder["forward"]> | null {
  if (workers === null) return null;
  const home = workers.forwarder.homeOf(attachment);
  if (home !== null) return workers.forwarder.forward(home, request, call);
  workers.checkScope(attachment, request.scope);
  return null;
}

/** Throws `forbidden` at a sidecar, whose process gets the leadership and the keys of all names. */
function workerScopeOf(
  { attachServer, workers }: ClientParts,
  { name }: DescMethod,
  scope: Scope | null,
): WorkerScope | undefined {
  if (scope === null || attachServer === null || workers !== null) return scope?.writes;
  const fix = "use a token that the node lists as rw, or attach to nodes with --workers";
  throw scope.refusalError(`call ${name}`, fix);
}

/** null stands for a token without a scope. */
function isNarrower(scope: Scope | null, before: Scope | null): boolean {
  if (scope === null || before === null) return scope !== null;
  return scope.name !== before.name || !mayServe(scope.writes, before.writes.prefixes);
}

function narrowedError(): HedgerowError {
  return new HedgerowError("unavailable", "the token has lost a right: open the stream again");
}

/** Throws `not_supported` without `--attach`. */
function serverOf({ attachServer }: ClientParts): AttachServer {
  if (attachServer !== null) return attachServer;
  const message =
    "this node accepts no attached processes: start it with `hedgerow serve --attach`, or for actors with `--state-prefix PREFIX`, and for several addresses or a load balancer also with `--workers`";
  throw new HedgerowError("not_supported", message);
}
